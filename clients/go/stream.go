package apexkv

// What subscriptions and watches share: one subscriber after another.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// ErrGap is what Receive returns where messages or changes may have been missed. The connection
// works again, so read the state now. It is no [*Error].
var ErrGap = errors.New("apexkv: messages or changes may have been missed")

// feed is what the connections ask for, and what their pushes mean.
type feed interface {
	noun() string
	// confirm sends the commands, and returns when the node has confirmed them.
	confirm(*subscriber) error
	// pushed ends the connection if it fails.
	pushed(push value, deliver func(item)) error
	// lost reports the end of a confirmed connection.
	lost(reason string)
	// gap says why something was missed before the latest connection. Empty: nothing was.
	gap() string
}

type item struct {
	message Message
	update  Update
	err     error
}

// stream has a connection of its own. It reads no faster than the program receives.
type stream struct {
	options    *Options
	feed       feed
	dialer     dialer
	route      route
	rejections rejections
	items      chan item
	cancel     context.CancelFunc
	closed     <-chan struct{}
}

func (c *Client) isClosed() (closing bool) {
	first := c.links[0]
	first.update(func(time.Time) { closing = first.lane.closing })
	return closing
}

func (c *Client) listen(ctx context.Context, feed feed) (*stream, error) {
	if c.isClosed() {
		return nil, notApplied("CLOSED", "the client is closed; create a new one")
	}
	options, known := c.links[0].lane.options, c.links[0].lane.route.members
	life, cancel := context.WithCancel(context.Background())
	s := &stream{
		options: options, feed: feed,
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

func (s *stream) receive(ctx context.Context) item {
	select {
	case <-s.closed:
		return item{err: notApplied("CLOSED", "the "+s.feed.noun()+" is closed")}
	case <-ctx.Done():
		return item{err: ctx.Err()}
	case it := <-s.items:
		return it
	}
}

func (s *stream) run(life context.Context, live *subscriber) {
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
		if reason := s.feed.gap(); reason != "" {
			deliver(item{err: fmt.Errorf("%w: %s", ErrGap, reason)})
		}
		cause := causeOf(live.listen(s.feed, deliver))
		s.feed.lost("lost " + s.route.target + ": " + cause.Message)
		stop()
		live.close()
		s.route.moveOn()
		for live = nil; live == nil && life.Err() == nil; {
			ctx, cancel := context.WithTimeout(life, s.options.Timeout)
			var err error
			if live, err = s.subscribe(ctx); err != nil {
				deliver(item{err: err})
			}
			cancel()
		}
	}
}

// subscribe tries the nodes in turn.
func (s *stream) subscribe(ctx context.Context) (*subscriber, error) {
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
		pause(ctx, s.route.pause())
	}
	err := notApplied("UNAVAILABLE", "no node took the "+s.feed.noun()+" ("+s.route.trouble()+")")
	if errors.Is(ctx.Err(), context.Canceled) {
		err = notApplied("CANCELLED", "the call was cancelled")
	} else if latest := s.rejections.latest; latest != nil {
		err = notApplied(latest.Code, latest.Message)
	}
	err.cause = ctx.Err()
	return nil, err
}
