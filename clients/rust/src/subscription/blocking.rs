//! Connects a subscriber to a socket, in the thread that waits for a message.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};
use std::{fmt, mem, thread};

use super::Subscriber;
use crate::dial::Dialer;
use crate::options::DURATION_MAX;
use crate::{Delivery, Result, Watched};

/// A socket takes no timeout of zero.
const WAIT_MIN: Duration = Duration::from_millis(1);

/// Changes of a key or a prefix. It resumes at another node by itself.
pub type Watch = Subscription<Watched>;

/// Messages or updates, and gaps, on a connection of its own. It is an endless [`Iterator`]; drop it to close it.
///
/// A call fails if no node takes the subscription again within the client's timeout. The next call
/// tries again.
pub struct Subscription<T = Delivery> {
    subscriber: Subscriber<T>,
    dialer: Dialer,
    /// With the id of its connection.
    stream: Option<(u64, TcpStream)>,
    buffer: Vec<u8>,
}

impl<T> Subscription<T> {
    pub(crate) fn open(subscriber: Subscriber<T>) -> Result<Self> {
        let dialer = Dialer::new(subscriber.options.connect_timeout);
        let mut it = Self { subscriber, dialer, stream: None, buffer: vec![0; 64 << 10] };
        while !it.subscriber.is_live() && it.subscriber.items.is_empty() {
            it.advance(Instant::now() + DURATION_MAX)?;
        }
        Ok(it)
    }

    /// Waits for the next item.
    pub fn receive(&mut self) -> Result<T> {
        loop {
            if let Some(item) = self.receive_timeout(DURATION_MAX)? {
                return Ok(item);
            }
        }
    }

    /// The next item, or `None` after the timeout. A connect in progress finishes first.
    pub fn receive_timeout(&mut self, timeout: Duration) -> Result<Option<T>> {
        self.subscriber.check_process()?;
        let until = Instant::now() + timeout.min(DURATION_MAX);
        while self.subscriber.items.is_empty() {
            self.advance(until)?;
            if Instant::now() >= until {
                break;
            }
        }
        Ok(self.subscriber.items.pop_front())
    }

    pub(crate) fn sync(&mut self) {
        self.subscriber.sync(Instant::now());
        self.flush();
    }

    /// Reading comes first: a node is not silent just because the program was busy.
    fn advance(&mut self, until: Instant) -> Result<()> {
        let wait = self.subscriber.wake_at().min(until).saturating_duration_since(Instant::now());
        match self.subscriber.connection_id() {
            None => thread::sleep(wait),
            Some(id) => {
                if let Err(error) = self.exchange(id, wait.max(WAIT_MIN)) {
                    self.subscriber.lost(&error.to_string(), Instant::now());
                }
            }
        }
        let is_waiting = self.subscriber.items.is_empty();
        let result = if is_waiting { self.subscriber.step(Instant::now()) } else { Ok(()) };
        self.flush();
        result
    }

    /// After a failure, reads still bring the remaining messages, and then the end or silence.
    fn flush(&mut self) {
        self.stream.take_if(|(id, _)| Some(*id) != self.subscriber.connection_id());
        if let (Some((_, stream)), Some(output)) = (&mut self.stream, self.subscriber.output()) {
            let _ = stream.write_all(&mem::take(output));
        }
    }

    fn exchange(&mut self, id: u64, wait: Duration) -> io::Result<()> {
        let Some((_, stream)) = &mut self.stream else {
            let stream = self.dialer.connect(self.subscriber.route.target.as_str())?;
            stream.set_nodelay(true)?;
            stream.set_write_timeout(Some(self.subscriber.options.stall_timeout))?;
            self.stream = Some((id, stream));
            return Ok(());
        };
        stream.set_read_timeout(Some(wait))?;
        match stream.read(&mut self.buffer) {
            Ok(count) => {
                self.subscriber
                    .receive(self.buffer.get(..count).unwrap_or_default(), Instant::now());
            }
            Err(error) => match error.kind() {
                ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted => {}
                _ => return Err(error),
            },
        }
        Ok(())
    }
}

impl<T> Iterator for Subscription<T> {
    type Item = Result<T>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(self.receive())
    }
}

impl<T> fmt::Debug for Subscription<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Subscription").finish_non_exhaustive()
    }
}
