//! One connection, one session and one queue of calls, as a state machine without I/O.
//!
//! clients/conformance/README.md specifies the behaviour. This file sends, and `recovery` handles
//! replies and failures. A link reports what happens, calls `step`, and then acts on `connection`.

mod recovery;

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use crate::channel::{Channel, LOGIN_STALLS};
use crate::members::{ASK_EVERY, MEMBER_LIST, Members};
use crate::pool::Slot;
use crate::rejections::Rejections;
use crate::request::Request;
use crate::route::Route;
use crate::wire::{self, Answer, Decoder, Header};
use crate::{Access, Error, Event, Options, Result};
use recovery::Drain;

const CLOSED: (&str, &str) = ("CLOSED", "the client is closed; create a new one");
const TOO_OLD: &str = "the node is too old for values above 8 MiB; upgrade the cluster";
const WINDOW: usize = 1024;
const FLIGHT_BYTES_MAX: usize = 16 << 20;

/// Why a call ends without a final answer.
#[derive(Clone, Copy, PartialEq)]
pub enum Cause {
    Deadline,
    Cancelled,
    Attempts,
    Overtaken,
    Rejected,
}

struct Call {
    request: Request,
    slot: Slot,
    started: Instant,
    sequence: u64,
    attempts: usize,
    failures: usize,
    in_flight: bool,
    in_doubt: bool,
    sessionless: bool,
    last_error: Option<Error>,
    /// How often a node said that the write was applied, but sent no result.
    drops: usize,
    /// The latest of those answers. No other error says more.
    dropped: Option<Error>,
}

#[derive(Clone, Copy)]
struct Flight {
    header: Header,
    size: usize,
    /// `None` for the lane's own requests.
    call: Option<u64>,
}

pub struct Connection {
    /// Tells this connection from the lane's earlier ones.
    pub id: u64,
    pub address: String,
    pub channel: Channel,
    /// The size of the requests that have no reply yet.
    pub flight_bytes: usize,
    flights: VecDeque<Flight>,
    decoder: Decoder,
    seq: u32,
    /// The latest sign of life. Until WELCOME, the time of the dial.
    heard_at: Instant,
    /// When to ask for the members. `None`: the node does not list them.
    ask_at: Option<Instant>,
    /// WELCOME has arrived, and the login has succeeded.
    welcomed: bool,
    /// WELCOME has granted long frames.
    takes_long: bool,
    /// It has ended a call.
    proven: bool,
    /// A large result came, and requests are still in flight. The node may be refusing them until
    /// it can free that result. A new request would free it, and then run ahead of them.
    defers_acknowledgement: bool,
}

impl Connection {
    fn new(id: u64, address: String, now: Instant) -> Self {
        Self {
            id,
            address,
            channel: Channel::default(),
            flight_bytes: 0,
            flights: VecDeque::new(),
            decoder: Decoder::default(),
            seq: 0,
            heard_at: now,
            ask_at: Some(now),
            welcomed: false,
            takes_long: false,
            proven: false,
            defers_acknowledgement: false,
        }
    }

    fn greet(&mut self, access: &Access, home: u8, now: Instant) -> Result<()> {
        self.channel.read_files(access, &self.address)?;
        let hello = Header { command: wire::HELLO, ..Header::default() };
        let features = wire::FEATURE_TYPED | wire::FEATURE_LONG_FRAMES | u32::from(home) << 8;
        self.send(hello, &wire::hello(features, "apex-kv-rust"), None, now);
        Ok(())
    }

    fn ask_if_due(&mut self, now: Instant) {
        if self.ask_at.is_some_and(|at| now >= at)
            && self.has_room(0)
            && let Ok(request) = Request::words(0, &MEMBER_LIST)
        {
            self.ask_at = Some(now + ASK_EVERY);
            let header = Header { command: wire::READ_CALL, ..Header::default() };
            self.send(header, &request.payload, None, now);
        }
    }

    fn is_logging_in(&self) -> bool {
        self.flights.front().is_some_and(|flight| flight.header.command == wire::AUTH)
    }

    /// Bytes arrived, or a large upload made progress.
    pub fn heard(&mut self, now: Instant) {
        if self.welcomed {
            self.heard_at = now;
        }
    }

    fn has_room(&self, bytes: usize) -> bool {
        let fits = self.flights.len() < WINDOW && self.flight_bytes + bytes <= FLIGHT_BYTES_MAX;
        self.flights.is_empty() || (self.proven && fits && !self.defers_acknowledgement)
    }

