package apexkv

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// Topics are what a subscription listens to. Patterns are as in Redis: *, ? and [a-z].
type Topics struct{ Channels, Patterns []string }

// Message is a published message.
type Message struct {
	Channel string
	Pattern string // The one that matched. Empty for a subscribed channel.
	Data    string
}

// Subscription has a connection of its own. It reads no faster than the program receives.
type Subscription struct{ stream *stream }

// Publish publishes exactly once. It returns about how many subscribers the cluster has for it.
func (c *Client) Publish(ctx context.Context, channel, message string) (int64, error) {
	it := wordsCall(c.database, []string{"PUBLISH", channel, message})
	it.operation = "publish"
	reply, err := c.call(ctx, it).reply(true)
	count, _ := reply.(int64)
	return count, err
}

// Subscribe returns a subscription that gets every message published from now on.
// The context bounds only this call. Closing the client does not close the subscription.
func (c *Client) Subscribe(ctx context.Context, topics Topics) (*Subscription, error) {
	if len(topics.Channels)+len(topics.Patterns) == 0 {
		return nil, badArgument("give at least one channel or pattern")
	}
	stream, err := c.listen(ctx, &topicFeed{topics: Topics{slices.Clone(topics.Channels), slices.Clone(topics.Patterns)}})
	if err != nil {
		return nil, err
	}
	return &Subscription{stream}, nil
}

// Receive returns the next message, or [ErrGap], or the context's error.
//
// It returns an [*Error] if no node takes the subscription again within [Options.Timeout], and
// then tries again. The code is CLOSED after [Subscription.Close].
func (s *Subscription) Receive(ctx context.Context) (Message, error) {
	it := s.stream.receive(ctx)
	return it.message, it.err
}

// Close ends the subscription. It always returns nil.
func (s *Subscription) Close() error {
	s.stream.cancel()
	return nil
}

type topicFeed struct {
	topics Topics
	loss   string
}

func (f *topicFeed) noun() string       { return "subscription" }
func (f *topicFeed) lost(reason string) { f.loss = reason }
func (f *topicFeed) gap() string        { return f.loss }

func (f *topicFeed) confirm(s *subscriber) error {
	for name, names := range map[string][]string{"subscribe": f.topics.Channels, "psubscribe": f.topics.Patterns} {
		if len(names) > 0 {
			s.send(append([]string{strings.ToUpper(name)}, names...)...)
		}
		for left := len(names); left > 0; {
			if it, err := s.next(); err != nil {
				return err
			} else if len(it.leaves) > 0 && it.leaves[0] == name {
				left--
			}
		}
	}
	s.pings = true
	return nil
}

func (f *topicFeed) pushed(push value, deliver func(item)) error {
	switch leaves := push.leaves; {
	case len(leaves) == 3 && leaves[0] == "message":
		deliver(item{message: Message{Channel: leaves[1], Data: leaves[2]}})
	case len(leaves) == 4 && leaves[0] == "pmessage":
		deliver(item{message: Message{Pattern: leaves[1], Channel: leaves[2], Data: leaves[3]}})
	default:
		return errors.New("the node ended the subscription")
	}
	return nil
}
