//! What a lane does about replies and lost connections.

use std::mem;
use std::time::{Duration, Instant};

use super::{Cause, Flight, Lane};
use crate::options::is_address;
use crate::subscription::resp;
use crate::wire::{self, Answer, Header, Reply};
use crate::{Error, Event, Failure, Result};

/// A session may be refused once it holds a window of results that are larger than this.
const SMALL_RESULT_BYTES_MAX: usize = 1024;
const DROP_RETRIES_MAX: usize = 2;

/// Another node may serve what these refuse.
const CODES_OF_OTHER_NODES: [&str; 11] = [
    "NOT_LEADER",
    "NO_LEADER",
    "QUORUM_LOST",
    "UNAVAILABLE",
    "STATE_DIVERGED",
    "STORES_MISSING",
    "CLOCK_SKEW",
    "AUTH_REQUIRED",
    "AUTH_FAILED",
    "TLS_REQUIRED",
    "TLS_FAILED",
];

/// Every attempt gets these answers, so they also settle a write that is in doubt.
const CODES_OF_EVERY_ATTEMPT: [&str; 13] = [
    "WRONG_TYPE",
    "SCRIPT_WORK_LIMIT",
    "SCRIPT_MEMORY_LIMIT",
    "NOT_AN_INTEGER",
    "NOT_A_FLOAT",
    "OUT_OF_RANGE",
    "KEY_TOO_LARGE",
    "VALUE_TOO_LARGE",
    "TRANSACTION_TOO_LARGE",
    "CROSSSLOT",
    "MALFORMED",
    "CONDITION_FAILED_VALUE_DROPPED",
    "RESTORING",
];

/// What the lane does once nothing is in flight.
#[derive(Default)]
pub struct Drain {
    code: String,
    /// The latest that may be a rejection of the login or of TLS.
    refusal: Option<Error>,
    held: Vec<u64>,
    /// This many held calls precede a write that was or may have been applied.
    overtaken: usize,
    redirect: Option<String>,
    move_on: bool,
    drop_session: bool,
    retry_after: Duration,
}

impl Lane {
    pub fn receive(&mut self, bytes: &[u8], now: Instant) {
        if let Some(connection) = &mut self.connection {
            connection.heard(now);
            match connection.channel.unseal(bytes) {
                Ok(plain) => connection.decoder.feed(&plain),
                Err(error) => self.refused(error, now),
            }
        }
        while let Some(next) = self.next_reply() {
            match next {
                Ok((flight, reply)) => self.on_reply(flight, reply, now),
                Err(reason) => self.lost(&reason, now),
            }
        }
    }

    /// The connection ended, or the dial failed.
    pub fn lost(&mut self, reason: &str, now: Instant) {
        self.end_connection(reason, None, Duration::ZERO, now);
    }

    /// A file or TLS ended the connection.
    pub(super) fn refused(&mut self, error: Error, now: Instant) {
        self.end_connection(&error.to_string(), Some(error), Duration::ZERO, now);
    }

    /// Without a refusal, the node is only unavailable.
    fn end_connection(
        &mut self,
        reason: &str,
        refusal: Option<Error>,
        retry_after: Duration,
        now: Instant,
    ) {
        let Some(connection) = self.disconnect(reason) else { return };
        if !connection.welcomed {
            self.route.connect_failed(reason, now);
            let refusal = refusal.map(|it| {
                Error::not_applied(it.code(), format!("{}: {}", connection.address, it.message()))
            });
            let code = refusal.as_ref().map_or("UNAVAILABLE", Error::code).to_owned();
            if code == "OVERLOADED" {
                self.refusal.clone_from(&refusal);
            }
            self.drain =
                Some(Drain { code, refusal, retry_after, move_on: true, ..Drain::default() });
        } else if connection.flights.is_empty() || self.leaving {
            return;
        } else {
            let reason = format!("lost {}: {reason}", connection.address);
            for flight in connection.flights {
                self.on_lost_reply(flight, &reason, now);
            }
        }
        self.recover(now);
    }

    /// The reply to HELLO or AUTH.
    fn on_greeting(&mut self, header: Header, reply: Reply, now: Instant) {
        let Some(connection) = &mut self.connection else { return };
        if let Reply::Answer(welcome @ Answer { kind: wire::REPLY_WELCOME, .. }) = &reply {
            connection.takes_long = welcome.features & wire::FEATURE_LONG_FRAMES != 0;
            self.route.members.note_groups(welcome.status, &welcome.value);
        }
        match (reply, connection.channel.login.take()) {
            (Reply::Redirect(_), _) => self.lost("the greeting got a redirect", now),
            (Reply::Failure { error, retry_after }, _) => {
                let reason = format!("the greeting got {error}");
                let is_told = header.command == wire::AUTH
                    || ["TLS_", "AUTH_"].iter().any(|start| error.code().starts_with(start));
                let refusal = is_told.then_some(error);
                self.end_connection(&reason, refusal, retry_after, now);
            }
            // Only now, so that a node which requires TLS never gets a password without it.
            (_, Some([user, password])) => {
                let auth = Header { command: wire::AUTH, ..Header::default() };
                connection.send(auth, &wire::strings(&[&user, &password]), None, now);
            }
            (_, None) => {
                connection.welcomed = true;
                self.route.connected();
                self.rejections.opened();
                self.options.emit(Event::Connect { address: &self.route.target });
            }
        }
    }

