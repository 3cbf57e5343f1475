//! Connects a subscriber to a socket, in the task that waits for a message.

use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fmt, io};

use tokio::io::Interest;
use tokio::net::TcpStream;
use tokio::time::{sleep_until, timeout_at};

use super::Subscriber;
use crate::dial::Dialer;
use crate::{Delivery, Result, Watched};

enum Socket {
    Dialing(Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>),
    Open(TcpStream),
}

/// Changes of a key or a prefix. It resumes at another node by itself.
pub type AsyncWatch = AsyncSubscription<Watched>;

/// Messages or updates, and gaps, on a connection of its own. Drop it to close it.
pub struct AsyncSubscription<T = Delivery> {
    subscriber: Subscriber<T>,
    dialer: Arc<Dialer>,
    /// With the id of its connection.
    socket: Option<(u64, Socket)>,
    buffer: Vec<u8>,
}

impl<T> AsyncSubscription<T> {
    pub(crate) async fn open(subscriber: Subscriber<T>) -> Result<Self> {
        let dialer = Arc::new(Dialer::new(subscriber.options.connect_timeout));
        let mut it = Self { subscriber, dialer, socket: None, buffer: vec![0; 64 << 10] };
        while !it.subscriber.is_live() && it.subscriber.items.is_empty() {
            it.advance().await?;
        }
        Ok(it)
    }

    /// Waits for the next item. Dropping the future loses none, so it fits `select!` and `timeout`.
    ///
    /// It fails if no node takes the subscription again within the client's timeout. The next call
    /// tries again.
    pub async fn receive(&mut self) -> Result<T> {
        self.subscriber.check_process()?;
        loop {
            if let Some(item) = self.subscriber.items.pop_front() {
                return Ok(item);
            }
            self.advance().await?;
        }
    }

    pub(crate) async fn receive_timeout(&mut self, timeout: Duration) -> Result<Option<T>> {
        tokio::time::timeout(timeout, self.receive()).await.ok().transpose()
    }

    pub(crate) fn sync(&mut self) {
        self.subscriber.sync(Instant::now());
        self.socket.take_if(|(id, _)| Some(*id) != self.subscriber.connection_id());
    }

    /// Reading comes first: a node is not silent just because the program was busy.
    async fn advance(&mut self) -> Result<()> {
        let until = self.subscriber.wake_at().into();
        match self.subscriber.connection_id() {
            None => sleep_until(until).await,
            Some(id) => {
                if let Ok(Err(error)) = timeout_at(until, self.exchange(id)).await {
                    self.subscriber.lost(&error.to_string(), Instant::now());
                }
            }
        }
        let is_waiting = self.subscriber.items.is_empty();
        let result = if is_waiting { self.subscriber.step(Instant::now()) } else { Ok(()) };
        self.socket.take_if(|(id, _)| Some(*id) != self.subscriber.connection_id());
        result
    }

    async fn exchange(&mut self, id: u64) -> io::Result<()> {
        let (_, socket) = self.socket.get_or_insert_with(|| {
            let (dialer, address) =
                (Arc::clone(&self.dialer), self.subscriber.route.target.clone());
            (id, Socket::Dialing(Box::pin(async move { dialer.connect_async(address).await })))
        });
        let stream = match socket {
            Socket::Open(stream) => stream,
            Socket::Dialing(dial) => {
                let stream = dial.await?;
                stream.set_nodelay(true)?;
                *socket = Socket::Open(stream);
                return Ok(());
            }
        };
        let interest = match self.subscriber.output() {
            Some(_) => Interest::READABLE | Interest::WRITABLE,
            None => Interest::READABLE,
        };
        stream.ready(interest).await?;
        // After a failure, reads still bring the remaining messages, and then the end.
        if let Some(output) = self.subscriber.output()
            && let Ok(count) = stream.try_write(output)
        {
            output.drain(..count);
        }
        match stream.try_read(&mut self.buffer) {
            Ok(count) => {
                self.subscriber
                    .receive(self.buffer.get(..count).unwrap_or_default(), Instant::now());
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

impl<T> fmt::Debug for AsyncSubscription<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AsyncSubscription").finish_non_exhaustive()
    }
}
