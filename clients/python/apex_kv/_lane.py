"""One connection, one session and one queue of calls, as a state machine without I/O.

clients/conformance/README.md specifies the behaviour. The owner of a lane reports what happens
(`submit`, `abandon`, `receive`, `lost`, `repair`, `close`) and then calls `step`. After that it

1. closes its socket if `connection` has changed, and dials `connection.address` if there is one,
2. writes `connection.output`, and
3. calls `step` again at `wake_at()`.
"""

import asyncio
import contextlib
import math
from collections import deque
from copy import copy
from dataclasses import dataclass, field

from . import _wire, _words
from ._call import Call
from ._channel import LOGIN_STALLS, Channel
from ._errors import ApexError, NotAppliedError, UnknownOutcomeError, uncertain
from ._members import ASK_EVERY_SECONDS, MEMBER_LIST, Members
from ._options import Event, Options, is_address
from ._rejections import Rejections
from ._route import Route
from ._wire import Answer, Failure, Redirect, Reply

_WINDOW = 1024
_FLIGHT_BYTES_MAX = 16 << 20
# A session may be refused once it holds a window of results that are larger than this.
_SMALL_RESULT_BYTES_MAX = 1024
_DROP_RETRIES_MAX = 2
_TOO_OLD = "The node is too old for values above 8 MiB. Upgrade the cluster."
_ASK = _words.call(MEMBER_LIST, 0, stale=True, as_text=False).payload
# A CALL has its database in the payload.
_WITHOUT_DATABASE = {_wire.PING, _wire.METRICS, _wire.CALL, _wire.READ_CALL}
_MOVE_ON = {
    *("NOT_LEADER", "NO_LEADER", "QUORUM_LOST", "UNAVAILABLE"),
    *("STATE_DIVERGED", "STORES_MISSING", "CLOCK_SKEW"),
    *("AUTH_REQUIRED", "AUTH_FAILED", "TLS_REQUIRED", "TLS_FAILED"),
}
_LOST = {"UNCERTAIN", "DISK_FAILED"}
_BUSY = {"OVERLOADED", "SEQUENCE_BEYOND_WINDOW"}
# Every attempt gets these answers, so they also settle a write that is in doubt.
_FINAL = {
    *("NOT_AN_INTEGER", "NOT_A_FLOAT", "OUT_OF_RANGE", "KEY_TOO_LARGE", "VALUE_TOO_LARGE"),
    *("TRANSACTION_TOO_LARGE", "CROSSSLOT", "MALFORMED", "CONDITION_FAILED_VALUE_DROPPED"),
    *("SCRIPT_WORK_LIMIT", "SCRIPT_MEMORY_LIMIT", "WRONG_TYPE", "RESTORING"),
}
_ANSWERED_BY = {
    _wire.HELLO: _wire.REPLY_WELCOME,
    _wire.PING: _wire.REPLY_PONG,
    _wire.METRICS: _wire.REPLY_METRICS,
}


@dataclass(slots=True)
class _Flight:
    seq: int
    command: int
    flags: int
    size: int
    call: Call | None
    """None for the lane's own requests."""


class Connection(Channel):
    def __init__(self, address: str, now: float) -> None:
        super().__init__(address, now)
        self.decoder = _wire.Decoder()
        self.flights: deque[_Flight] = deque()
        self.flight_bytes = 0
        self.seq = 0
        self.ask_at = now
        """When to ask for the members."""
        self.welcomed = False
        """WELCOME has arrived, and the login has succeeded."""
        self.takes_long = False
        """WELCOME has granted long frames."""
        self.proven = False
        """It has ended a call."""
        self.defers_acknowledgement = False
        """A large result came, and requests are still in flight. The node may be refusing them
        until it can free that result. A new request would free it, and then run ahead of them."""


@dataclass(slots=True)
class _Drain:
    """What the lane does once nothing is in flight."""

    code: str
    refusal: ApexError | None = None
    """The latest that may be a rejection of the login or of TLS."""
    held: list[Call] = field(default_factory=list)
    overtaken: int = 0
    """This many held calls precede a write that was or may have been applied."""
    redirect: str | None = None
    move_on: bool = False
    drop_session: bool = False
    retry_after: float = 0.0


