use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::pool::lock;
use crate::{Error, Result};

/// Longer durations count as this, because adding them to an `Instant` can overflow.
pub(crate) const DURATION_MAX: Duration = Duration::from_secs(365 * 24 * 3600);

/// The settings of a client.
#[derive(Clone, Debug)]
pub struct Options {
    /// The deadline of a call, over all its attempts. Default: 15 s.
    pub timeout: Duration,
    /// For the TCP connection and the greeting together. Default: 2 s.
    pub connect_timeout: Duration,
    /// How long a node may be silent while a request is in flight. Default: 3 s.
    pub stall_timeout: Duration,
    /// A call ends after this many failures. Default: 0, so only the deadline ends it.
    pub attempts: usize,
    /// The lower bound of the pause between attempts, before jitter. Default: 10 ms.
    pub backoff_min: Duration,
    /// Its upper bound. Default: 500 ms.
    pub backoff_max: Duration,
    /// Writes carry a session, so a retry is applied exactly once. Default: true.
    pub sessions: bool,
    /// Connect to the leader, and learn new members. False keeps to the given addresses, and lets
    /// the nodes forward. Default: true.
    pub redirects: bool,
    /// Fail a call instead of retrying it behind a later write. Default: false.
    pub ordered: bool,
    /// The number of connections, 1 to 64. Calls on one key share one. Default: 1.
    pub pool_size: usize,
    /// Unfinished calls per connection. One more fails with `OVERLOADED`. Default: 100,000.
    pub pending_max: usize,
    /// A hook for logs and metrics.
    pub on_event: Option<Hook>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(15),
            connect_timeout: Duration::from_secs(2),
            stall_timeout: Duration::from_secs(3),
            attempts: 0,
            backoff_min: Duration::from_millis(10),
            backoff_max: Duration::from_millis(500),
            sessions: true,
            redirects: true,
            ordered: false,
            pool_size: 1,
            pending_max: 100_000,
            on_event: None,
        }
    }
}

impl Options {
    pub(crate) fn checked(mut self) -> Result<Self> {
        for (name, duration) in [
            ("timeout", &mut self.timeout),
            ("connect_timeout", &mut self.connect_timeout),
            ("stall_timeout", &mut self.stall_timeout),
            ("backoff_min", &mut self.backoff_min),
            ("backoff_max", &mut self.backoff_max),
        ] {
            if duration.is_zero() {
                return Err(Error::bad_argument(format!("{name} must not be zero")));
            }
            *duration = DURATION_MAX.min(*duration);
        }
        if self.backoff_min > self.backoff_max {
            Err(Error::bad_argument("backoff_min must not exceed backoff_max"))
        } else if !(1..=64).contains(&self.pool_size) {
            Err(Error::bad_argument("pool_size must be from 1 to 64"))
        } else if self.pending_max == 0 {
            Err(Error::bad_argument("pending_max must not be zero"))
        } else {
            Ok(self)
        }
    }

    pub(crate) fn emit(&self, event: Event<'_>) {
        if let Some(Hook(hook)) = &self.on_event {
            // A broken hook must not break calls.
            let _ = catch_unwind(AssertUnwindSafe(|| lock(hook)(event)));
        }
    }
}

type Listener = dyn FnMut(Event<'_>) + Send;

/// Gets one [`Event`] at a time. It must not block or call the client.
#[derive(Clone)]
pub struct Hook(Arc<Mutex<Listener>>);

impl Hook {
    /// Wraps a closure.
    pub fn new(listener: impl FnMut(Event<'_>) + Send + 'static) -> Self {
        Self(Arc::new(Mutex::new(listener)))
    }
}

impl fmt::Debug for Hook {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Hook")
    }
}

/// What a [`Hook`] gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum Event<'a> {
    /// A node answered the greeting.
    Connect { address: &'a str },
    /// A connection ended, or a connect failed.
    Disconnect { address: &'a str, reason: &'a str },
    /// The client follows a redirect.
    Redirect { address: &'a str },
    /// The client will try again after the pause.
    Retry { code: &'a str, pause: Duration },
    /// A session was opened.
    Session { id: u64 },
    /// A call ended. `attempts` says how often it was sent, and `code` is `None` on success.
    Call { operation: &'a str, duration: Duration, attempts: usize, code: Option<&'a str> },
}

pub(crate) fn is_address(address: &str) -> bool {
    let Some((host, port)) = address.rsplit_once(':') else { return false };
    let is_bracketed = host.starts_with('[') && host.ends_with(']');
    let is_name = !host.is_empty() && !host.contains([':', '/', '[', ']', ' ']);
    (is_bracketed || is_name) && port.parse::<u16>().is_ok_and(|port| port > 0)
}

pub(crate) fn parse_addresses(list: &str) -> Result<Vec<String>> {
    let parse = |address| match is_address(address) {
        true => Ok(address.to_owned()),
        false => Err(Error::bad_argument(format!(
            "{address:?} is not HOST:PORT, such as 127.0.0.1:7001"
        ))),
    };
    if list.contains('@') {
        return Err(Error::bad_argument("an address takes no login; use Access"));
    }
    list.split(',').map(str::trim).map(parse).collect()
}
