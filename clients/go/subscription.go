package apexkv

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// ErrGap is what [Subscription.Receive] returns where messages may have been missed. The
// subscription works again, so read now what they announce. It is no [*Error].
var ErrGap = errors.New("apexkv: messages may have been missed")

// Topics are what a subscription listens to. Patterns are as in Redis: *, ? and [a-z].
type Topics struct{ Channels, Patterns []string }

// Message is a published message.
type Message struct {
	Channel string
	Pattern string // The one that matched. Empty for a subscribed channel.
	Data    string
}

// Subscription has a connection of its own. It reads no faster than the program receives.
type Subscription struct {
	options    *Options
	topics     Topics
	dialer     dialer
	route      route
	rejections rejections
	items      chan item
	cancel     context.CancelFunc
	closed     <-chan struct{}
}

type item struct {
	message Message
	err     error
}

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
	first, closing := c.links[0], false
	first.update(func(time.Time) { closing = first.lane.closing })
	if closing {
		return nil, notApplied("CLOSED", "the client is closed; create a new one")
	} else if len(topics.Channels)+len(topics.Patterns) == 0 {
		return nil, badArgument("give at least one channel or pattern")
	}
	options, known := first.lane.options, first.lane.route.members
	life, cancel := context.WithCancel(context.Background())
	s := &Subscription{
		options: options, topics: Topics{slices.Clone(topics.Channels), slices.Clone(topics.Patterns)},
		dialer: dialer{timeout: options.ConnectTimeout, lookup: net.DefaultResolver.LookupHost},
		route:  routeOf(known, options), rejections: newRejections(known.given),
		items: make(chan item), cancel: cancel, closed: life.Done(),
	}
	ctx, stop := c.bounded(ctx)
	defer stop()
	live, err := s.subscribe(ctx)
	if err != nil {
		cancel()
		return nil, err
	}
	go s.run(life, live)
	return s, nil
}

// Receive returns the next message, or [ErrGap], or the context's error.
//
// It returns an [*Error] if no node takes the subscription again within [Options.Timeout], and
// then tries again. The code is CLOSED after [Subscription.Close].
func (s *Subscription) Receive(ctx context.Context) (Message, error) {
	select {
	case <-s.closed:
		return Message{}, notApplied("CLOSED", "the subscription is closed")
	case <-ctx.Done():
		return Message{}, ctx.Err()
	case it := <-s.items:
		return it.message, it.err
	}
}

// Close ends the subscription. It always returns nil.
func (s *Subscription) Close() error {
	s.cancel()
	return nil
}

func (s *Subscription) run(life context.Context, live *subscriber) {
	deliver := func(it item) {
		if life.Err() == nil {
			select {
			case s.items <- it:
			case <-life.Done():
			}
		}
	}
	for live != nil {
		stop := context.AfterFunc(life, live.close)
		gap := fmt.Errorf("%w: lost %s: %s", ErrGap, s.route.target, causeOf(live.listen(deliver)).Message)
		stop()
		live.close()
		s.route.moveOn()
		for live = nil; live == nil && life.Err() == nil; {
			ctx, cancel := context.WithTimeout(life, s.options.Timeout)
			var err error
			if live, err = s.subscribe(ctx); err == nil {
				err = gap
			}
			cancel()
			deliver(item{err: err})
		}
	}
}

// subscribe tries the nodes in turn.
func (s *Subscription) subscribe(ctx context.Context) (*subscriber, error) {
	for ctx.Err() == nil {
		address := s.route.target
		live, err := s.attempt(ctx, address)
		if err == nil {
			s.route.served()
			s.rejections.opened()
			s.rejections.clear()
			return live, nil
		} else if ctx.Err() != nil {
			s.route.moveOn()
			break
		}
		cause := causeOf(err)
		s.route.connectFailed(cause.Message, time.Now())
		s.route.moveOn()
		cause = notApplied(cause.Code, address+": "+cause.Message)
		if s.rejections.note(address, cause) || cause.Code == "FORBIDDEN" {
			return nil, cause
		}
		select {
		case <-ctx.Done():
		case <-time.After(s.route.pause()):
		}
	}
	err := notApplied("UNAVAILABLE", "no node took the subscription ("+s.route.trouble()+")")
	if errors.Is(ctx.Err(), context.Canceled) {
		err = notApplied("CANCELLED", "the call was cancelled")
	} else if latest := s.rejections.latest; latest != nil {
		err = notApplied(latest.Code, latest.Message)
	}
	err.cause = ctx.Err()
	return nil, err
}
