package apexkv

// Commands and conditions (docs/internals/protocol/transactions.md).

import (
	"cmp"
	"math"
	"math/rand/v2"
	"strconv"
	"time"
)

const (
	opCheck          = 1
	opGet            = 2
	opLength         = 3
	opGetRange       = 4
	opTTL            = 5
	opExpireTime     = 6
	opCount          = 7
	opScan           = 8
	opRandomKey      = 9
	opSet            = 16 // This and all later operations write.
	opDelete         = 17
	opIncrement      = 18
	opIncrementFloat = 19
	opAppend         = 20
	opSetRange       = 21
	opExpire         = 22
	opPersist        = 23
	opRename         = 24
	opCopy           = 25
	opFlush          = 26

	expiryAfter, expiryAt, expiryKeep = 1, 2, 3

	// flagRequired makes the failure of a write undo its transaction.
	flagRequired = 64
	// A check of noSuchRevision always fails, and reports a key's revision or since when it is missing.
	noSuchRevision = 1<<53 - 1
)

// Condition is what must hold for a key.
type Condition struct {
	kind     byte
	value    string
	revision uint64
}

// Absent holds if the key does not exist.
func Absent() Condition { return Condition{kind: 1} }

// Present holds if the key exists.
func Present() Condition { return Condition{kind: 2} }

// Equals holds if the key has this value.
func Equals(value string) Condition { return Condition{kind: 3, value: value} }

// Revision holds if the key is unchanged since this revision. A missing key has revision 0.
func Revision(revision uint64) Condition { return Condition{kind: 4, revision: revision} }

// Differs holds if the key is missing or has another value.
func Differs(value string) Condition { return Condition{kind: 5, value: value} }

// Check is a condition of a transaction.
type Check struct {
	Key       string
	Condition Condition
}

// OrSkip makes the check a command. If it fails, a transaction skips the next count commands.
func (c Check) OrSkip(count uint32) Command {
	return Command{operation: opCheck, key: c.Key, condition: c.Condition, number: int64(count)}
}

// Flag is for [Command.Only].
type Flag byte

// IfNew is for Rename and Copy; the other flags are for Expire and ExpireAt.
const (
	IfNoExpiry Flag = 1 << iota
	IfExpiry
	IfLater
	IfEarlier
	InSeconds // Makes IfLater and IfEarlier compare whole seconds.
	IfNew     // The target does not exist.
)

// Command is one step for [Client.Do], [Client.Pipeline] or [Client.Transaction].
type Command struct {
	operation, expiry byte
	flags             Flag
	key, value        string
	number, second    int64
	condition         Condition
	invalid           *Error
}

// Get reads the value.
func Get(key string) Command { return Command{operation: opGet, key: key} }

// Length reads the length of the value.
func Length(key string) Command { return Command{operation: opLength, key: key} }

// GetRange reads the bytes from first to last, inclusive. Negative positions count from the end.
func GetRange(key string, first, last int64) Command {
	return Command{operation: opGetRange, key: key, number: first, second: last}
}

// TTL reads the milliseconds until the key expires, or -1 if it never does.
func TTL(key string) Command { return Command{operation: opTTL, key: key} }

// ExpireTime reads when the key expires, in Unix milliseconds, or -1 if it never does.
func ExpireTime(key string) Command { return Command{operation: opExpireTime, key: key} }

// RandomKey reads a random key.
func RandomKey() Command { return Command{operation: opRandomKey, number: int64(rand.Uint64())} }

// Count reads the number of keys.
func Count() Command { return Command{operation: opCount} }

// Put sets the value. The key does not expire.
func Put(key, value string) Command { return Command{operation: opSet, key: key, value: value} }

// PutTTL sets the value. The key expires after ttl.
func PutTTL(key, value string, ttl time.Duration) Command { return Put(key, value).after(ttl) }

