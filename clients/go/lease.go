package apexkv

// A lease that is held. docs/develop/locks.md has its rules.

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
	life        context.Context // Ends when the lease has ended for good.
	cancel      context.CancelFunc

	mutex     sync.Mutex
	renewedAt time.Time // Before the last renewal that succeeded.
	trouble   string    // Why the latest one failed.
	// trust ends with the trust. A renewal that then succeeds replaces it.
	trust    context.Context
	distrust context.CancelCauseFunc
	// watched: the program has trust, or has seen it ended.
	watched bool
	// unclaimed: it is alive again, but the program knows only of its loss and may have left it.
	unclaimed bool
}

// Name is the lease's key.
func (l *Lease) Name() string { return l.name }

// Token is the fencing token. Every later holder of the name has a higher one.
func (l *Lease) Token() uint64 { return l.token }

// Context ends at the release or loss, and [context.Cause] says why. Without renewals, that is a
// fifth of the TTL before the lease can expire.
func (l *Lease) Context() context.Context {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	_ = l.claimLocked()
	l.watched = true
	return l.trust
}

// Held reads the clock: after a pause of the process, the context may not have ended yet.
func (l *Lease) Held() bool { return l.claim() == nil }

// Regained waits until a lease that could not be renewed is held again, with a new [Lease.Context].
// It returns false if the lease has ended for good, or ctx ends first.
func (l *Lease) Regained(ctx context.Context) bool {
	for !l.Held() {
		if l.life.Err() != nil || ctx.Err() != nil {
			return false
		}
		pause(ctx, renewalPause)
	}
	return true
}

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
	l.end("it was released")
	if left <= 0 {
		return false, nil
	}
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
	if err := l.claim(); err != nil {
		return nil, nil, err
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
	return nil, nil, l.claim()
}

func (l *Lease) start(token uint64) *Lease {
	l.token = token
	l.life, l.cancel = context.WithCancel(context.Background())
	l.trust, l.distrust = context.WithCancelCause(context.Background())
	go l.renew()
	return l
}

// renew ends the trust on time, because no call or pause outlasts what is left.
func (l *Lease) renew() {
	for due := l.renewAt(); l.life.Err() == nil; {
		l.mutex.Lock()
		within, unclaimed := l.leftLocked(), l.unclaimed
		l.mutex.Unlock()
		if within <= 0 {
			within = l.trustFor()
		}
		if unclaimed {
			pause(l.life, min(renewalPause, within))
		} else if wait := time.Until(due); wait > 0 {
			pause(l.life, min(wait, within))
		} else {
			sentAt := time.Now()
			due = l.renewed(sentAt, l.ask(within, "renew", l.words("RENEW", l.millis())))
		}
	}
}

// renewed takes the outcome of a renewal, and returns the time for the next.
func (l *Lease) renewed(sentAt time.Time, err error) time.Time {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if hasCode(err, "LEASE_LOST") {
		l.endLocked(leaseGone)
	} else if hasCode(err, "CLOSED") {
		l.endLocked("the client is closed")
	}
	if err != nil {
		l.trouble = " (" + err.Error() + ")"
		return time.Now().Add(renewalPause)
	}
	trusted := l.leftLocked() > 0
	// The renewal that ends an outage may have waited so long that hardly any trust is left.
	// If the next one is already due, the program is told only after that one.
	within := l.trustFor()
	if l.trouble != "" {
		within = l.renewAfter()
	}
	l.renewedAt, l.trouble = sentAt, ""
	if !trusted && l.life.Err() == nil && time.Since(sentAt) < within {
		l.trust, l.distrust = context.WithCancelCause(context.Background())
		l.unclaimed, l.watched = l.watched, false
	}
	return l.renewAt()
}

func (l *Lease) renewAt() time.Time { return l.renewedAt.Add(l.renewAfter()) }

func (l *Lease) renewAfter() time.Duration { return l.ttl / 3 }

func (l *Lease) trustFor() time.Duration { return l.ttl - l.ttl/5 }

// claim says why the lease is not held, for an answer to the program.
func (l *Lease) claim() error {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.claimLocked()
}

func (l *Lease) claimLocked() error {
	if l.leftLocked() > 0 {
		l.unclaimed = false
	} else {
		l.watched = true
	}
	return context.Cause(l.trust)
}

// left is the time for which the lease can be trusted.
func (l *Lease) left() time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.leftLocked()
}

func (l *Lease) leftLocked() time.Duration {
	left := l.trustFor() - time.Since(l.renewedAt)
	if left <= 0 && l.unclaimed {
		l.endLocked("it was not used after an outage")
	} else if left <= 0 {
		l.distrust(leaseLost("no renewal succeeded in time" + l.trouble))
	}
	if l.trust.Err() != nil {
		return 0
	}
	return left
}

func (l *Lease) end(reason string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.endLocked(reason)
}

func (l *Lease) endLocked(reason string) {
	l.cancel()
	l.distrust(leaseLost(reason))
}

func leaseLost(reason string) error {
	return notApplied("LEASE_LOST", "the lease has ended: "+reason)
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