class Lane:
    def __init__(self, members: Members, options: Options, home: int = 0) -> None:
        self._options = options
        self._members = members
        self._home = home
        """The group whose leader it follows, or 0."""
        self._route = Route(members, options)
        self._rejections = Rejections(members.given)
        self._waiting: deque[Call] = deque()
        self._sequenced: deque[Call] = deque()
        self._calls: dict[Call, None] = {}
        """The unfinished ones, in call order."""
        self._session = 0
        self._next_sequence = 1
        self._drain: _Drain | None = None
        self._refusal: ApexError | None = None
        self._pause_until = 0.0
        self._closing = False
        self._leaving = False
        self.connection: Connection | None = None

    @property
    def unfinished(self) -> int:
        return len(self._calls)

    @property
    def idle(self) -> bool:
        return not self._calls

    @property
    def closed(self) -> bool:
        return self._closing and self.idle and self.connection is None

    def submit(self, call: Call, now: float) -> None:
        self._calls[call] = None
        if self._closing:
            refusal = "CLOSED", "The client is closed. Create a new one."
        elif len(self._calls) > self._options.pending_max:
            refusal = "OVERLOADED", "Too many calls are unfinished. Wait, or raise pending_max."
        else:
            self._waiting.append(call)
            return
        self._end(call, NotAppliedError(*refusal), now)

    def abandon(self, call: Call, now: float, *, cancelled: bool = False) -> None:
        """Ends a call at its deadline, or because it was cancelled."""
        self._fail(call, "it was cancelled" if cancelled else "its deadline passed", now, cancelled)

    def close(self) -> None:
        self._closing = True

    def wake_at(self) -> float:
        connection = self.connection
        if connection is not None and connection.flights:
            brief = self._leaving or not connection.welcomed
            options = self._options
            if brief and connection.flights[0].command == _wire.AUTH:
                return connection.heard_at + LOGIN_STALLS * options.stall_timeout
            return connection.heard_at + (
                options.connect_timeout if brief else options.stall_timeout
            )
        return self._pause_until or math.inf

    def step(self, now: float) -> None:
        if self.connection is not None and self.connection.flights and now >= self.wake_at():
            self.lost(self.connection.silence(), now)
        if now >= self._pause_until:
            self._pause_until = 0.0
        if self.idle:
            self._waiting.clear()
            self._sequenced.clear()
            if self._closing:
                self._leave(now)
        elif self._drain is None and not self._pause_until:
            if self.connection is None:
                self._dial(now)
            elif self.connection.welcomed:
                self._send_waiting(self.connection, now)
        try:
            if self.connection is not None:
                self.connection.seal()
        except ApexError as error:
            self.lost(str(error), now)
            self.step(now)

    def receive(self, data: bytes, now: float) -> None:
        connection = self.connection
        if connection is None:
            return
        if connection.welcomed:
            connection.heard_at = now
        try:
            connection.decoder.feed(connection.unseal(data))
            while self.connection is connection and (item := connection.decoder.next()):
                self._on_reply(connection, item[0], item[1], now)
        except _wire.WireError as error:
            self.lost(str(error), now)
        except ApexError as error:
            self.lost(str(error), now, Failure(error, 0))

    def lost(self, reason: str, now: float, refusal: Failure | None = None) -> None:
        """The connection ended, or did not open. Without `refusal` the network was the cause."""
        connection = self.connection
        if connection is None:
            return
        self._disconnect(reason)
        if (connection.welcomed and not connection.flights) or self._leaving:
            return
        if connection.welcomed:
            error = NotAppliedError("UNAVAILABLE", f"Lost {connection.address}: {reason}.")
            for flight in connection.flights:
                self._on_lost_reply(flight.call, error, now)
        else:
            self._route.connect_failed(reason, now)
            self._drain = _Drain("UNAVAILABLE", move_on=True)
            if refusal is not None:
                code, message = refusal.error.code, refusal.error.message
                error = NotAppliedError(code, f"{connection.address}: {message}")
                self._drain = _Drain(code, error, move_on=True, retry_after=refusal.retry_after)
                if code == "OVERLOADED":
                    self._refusal = error
        self._recover(now)

    def repair(self, reason: str, now: float) -> None:
        """Drops the connection and rebuilds the queues, after an exception cut a change short.

        It trusts only the session and the calls. A write is marked as in flight before it is
        sent, and as in doubt before that mark is removed, so none is applied twice.
        """
        self._disconnect(reason)
        self._drain = None
        self._calls = {call: None for call in self._calls if call.outcome is None}
        for call in list(self._calls):
            if call.in_flight and call.request.writes:
                call.in_doubt = True
            call.in_flight = False
            if call.in_doubt and not call.sequence:
                self._end(call, uncertain(reason), now)
        self._waiting = deque(self._calls)
        sequenced = [call for call in self._calls if call.sequence]
        self._sequenced = deque(sorted(sequenced, key=lambda call: call.sequence))
        if sequenced:
            self._next_sequence = max(self._next_sequence, self._sequenced[-1].sequence + 1)

    # Sending

    def _dial(self, now: float) -> None:
        self.connection = connection = Connection(self._route.target, now)
        try:
            connection.read_files(self._options)
        except ApexError as error:
            self.lost(str(error), now, Failure(error, 0))
        else:
            features = _wire.FEATURE_TYPED | _wire.FEATURE_LONG_FRAMES | self._home << 8
            hello = _wire.hello(features, b"apex-kv-python")
            self._send(connection, _Flight(0, _wire.HELLO, 0, 0, None), hello, now)

    def _send_waiting(self, connection: Connection, now: float) -> None:
        waiting, flights, sequenced = self._waiting, connection.flights, self._sequenced
        if flights and connection.defers_acknowledgement:
            return
        connection.defers_acknowledgement = False
        is_due = now >= connection.ask_at and self._options.redirects
        if is_due and waiting and (connection.proven or not flights):
            connection.ask_at = now + ASK_EVERY_SECONDS
            self._send(connection, _Flight(0, _wire.READ_CALL, 0, 0, None), _ASK, now)
        database = self._options.db << _wire.DATABASE_SHIFT
        redirect = _wire.FLAG_REDIRECT if self._route.wants_redirect(now) else 0
        while sequenced and sequenced[0].outcome is not None:
            sequenced.popleft()
        while waiting and len(flights) < (_WINDOW if connection.proven else 1):
            call = waiting[0]
            if call.outcome is not None:
                waiting.popleft()
                continue
            request = call.request
            size = len(request.payload)
            if size > _wire.SHORT_PAYLOAD_MAX and not connection.takes_long:
                call.last_error = NotAppliedError("VALUE_TOO_LARGE", _TOO_OLD)
                self._fail(call, "it was refused", now)
                continue
            if flights and connection.flight_bytes + size > _FLIGHT_BYTES_MAX:
                return
            session = None
            if self._options.sessions and request.writes and not call.sessionless:
                if not self._session:
                    if not flights:
                        flight = _Flight(0, _wire.OPEN_SESSION, redirect, 0, None)
                        self._send(connection, flight, b"", now)
                    return
                floor = sequenced[0].sequence if sequenced else self._next_sequence
                if not call.sequence:
                    if self._next_sequence - floor >= _WINDOW:
                        return
                    call.sequence = self._next_sequence
                    self._next_sequence += 1
                    sequenced.append(call)
                session = self._session, call.sequence, floor
            waiting.popleft()
            call.attempts += 1
            call.in_flight = True
            flags = redirect | (_wire.FLAG_STALE if request.stale else 0)
            if database and request.command not in _WITHOUT_DATABASE:
                flags |= database
            flight = _Flight(0, request.command, flags, size, call)
            self._send(connection, flight, request.payload, now, session)

    @staticmethod
    def _send(
        connection: Connection,
        flight: _Flight,
        payload: bytes,
        now: float,
        session: tuple[int, int, int] | None = None,
    ) -> None:
        if not connection.flights:
            connection.heard_at = now
        flight.seq = connection.seq = (connection.seq + 1) & 0xFFFFFFFF
        connection.flights.append(flight)
        connection.flight_bytes += flight.size
        connection.plain += _wire.frame(flight.command, flight.flags, flight.seq, payload, session)

    def _leave(self, now: float) -> None:
        connection = self.connection
        if connection is None or self._leaving:
            return
        if not self._session or connection.flights:
            self._disconnect("the client was closed")
            return
        self._leaving = True
        session = self._session, self._next_sequence, self._next_sequence
        self._send(connection, _Flight(0, _wire.CLOSE_SESSION, 0, 0, None), b"", now, session)

    # Replies

    def _on_reply(self, connection: Connection, seq: int, reply: Reply, now: float) -> None:
        flights = connection.flights
        if isinstance(reply, Failure) and not connection.welcomed:
            told = flights[0].command == _wire.AUTH or reply.error.code[:4] in ("TLS_", "AUTH")
            self.lost(f"the greeting was refused ({reply.error})", now, reply if told else None)
            return
        if not flights or flights[0].seq != seq:
            raise _wire.WireError("a reply has the wrong seq")
        flight = flights[0]
        if isinstance(reply, Answer):
            if reply.kind != _ANSWERED_BY.get(flight.command, _wire.REPLY_RESULT):
                raise _wire.WireError("a reply has the wrong type")
        elif not connection.welcomed:
            raise _wire.WireError(f"the greeting was refused ({reply[0]})")
        flights.popleft()
        connection.flight_bytes -= flight.size
        if self._leaving:
            self._disconnect("the client was closed")
        elif flight.call is None and flight.command == _wire.READ_CALL:
            self._on_members(connection, reply)
        elif isinstance(reply, Answer):
            self._on_answer(connection, flight, reply, now)
        elif isinstance(reply, Redirect):
            error = NotAppliedError("NOT_LEADER", f"{connection.address} names {reply.address}.")
            drain = self._hold(flight.call, error)
            drain.move_on = True
            if is_address(reply.address):
                drain.redirect = reply.address
        else:
            self._on_failure(connection, flight.call, reply, now)
        if not flights:
            self._recover(now)

    def _on_members(self, connection: Connection, reply: Reply) -> None:
        """A refusal steers nothing: the call behind it gets its own."""
        if isinstance(reply, Answer):
            self._route.members.learn(connection.address, _words.leaves_of(reply.value))
        elif isinstance(reply, Failure) and reply.error.code == "UNKNOWN_COMMAND":
            connection.ask_at = math.inf

    def _on_answer(self, connection: Connection, flight: _Flight, it: Answer, now: float) -> None:
        call, drain = flight.call, self._drain
        routing = flight.flags & (_wire.FLAG_REDIRECT | _wire.FLAG_STALE)
        if routing == _wire.FLAG_REDIRECT and it.kind == _wire.REPLY_RESULT:
            self._route.reached_leader()
        if it.kind == _wire.REPLY_WELCOME:
            connection.takes_long = bool(it.features & _wire.FEATURE_LONG_FRAMES)
            self._members.note_groups(it.value[0], it.value[1:])
        if connection.login is not None:
            # Only now, so that a node which requires TLS never gets a password without it.
            payload, connection.login = b"".join(map(_wire.string, connection.login)), None
            self._send(connection, _Flight(0, _wire.AUTH, 0, 0, None), payload, now)
        elif not connection.welcomed:
            connection.welcomed = True
            self._rejections.opened()
            self._route.connected()
            self._emit(Event("connect", address=connection.address))
        elif call is None:
            self._session, self._next_sequence = it.revision, 1
            self._emit(Event("session", id=it.revision))
        elif drain is not None and drain.held and call.request.only_read(it):
            drain.held.append(call)  # It must see the held writes before it.
        else:
            if call.sequence and len(it.value) > _SMALL_RESULT_BYTES_MAX:
                connection.defers_acknowledgement = True
            self._settle(connection, call, it, now)

    def _on_failure(
        self, connection: Connection, call: Call | None, it: Failure, now: float
    ) -> None:
        error, code = it.error, it.error.code
        in_doubt = call is not None and call.in_doubt
        if code in _MOVE_ON:
            drain = self._hold(call, error)
            drain.move_on, drain.refusal = True, error
        elif code in _LOST:
            self._on_lost_reply(call, NotAppliedError("UNAVAILABLE", str(error)), now)
        elif code in _BUSY or (code == "DISK_FULL" and in_doubt):
            self._hold(call, error)
        elif code == "SESSION_EXPIRED":
            self._hold(call, NotAppliedError("UNAVAILABLE", str(error))).drop_session = True
        elif call is None:
            # OPEN_SESSION was refused. Deletes must work when a full disk admits no new session.
            if self._waiting:
                self._waiting[0].sessionless = True
        elif code == "APPLIED_RESULT_DROPPED" and call.sequence and call.drops < _DROP_RETRIES_MAX:
            # The session may have kept a result that did not fit a reply.
            call.drops, call.dropped, call.in_doubt = call.drops + 1, error, True
            self._hold(call, NotAppliedError("UNAVAILABLE", str(error)))
        elif (
            code == "CONDITION_FAILED_VALUE_DROPPED"
            and call.request.command == _wire.COMPARE_AND_SWAP
        ):
            self._settle(connection, call, Answer(_wire.REPLY_RESULT, status=3), now)
        elif in_doubt and code not in _FINAL and isinstance(error, NotAppliedError):
            self._settle(connection, call, uncertain(error), now)
        else:
            self._settle(connection, call, error, now)
        if self._drain is not None:
            self._drain.retry_after = max(self._drain.retry_after, it.retry_after)

    def _on_lost_reply(self, call: Call | None, error: ApexError, now: float) -> None:
        if call is not None and call.request.writes:
            call.in_doubt = True
            if not call.sequence:
                self._end(call, uncertain(error.message.rstrip(".")), now)
        self._hold(call, error).move_on = True

    def _hold(self, call: Call | None, error: ApexError) -> _Drain:
        drain = self._drain = self._drain or _Drain(error.code)
        self._refusal = error
        if call is not None:
            call.in_flight = False
            call.last_error = error
            if call.in_doubt:
                drain.overtaken = len(drain.held)
            if call.outcome is None:
                drain.held.append(call)
        return drain

    def _settle(
        self, connection: Connection, call: Call, it: Answer | ApexError, now: float
    ) -> None:
        """A node gave the call its final answer."""
        if self._drain is not None and call.request.writes and not isinstance(it, NotAppliedError):
            self._drain.overtaken = len(self._drain.held)
        if call.outcome is None:
            connection.proven = True
            self._route.served()
            self._rejections.clear()
            self._refusal = None
            self._end(call, it, now)

    # Recovery

    def _recover(self, now: float) -> None:
        """Nothing is in flight any more: prepares the next attempt."""
        drain, self._drain = self._drain, None
        if drain is None:
            return
        if drain.drop_session:
            self._drop_session(now)
        if self._options.ordered:
            for call in drain.held[: drain.overtaken]:
                if not call.in_doubt:
                    self._fail(call, "a later write overtook it", now)
        if self._rejections.note(self._route.target, drain.refusal):
            for call in list(self._calls):
                self._fail(call, "the nodes rejected the client", now)
        self._waiting = deque(c for c in (*drain.held, *self._waiting) if c.outcome is None)
        if drain.redirect is not None:
            self._disconnect("redirected")
            self._route.follow(drain.redirect, now)
            self._emit(Event("redirect", address=drain.redirect))
        else:
            if drain.move_on:
                self._disconnect(drain.code)
                self._route.move_on()
            for call in self._waiting:
                call.failures += 1
                if call.failures == self._options.attempts:
                    self._fail(call, "it used all its attempts", now)
        pause = max(self._route.pause(), drain.retry_after)
        self._pause_until = now + pause
        self._emit(Event("retry", code=drain.code, pause=pause))

    def _drop_session(self, now: float) -> None:
        for call in self._sequenced:
            call.sequence = 0
            if call.in_doubt:
                message = "The session ended while the write was in doubt. Read the key."
                self._end(call, UnknownOutcomeError("SESSION_EXPIRED", message), now)
        self._sequenced.clear()
        self._session = 0

    def _disconnect(self, reason: str) -> None:
        connection, self.connection = self.connection, None
        if connection is not None:
            self._emit(Event("disconnect", address=connection.address, reason=reason))

    # Ending calls

    def _fail(self, call: Call, cause: str, now: float, cancelled: bool = False) -> None:
        """Ends a call that has no final answer."""
        known = self._rejections.latest or call.last_error or self._refusal
        if call.request.writes and (call.in_doubt or call.in_flight):
            error = uncertain(cause if known is None else f"{cause} after {known.code}")
        elif cancelled:
            error = NotAppliedError("CANCELLED", "The call was cancelled.")
        elif known is not None:
            error = copy(known)  # Raising it attaches a traceback, so calls do not share it.
        else:
            reasons = self._route.unreachable() or f"{self._route.target}: no reply"
            message = f"No node served the call, and {cause} ({reasons}). Is the cluster running?"
            error = NotAppliedError("UNAVAILABLE", message)
        self._end(call, error, now)

    def _end(self, call: Call, outcome: Answer | ApexError, now: float) -> None:
        if call.outcome is not None:
            return
        if call.dropped is not None and isinstance(outcome, ApexError):
            outcome = call.dropped
        call.outcome = outcome
        self._calls.pop(call, None)
        if self._options.on_event is not None:
            event = Event(
                "call",
                operation=call.request.operation,
                duration=now - call.started,
                attempts=call.attempts,
                code=outcome.code if isinstance(outcome, ApexError) else None,
            )
            self._emit(event)
        if call.on_end is not None:
            call.on_end()

    def _emit(self, event: Event) -> None:
        if self._options.on_event is not None:
            with contextlib.suppress(Exception, asyncio.CancelledError):
                self._options.on_event(event)
