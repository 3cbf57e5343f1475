//! A subscription or a watch as a state machine without I/O. Its connections speak RESP3.
//!
//! clients/conformance/README.md specifies the behaviour. `blocking` and `asynchronous` drive it,
//! but only while the program waits and `items` is empty.

#[cfg(feature = "tokio")]
pub mod asynchronous;
pub mod blocking;
pub mod resp;
pub mod topics;

use std::collections::VecDeque;
use std::process;
use std::time::{Duration, Instant};

use crate::channel::{Channel, LOGIN_STALLS};
use crate::members::{ASK_EVERY, MEMBER_LIST, Members};
use crate::rejections::Rejections;
use crate::route::Route;
use crate::{Access, Error, Options, Result};

const PROGRESS_SLACK: Duration = Duration::from_secs(2);

/// What the connections ask for, and what their pushes mean.
pub trait Feed<T>: Send + Sync {
    fn noun(&self) -> &'static str;
    /// The node speaks every second, so it needs no PING.
    fn has_progress(&self) -> bool;
    /// Writes the commands for a new connection.
    fn begin(&mut self, out: &mut Vec<u8>);
    /// Whether the node has confirmed them. An error ends the connection.
    fn pushed(&mut self, push: &resp::Value<'_>, items: &mut VecDeque<T>) -> Result<bool>;
    /// A connection that was live has ended.
    fn lost(&mut self, _reason: String) {}
    /// Asks a live connection for proof that the items are current.
    fn sync(&mut self, _out: &mut Vec<u8>, _now: Instant) {}
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// This finds a node that requires TLS, before it gets a password in plain text.
    Ping,
    Hello,
    Members,
    Subscribe,
    Live,
}

struct Connection {
    channel: Channel,
    phase: Phase,
    input: Vec<u8>,
    heard_at: Instant,
    is_pinged: bool,
    /// When to ask for the members again. `None` until the node has listed them.
    ask_at: Option<Instant>,
}

pub struct Subscriber<T> {
    options: Options,
    access: Access,
    route: Route,
    rejections: Rejections,
    feed: Box<dyn Feed<T>>,
    connection: Option<Connection>,
    /// Counts the connections.
    dials: u64,
    items: VecDeque<T>,
    refusal: Option<Error>,
    pause_until: Instant,
    /// For subscribing.
    deadline: Option<Instant>,
    pid: u32,
}

impl<T> Subscriber<T> {
    pub fn new(
        (members, options, access): (Members, Options, Access),
        timeout: Duration,
        feed: impl Feed<T> + 'static,
    ) -> Self {
        Self {
            options,
            access,
            route: Route::new(members.clone()),
            rejections: Rejections::new(members.addresses().given),
            feed: Box::new(feed),
            connection: None,
            dials: 0,
            items: VecDeque::new(),
            refusal: None,
            pause_until: Instant::now(),
            deadline: Some(Instant::now() + timeout),
            pid: process::id(),
        }
    }

    fn sync(&mut self, now: Instant) {
        if let Some(it) = self.connection.as_mut().filter(|it| it.phase == Phase::Live) {
            self.feed.sync(it.channel.plain(), now);
            if let Err(error) = it.channel.seal() {
                self.end(error, now);
            }
        }
    }

    fn is_live(&self) -> bool {
        self.connection.as_ref().is_some_and(|it| it.phase == Phase::Live)
    }

    fn connection_id(&self) -> Option<u64> {
        self.connection.as_ref().map(|_| self.dials)
    }

    fn output(&mut self) -> Option<&mut Vec<u8>> {
        self.connection.as_mut().map(|it| &mut it.channel.output).filter(|it| !it.is_empty())
    }

    /// A forked child would take messages from its parent's socket.
    fn check_process(&self) -> Result<()> {
        let message = "the subscription was opened before a fork; open a new one in this process";
        if self.pid == process::id() { Ok(()) } else { Err(Error::bad_argument(message)) }
    }

    fn silent_at(&self) -> Option<Instant> {
        let connection = self.connection.as_ref()?;
        let limit = match connection.phase {
            Phase::Ping => self.options.connect_timeout,
            Phase::Hello => self.options.stall_timeout * LOGIN_STALLS,
            _ if self.feed.has_progress() => self.options.stall_timeout + PROGRESS_SLACK,
            _ => self.options.stall_timeout,
        };
        Some(connection.heard_at + limit)
    }

    fn wake_at(&self) -> Instant {
        let at = self.silent_at().unwrap_or(self.pause_until);
        self.deadline.map_or(at, |deadline| deadline.min(at))
    }

