package apexkv

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math"
	"time"
)

// Forever is the time to live of a key without expiry, and a staleness that the node cannot tell.
const Forever time.Duration = math.MaxInt64

const scanPageKeys = 1000

// Entry is a value and its revision.
type Entry struct {
	Value     []byte
	Revision  uint64
	Staleness time.Duration // The value was current at most this long ago.
}

// Metrics are one node's counts of requests, and their 99th percentiles.
type Metrics struct {
	OpsGet       uint64 `json:"ops_get"`
	OpsPut       uint64 `json:"ops_put"`
	P99GetMicros uint64 `json:"p99_get_us"`
	P99PutMicros uint64 `json:"p99_put_us"`
}

// TransactionResult is what a transaction did.
type TransactionResult struct {
	Succeeded bool     // Whether all conditions held. If not, no command ran. If so, check each result's Err.
	Revision  uint64   // 0 if it changed nothing. If a condition failed, that of its key.
	Results   []Result // One for each command. A command that fails does not stop the others.
}

// Get is GetContext with the default deadline.
func (c *Client) Get(key string) (string, error) { return c.GetContext(context.Background(), key) }

// Put is PutContext with the default deadline.
func (c *Client) Put(key, value string) error { return c.PutContext(context.Background(), key, value) }

// Del is DelContext with the default deadline.
func (c *Client) Del(key string) (bool, error) { return c.DelContext(context.Background(), key) }

// GetContext returns the value as text, or [ErrNotFound].
func (c *Client) GetContext(ctx context.Context, key string) (string, error) {
	return c.Do(ctx, Get(key)).Text()
}

// GetBytes returns the value, or [ErrNotFound].
func (c *Client) GetBytes(ctx context.Context, key string) ([]byte, error) {
	return c.Do(ctx, Get(key)).Bytes()
}

// GetEntry returns the value with its revision, or [ErrNotFound].
func (c *Client) GetEntry(ctx context.Context, key string) (Entry, error) {
	it := c.call(ctx, commandCall("", Get(key)))
	value, err := it.result().Bytes()
	entry := Entry{value, it.answer.revision, time.Duration(it.answer.staleMs) * time.Millisecond}
	if it.answer.staleMs == math.MaxUint32 {
		entry.Staleness = Forever
	}
	return entry, err
}

// GetMany returns the values at one moment, as text. Missing keys are left out.
func (c *Client) GetMany(ctx context.Context, keys ...string) (map[string]string, error) {
	values := make(map[string]string, len(keys))
	if len(keys) == 0 {
		return values, nil
	}
	steps := make([]Command, len(keys))
	for i, key := range keys {
		steps[i] = Get(key)
	}
	rows, err := c.call(ctx, transactionCall("getMany", 0, steps)).rows(len(keys))
	if err != nil {
		return nil, err
	}
	for i, row := range rows {
		if text, err := row.Text(); err == nil {
			values[keys[i]] = text
		} else if !errors.Is(err, ErrNotFound) {
			return nil, err
		}
	}
	return values, nil
}

// PutContext sets the value. Use [Client.Do] to get the revision too.
func (c *Client) PutContext(ctx context.Context, key, value string) error {
	return c.Do(ctx, Put(key, value)).Err
}

// PutTTL sets the value, which expires after ttl.
func (c *Client) PutTTL(ctx context.Context, key, value string, ttl time.Duration) error {
	return c.do(ctx, "put", PutTTL(key, value, ttl)).Err
}

// PutIf sets the value if the condition holds, and returns the revision. Otherwise it returns 0.
// With a ttl of 0 the key does not expire.
func (c *Client) PutIf(ctx context.Context, key, value string, condition Condition, ttl time.Duration) (uint64, error) {
	command := Put(key, value).If(condition)
	if ttl != 0 {
		command = command.after(ttl)
	}
	result := c.do(ctx, "putIf", command)
	if result.Status != StatusOK {
		return 0, result.Err
	}
	return result.Revision, nil
}

// DelContext deletes the key and reports whether it existed.
func (c *Client) DelContext(ctx context.Context, key string) (bool, error) {
	return c.Do(ctx, Del(key)).OK()
}

// DelIf deletes the key if the condition holds, and reports whether it deleted.
func (c *Client) DelIf(ctx context.Context, key string, condition Condition) (bool, error) {
	return c.do(ctx, "deleteIf", Del(key).If(condition)).OK()
}

// CompareAndSwap sets the value if it is *expected, or if expected is nil and the key is missing.
// It reports whether it did.
func (c *Client) CompareAndSwap(ctx context.Context, key string, expected *string, value string) (bool, error) {
	put := Put(key, value)
	if expected != nil {
		put = put.If(Equals(*expected))
	}
	it := &call{operation: "compareAndSwap", command: cmdSwap, keyHash: hashKey(key), err: put.validate()}
	it.payload = swapPayload(key, expected, value)
	return c.call(ctx, it).result().OK()
}

// Increment adds to a 64-bit integer and returns the sum. A missing key counts as 0.
func (c *Client) Increment(ctx context.Context, key string, by int64) (int64, error) {
	return c.Do(ctx, Increment(key, by)).Int()
}