    fn next_reply(&mut self) -> Option<std::result::Result<(Flight, Reply), String>> {
        let connection = self.connection.as_mut()?;
        let problem = match (connection.decoder.next()?, connection.flights.front().copied()) {
            (Err(reason), _) => reason.into(),
            // A node that refuses the connection may not have read the seq.
            (Ok((_, reply @ Reply::Failure { .. })), Some(flight)) if !connection.welcomed => {
                return Some(Ok((flight, reply)));
            }
            (Ok((seq, reply)), Some(flight)) if flight.header.seq == seq => match reply {
                Reply::Answer(it) if it.kind != flight.header.answer_kind() => {
                    "a reply has the wrong type".into()
                }
                reply => {
                    connection.flights.pop_front();
                    connection.flight_bytes -= flight.size;
                    return Some(Ok((flight, reply)));
                }
            },
            _ => "a reply has the wrong seq".into(),
        };
        Some(Err(problem))
    }

    fn on_reply(&mut self, flight: Flight, reply: Reply, now: Instant) {
        match reply {
            _ if matches!(flight.header.command, wire::HELLO | wire::AUTH) => {
                return self.on_greeting(flight.header, reply, now);
            }
            _ if self.leaving => drop(self.disconnect("the client was closed")),
            _ if flight.call.is_none() && flight.header.command == wire::READ_CALL => {
                self.on_members(reply);
            }
            Reply::Answer(answer) => self.on_answer(flight, answer, now),
            Reply::Redirect(leader) => {
                let message = format!("{} names {leader}", self.route.target);
                let drain = self.hold(flight, Error::not_applied("NOT_LEADER", message));
                drain.move_on = true;
                if is_address(&leader) {
                    drain.redirect = Some(leader);
                }
            }
            Reply::Failure { error, retry_after } => {
                self.on_failure(flight, error, now);
                if let Some(drain) = &mut self.drain {
                    drain.retry_after = drain.retry_after.max(retry_after);
                }
            }
        }
        if self.connection.as_ref().is_some_and(|connection| connection.flights.is_empty()) {
            self.recover(now);
        }
    }

    /// A refusal steers nothing: the call behind it gets its own.
    fn on_members(&mut self, reply: Reply) {
        match (reply, &mut self.connection) {
            (Reply::Answer(answer), _) => {
                if let Ok(Some(resp::Value { leaves, .. })) =
                    resp::read(&mut answer.value.as_slice())
                {
                    self.route.members.learn(&self.route.target, &leaves);
                }
            }
            (Reply::Failure { error, .. }, Some(it)) if error.code() == "UNKNOWN_COMMAND" => {
                it.ask_at = None;
            }
            _ => {}
        }
    }

    fn on_answer(&mut self, flight: Flight, answer: Answer, now: Instant) {
        let command = flight.header.command;
        if let Some(connection) = &mut self.connection {
            connection.defers_acknowledgement |=
                flight.header.session.is_some() && answer.value.len() > SMALL_RESULT_BYTES_MAX;
        }
        let routing = flight.header.flags & (wire::FLAG_REDIRECT | wire::FLAG_STALE);
        if routing == wire::FLAG_REDIRECT && answer.kind == wire::REPLY_RESULT {
            self.route.reached_leader();
        }
        match (flight.call, &mut self.drain) {
            (None, _) => {
                (self.session, self.next_sequence) = (Some(answer.revision), 1);
                self.options.emit(Event::Session { id: answer.revision });
            }
            // A read must see the held writes before it.
            (Some(id), Some(drain))
                if !drain.held.is_empty() && flight.header.only_read(&answer) =>
            {
                drain.held.push(id)
            }
            _ => self.settle(flight, Ok(Answer { command, ..answer }), now),
        }
    }

