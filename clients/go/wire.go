package apexkv

// The frames of the client protocol (docs/internals/protocol/wire.md).

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"time"
)

const (
	magic = 0xa9ecbd10

	cmdGet          = 0x01
	cmdPut          = 0x02
	cmdDel          = 0x03
	cmdPing         = 0x04
	cmdMetrics      = 0x05
	cmdHello        = 0x20
	cmdOpenSession  = 0x21
	cmdCloseSession = 0x22
	cmdSwap         = 0x23
	cmdIncrement    = 0x24
	cmdAppend       = 0x25
	cmdTransaction  = 0x26
	cmdRead         = 0x27
	cmdCall         = 0x28
	cmdReadCall     = 0x29
	cmdAuth         = 0x2a

	replyOK       = 0x10
	replyValue    = 0x11
	replyNotFound = 0x12
	replyError    = 0x13
	replyRedirect = 0x14
	replyPong     = 0x15
	replyMetrics  = 0x16
	replyWelcome  = 0x30
	replyResult   = 0x31
	replyFailure  = 0x32

	flagSession  = 1
	flagStale    = 2
	flagRedirect = 4

	featureTyped      = 4
	featureLongFrames = 8

	databaseShift = 4 // The upper four bits of the flags are the database.
	databaseMax   = 15

	keyBytesMax         = 64 << 10
	valueBytesMax       = 512 << 20
	transactionBytesMax = 528<<20 - 64 // The node checks all lower limits.
	replyBytesMax       = 528 << 20
	shortPayloadMax     = 64<<20 - 24 // A node without long frames closes the connection at a longer payload.
)

var (
	be           = binary.BigEndian
	errMalformed = errors.New("a reply cannot be decoded")
)

// prefix places a write in a session. The zero value stands for none.
type prefix struct{ session, sequence, floor uint64 }

type header struct {
	command, flags byte
	seq            uint32
}

func appendFrame(out []byte, h header, p prefix, payload []byte) []byte {
	size := len(payload)
	if p.session != 0 {
		h.flags |= flagSession
		size += 24
	}
	out = append(be.AppendUint32(out, magic), h.command, h.flags, 0, 0)
	out = be.AppendUint32(be.AppendUint32(out, uint32(size)), h.seq)
	if p.session != 0 {
		out = be.AppendUint64(be.AppendUint64(be.AppendUint64(out, p.session), p.sequence), p.floor)
	}
	return append(out, payload...)
}

func appendStrings(out []byte, fields ...string) []byte {
	for _, field := range fields {
		out = append(be.AppendUint32(out, uint32(len(field))), field...)
	}
	return out
}

func helloPayload(features uint32, name string) []byte {
	return appendStrings(be.AppendUint32([]byte{0, 2, 2, 0}, features), name)
}

func swapPayload(key string, expected *string, value string) []byte {
	if expected == nil {
		return appendStrings(be.AppendUint32(appendStrings(nil, key), 0xffffffff), value)
	}
	return appendStrings(nil, key, *expected, value)
}

// reply is a decoded frame. Plain replies get the kind of their typed counterpart.
type reply struct {
	kind       byte
	status     Status
	seq        uint32
	staleMs    uint32
	features   uint32 // Those that WELCOME grants.
	revision   uint64
	value      []byte // Or a redirect's address, or the payload of METRICS.
	failure    *Error
	retryAfter time.Duration
}

// fields reads a payload in order. Past its end it returns zeros and sets short.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) take(count uint64) []byte {
	if count > uint64(len(f.rest)) {
		f.rest, f.short = nil, true
		return make([]byte, 8)
	}
	taken := f.rest[:count:count]
	f.rest = f.rest[count:]
	return taken
}

func (f *fields) uint32() uint32 { return be.Uint32(f.take(4)) }
func (f *fields) uint64() uint64 { return be.Uint64(f.take(8)) }
func (f *fields) bytes() []byte  { return f.take(uint64(f.uint32())) }

func (f *fields) metrics() Metrics {
	return Metrics{f.uint64(), f.uint64(), f.uint64(), f.uint64()}
}

// readReply reads one frame. The reply owns its bytes.
func readReply(from io.Reader, head *[16]byte) (reply, error) {
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return reply{}, err
	}
	size := be.Uint32(head[8:])
	if be.Uint32(head[:]) != magic || size > replyBytesMax {
		return reply{}, errors.New("the reply is not an APEX-KV frame")
	}
	payload := make([]byte, size)
	if _, err := io.ReadFull(from, payload); err != nil {
		return reply{}, err
	}
	r := reply{kind: head[4], seq: be.Uint32(head[12:])}
	if f := (fields{rest: payload}); !r.decode(&f) || f.short {
		return reply{}, errMalformed
	}
	return r, nil
}

func (r *reply) decode(f *fields) bool {
	switch r.kind {
	case replyResult:
		r.status, r.staleMs, r.revision, r.value = Status(f.take(4)[0]), f.uint32(), f.uint64(), f.bytes()
		return r.status <= StatusConditionFailed
	case replyOK, replyValue, replyNotFound:
		r.kind, r.status = replyResult, Status(r.kind-replyOK)
		if r.status == StatusValue {
			r.value = f.bytes()
		}
	case replyFailure:
		outcomes := []error{ErrNotApplied, ErrUnknownOutcome, ErrResultLost}
		outcome := int(f.take(4)[0])
		if outcome >= len(outcomes) {
			return false
		}
		r.retryAfter = time.Duration(f.uint32()) * time.Millisecond
		r.failure = &Error{Code: string(f.bytes()), Message: string(f.bytes()), Outcome: outcomes[outcome]}
	case replyError: // It has no outcome. After HELLO only a bad frame gets one.
		code, message, _ := strings.Cut(string(f.bytes()), " ")
		r.kind, r.failure = replyFailure, &Error{Code: code, Message: message, Outcome: ErrUnknownOutcome}
	case replyRedirect:
		r.value = f.bytes()
	case replyMetrics:
		r.value = f.take(32)
	case replyWelcome:
		head := f.take(20)
		r.features = be.Uint32(head[4:])
		r.value = head[1:2:2] // The number of groups, and then the ring's rules.
		if f.bytes(); len(f.rest) > 0 {
			word := f.uint32() // With spread prefixes, the number is in the second lowest byte.
			groups := byte(word | word>>8)
			r.value = append([]byte{groups}, f.bytes()...)
		}
	case replyPong:
	default:
		return false
	}
	return true
}

// answerKind is the kind of reply that a request gets unless it is refused.
func answerKind(command byte) byte {
	switch command {
	case cmdHello:
		return replyWelcome
	case cmdPing:
		return replyPong
	case cmdMetrics:
		return replyMetrics
	}
	return replyResult
}
