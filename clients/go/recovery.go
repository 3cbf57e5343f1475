package apexkv

// What a lane does about replies and lost connections.

import (
	"slices"
	"strings"
	"time"
)

const dropRetriesMax = 2

// drain is what the lane does once nothing is in flight.
type drain struct {
	code        string
	refusal     *Error // The latest that may be a rejection of the login or of TLS.
	held        []*call
	overtaken   int // This many held calls precede a write that was or may have been applied.
	redirect    string
	moveOn      bool
	dropSession bool
	retryAfter  time.Duration
}

func (l *lane) receive(r *reply, now time.Time) {
	conn := l.conn
	refused := r.kind == replyFailure || r.kind == replyRedirect
	switch {
	case !conn.welcomed && r.failure != nil:
		l.onRefusedGreeting(r, now)
		return
	case len(conn.flights) == 0 || conn.flights[0].seq != r.seq:
		l.lost("a reply has the wrong seq", now)
		return
	case r.kind != answerKind(conn.flights[0].command) && !(refused && conn.welcomed):
		l.lost("a reply has the wrong type", now)
		return
	}
	f := conn.flights[0]
	shift(&conn.flights)
	conn.flightBytes -= f.size
	switch {
	case l.leaving:
		l.disconnect("the client was closed")
	case f.call == nil && f.command == cmdReadCall:
		// A refusal steers nothing: the call behind it gets its own.
		if r.kind == replyResult {
			l.route.members.learn(conn.address, leavesOf(r.value))
		} else if r.failure != nil && r.failure.Code == "UNKNOWN_COMMAND" {
			conn.askAt = now.Add(Forever)
		}
	case r.kind == replyRedirect:
		leader := string(r.value)
		d := l.hold(f.call, notApplied("NOT_LEADER", conn.address+" names "+leader))
		if d.moveOn = true; isAddress(leader) {
			d.redirect = leader
		}
	case r.kind == replyFailure:
		l.onFailure(f.call, r.failure, now)
		if l.drain != nil {
			l.drain.retryAfter = max(l.drain.retryAfter, r.retryAfter)
		}
	default:
		l.onAnswer(f, r, now)
	}
	if len(conn.flights) == 0 {
		l.recover(now)
	}
}

// lost reports that the connection ended, or that the dial failed.
func (l *lane) lost(reason string, now time.Time) {
	conn := l.conn
	if !conn.welcomed {
		l.notOpened(reason, nil, 0, now)
		return
	}
	l.disconnect(reason)
	if len(conn.flights) == 0 || l.leaving {
		return
	}
	for _, f := range conn.flights {
		l.onLostReply(f.call, "lost "+conn.address+": "+reason, now)
	}
	l.recover(now)
}

func (l *lane) onRefusedGreeting(r *reply, now time.Time) {
	refusal, code := r.failure, r.failure.Code
	isLogin := l.conn.flights[0].command == cmdAuth
	if !isLogin && !strings.HasPrefix(code, "TLS_") && !strings.HasPrefix(code, "AUTH_") {
		refusal = nil
	}
	l.notOpened("the greeting was refused with "+code, refusal, r.retryAfter, now)
}

// notOpened reports a failed connect. Without a refusal, the node is only unavailable.
func (l *lane) notOpened(reason string, refusal *Error, retryAfter time.Duration, now time.Time) {
	l.disconnect(reason)
	l.route.connectFailed(reason, now)
	l.drain = &drain{code: "UNAVAILABLE", moveOn: true}
	if refusal != nil {
		refusal = notApplied(refusal.Code, l.route.target+": "+refusal.Message)
		l.drain = &drain{code: refusal.Code, refusal: refusal, moveOn: true, retryAfter: retryAfter}
		if refusal.Code == "OVERLOADED" {
			l.refusal = refusal
		}
	}
	l.recover(now)
}

func (l *lane) onAnswer(f flight, r *reply, now time.Time) {
	if f.flags&(flagRedirect|flagStale) == flagRedirect && r.kind == replyResult {
		l.route.forwardFor = forwardMin
	}
	if r.kind == replyWelcome {
		l.conn.takesLong = r.features&featureLongFrames != 0
		l.route.members.noteGroups(int(r.value[0]), string(r.value[1:]))
	}
	switch {
	case l.conn.login != nil:
		// Only now, so that a node which requires TLS never gets a password without it.
		l.conn.send(flight{command: cmdAuth}, prefix{}, appendStrings(nil, l.conn.login...), now)
		l.conn.login = nil
	case !l.conn.welcomed:
		l.conn.welcomed = true
		l.rejections.opened()
		l.route.connected()
		l.emit(Event{Kind: EventConnect, Address: l.conn.address})
	case f.command == cmdOpenSession:
		l.session, l.nextSequence = r.revision, 1
		l.emit(Event{Kind: EventSession, Session: r.revision})
	case l.drain != nil && len(l.drain.held) > 0 && f.call.onlyRead(r):
		l.drain.held = append(l.drain.held, f.call) // It must see the held writes before it.
	default:
		if f.call.sequence != 0 && len(r.value) > smallResultBytesMax {
			l.conn.defersAcknowledgement = true
		}
		l.settle(f.call, r, nil, now)
	}
}