    /// Fails when it is time to say that it cannot subscribe. It then tries again.
    fn step(&mut self, now: Instant) -> Result<()> {
        if self.silent_at().is_some_and(|at| now >= at)
            && let Some(it) = &mut self.connection
        {
            if it.phase == Phase::Live && !it.is_pinged && !self.feed.has_progress() {
                resp::write(it.channel.plain(), &[b"PING"]);
                (it.heard_at, it.is_pinged) = (now, true);
            } else {
                let reason = it.channel.silence();
                self.lost(reason, now);
            }
        }
        if !self.is_live() {
            let deadline = *self.deadline.get_or_insert(now + self.options.timeout);
            if self.refusal.is_some() || now >= deadline {
                self.deadline = None;
                let late =
                    format!("no node took the {} ({})", self.feed.noun(), self.route.trouble());
                let known = self.refusal.take().or_else(|| self.rejections.latest.clone());
                return Err(known.unwrap_or(Error::not_applied("UNAVAILABLE", late)));
            }
        }
        if let Err(error) = self.prepare(now) {
            self.end(error, now);
        }
        Ok(())
    }

    fn prepare(&mut self, now: Instant) -> Result<()> {
        if self.connection.is_none() && now >= self.pause_until {
            self.dials += 1;
            let it = self.connection.insert(Connection {
                channel: Channel::default(),
                phase: Phase::Ping,
                input: Vec::new(),
                heard_at: now,
                is_pinged: false,
                ask_at: None,
            });
            it.channel.read_files(&self.access, &self.route.target)?;
            resp::write(it.channel.plain(), &[b"PING"]);
        }
        self.connection.as_mut().map_or(Ok(()), |it| it.channel.seal())
    }

    /// No bytes: the node closed the connection.
    fn receive(&mut self, bytes: &[u8], now: Instant) {
        if bytes.is_empty() {
            self.lost("the node closed the connection", now);
        } else if let Err(error) = self.read(bytes, now) {
            self.end(error, now);
        }
    }

    fn read(&mut self, bytes: &[u8], now: Instant) -> Result<()> {
        let Some(it) = &mut self.connection else { return Ok(()) };
        if it.phase != Phase::Ping {
            (it.heard_at, it.is_pinged) = (now, false);
        }
        it.input.extend_from_slice(&it.channel.unseal(bytes)?);
        let mut rest = it.input.as_slice();
        while let Some(value) = resp::read(&mut rest)? {
            let (kind, leaves) = (value.kind, &value.leaves);
            if kind == b'*' && self.options.redirects {
                self.route.members.learn(&self.route.target, leaves);
                it.ask_at = Some(now + ASK_EVERY);
            } else if let (b'-', [text]) = (kind, leaves.as_slice()) {
                let refusal = resp::refusal(text);
                match it.phase {
                    Phase::Ping if !refusal.code().starts_with("TLS_") => {}
                    Phase::Members => {}
                    // A user who may not PING still gets an answer.
                    Phase::Live if refusal.code() == "FORBIDDEN" => {}
                    _ => return Err(refusal),
                }
            }
            match (it.phase, kind) {
                (Phase::Ping, ..) => {
                    let login = it.channel.login.take();
                    let mut words: Vec<&[u8]> = vec![b"HELLO", b"3"];
                    words.extend(
                        login.iter().flat_map(|[user, password]| [b"AUTH", &user[..], password]),
                    );
                    resp::write(it.channel.plain(), &words);
                    (it.phase, it.heard_at) = (Phase::Hello, now);
                }
                (Phase::Hello, ..) if self.options.redirects => {
                    resp::write(it.channel.plain(), &MEMBER_LIST);
                    it.phase = Phase::Members;
                }
                (Phase::Hello | Phase::Members, _) => {
                    self.feed.begin(it.channel.plain());
                    it.phase = Phase::Subscribe;
                }
                (phase, b'>') => {
                    let is_confirmed = self.feed.pushed(&value, &mut self.items)?;
                    if is_confirmed && phase != Phase::Live {
                        (it.phase, self.deadline) = (Phase::Live, None);
                        self.route.served();
                        self.rejections.opened();
                        self.rejections.clear();
                    }
                }
                _ => {}
            }
        }
        let used = it.input.len() - rest.len();
        it.input.drain(..used);
        if it.phase == Phase::Live && it.ask_at.take_if(|at| now >= *at).is_some() {
            resp::write(it.channel.plain(), &MEMBER_LIST);
            it.channel.seal()?; // No step follows while messages wait.
        }
        Ok(())
    }

    fn lost(&mut self, reason: &str, now: Instant) {
        self.end(Error::not_applied("UNAVAILABLE", reason), now);
    }

    fn end(&mut self, cause: Error, now: Instant) {
        let Some(connection) = self.connection.take() else { return };
        let message = format!("{}: {}", self.route.target, cause.message());
        if connection.phase == Phase::Live {
            self.feed.lost(format!("lost {message}"));
        } else {
            self.route.connect_failed(cause.message(), now);
            let error = Error::not_applied(cause.code(), message);
            if self.rejections.note(&self.route.target, Some(error.clone()))
                || error.code() == "FORBIDDEN"
            {
                self.refusal = Some(error);
            }
        }
        self.route.move_on();
        self.pause_until = now + self.route.pause(&self.options);
    }
}
