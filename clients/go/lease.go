package apexkv

// A lease that is held. docs/locks.md has its rules.

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"
)

const renewalPause, leaseGone = 100 * time.Millisecond, "the cluster no longer has it"

// Lease is a lease or a lock that this program got. A goroutine renews it until it is released or
// lost. Its calls take effect only while the cluster has it, and otherwise fail with LEASE_LOST.
// It is safe for concurrent use.
type Lease struct {
	client      *Client
	name, owner string
	ttl         time.Duration
	token       uint64
	life        context.Context
	cancel      context.CancelCauseFunc

	mutex     sync.Mutex
	renewedAt time.Time // Before the last renewal that succeeded.
	trouble   string    // Why the latest one failed.
}

// Name is the lease's key.
func (l *Lease) Name() string { return l.name }

// Token is the fencing token. Every later holder of the name has a higher one.
func (l *Lease) Token() uint64 { return l.token }

// Context ends at the release or loss, and [context.Cause] says why. Without renewals, that is a
// fifth of the TTL before the lease can expire.
func (l *Lease) Context() context.Context { return l.life }

// Held reads the clock: after a pause of the process, the context may not have ended yet.
func (l *Lease) Held() bool { return l.left() > 0 }

// Put sets the value.
func (l *Lease) Put(ctx context.Context, key, value string) error {
	_, err := l.Call(ctx, "SET", key, value)
	return err
}

// Attach writes a key that vanishes with the lease.
func (l *Lease) Attach(ctx context.Context, key, value string) error {
	_, err := l.one(ctx, true, l.words("ATTACH", "1", key), []string{"SET", key, value})
	return err
}

// SetValue changes what [Client.Holder] shows.
func (l *Lease) SetValue(ctx context.Context, value string) error {
	_, err := l.Call(ctx, l.grantWords(value)...)
	return err
}

// Call runs a Redis command, as [Client.Call] does.
func (l *Lease) Call(ctx context.Context, words ...string) (any, error) {
	return l.one(ctx, true, l.words("GUARD"), words)
}

// CallBytes is like [Lease.Call], with the reply of [Client.CallBytes].
func (l *Lease) CallBytes(ctx context.Context, words ...string) (any, error) {
	return l.one(ctx, false, l.words("GUARD"), words)
}

// CallAll runs Redis commands as one transaction. It returns a reply or an [*Error] for each.
func (l *Lease) CallAll(ctx context.Context, commands ...[]string) ([]any, error) {
	_, replies, err := l.guarded(ctx, true, slices.Concat([][]string{l.words("GUARD")}, commands))
	return replies, err
}

// Release reports whether the lease was held until now. If it fails, the lease expires by itself.
func (l *Lease) Release() (bool, error) {
	left := l.left()
	if left <= 0 {
		return false, nil
	}
	l.end("it was released")
	err := l.ask(left, "release", l.words("REVOKE"))
	if hasCode(err, "LEASE_LOST") {
		return false, nil
	}
	return err == nil, err
}

func (l *Lease) one(ctx context.Context, asText bool, guard, words []string) (any, error) {
	it, replies, err := l.guarded(ctx, asText, [][]string{guard, words})
	if err != nil {
		return nil, err
	}
	return it.only(replies)
}

// guarded takes the guard as the first command, and returns the replies of the others.
func (l *Lease) guarded(ctx context.Context, asText bool, commands [][]string) (*call, []any, error) {
	if !l.Held() {
		return nil, nil, context.Cause(l.life)
	}
	it := wordsCall(l.client.database, commands...)
	it.operation = "guarded"
	replies, err := l.client.call(ctx, it).replies(asText)
	if err != nil {
		return nil, nil, err
	}
	if verdict, failed := replies[0].(*Error); !failed {
		return it, replies[1:], nil
	} else if !hasCode(withOwnCode(verdict), "LEASE_LOST") {
		return nil, nil, verdict
	}
	l.end(leaseGone)
	return nil, nil, context.Cause(l.life)
}

func (l *Lease) start(token uint64) *Lease {
	l.token = token
	l.life, l.cancel = context.WithCancelCause(context.Background())
	go l.renew()
	return l
}

// renew ends the context on time, because no call or pause outlasts what is left.
func (l *Lease) renew() {
	for due := l.renewAt(); ; {
		pause(l.life, min(time.Until(due), l.left()))
		sentAt, left := time.Now(), l.left()
		if left <= 0 {
			return
		}
		err := l.ask(left, "renew", l.words("RENEW", l.millis()))
		if hasCode(err, "LEASE_LOST") {
			l.end(leaseGone)
		} else if hasCode(err, "CLOSED") {
			l.end("the client is closed")
		}
		l.mutex.Lock()
		if err != nil {
			l.trouble, due = " ("+err.Error()+")", time.Now().Add(renewalPause)
		} else if l.leftLocked() > 0 {
			l.renewedAt, l.trouble = sentAt, ""
			due = l.renewAt()
		}
		l.mutex.Unlock()
	}
}

func (l *Lease) renewAt() time.Time { return l.renewedAt.Add(l.ttl / 3) }

// left is the time for which the lease can be trusted. Once it is 0, it stays 0.
func (l *Lease) left() time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.leftLocked()
}

func (l *Lease) leftLocked() time.Duration {
	left := l.ttl - l.ttl/5 - time.Since(l.renewedAt)
	if left <= 0 {
		l.end("no renewal succeeded in time" + l.trouble)
	}
	if l.life.Err() != nil {
		return 0
	}
	return left
}

func (l *Lease) end(reason string) {
	l.cancel(notApplied("LEASE_LOST", "the lease has ended: "+reason))
}

func (l *Lease) ask(within time.Duration, operation string, words []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	_, err := l.client.ask(ctx, operation, cmdCall, words...)
	return err
}

func (l *Lease) words(verb string, rest ...string) []string {
	return append([]string{"LEASE", verb, l.name, strconv.FormatUint(l.token, 10)}, rest...)
}

func (l *Lease) grantWords(value string) []string {
	return []string{"LEASE", "GRANT", l.name, l.millis(), "OWNER", l.owner, "VALUE", value}
}

func (l *Lease) millis() string {
	return strconv.FormatInt((l.ttl-1).Milliseconds()+1, 10)
}
