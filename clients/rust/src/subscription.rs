//! A subscription as a state machine without I/O. Its connections speak RESP3.
//!
//! clients/conformance/README.md specifies the behaviour. `blocking` and `asynchronous` drive it,
//! but only while the program waits and `items` is empty.

#[cfg(feature = "tokio")]
pub mod asynchronous;
pub mod blocking;
pub mod resp;

use std::collections::VecDeque;
use std::process;
use std::time::{Duration, Instant};

use crate::channel::{Channel, LOGIN_STALLS};
use crate::members::{ASK_EVERY, MEMBER_LIST, Members};
use crate::rejections::Rejections;
use crate::route::Route;
use crate::{Access, Error, Options, Result};

/// What a subscription yields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// A published message.
    Message(Message),
    /// Messages may have been missed. The subscription works again, so read what they announce.
    Gap {
        /// Why the connection ended.
        reason: String,
    },
}

/// A published message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Where it was published.
    pub channel: String,
    /// The pattern that matched. `None` for a subscribed channel.
    pub pattern: Option<String>,
    /// What was published.
    pub data: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    /// This finds a node that requires TLS, before it gets a password in plain text.
    Ping,
    Hello,
    Members,
    /// With the number of confirmations to come.
    Subscribe(usize),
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

pub struct Subscriber {
    options: Options,
    access: Access,
    route: Route,
    rejections: Rejections,
    request: Vec<u8>,
    topics: usize,
    connection: Option<Connection>,
    /// Counts the connections.
    dials: u64,
    items: VecDeque<Delivery>,
    gap: Option<String>,
    refusal: Option<Error>,
    pause_until: Instant,
    /// For subscribing.
    deadline: Option<Instant>,
    pid: u32,
}

impl Subscriber {
    pub fn new<T: AsRef<[u8]>>(
        (members, options, access): (Members, Options, Access),
        timeout: Duration,
        channels: &[T],
        patterns: &[T],
    ) -> Result<Self> {
        let mut request = Vec::new();
        for (name, names) in [("SUBSCRIBE", channels), ("PSUBSCRIBE", patterns)] {
            let words = [name.as_bytes()].into_iter().chain(names.iter().map(AsRef::as_ref));
            if !names.is_empty() {
                resp::write(&mut request, &words.collect::<Vec<_>>());
            }
        }
        if request.is_empty() {
            return Err(Error::bad_argument("give at least one channel or pattern"));
        }
        Ok(Self {
            options,
            access,
            route: Route::new(members.clone()),
            rejections: Rejections::new(members.addresses().given),
            request,
            topics: channels.len() + patterns.len(),
            connection: None,
            dials: 0,
            items: VecDeque::new(),
            gap: None,
            refusal: None,
            pause_until: Instant::now(),
            deadline: Some(Instant::now() + timeout),
            pid: process::id(),
        })
    }

    /// The node has confirmed every channel and pattern.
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
            if it.phase == Phase::Live && !it.is_pinged {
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
                let late = format!("no node took the subscription ({})", self.route.trouble());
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
        while let Some((kind, leaves)) = resp::read(&mut rest)? {
            if kind == b'*' && self.options.redirects {
                self.route.members.learn(&self.route.target, &leaves);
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
            match (it.phase, kind, leaves.as_slice()) {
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
                (Phase::Hello | Phase::Members, ..) => {
                    it.channel.plain().extend_from_slice(&self.request);
                    it.phase = Phase::Subscribe(self.topics);
                }
                (Phase::Subscribe(1), b'>', [b"subscribe" | b"psubscribe", ..]) => {
                    self.items.extend(self.gap.take().map(|reason| Delivery::Gap { reason }));
                    (it.phase, self.deadline) = (Phase::Live, None);
                    self.route.served();
                    self.rejections.opened();
                    self.rejections.clear();
                }
                (Phase::Subscribe(left), b'>', [b"subscribe" | b"psubscribe", ..]) => {
                    it.phase = Phase::Subscribe(left - 1);
                }
                (Phase::Live, b'>', [b"message" | b"pmessage", pattern @ .., channel, data]) => {
                    let text = |bytes: &&[u8]| String::from_utf8_lossy(bytes).into_owned();
                    let (channel, pattern) = (text(channel), pattern.first().map(text));
                    let message = Message { channel, pattern, data: data.to_vec() };
                    self.items.push_back(Delivery::Message(message));
                }
                (Phase::Live, b'>', _) => {
                    return Err(Error::not_applied(
                        "UNAVAILABLE",
                        "the node ended the subscription",
                    ));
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
            self.gap = Some(format!("lost {message}"));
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