func (l *lane) onFailure(c *call, err *Error, now time.Time) {
	inDoubt := c != nil && c.inDoubt
	switch code := err.Code; {
	case slices.Contains(codesOfOtherNodes, code):
		d := l.hold(c, err)
		d.moveOn, d.refusal = true, err
	case code == "UNCERTAIN" || code == "DISK_FAILED":
		l.onLostReply(c, code+": "+err.Message, now)
	case code == "OVERLOADED" || code == "SEQUENCE_BEYOND_WINDOW" || code == "DISK_FULL" && inDoubt:
		l.hold(c, err)
	case code == "SESSION_EXPIRED":
		l.hold(c, notApplied("UNAVAILABLE", code+": "+err.Message)).dropSession = true
	case c == nil: // OPEN_SESSION. Deletes must work when a full disk admits no new session.
		if len(l.waiting) > 0 {
			l.waiting[0].sessionless = true
		}
	case code == "APPLIED_RESULT_DROPPED" && c.sequence != 0 && c.drops < dropRetriesMax:
		// The session may have kept a result that did not fit a reply.
		c.drops, c.dropped, c.inDoubt = c.drops+1, err, true
		l.hold(c, notApplied("UNAVAILABLE", code+": "+err.Message))
	case code == "CONDITION_FAILED_VALUE_DROPPED" && c.command == cmdSwap:
		l.settle(c, &reply{status: StatusConditionFailed}, nil, now)
	case inDoubt && err.Outcome == ErrNotApplied && !slices.Contains(codesOfEveryAttempt, code):
		l.settle(c, &reply{}, uncertain(code+": "+err.Message), now)
	default:
		l.settle(c, &reply{}, err, now)
	}
}

// Another node may serve what these refuse.
var codesOfOtherNodes = []string{
	"NOT_LEADER", "NO_LEADER", "QUORUM_LOST", "UNAVAILABLE", "STATE_DIVERGED", "STORES_MISSING", "CLOCK_SKEW",
	"AUTH_REQUIRED", "AUTH_FAILED", "TLS_REQUIRED", "TLS_FAILED",
}

// Every attempt gets these answers, so they also settle a write that is in doubt.
var codesOfEveryAttempt = []string{
	"NOT_AN_INTEGER", "NOT_A_FLOAT", "OUT_OF_RANGE", "KEY_TOO_LARGE", "VALUE_TOO_LARGE",
	"TRANSACTION_TOO_LARGE", "CROSSSLOT", "MALFORMED", "CONDITION_FAILED_VALUE_DROPPED",
	"SCRIPT_WORK_LIMIT", "SCRIPT_MEMORY_LIMIT", "WRONG_TYPE", "RESTORING",
}

func (l *lane) onLostReply(c *call, reason string, now time.Time) {
	if c != nil && c.writes() {
		if c.inDoubt = true; c.sequence == 0 {
			l.end(c, uncertain(reason), now)
		}
	}
	l.hold(c, notApplied("UNAVAILABLE", reason)).moveOn = true
}

func (l *lane) hold(c *call, err *Error) *drain {
	if l.drain == nil {
		l.drain = &drain{code: err.Code}
	}
	l.refusal = err
	if c != nil {
		c.inFlight, c.lastError = false, err
		if c.inDoubt {
			l.drain.overtaken = len(l.drain.held)
		}
		if !c.ended {
			l.drain.held = append(l.drain.held, c)
		}
	}
	return l.drain
}

// settle ends a call with a node's final answer or error.
func (l *lane) settle(c *call, answer *reply, err *Error, now time.Time) {
	if l.drain != nil && c.writes() && (err == nil || err.Outcome != ErrNotApplied) {
		l.drain.overtaken = len(l.drain.held)
	}
	if !c.ended {
		l.conn.proven, l.refusal, c.answer = true, nil, *answer
		l.route.served()
		l.rejections.clear()
		l.end(c, err, now)
	}
}

// recover prepares the next attempt, once nothing is in flight.
func (l *lane) recover(now time.Time) {
	d := l.drain
	if d == nil {
		return
	}
	l.drain = nil
	if d.dropSession {
		l.dropSession(now)
	}
	for _, c := range d.held[:d.overtaken] {
		if l.options.Ordered && !c.inDoubt {
			l.end(c, l.errorOf(c, "a later write overtook the call"), now)
		}
	}
	l.waiting = slices.DeleteFunc(append(d.held, l.waiting...), func(c *call) bool { return c.ended })
	if l.rejections.note(l.route.target, d.refusal) {
		for _, c := range l.waiting {
			l.end(c, l.errorOf(c, "the nodes rejected the client"), now)
		}
	}
	if d.redirect != "" {
		l.disconnect("redirected")
		l.route.follow(d.redirect, now)
		l.emit(Event{Kind: EventRedirect, Address: d.redirect})
	} else {
		if d.moveOn {
			l.disconnect(d.code)
			l.route.moveOn()
		}
		for _, c := range l.waiting {
			if c.failures++; c.failures == l.options.Attempts {
				l.end(c, l.errorOf(c, "the call used all its attempts"), now)
			}
		}
	}
	pause := max(l.route.pause(), d.retryAfter)
	l.pauseUntil = now.Add(pause)
	l.emit(Event{Kind: EventRetry, Code: d.code, Pause: pause})
}

func (l *lane) dropSession(now time.Time) {
	for _, c := range l.sequenced {
		if c.sequence = 0; c.inDoubt {
			message := "the session ended while the write was in doubt; read the key"
			l.end(c, &Error{Code: "SESSION_EXPIRED", Message: message, Outcome: ErrUnknownOutcome}, now)
		}
	}
	l.session, l.sequenced = 0, nil
}
