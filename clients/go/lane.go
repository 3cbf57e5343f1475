package apexkv

import (
	"cmp"
	"context"
	"errors"
	"time"
)

const window, flightBytesMax = 1024, 16 << 20

const homeShift = 8

// A session may be refused once it holds a window of results that are larger than this.
const smallResultBytesMax = 1024

// lane is one connection, one session and one queue of calls, as a state machine without I/O.
// clients/conformance/README.md specifies its behaviour. This file sends, and recovery.go handles
// replies and failures. Its link reports what happens, calls step, and then acts on conn.
type lane struct {
	options      *Options
	home         uint32 // The group whose leader it follows, or 0.
	route        route
	rejections   rejections
	conn         *connection
	waiting      []*call
	sequenced    []*call // In the order of their sequences; the first unfinished one is the floor.
	unfinished   int
	session      uint64
	nextSequence uint64
	drain        *drain
	refusal      *Error // The latest since a node ended a call.
	pauseUntil   time.Time
	closing      bool
	leaving      bool // CLOSE_SESSION was sent.
}

type connection struct {
	address     string
	heardAt     time.Time // The latest sign of life. Until WELCOME, the time of the dial.
	askAt       time.Time // When to ask for the members.
	output      []byte
	flights     []flight
	flightBytes int
	seq         uint32
	login       []string // The user and the password, until they are sent.
	shaking     bool     // The TLS handshake has not ended.
	welcomed    bool     // WELCOME has arrived, and the login has succeeded.
	takesLong   bool     // WELCOME has granted long frames.
	proven      bool     // It has ended a call.
	// A large result came, and requests are still in flight. The node may be refusing them until it
	// can free that result. A new request would free it, and then run ahead of them.
	defersAcknowledgement bool
}

type flight struct {
	header
	size int
	call *call // Nil for the lane's own requests.
}

func newLane(known *members, options *Options) *lane {
	return &lane{options: options, route: routeOf(known, options), rejections: newRejections(known.given)}
}

func (l *lane) closed() bool { return l.closing && l.unfinished == 0 && l.conn == nil }

func (l *lane) submit(c *call, now time.Time) {
	l.unfinished++
	switch {
	case l.closing:
		l.end(c, notApplied("CLOSED", "the client is closed; create a new one"), now)
	case l.unfinished > l.options.PendingMax:
		l.end(c, notApplied("OVERLOADED", "too many calls are unfinished; wait, or raise PendingMax"), now)
	default:
		l.waiting = append(l.waiting, c)
	}
}

// abandon ends a call because its context has ended.
func (l *lane) abandon(c *call, cause error, now time.Time) {
	err := l.errorOf(c, cause.Error())
	if err.Outcome == ErrNotApplied && errors.Is(cause, context.Canceled) {
		err = notApplied("CANCELLED", "the call was cancelled")
	}
	err.cause = cause
	l.end(c, err, now)
}

// wakeAt is when step must run next, or zero.
func (l *lane) wakeAt() time.Time {
	switch {
	case l.conn == nil || len(l.conn.flights) == 0:
		return l.pauseUntil
	case l.conn.flights[0].command == cmdAuth:
		return l.conn.heardAt.Add(loginStalls * min(l.options.StallTimeout, Forever/loginStalls))
	case l.leaving || !l.conn.welcomed:
		return l.conn.heardAt.Add(l.options.ConnectTimeout)
	}
	return l.conn.heardAt.Add(l.options.StallTimeout)
}

func (l *lane) step(now time.Time) {
	if l.conn != nil && len(l.conn.flights) > 0 && !now.Before(l.wakeAt()) {
		reason := "no reply in time"
		if l.conn.shaking {
			reason += "; is the node up, and does it run with --tls?"
		}
		l.lost(reason, now)
	}
	if !now.Before(l.pauseUntil) {
		l.pauseUntil = time.Time{}
	}
	switch {
	case l.unfinished == 0:
		l.waiting, l.sequenced = nil, nil
		if l.closing {
			l.leave(now)
		}
	case l.drain != nil || !l.pauseUntil.IsZero():
	case l.conn == nil:
		l.conn = &connection{address: l.route.target, shaking: l.options.TLS != nil}
		l.conn.send(flight{command: cmdHello}, prefix{}, helloPayload(featureTyped|featureLongFrames|l.home<<homeShift, "apex-kv-go"), now)
	case l.conn.welcomed:
		l.askIfDue(now)
		for len(l.waiting) > 0 && (l.waiting[0].ended || l.trySend(l.waiting[0], now)) {
			shift(&l.waiting)
		}
	}
}

