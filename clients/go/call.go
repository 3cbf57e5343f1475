package apexkv

import (
	"cmp"
	"slices"
	"time"
)

// call is a request from its start to its end.
type call struct {
	operation string
	command   byte
	stale     bool
	database  byte // For the flags. A CALL has its own in the payload.
	keyHash   keyHash
	payload   []byte

	batch       *batch
	sequence    uint64
	attempts    int
	failures    int
	inFlight    bool
	inDoubt     bool
	sessionless bool
	lastError   *Error
	drops       int    // How often a node said that the write was applied, but sent no result.
	dropped     *Error // The latest of those answers. No other error says more.

	ended  bool
	answer reply
	err    *Error // Set from the start if the request is invalid.
}

// writes is true for every CALL that is not stale, since only the node knows its command.
func (c *call) writes() bool {
	return !c.stale && c.command != cmdGet && c.command != cmdRead && c.command != cmdReadCall && c.command != cmdPing && c.command != cmdMetrics
}

func (c *call) hasWords() bool { return c.command == cmdCall || c.command == cmdReadCall }

// onlyRead reports whether the call that got this answer changed nothing.
func (c *call) onlyRead(answer *reply) bool {
	return !c.writes() || c.command == cmdCall && answer.revision == 0
}

// batch is the calls that one goroutine has given to one lane.
type batch struct {
	calls   []*call
	started time.Time
	left    int
	done    chan struct{}
}

// keyHash picks the lane, so calls on one key keep their order. It is zero without a key.
type keyHash struct {
	isSet bool
	fnv   uint32
	key   string // Its point depends on the ring.
}

func hashKey(key string) keyHash {
	hash := uint32(0x811c9dc5)
	for i := range len(key) {
		hash = (hash ^ uint32(key[i])) * 0x01000193
	}
	return keyHash{true, hash, key}
}

// commandCall uses the command's own frame if it has one.
func commandCall(operation string, c Command) *call {
	it := &call{keyHash: hashKey(c.key), err: c.validate()}
	arguments := []string{c.key, c.value}
	switch plain := c.expiry == 0 && c.flags == 0 && c.condition.kind == 0; {
	case plain && c.operation == opGet:
		it.operation, it.command, arguments = "get", cmdGet, arguments[:1]
	case plain && c.operation == opDelete:
		it.operation, it.command, arguments = "delete", cmdDel, arguments[:1]
	case plain && c.operation == opSet:
		it.operation, it.command = "put", cmdPut
	case plain && c.operation == opIncrement:
		it.operation, it.command = "increment", cmdIncrement
	case plain && c.operation == opAppend:
		it.operation, it.command = "append", cmdAppend
	default:
		return transactionCall(cmp.Or(operation, "transaction"), 0, []Command{c})
	}
	it.payload = appendStrings(make([]byte, 0, 8+len(c.key)+len(c.value)), arguments...)
	return it
}

// transactionCall takes the conditions and then the commands as steps.
func transactionCall(operation string, conditions int, steps []Command) *call {
	it := &call{operation: operation, command: cmdRead}
	it.payload = be.AppendUint32(be.AppendUint32(nil, uint32(conditions)), uint32(len(steps)-conditions))
	keyed := false
	for _, step := range steps {
		it.err = cmp.Or(it.err, step.validate())
		it.payload = step.appendTo(it.payload)
		if step.operation >= opSet {
			it.command = cmdTransaction
		}
		if !keyed && !slices.Contains([]byte{opCount, opScan, opRandomKey, opFlush}, step.operation) {
			keyed, it.keyHash = true, hashKey(step.key)
		}
	}
	if it.err == nil && len(it.payload) > transactionBytesMax {
		it.err = notApplied("TRANSACTION_TOO_LARGE", "the request exceeds 528 MiB; split it")
	}
	return it
}

// result is the result of an ended call with one command.
func (c *call) result() Result {
	if c.err != nil {
		return failed(c.err)
	}
	if c.command != cmdTransaction && c.command != cmdRead {
		return resultOf(c.answer.status, c.answer.revision, c.answer.value)
	}
	rows, err := c.rows(1)
	if err != nil {
		return failed(err)
	}
	return rows[0]
}

// rows are the results of an ended transaction.
func (c *call) rows(count int) ([]Result, error) {
	if c.err != nil {
		return nil, c.err
	}
	f := fields{rest: c.answer.value}
	rows := make([]Result, count)
	for i := range rows {
		rows[i] = resultOf(Status(f.take(4)[0]), f.uint64(), f.bytes())
	}
	if f.short {
		return nil, c.unreadable()
	}
	return rows, nil
}

func (c *call) unreadable() error {
	err := notApplied("MALFORMED", "the result cannot be read")
	if c.writes() {
		err.Outcome = ErrResultLost
	}
	return err
}