    fn send(&mut self, mut header: Header, payload: &[u8], call: Option<u64>, now: Instant) {
        if self.flights.is_empty() {
            self.heard_at = now;
            self.defers_acknowledgement = false;
        }
        self.seq = self.seq.wrapping_add(1);
        header.seq = self.seq;
        let plain = self.channel.plain();
        let before = plain.len();
        header.write(payload, plain);
        let size = plain.len() - before;
        self.flight_bytes += size;
        self.flights.push_back(Flight { header, size, call });
    }
}

#[derive(Default)]
pub struct Lane {
    pub options: Options,
    pub connection: Option<Connection>,
    /// The group whose leader it follows, or 0.
    pub home: u8,
    access: Access,
    route: Route,
    rejections: Rejections,
    /// The unfinished calls. The queues hold ids, and skip those that are no longer here.
    calls: BTreeMap<u64, Call>,
    waiting: VecDeque<u64>,
    /// Pairs of sequence and call. The first unfinished one is the floor.
    sequenced: VecDeque<(u64, u64)>,
    last_id: u64,
    session: Option<u64>,
    next_sequence: u64,
    drain: Option<Drain>,
    /// The latest since a node ended a call.
    refusal: Option<Error>,
    pause_until: Option<Instant>,
    closing: bool,
    /// CLOSE_SESSION was sent.
    leaving: bool,
}

impl Lane {
    pub fn new(members: Members, options: Options, access: Access) -> Self {
        let (route, rejections) =
            (Route::new(members.clone()), Rejections::new(members.addresses().given));
        Self { options, access, route, rejections, ..Self::default() }
    }

    pub fn settings(&self) -> Result<(Members, Options, Access)> {
        match self.closing {
            true => Err(Error::not_applied(CLOSED.0, CLOSED.1)),
            false => Ok((self.route.members.clone(), self.options.clone(), self.access.clone())),
        }
    }

    pub fn connection_id(&self) -> Option<u64> {
        self.connection.as_ref().map(|connection| connection.id)
    }

    pub fn close(&mut self) {
        self.closing = true;
    }

    pub fn is_closed(&self) -> bool {
        self.closing && self.calls.is_empty() && self.connection.is_none()
    }

    /// Returns the call's id.
    pub fn submit(&mut self, request: Request, slot: Slot, now: Instant) -> u64 {
        let refusal = if self.closing {
            Some(CLOSED)
        } else if self.calls.len() >= self.options.pending_max {
            Some(("OVERLOADED", "too many calls are unfinished; wait, or raise pending_max"))
        } else {
            None
        };
        self.last_id += 1;
        let call = Call {
            request,
            slot,
            started: now,
            sequence: 0,
            attempts: 0,
            failures: 0,
            in_flight: false,
            in_doubt: false,
            sessionless: false,
            last_error: None,
            drops: 0,
            dropped: None,
        };
        self.calls.insert(self.last_id, call);
        match refusal {
            Some((code, message)) => {
                self.end(self.last_id, Err(Error::not_applied(code, message)), now)
            }
            None => self.waiting.push_back(self.last_id),
        }
        self.last_id
    }

    /// When `step` must run next.
    pub fn wake_at(&self) -> Option<Instant> {
        self.reply_deadline().or(self.pause_until)
    }

    fn reply_deadline(&self) -> Option<Instant> {
        let connection = self.connection.as_ref().filter(|it| !it.flights.is_empty())?;
        let Options { connect_timeout, stall_timeout, .. } = self.options;
        if connection.is_logging_in() {
            return Some(connection.heard_at + stall_timeout * LOGIN_STALLS);
        }
        let is_serving = connection.welcomed && !self.leaving;
        Some(connection.heard_at + if is_serving { stall_timeout } else { connect_timeout })
    }

    pub fn step(&mut self, now: Instant) {
        if self.reply_deadline().is_some_and(|deadline| now >= deadline)
            && let Some(connection) = &self.connection
        {
            self.lost(connection.channel.silence(), now);
        }
        self.pause_until.take_if(|until| now >= *until);
        if self.calls.is_empty() {
            self.waiting.clear();
            if self.closing && !self.leaving {
                self.leave(now);
            }
        } else if self.drain.is_none() && self.pause_until.is_none() {
            if self.connection.is_none() {
                self.last_id += 1;
                let connection = Connection::new(self.last_id, self.route.target.clone(), now);
                let connection = self.connection.insert(connection);
                if let Err(error) = connection.greet(&self.access, self.home, now) {
                    return self.refused(error, now);
                }
            }
            if let Some(connection) = &mut self.connection
                && self.options.redirects
                && !self.waiting.is_empty()
            {
                connection.ask_if_due(now);
            }
            while self.send_head(now).is_some() {
                self.waiting.pop_front();
            }
        }
        if let Some(Err(error)) = self.connection.as_mut().map(|it| it.channel.seal()) {
            self.refused(error, now);
        }
    }