// askIfDue asks for the members, ahead of a call.
func (l *lane) askIfDue(now time.Time) {
	conn := l.conn
	if l.options.DisableRedirects || len(l.waiting) == 0 || now.Before(conn.askAt) || !conn.proven && len(conn.flights) > 0 {
		return
	}
	conn.askAt = now.Add(askEvery)
	conn.send(flight{command: cmdReadCall}, prefix{}, wordsCall(0, memberList).payload, now)
}

// trySend reports false if the call must go on waiting.
func (l *lane) trySend(c *call, now time.Time) bool {
	conn := l.conn
	if len(c.payload) > shortPayloadMax && !conn.takesLong {
		c.lastError = notApplied("VALUE_TOO_LARGE", "the node is too old for values above 8 MiB; upgrade the cluster")
		l.end(c, l.errorOf(c, "the call was refused"), now)
		return true
	}
	busy := len(conn.flights) > 0
	if busy && (!conn.proven || conn.defersAcknowledgement || len(conn.flights) >= window || conn.flightBytes+len(c.payload) > flightBytesMax) {
		return false
	}
	conn.defersAcknowledgement = false
	var flags byte
	if l.route.wantsRedirect(now) {
		flags = flagRedirect
	}
	var p prefix
	if c.writes() && !l.options.DisableSessions && !c.sessionless {
		if l.session == 0 && !busy {
			conn.send(flight{command: cmdOpenSession, flags: flags}, prefix{}, nil, now)
		}
		if p = l.admit(c); p.session == 0 {
			return false
		}
	}
	flags |= c.database << databaseShift
	if c.stale {
		flags |= flagStale
	}
	c.attempts++
	c.inFlight = true
	conn.send(flight{command: c.command, flags: flags, call: c}, p, c.payload, now)
	return true
}

// admit gives a write its sequence. Without a session or room in its window it returns zero.
func (l *lane) admit(c *call) prefix {
	for len(l.sequenced) > 0 && l.sequenced[0].ended {
		shift(&l.sequenced)
	}
	floor := l.nextSequence
	if len(l.sequenced) > 0 {
		floor = l.sequenced[0].sequence
	}
	if c.sequence == 0 {
		if l.session == 0 || l.nextSequence-floor >= window {
			return prefix{}
		}
		c.sequence = l.nextSequence
		l.nextSequence++
		l.sequenced = append(l.sequenced, c)
	}
	return prefix{l.session, c.sequence, floor}
}

func (l *lane) leave(now time.Time) {
	switch {
	case l.conn == nil || l.leaving:
	case l.session == 0 || len(l.conn.flights) > 0:
		l.disconnect("the client was closed")
	default:
		l.leaving = true
		last := prefix{l.session, l.nextSequence, l.nextSequence}
		l.conn.send(flight{command: cmdCloseSession}, last, nil, now)
	}
}

func (conn *connection) send(f flight, p prefix, payload []byte, now time.Time) {
	if len(conn.flights) == 0 {
		conn.heardAt = now
	}
	conn.seq++
	f.seq, f.size = conn.seq, len(payload)
	conn.flights = append(conn.flights, f)
	conn.flightBytes += f.size
	conn.output = appendFrame(conn.output, f.header, p, payload)
}

func (l *lane) disconnect(reason string) {
	if l.conn != nil {
		l.emit(Event{Kind: EventDisconnect, Address: l.conn.address, Reason: reason})
		l.conn = nil
	}
}

// errorOf is the error of a call that ends without a final answer.
func (l *lane) errorOf(c *call, cause string) *Error {
	known := cmp.Or(l.rejections.latest, c.lastError, l.refusal)
	switch {
	case c.writes() && (c.inDoubt || c.inFlight):
		if known != nil {
			cause += " after " + known.Code
		}
		return uncertain(cause)
	case known != nil:
		return notApplied(known.Code, known.Message)
	}
	return notApplied("UNAVAILABLE", cause+" ("+l.route.trouble()+"); is the cluster running?")
}

// end ends the call with err, or with its answer if err is nil.
func (l *lane) end(c *call, err *Error, now time.Time) {
	if c.ended {
		return
	}
	if err != nil && c.dropped != nil {
		err = c.dropped
	}
	c.ended, c.err, c.payload = true, err, nil
	l.unfinished--
	event := Event{Kind: EventCall, Operation: c.operation, Duration: now.Sub(c.batch.started), Attempts: c.attempts}
	if err != nil {
		event.Code = err.Code
	}
	l.emit(event)
	if c.batch.left--; c.batch.left == 0 {
		close(c.batch.done)
	}
}

func (l *lane) emit(event Event) {
	if l.options.OnEvent != nil {
		l.options.OnEvent(event)
	}
}

// shift removes the first element, and lets the garbage collector have it.
func shift[T any](queue *[]T) {
	clear((*queue)[:1])
	*queue = (*queue)[1:]
}
