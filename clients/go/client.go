// Package apexkv is the client for APEX-KV, a strongly consistent key-value store.
//
// A [Client] finds the leader, reconnects and retries by itself. By default a retried write is
// applied exactly once. If a call still fails, [errors.Is] tells [ErrNotApplied] from
// [ErrUnknownOutcome].
//
// Keys and values are Go strings, so they may hold any bytes.
package apexkv

import (
	"context"
	"strings"
	"time"
)

// Client is safe for concurrent use. Concurrent calls are pipelined.
//
// The deadline of a call's context replaces [Options.Timeout].
type Client struct {
	links    []*link
	groups   *groupLinks
	timeout  time.Duration
	stale    bool
	database byte
}

// New takes HOST:PORT addresses, separated by commas. The first call connects.
func New(addresses string) (*Client, error) {
	return NewWithOptions(strings.Split(addresses, ","), Options{})
}

// NewWithOptions is like [New], with a list of addresses and options.
func NewWithOptions(addresses []string, options Options) (*Client, error) {
	settings, err := options.withDefaults()
	if err != nil {
		return nil, err
	}
	if len(addresses) == 0 {
		return nil, badArgument("give at least one address, such as 127.0.0.1:7001")
	}
	trimmed := make([]string, len(addresses))
	for i, address := range addresses {
		if strings.Contains(address, "@") {
			return nil, badArgument("an address takes no login; use User and Password")
		}
		if trimmed[i] = strings.TrimSpace(address); !isAddress(trimmed[i]) {
			return nil, badArgument("%q is not HOST:PORT, such as 127.0.0.1:7001", address)
		}
	}
	client := &Client{timeout: settings.Timeout, database: byte(settings.DB), groups: &groupLinks{}}
	known := newMembers(trimmed)
	for range settings.PoolSize {
		client.links = append(client.links, newLink(newLane(known, settings)))
	}
	return client, nil
}

// Stale returns a view of the client whose reads any node may answer. They may miss recent writes.
// It shares the client's connections. Its [Client.Call] takes only commands that read.
func (c *Client) Stale() *Client {
	view := *c
	view.stale = true
	return &view
}

// fresh returns a view whose reads are linearizable.
func (c *Client) fresh() *Client {
	view := *c
	view.stale = false
	return &view
}

// Close refuses new calls, waits for the unfinished ones, and closes the connections.
// It always returns nil.
func (c *Client) Close() error {
	links := c.groups.close(c.links)
	for _, link := range links {
		link.update(func(time.Time) { link.lane.closing = true })
	}
	for _, link := range links {
		<-link.closed
	}
	return nil
}

func (c *Client) call(ctx context.Context, it *call) *call {
	c.run(ctx, []*call{it})
	return it
}

// bounded gives the client's timeout to a context without a deadline.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.timeout)
}

// pause returns early if the context ends.
func pause(ctx context.Context, duration time.Duration) {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// run returns when all calls have ended.
func (c *Client) run(ctx context.Context, calls []*call) {
	started := time.Now()
	// Only the calls of one run have an order, and they all see the same ring.
	links, ring := c.groups.withGroups(c.links)
	batches := make([]*batch, len(links))
	for _, it := range calls {
		if it.err != nil {
			continue
		}
		it.stale = c.stale && (it.command == cmdGet || it.command == cmdRead || it.hasWords())
		if it.command != cmdPing && it.command != cmdMetrics && !it.hasWords() {
			it.database = c.database
		}
		lane := int(it.keyHash.fnv % uint32(len(c.links)))
		if ring != nil && it.keyHash.isSet {
			lane = len(c.links) + ring.ownerOf(ring.pointOf(it.keyHash.key))
		}
		if batches[lane] == nil {
			batches[lane] = &batch{started: started, done: make(chan struct{})}
		}
		it.batch = batches[lane]
		it.batch.calls = append(it.batch.calls, it)
		it.batch.left++
	}
	for lane, b := range batches {
		if b != nil {
			links[lane].submit(b, ctx.Err())
		}
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	for lane, b := range batches {
		if b == nil {
			continue
		}
		select {
		case <-b.done:
		case <-ctx.Done():
			links[lane].abandon(b, ctx.Err())
		}
	}
}
