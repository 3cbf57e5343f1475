package apexkv

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"strconv"
	"testing"
	"testing/iotest"
	"time"
)

// vector is an entry of requests.json or replies.json in clients/conformance.
type vector struct {
	Name, Command, Reply, Frame, Key, Value, Payload, Client string
	Status, Code, Message, Outcome, Address                  string
	Expected                                                 *string
	Flags                                                    byte
	Seq, Features, StaleMs, RetryAfterMs                     uint32
	Session, Sequence, LowestUnacknowledged, Revision        uint64
	OpsGet, OpsPut, P99GetMicros, P99PutMicros               uint64
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func unhex(text string) []byte { return must(hex.DecodeString(text)) }

func vectors(name string) (list []vector) {
	err := json.Unmarshal(must(os.ReadFile("../conformance/"+name+".json")), &list)
	return must(list, err)
}

func (v vector) call() *call {
	key, value := string(unhex(v.Key)), string(unhex(v.Value))
	switch v.Command {
	case "GET":
		return commandCall("", Get(key))
	case "PUT":
		return commandCall("", Put(key, value))
	case "DEL":
		return commandCall("", Del(key))
	case "INCREMENT":
		return commandCall("", Increment(key, must(strconv.ParseInt(value, 10, 64))))
	case "TRANSACTION":
		return transactionCall("", 1, []Command{Check{"lock", Revision(7)}.OrSkip(0), PutTTL("k", "v", 1500*time.Millisecond)})
	case "APPEND":
		return commandCall("", Append(key, value))
	case "CALL":
		return wordsCall(3, []string{"SETBIT", "k", "7", "1"})
	case "READ_CALL":
		return &call{command: cmdReadCall, payload: wordsCall(0, []string{"GETBIT", "k", "7"}).payload}
	case "AUTH":
		return &call{command: cmdAuth, payload: appendStrings(nil, key, value)}
	case "HELLO":
		return &call{command: cmdHello, payload: helloPayload(v.Features, v.Client)}
	case "COMPARE_AND_SWAP":
		if v.Expected != nil {
			*v.Expected = string(unhex(*v.Expected))
		}
		return &call{command: cmdSwap, payload: swapPayload(key, v.Expected, value)}
	}
	commands := map[string]byte{
		"PING": cmdPing, "METRICS": cmdMetrics, "READ": cmdRead,
		"OPEN_SESSION": cmdOpenSession, "CLOSE_SESSION": cmdCloseSession,
	}
	return &call{command: commands[v.Command], payload: unhex(v.Payload)}
}

func TestRequestsEncode(t *testing.T) {
	requests := vectors("requests")
	if len(requests) == 0 {
		t.Fatal("no vectors")
	}
	for _, v := range requests {
		c, p := v.call(), prefix{v.Session, v.Sequence, v.LowestUnacknowledged}
		frame := appendFrame(nil, header{c.command, v.Flags &^ flagSession, v.Seq}, p, c.payload)
		if !bytes.Equal(frame, unhex(v.Frame)) {
			t.Errorf("%s: got %x, want %s", v.Name, frame, v.Frame)
		}
	}
}

func (v vector) matches(r reply) bool {
	switch v.Reply {
	case "PONG":
		return r.kind == replyPong
	case "WELCOME":
		return r.kind == replyWelcome
	case "REDIRECT":
		return r.kind == replyRedirect && string(r.value) == v.Address
	case "METRICS":
		return (&fields{rest: r.value}).metrics() == Metrics{v.OpsGet, v.OpsPut, v.P99GetMicros, v.P99PutMicros}
	case "ERROR", "FAILURE":
		outcome := map[string]error{
			"not-applied": ErrNotApplied, "unknown": ErrUnknownOutcome, "": ErrUnknownOutcome, "applied": ErrResultLost,
		}[v.Outcome]
		return *r.failure == Error{Code: v.Code, Message: v.Message, Outcome: outcome} &&
			r.retryAfter.Milliseconds() == int64(v.RetryAfterMs)
	}
	return []string{"OK", "VALUE", "NOT_FOUND", "CONDITION_FAILED"}[r.status] == v.Status &&
		r.revision == v.Revision && r.staleMs == v.StaleMs && bytes.Equal(r.value, unhex(v.Value))
}

func TestRepliesDecodeWholeAndByteByByte(t *testing.T) {
	for _, v := range vectors("replies") {
		whole := must(readReply(bytes.NewReader(unhex(v.Frame)), new([16]byte)))
		pieces := must(readReply(iotest.OneByteReader(bytes.NewReader(unhex(v.Frame))), new([16]byte)))
		if whole.seq != v.Seq || !v.matches(whole) || !v.matches(pieces) {
			t.Errorf("%s: got %+v and %+v", v.Name, whole, pieces)
		}
	}
}

func TestDamagedRepliesDoNotPanic(t *testing.T) {
	for _, v := range vectors("replies") {
		for at := range len(v.Frame) / 2 {
			for _, damage := range []byte{0, 1, replyResult, replyFailure, 0xff} {
				frame := unhex(v.Frame)
				frame[at] = damage
				r, err := readReply(bytes.NewReader(frame), new([16]byte))
				if err == nil && at < 4 {
					t.Errorf("%s: a wrong magic was accepted", v.Name)
				}
				(&call{command: cmdRead, answer: r}).result()
			}
		}
	}
}
