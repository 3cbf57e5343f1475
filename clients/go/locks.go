package apexkv

// Gets a lease, and reads or follows its holder. Waiting is a watch of the lease's key.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"iter"
	"slices"
	"time"
)

const defaultTTL, grantsMax = 15 * time.Second, 3

// ErrLocked is what [Client.TryLock] returns if another holds the lock. It is a result, and no [*Error].
var ErrLocked = errors.New("apexkv: another holds the lock")

// A waiter outlasts these.
var passingCodes = []string{"UNAVAILABLE", "NO_LEADER", "NOT_LEADER", "QUORUM_LOST", "OVERLOADED", "UNCERTAIN", "SESSION_EXPIRED", "RESTORING"}

// LeaseOptions are the terms of a lease or a lock.
type LeaseOptions struct {
	TTL   time.Duration // How long it outlives its last renewal. Default: 15 s.
	Value string        // What [Client.Holder] shows, such as a leader's address. At most 64 KiB.
}

// Holder is who has a lock. Its zero value stands for nobody.
type Holder struct {
	Token uint64
	Value string
}

// Lock waits until it has the lock. The context bounds only this call; its end is CANCELLED.
func (c *Client) Lock(ctx context.Context, name string, options LeaseOptions) (*Lease, error) {
	c, owner := c.fresh(), randomID()
	lease, err := c.grant(ctx, name, owner, options)
	if err != ErrLocked {
		return lease, err
	}
	err = c.await(ctx, name, func(it Change) bool { return it.Type != "lease" }, func() (bool, error) {
		if lease, err = c.grant(ctx, name, owner, options); err == ErrLocked {
			return false, nil
		}
		return err == nil, err
	})
	return lease, err
}

// TryLock is like [Client.Lock], but returns [ErrLocked] in place of waiting.
func (c *Client) TryLock(ctx context.Context, name string, options LeaseOptions) (*Lease, error) {
	return c.fresh().grant(ctx, name, randomID(), options)
}

// Lease returns a lease to attach keys to. Its name is the prefix and a random id.
func (c *Client) Lease(ctx context.Context, prefix string, options LeaseOptions) (*Lease, error) {
	return c.TryLock(ctx, prefix+randomID(), options)
}

// Holder returns who has the lock.
func (c *Client) Holder(ctx context.Context, name string) (Holder, error) {
	reply, err := c.ask(ctx, "holder", cmdReadCall, "LEASE", "INFO", name)
	fields := as[map[any]any](reply)
	return Holder{uint64(as[int64](fields["token"])), string(as[[]byte](fields["value"]))}, err
}

// Observe yields the holder, and again when it or its value has changed. It may skip a brief one.
// An error ends it, as the end of the context does.
func (c *Client) Observe(ctx context.Context, name string) iter.Seq2[Holder, error] {
	c = c.fresh()
	return func(yield func(Holder, error) bool) {
		known, err := c.Holder(ctx, name)
		for yield(known, err) && err == nil {
			err = c.await(ctx, name, func(Change) bool { return true }, func() (bool, error) {
				found, err := c.Holder(ctx, name)
				if err != nil || found == known {
					return false, err
				}
				known = found
				return true, nil
			})
		}
	}
}

func (c *Client) grant(ctx context.Context, name, owner string, options LeaseOptions) (*Lease, error) {
	if options.TTL < 0 {
		return nil, badArgument("TTL must not be negative")
	}
	lease := &Lease{client: c, name: name, owner: owner, ttl: cmp.Or(options.TTL, defaultTTL)}
	for grants := 1; ; grants++ {
		lease.renewedAt = time.Now()
		token, err := c.ask(ctx, "lock", cmdCall, lease.grantWords(options.Value)...)
		if err != nil {
			return nil, err
		} else if token == nil {
			return nil, ErrLocked
		}
		// A grant that waited for a failover has used up its time. Repeating it renews it.
		if grants == grantsMax || time.Until(lease.renewAt()) > 0 {
			return lease.start(uint64(as[int64](token))), nil
		}
	}
}

// await repeats the attempt after each change that matters, until it succeeds.
func (c *Client) await(ctx context.Context, name string, matters func(Change) bool, attempt func() (bool, error)) error {
	var watch *Watch
	for isDue := true; ; {
		var err error
		if watch == nil {
			if watch, err = c.Watch(ctx, name, WatchOptions{NoValues: true}); err == nil {
				defer watch.Close()
			}
		} else if isDue {
			var isDone bool
			if isDone, err = attempt(); isDone {
				return nil
			}
			isDue = false
		} else {
			var update Update
			update, err = watch.Receive(ctx)
			isDue = slices.ContainsFunc(update.Changes, matters) || c.isClosed()
		}
		switch {
		case ctx.Err() != nil:
			return interrupted(ctx, ctx.Err())
		case errors.Is(err, ErrGap):
			isDue = true
		case hasCode(err, passingCodes...):
			isDue = true
			pause(ctx, retryAfter)
		case err != nil:
			return err
		}
	}
}

// interrupted turns the context's own error into an [*Error].
func interrupted(ctx context.Context, err error) error {
	if err != ctx.Err() {
		return err
	}
	return &Error{Code: "CANCELLED", Message: "the wait ended: " + err.Error(), Outcome: ErrNotApplied, cause: err}
}

func randomID() string {
	var id [16]byte
	rand.Read(id[:])
	return hex.EncodeToString(id[:])
}