// PutUntil sets the value. The key expires at this time.
func PutUntil(key, value string, at time.Time) Command {
	c := Command{operation: opSet, key: key, value: value, expiry: expiryAt, number: at.UnixMilli()}
	if c.number <= 0 { // The zero time often means "never", and would delete the key.
		c.invalid = badArgument("the expiry must be after the Unix epoch, not %v; use Put for none", at)
	}
	return c
}

// PutKeepTTL sets the value and keeps the expiry.
func PutKeepTTL(key, value string) Command {
	return Command{operation: opSet, key: key, value: value, expiry: expiryKeep}
}

// Del deletes the key.
func Del(key string) Command { return Command{operation: opDelete, key: key} }

// Increment adds to a 64-bit integer and reads the sum. A missing key counts as 0.
func Increment(key string, by int64) Command {
	return Command{operation: opIncrement, key: key, value: strconv.FormatInt(by, 10)}
}

// IncrementFloat adds to a decimal number and reads the sum.
func IncrementFloat(key string, by float64) Command {
	c := Command{operation: opIncrementFloat, key: key, value: strconv.FormatFloat(by, 'g', -1, 64)}
	if math.IsNaN(by) || math.IsInf(by, 0) {
		c.invalid = badArgument("the amount must be finite, not %v", by)
	}
	return c
}

// Append appends to the value and reads the new length. A missing key counts as empty.
func Append(key, value string) Command { return Command{operation: opAppend, key: key, value: value} }

// SetRange overwrites the value from offset and reads the new length. Zeros fill a gap.
func SetRange(key string, offset uint32, value string) Command {
	return Command{operation: opSetRange, key: key, value: value, number: int64(offset)}
}

// Expire makes the key expire after ttl.
func Expire(key string, ttl time.Duration) Command {
	return Command{operation: opExpire, key: key}.after(ttl)
}

// ExpireAt makes the key expire at this time.
func ExpireAt(key string, at time.Time) Command {
	return Command{operation: opExpire, key: key, expiry: expiryAt, number: at.UnixMilli()}
}

// Persist removes the expiry.
func Persist(key string) Command { return Command{operation: opPersist, key: key} }

// Rename moves the value and the expiry to target, which it overwrites.
func Rename(key, target string) Command { return Command{operation: opRename, key: key, value: target} }

// Copy copies the value and the expiry to target, which it overwrites.
func Copy(key, target string) Command { return Command{operation: opCopy, key: key, value: target} }

// Flush deletes all keys.
func Flush() Command { return Command{operation: opFlush} }

// Only returns the same command, which runs only if the flags allow it.
func (c Command) Only(flags Flag) Command {
	c.flags |= flags
	return c
}

// If returns the same write, which runs only if the condition holds for its key.
func (c Command) If(condition Condition) Command {
	c.condition = condition
	if c.operation < opSet || condition.kind == 0 {
		c.invalid = badArgument("If needs a command that writes, and a condition such as Absent()")
	}
	return c
}

func (c Command) after(ttl time.Duration) Command {
	c.expiry, c.number = expiryAfter, max(1, ttl.Milliseconds())
	if ttl <= 0 {
		c.invalid = badArgument("the time to live must be positive, not %v", ttl)
	}
	return c
}

func (c *Command) validate() *Error {
	switch {
	case len(c.key) > keyBytesMax:
		return notApplied("KEY_TOO_LARGE", "the key exceeds 64 KiB; use a shorter one")
	case max(len(c.value), len(c.condition.value)) > valueBytesMax:
		return notApplied("VALUE_TOO_LARGE", "the value exceeds 512 MiB; split it over several keys")
	}
	return c.invalid
}

func (c *Command) appendTo(out []byte) []byte {
	out = append(out, c.operation, c.condition.kind, c.expiry, byte(c.flags))
	out = be.AppendUint64(out, uint64(c.number))
	out = be.AppendUint64(out, cmp.Or(uint64(c.second), c.condition.revision))
	return appendStrings(out, c.key, c.value, c.condition.value)
}