    fn on_failure(&mut self, flight: Flight, error: Error, now: Instant) {
        // The session may have kept a result that did not fit a reply.
        if error.code() == "APPLIED_RESULT_DROPPED"
            && let Some(call) = flight.call.and_then(|id| self.calls.get_mut(&id))
            && call.sequence != 0
            && call.drops < DROP_RETRIES_MAX
        {
            let cause = Error::not_applied("UNAVAILABLE", error.to_string());
            (call.drops, call.dropped, call.in_doubt) = (call.drops + 1, Some(error), true);
            self.hold(flight, cause);
            return;
        }
        let in_doubt =
            flight.call.and_then(|id| self.calls.get(&id)).is_some_and(|call| call.in_doubt);
        let command = flight.header.command;
        match error.code() {
            code if CODES_OF_OTHER_NODES.contains(&code) => {
                let drain = self.hold(flight, error.clone());
                (drain.move_on, drain.refusal) = (true, Some(error));
            }
            "UNCERTAIN" | "DISK_FAILED" => self.on_lost_reply(flight, &error.to_string(), now),
            "OVERLOADED" | "SEQUENCE_BEYOND_WINDOW" => _ = self.hold(flight, error),
            "DISK_FULL" if in_doubt => _ = self.hold(flight, error),
            "SESSION_EXPIRED" => {
                self.hold(flight, Error::not_applied("UNAVAILABLE", error.to_string()))
                    .drop_session = true;
            }
            // Deletes must work when a full disk admits no new session.
            _ if command == wire::OPEN_SESSION => {
                if let Some(head) = self.waiting.front().and_then(|id| self.calls.get_mut(id)) {
                    head.sessionless = true;
                }
            }
            "CONDITION_FAILED_VALUE_DROPPED" if command == wire::COMPARE_AND_SWAP => {
                self.settle(flight, Ok(Answer { command, status: 3, ..Answer::default() }), now);
            }
            code if in_doubt
                && matches!(error, Error::NotApplied(_))
                && !CODES_OF_EVERY_ATTEMPT.contains(&code) =>
            {
                self.settle(flight, Err(Error::uncertain(&error.to_string())), now);
            }
            _ => self.settle(flight, Err(error), now),
        }
    }

    fn on_lost_reply(&mut self, flight: Flight, reason: &str, now: Instant) {
        if let Some(id) = flight.call
            && flight.header.writes()
        {
            self.overtake();
            match self.calls.get_mut(&id) {
                Some(call) if call.sequence != 0 => call.in_doubt = true,
                _ => self.end(id, Err(Error::uncertain(reason)), now),
            }
        }
        self.hold(flight, Error::not_applied("UNAVAILABLE", reason)).move_on = true;
    }

    fn overtake(&mut self) {
        if let Some(drain) = &mut self.drain {
            drain.overtaken = drain.held.len();
        }
    }

    fn hold(&mut self, flight: Flight, error: Error) -> &mut Drain {
        let drain = self
            .drain
            .get_or_insert_with(|| Drain { code: error.code().into(), ..Drain::default() });
        if let Some(id) = flight.call
            && let Some(call) = self.calls.get_mut(&id)
        {
            (call.in_flight, call.last_error) = (false, Some(error.clone()));
            if call.in_doubt {
                drain.overtaken = drain.held.len();
            }
            drain.held.push(id);
        }
        self.refusal = Some(error);
        drain
    }

    /// Ends a call with a node's final answer or error.
    fn settle(&mut self, flight: Flight, result: Result<Answer>, now: Instant) {
        if flight.header.writes() && !matches!(result, Err(Error::NotApplied(_))) {
            self.overtake();
        }
        if let Some(id) = flight.call.filter(|id| self.calls.contains_key(id))
            && let Some(connection) = &mut self.connection
        {
            (connection.proven, self.refusal) = (true, None);
            self.route.served();
            self.rejections.clear();
            self.end(id, result, now);
        }
    }

    /// Prepares the next attempt, once nothing is in flight.
    fn recover(&mut self, now: Instant) {
        let Some(drain) = self.drain.take() else { return };
        if drain.drop_session {
            self.drop_session(now);
        }
        for id in drain.held.iter().take(drain.overtaken) {
            if self.options.ordered && self.calls.get(id).is_some_and(|call| !call.in_doubt) {
                self.fail(*id, Cause::Overtaken, now);
            }
        }
        if self.rejections.note(&self.route.target, drain.refusal) {
            let all: Vec<_> = self.calls.keys().copied().collect();
            all.into_iter().for_each(|id| self.fail(id, Cause::Rejected, now));
        }
        let queue = drain.held.into_iter().chain(mem::take(&mut self.waiting));
        self.waiting = queue.filter(|id| self.calls.contains_key(id)).collect();
        if let Some(address) = drain.redirect {
            self.disconnect("redirected");
            self.options.emit(Event::Redirect { address: &address });
            self.route.follow(address, now);
        } else {
            if drain.move_on {
                self.disconnect(&drain.code);
                self.route.move_on();
            }
            self.count_failure(now);
        }
        let pause = self.route.pause(&self.options).max(drain.retry_after);
        self.pause_until = Some(now + pause);
        self.options.emit(Event::Retry { code: &drain.code, pause });
    }

    fn count_failure(&mut self, now: Instant) {
        let mut exhausted = Vec::new();
        for (id, call) in &mut self.calls {
            call.failures += 1;
            if call.failures == call.request.attempts_max.unwrap_or(self.options.attempts) {
                exhausted.push(*id);
            }
        }
        exhausted.into_iter().for_each(|id| self.fail(id, Cause::Attempts, now));
    }

    fn drop_session(&mut self, now: Instant) {
        self.session = None;
        for (_, id) in mem::take(&mut self.sequenced) {
            match self.calls.get_mut(&id) {
                Some(call) if !call.in_doubt => call.sequence = 0,
                _ => {
                    let message = "the session ended while the write was in doubt; read the key";
                    self.end(
                        id,
                        Err(Error::UnknownOutcome(Failure::new("SESSION_EXPIRED", message))),
                        now,
                    );
                }
            }
        }
    }
}
