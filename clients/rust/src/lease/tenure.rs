//! The time for which a lease is held, without I/O. docs/develop/locks.md has its rules.

use std::hash::{BuildHasher, RandomState};
use std::process;
use std::time::{Duration, Instant, SystemTime};

use crate::options::DURATION_MAX;
use crate::{Error, Result};

pub const RETRY_AFTER: Duration = Duration::from_millis(100);

pub type Words = Vec<Vec<u8>>;

/// The terms of a lease or a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseOptions {
    /// How long it outlives its last renewal. Default: 15 s.
    pub ttl: Duration,
    /// What `holder` and `observe` show, such as a leader's address. At most 64 KiB.
    pub value: Vec<u8>,
}

impl Default for LeaseOptions {
    fn default() -> Self {
        Self { ttl: Duration::from_secs(15), value: Vec::new() }
    }
}

#[derive(Clone)]
pub struct Terms {
    pub name: Vec<u8>,
    owner: String,
    ttl: Duration,
    /// 0 until the grant.
    pub token: u64,
}

impl Terms {
    pub fn new(name: &[u8], ttl: Duration) -> Result<Self> {
        if ttl.is_zero() {
            return Err(Error::bad_argument("the time to live must not be zero"));
        }
        Ok(Self { name: name.to_vec(), owner: random_id(), ttl: ttl.min(DURATION_MAX), token: 0 })
    }

    pub fn millis(&self) -> String {
        self.ttl.as_nanos().div_ceil(1_000_000).to_string()
    }

    pub fn renew_after(&self) -> Duration {
        self.ttl / 3
    }

    pub fn grant(&self, value: &[u8]) -> Words {
        let (millis, owner) = (self.millis(), self.owner.as_bytes());
        words(&[
            &b"LEASE"[..],
            b"GRANT",
            &self.name,
            millis.as_bytes(),
            b"OWNER",
            owner,
            b"VALUE",
            value,
        ])
    }

    pub fn with_token(&self, verb: &str, rest: &[&[u8]]) -> Words {
        let token = self.token.to_string();
        words(&[&[b"LEASE", verb.as_bytes(), &self.name, token.as_bytes()], rest].concat())
    }
}

pub fn words(words: &[impl AsRef<[u8]>]) -> Words {
    words.iter().map(|word| word.as_ref().to_vec()).collect()
}

/// The hasher's keys come from the system. A forked child shares them, but not its process id.
pub fn random_id() -> String {
    let half = || RandomState::new().hash_one((process::id(), SystemTime::now()));
    format!("{:016x}{:016x}", half(), half())
}

/// What the renewing thread or task does next.
pub enum Next {
    Wait(Duration),
    /// With this timeout.
    Renew(Duration),
}

pub struct Tenure {
    renew_after: Duration,
    trust_for: Duration,
    /// Before the last renewal that succeeded.
    renewed_at: Instant,
    renew_at: Instant,
    /// Why the latest renewal failed.
    trouble: String,
    /// Why it is not trusted.
    doubt: Option<Error>,
    /// The latest such reason, and how many there were.
    last_loss: Option<Error>,
    pub losses: u64,
    /// It has ended for good.
    pub is_over: bool,
    /// The program has learnt of a loss, and has not come back since. It may have left.
    is_told: bool,
}

impl Tenure {
    pub fn new(terms: &Terms, sent_at: Instant) -> Self {
        Self {
            renew_after: terms.renew_after(),
            trust_for: terms.ttl - terms.ttl / 5,
            renewed_at: sent_at,
            renew_at: sent_at + terms.renew_after(),
            trouble: String::new(),
            doubt: None,
            last_loss: None,
            losses: 0,
            is_over: false,
            is_told: false,
        }
    }

    /// The time for which the lease can be trusted.
    pub fn left(&mut self, now: Instant) -> Result<Duration> {
        let left = (self.renewed_at + self.trust_for).saturating_duration_since(now);
        if left.is_zero() && self.doubt.is_none() {
            if self.is_told {
                self.end("it was not used after an outage");
            }
            self.distrust(&format!("no renewal succeeded in time{}", self.trouble));
        }
        self.doubt.clone().map_or(Ok(left), Err)
    }

    /// Like `left`, for an answer to the program. With `losses` it also fails if a renewal has
    /// already undone a later loss.
    pub fn claim(&mut self, now: Instant, losses: Option<u64>) -> Result<Duration> {
        let missed = self.last_loss.clone().filter(|_| losses.is_some_and(|it| it < self.losses));
        let left = self.left(now).and_then(|left| missed.map_or(Ok(left), Err));
        self.is_told = left.is_err();
        left
    }

    /// None: it has ended for good.
    pub fn next(&mut self, now: Instant) -> Option<Next> {
        let left = self.left(now).ok();
        let is_unclaimed = left.is_some() && self.is_told;
        let wait =
            if is_unclaimed { RETRY_AFTER } else { self.renew_at.saturating_duration_since(now) };
        let limit = left.unwrap_or(self.trust_for);
        let next = if wait.is_zero() { Next::Renew(limit) } else { Next::Wait(wait.min(limit)) };
        (!self.is_over).then_some(next)
    }

    pub fn renewed(&mut self, outcome: Result<()>, sent_at: Instant, now: Instant) {
        // The renewal that ends an outage may have waited so long that hardly any trust is left.
        // If the next one is already due, the program is told only after that one.
        let within = if self.trouble.is_empty() { self.trust_for } else { self.renew_after };
        match outcome {
            Ok(()) => {
                if self.left(now).is_err() && !self.is_over && now < sent_at + within {
                    self.doubt = None;
                }
                (self.renewed_at, self.renew_at) = (sent_at, sent_at + self.renew_after);
                self.trouble.clear();
            }
            Err(error) if error.code() == "LEASE_LOST" => self.gone(),
            Err(error) if error.code() == "CLOSED" => self.end("the client is closed"),
            Err(error) => {
                (self.trouble, self.renew_at) = (format!(" ({error})"), now + RETRY_AFTER)
            }
        }
    }

    pub fn gone(&mut self) {
        self.end("the cluster no longer has it");
    }

    pub fn end(&mut self, reason: &str) {
        self.is_over = true;
        self.distrust(reason);
    }

    fn distrust(&mut self, reason: &str) {
        if self.doubt.is_none() {
            let error = Error::not_applied("LEASE_LOST", format!("the lease has ended: {reason}"));
            (self.doubt, self.last_loss) = (Some(error.clone()), Some(error));
            self.losses += 1;
        }
    }
}