// IncrementFloat adds to a decimal number and returns the sum.
func (c *Client) IncrementFloat(ctx context.Context, key string, by float64) (float64, error) {
	return c.do(ctx, "incrementFloat", IncrementFloat(key, by)).Float()
}

// Append appends to the value and returns the new length.
func (c *Client) Append(ctx context.Context, key, value string) (int64, error) {
	return c.Do(ctx, Append(key, value)).Int()
}

// Expire makes the key expire after ttl, and reports whether it exists.
func (c *Client) Expire(ctx context.Context, key string, ttl time.Duration) (bool, error) {
	return c.do(ctx, "expire", Expire(key, ttl)).OK()
}

// Persist removes the expiry and reports whether there was one.
func (c *Client) Persist(ctx context.Context, key string) (bool, error) {
	return c.do(ctx, "persist", Persist(key)).OK()
}

// TTL returns the time until the key expires, [Forever], or [ErrNotFound].
func (c *Client) TTL(ctx context.Context, key string) (time.Duration, error) {
	millis, err := c.do(ctx, "ttl", TTL(key)).Int()
	if millis < 0 || millis > Forever.Milliseconds() {
		return Forever, err
	}
	return time.Duration(millis) * time.Millisecond, err
}

// Count returns the number of keys.
func (c *Client) Count(ctx context.Context) (int64, error) {
	return c.do(ctx, "count", Count()).Int()
}

// Scan yields the keys with this prefix that match the glob pattern, in no particular order.
// An empty pattern matches all. A key that exists throughout appears once. An error ends the scan.
func (c *Client) Scan(ctx context.Context, prefix, pattern string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		step := Command{operation: opScan, value: cmp.Or(pattern, "*"), second: scanPageKeys}
		step.condition.value = prefix // The prefix travels in this field.
		for {
			it := c.call(ctx, commandCall("scan", step))
			value, err := it.result().Bytes()
			if err != nil {
				yield("", err)
				return
			}
			page := fields{rest: value}
			step.number = int64(page.uint64())
			for range page.uint32() {
				key := page.bytes()
				if page.short {
					break
				}
				if !yield(string(key), nil) {
					return
				}
			}
			if page.short {
				yield("", it.unreadable())
			}
			if page.short || step.number == 0 {
				return
			}
		}
	}
}

// Do runs one command.
func (c *Client) Do(ctx context.Context, command Command) Result { return c.do(ctx, "", command) }

func (c *Client) do(ctx context.Context, operation string, command Command) Result {
	return c.call(ctx, commandCall(operation, command)).result()
}

// Pipeline sends the commands together, but not atomically. Each result has its own error.
func (c *Client) Pipeline(ctx context.Context, commands ...Command) []Result {
	calls := make([]*call, len(commands))
	for i, command := range commands {
		calls[i] = commandCall("", command)
	}
	c.run(ctx, calls)
	results := make([]Result, len(calls))
	for i, it := range calls {
		results[i] = it.result()
	}
	return results
}

// Unchanged returns checks for [Client.Transaction] that hold until one of the keys changes, like Redis' WATCH.
// A missing key that is created and removed again has changed too.
func (c *Client) Unchanged(ctx context.Context, keys ...string) ([]Check, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	steps := make([]Command, len(keys))
	for i, key := range keys {
		steps[i] = Check{key, Revision(noSuchRevision)}.OrSkip(0)
	}
	rows, err := c.call(ctx, transactionCall("unchanged", 0, steps)).rows(len(keys))
	if err != nil {
		return nil, err
	}
	checks := make([]Check, len(keys))
	for i, row := range rows {
		checks[i] = Check{keys[i], Revision(row.Revision)}
	}
	return checks, nil
}

// Transaction runs the commands atomically if all checks hold.
// A write that fails makes it return that error, and nothing changes.
func (c *Client) Transaction(ctx context.Context, checks []Check, commands ...Command) (TransactionResult, error) {
	steps := make([]Command, 0, len(checks)+len(commands))
	for _, check := range checks {
		steps = append(steps, check.OrSkip(0))
	}
	if steps = append(steps, commands...); len(steps) == 0 {
		return TransactionResult{}, badArgument("a transaction needs a check or a command")
	}
	for i, step := range steps {
		if step.operation >= opIncrement && step.operation <= opSetRange {
			steps[i].flags |= flagRequired
		}
	}
	it := c.call(ctx, transactionCall("transaction", len(checks), steps))
	if it.answer.status == StatusConditionFailed {
		return TransactionResult{Revision: it.answer.revision}, nil
	}
	rows, err := it.rows(len(commands))
	return TransactionResult{err == nil, it.answer.revision, rows}, err
}

// Ping checks that a node answers.
func (c *Client) Ping(ctx context.Context) error {
	return c.call(ctx, &call{operation: "ping", command: cmdPing}).result().Err
}

// Metrics returns the metrics of the connected node.
func (c *Client) Metrics(ctx context.Context) (Metrics, error) {
	it := c.call(ctx, &call{operation: "metrics", command: cmdMetrics})
	payload := fields{rest: it.answer.value}
	return payload.metrics(), it.result().Err
}