    /// `None` if no call waits, or the first must go on waiting.
    fn send_head(&mut self, now: Instant) -> Option<()> {
        let id = *self.waiting.front()?;
        while self.sequenced.front().is_some_and(|(_, id)| !self.calls.contains_key(id)) {
            self.sequenced.pop_front();
        }
        let Some(call) = self.calls.get_mut(&id) else { return Some(()) };
        let connection =
            self.connection.as_mut().filter(|it| it.has_room(call.request.payload.len()))?;
        if call.request.payload.len() > wire::SHORT_PAYLOAD_MAX && !connection.takes_long {
            call.last_error = Some(Error::not_applied("VALUE_TOO_LARGE", TOO_OLD));
            self.fail(id, Cause::Rejected, now);
            return Some(());
        }
        let mut header = Header { command: call.request.command, ..Header::default() };
        if self.options.redirects && !self.route.is_forwarding(now) {
            header.flags = wire::FLAG_REDIRECT;
        }
        if self.options.sessions && call.request.writes() && !call.sessionless {
            if self.session.is_none() && connection.flights.is_empty() {
                connection.send(Header { command: wire::OPEN_SESSION, ..header }, &[], None, now);
            }
            let session = self.session?;
            let floor =
                self.sequenced.front().map_or(self.next_sequence, |(sequence, _)| *sequence);
            if call.sequence == 0 {
                if self.next_sequence - floor >= WINDOW as u64 {
                    return None;
                }
                call.sequence = self.next_sequence;
                self.next_sequence += 1;
                self.sequenced.push_back((call.sequence, id));
            }
            header.session = Some([session, call.sequence, floor]);
        }
        header.flags |= call.request.database << wire::DATABASE_SHIFT;
        if call.request.stale {
            header.flags |= wire::FLAG_STALE;
        }
        call.attempts += 1;
        call.in_flight = true;
        connection.send(header, &call.request.payload, Some(id), now);
        Some(())
    }

    fn leave(&mut self, now: Instant) {
        match (&mut self.connection, self.session) {
            (Some(connection), Some(session)) if connection.flights.is_empty() => {
                let session = Some([session, self.next_sequence, self.next_sequence]);
                let header = Header { command: wire::CLOSE_SESSION, session, ..Header::default() };
                connection.send(header, &[], None, now);
                self.leaving = true;
            }
            _ => drop(self.disconnect("the client was closed")),
        }
    }

    fn disconnect(&mut self, reason: &str) -> Option<Connection> {
        let connection = self.connection.take()?;
        self.options.emit(Event::Disconnect { address: &connection.address, reason });
        Some(connection)
    }

    /// Ends a call that has no final answer.
    pub fn fail(&mut self, id: u64, cause: Cause, now: Instant) {
        let Some(call) = self.calls.get(&id) else { return };
        let known =
            self.rejections.latest.as_ref().or(call.last_error.as_ref()).or(self.refusal.as_ref());
        let why = match cause {
            Cause::Deadline => "the deadline passed",
            Cause::Cancelled => "the call was cancelled",
            Cause::Attempts => "the call used all its attempts",
            Cause::Overtaken => "a later write overtook the call",
            Cause::Rejected => "the nodes rejected the client",
        };
        let error = if call.request.writes() && (call.in_doubt || call.in_flight) {
            Error::uncertain(
                &known.map_or(why.into(), |known| format!("{why} after {}", known.code())),
            )
        } else if cause == Cause::Cancelled {
            Error::not_applied("CANCELLED", why)
        } else if let Some(known) = known {
            Error::not_applied(known.code(), known.message())
        } else {
            let trouble = self.route.trouble();
            Error::not_applied("UNAVAILABLE", format!("{why} ({trouble}); is the cluster running?"))
        };
        self.end(id, Err(error), now);
    }

    fn end(&mut self, id: u64, result: Result<Answer>, now: Instant) {
        if let Some(call) = self.calls.remove(&id) {
            let result = result.map_err(|error| call.dropped.unwrap_or(error));
            self.options.emit(Event::Call {
                operation: call.request.operation,
                duration: now.saturating_duration_since(call.started),
                attempts: call.attempts,
                code: result.as_ref().err().map(Error::code),
            });
            call.slot.fill(result);
        }
    }
}
