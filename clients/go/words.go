package apexkv

// Redis commands as words (docs/internals/protocol/commands.md), and their replies in RESP3.

import (
	"bytes"
	"context"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"
)

const respVersion = 3

// ownCodes has the error replies that the calls on ranges and leases report with a code of their own.
var ownCodes = map[string]string{
	"NOINDEX": "NO_INDEX", "BUILDING": "INDEX_BUILDING", "NOLEASE": "LEASE_LOST", "WRONGTYPE": "WRONG_TYPE",
}

// Set is a reply whose items have no order.
type Set []any

// Call runs a Redis command exactly once, such as Call(ctx, "SETBIT", "seen", "7", "1").
// An error reply is an [*Error] with the code COMMAND_FAILED and Redis' text.
//
// The reply is nil, a string, int64, float64, bool, *big.Int, []any, [Set] or map[any]any.
// A nested error is an [*Error]. A string that is not UTF-8 fails with NOT_TEXT.
func (c *Client) Call(ctx context.Context, words ...string) (any, error) {
	return c.call(ctx, wordsCall(c.database, words)).reply(true)
}

// CallBytes is like [Client.Call], but a bulk string is a []byte unless it is the key of a map.
// A status and a verbatim string are still strings.
func (c *Client) CallBytes(ctx context.Context, words ...string) (any, error) {
	return c.call(ctx, wordsCall(c.database, words)).reply(false)
}

// ask runs a command on ranges or leases, in a CALL or a READ_CALL. Its strings are bytes.
func (c *Client) ask(ctx context.Context, operation string, command byte, words ...string) (any, error) {
	it := wordsCall(c.database, words)
	it.operation, it.command = operation, command
	reply, err := c.call(ctx, it).reply(false)
	return reply, withOwnCode(err)
}

func withOwnCode(err error) error {
	if failure, ok := err.(*Error); ok && failure.Code == "COMMAND_FAILED" {
		if word, rest, _ := strings.Cut(failure.Message, " "); ownCodes[word] != "" {
			return notApplied(ownCodes[word], rest)
		}
	}
	return err
}

// reply is the reply of an ended call with one command.
func (c *call) reply(asText bool) (any, error) {
	replies, err := c.replies(asText)
	if err != nil {
		return nil, err
	}
	return c.only(replies)
}

// replies returns at least one.
func (c *call) replies(asText bool) (replies []any, err error) {
	if c.err != nil {
		return nil, c.err
	}
	reader := respReader{rest: c.answer.value, asText: asText}
	for !reader.broken && (len(replies) == 0 || len(reader.rest) > 0) {
		replies = append(replies, reader.reply())
	}
	if reader.broken {
		return nil, c.unreadable()
	} else if reader.notText {
		return nil, c.withOutcome(notApplied("NOT_TEXT", "the reply is not UTF-8; use CallBytes"))
	}
	return replies, nil
}

func (c *call) only(replies []any) (any, error) {
	if len(replies) != 1 {
		return nil, c.unreadable()
	} else if failure, failed := replies[0].(*Error); failed {
		return nil, c.withOutcome(failure)
	}
	return replies[0], nil
}

func (c *call) withOutcome(failure *Error) *Error {
	if c.answer.revision != 0 { // A script may have written before it failed.
		failure.Outcome = ErrResultLost
	}
	return failure
}

func wordsCall(database byte, commands ...[]string) *call {
	it := &call{operation: "call", command: cmdCall}
	// No conditions, and no rights.
	it.payload = appendStrings(be.AppendUint32(be.AppendUint32(nil, 0), uint32(len(commands))), "")
	for _, words := range commands {
		if len(words) == 0 {
			it.err = badArgument("a command needs at least its name")
			return it
		}
		it.payload = be.AppendUint32(append(it.payload, database, respVersion, 0, 0), uint32(len(words)))
		for _, word := range words {
			if it.err = (&Command{value: word}).validate(); it.err != nil {
				return it
			}
			it.payload = appendStrings(it.payload, word)
		}
	}
	if len(it.payload) > transactionBytesMax {
		it.err = notApplied("TRANSACTION_TOO_LARGE", "the request exceeds 528 MiB; split it")
	} else if len(commands[0]) > 1 {
		it.keyHash = hashKey(commands[0][1]) // Most commands have their key there.
	}
	return it
}

// respReader returns nil and sets broken if the bytes are not RESP3.
type respReader struct {
	rest                    []byte
	asText, notText, broken bool
}

func (r *respReader) reply() any {
	head := r.take(bytes.Index(r.rest, []byte("\r\n")))
	if !r.require(len(head) > 0) {
		return nil
	}
	switch line := string(head[1:]); head[0] {
	case '+':
		return line
	case '-':
		return notApplied("COMMAND_FAILED", line)
	case '_':
		return nil
	case '#':
		return line == "t"
	case ':':
		number, err := strconv.ParseInt(line, 10, 64)
		r.require(err == nil)
		return number
	case ',':
		number, err := strconv.ParseFloat(line, 64)
		r.require(err == nil)
		return number
	case '(':
		number, ok := new(big.Int).SetString(line, 10)
		r.require(ok)
		return number
	case '$':
		return r.bulk(r.take(r.length(line)))
	case '=':
		_, text, _ := bytes.Cut(r.take(r.length(line)), []byte(":"))
		return string(text)
	case '*':
		return r.items(r.length(line))
	case '~':
		return Set(r.items(r.length(line)))
	case '%':
		return r.pairs(r.items(2 * r.length(line)))
	}
	r.broken = true
	return nil
}

func (r *respReader) bulk(value []byte) any {
	if !r.asText {
		return value
	}
	r.notText = r.notText || !utf8.Valid(value)
	return string(value)
}

func (r *respReader) items(count int) []any {
	items := make([]any, count)
	for i := 0; i < count && !r.broken; i++ {
		items[i] = r.reply()
	}
	return items
}

func (r *respReader) pairs(items []any) map[any]any {
	pairs := make(map[any]any, len(items)/2)
	for i := 0; i < len(items); i += 2 {
		switch key := items[i].(type) {
		case []byte:
			pairs[string(key)] = items[i+1]
		case []any, Set, map[any]any: // No command has such keys, and Go cannot hash them.
			r.broken = true
		default:
			pairs[key] = items[i+1]
		}
	}
	return pairs
}

func (r *respReader) length(line string) int {
	length, err := strconv.Atoi(line)
	if !r.require(err == nil && length >= 0 && length <= len(r.rest)) {
		return 0
	}
	return length
}

// take also skips the line's end.
func (r *respReader) take(length int) []byte {
	if !r.require(length >= 0 && length+2 <= len(r.rest)) {
		return nil
	}
	taken := r.rest[:length:length]
	r.rest = r.rest[length+2:]
	return taken
}

func (r *respReader) require(holds bool) bool {
	r.broken = r.broken || !holds
	return holds
}
