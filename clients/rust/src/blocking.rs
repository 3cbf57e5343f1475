//! The blocking client. Each lane has a timer thread, and each connection a reader and a writer.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Wake, Waker};
use std::thread::{self, Thread};
use std::time::Instant;

use crate::dial::Dialer;
use crate::lane::Lane;
use crate::options::DURATION_MAX;
use crate::pool::{Link, Pool, lock};
use crate::request::Request;
use crate::wire::Answer;
use crate::{Access, Error, Options, Result, Scan, Watch};

/// A socket's buffer holds this much, so writing it does not block and needs no other thread.
const INLINE_BYTES_MAX: usize = 8 << 10;
const CHUNK_BYTES: usize = 256 << 10;

/// A blocking client. Threads may share it, and their calls are pipelined.
///
/// Clones share the connections. Dropping the last one closes them.
#[derive(Clone, Debug)]
pub struct ApexClient {
    pool: Pool<ThreadLink>,
}

crate::api::calls!(ApexClient, Subscription);
crate::mirror::mirror!(ApexClient, Watch, Mirror, blocking);
crate::lease::lease!(ApexClient, Lease, blocking);
crate::lease::locks::locks!(ApexClient, Watch, Lease, Observer, blocking);

impl ApexClient {
    /// Creates a client for one `HOST:PORT`, or several with commas. The first call connects.
    pub fn new(addresses: &str, options: Options) -> Result<Self> {
        Self::with_access(addresses, options, Access::default())
    }

    /// Like `new`, with TLS settings and a login beyond those of the environment.
    pub fn with_access(addresses: &str, options: Options, access: Access) -> Result<Self> {
        Ok(Self { pool: Pool::new(addresses, options, access, ThreadLink::start)? })
    }

    /// Refuses new calls on all clones, waits for the unfinished ones, and closes the connections.
    pub fn close(&self) {
        self.pool.begin_close().into_iter().for_each(ThreadLink::wait_closed);
    }

    fn run(&self, requests: Vec<Result<Request>>) -> Vec<Result<Answer>> {
        let pending = self.pool.submit(requests);
        let waker = Waker::from(Arc::new(Unpark(thread::current())));
        while pending.poll(&waker).is_pending()
            && let Some(left) = pending.deadline.checked_duration_since(Instant::now())
        {
            thread::park_timeout(left);
        }
        pending.finish()
    }
}

impl Iterator for Scan<'_, ApexClient> {
    type Item = Result<Vec<u8>>;

    fn next(&mut self) -> Option<Self::Item> {
        while let Some(request) = self.request() {
            if let Err(error) = self.accept(self.client.request(request)) {
                return Some(Err(error));
            }
        }
        self.keys.pop().map(Ok)
    }
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

struct ThreadLink(Arc<Shared>);

impl ThreadLink {
    fn start(lane: Lane) -> Result<Self> {
        let dialer = Dialer::new(lane.options.connect_timeout);
        let state = Mutex::new(State { lane, ..State::default() });
        let shared =
            Arc::new(Shared { state, dialer, timer: Condvar::new(), writable: Condvar::new() });
        match shared.spawn(Shared::keep_time) {
            Ok(()) => Ok(Self(shared)),
            Err(error) => {
                Err(Error::not_applied("OVERLOADED", format!("cannot start a thread: {error}")))
            }
        }
    }

    fn wait_closed(&self) {
        drop(self.0.timer.wait_while(lock(&self.0.state), |state| !state.lane.is_closed()));
    }
}

impl Link for ThreadLink {
    fn update(&self, change: impl FnOnce(&mut Lane, Instant)) {
        let (mut state, now) = (lock(&self.0.state), Instant::now());
        change(&mut state.lane, now);
        self.0.advance(&mut state, now);
    }
}

impl Drop for ThreadLink {
    fn drop(&mut self) {
        self.update(|lane, _| lane.close());
        self.wait_closed();
    }
}

struct Shared {
    state: Mutex<State>,
    dialer: Dialer,
    /// The timer moved, or the lane is closed.
    timer: Condvar,
    /// There is output, or the connection has changed.
    writable: Condvar,
}

#[derive(Default)]
struct State {
    lane: Lane,
    /// The lane's connection that the threads work for.
    connection_id: Option<u64>,
    stream: Option<Arc<TcpStream>>,
    is_writing: bool,
    timer_at: Option<Instant>,
}

impl Shared {
    fn spawn(self: &Arc<Self>, work: impl FnOnce(&Arc<Self>) + Send + 'static) -> io::Result<()> {
        let shared = Arc::clone(self);
        thread::Builder::new().name("apex-kv".into()).spawn(move || work(&shared)).map(drop)
    }

    fn advance(self: &Arc<Self>, state: &mut State, now: Instant) {
        state.lane.step(now);
        if state.connection_id != state.lane.connection_id() {
            self.replace_stream(state, now);
        }
        if let (Some(connection), Some(stream)) = (&mut state.lane.connection, &state.stream)
            && !connection.channel.output.is_empty()
            && !state.is_writing
        {
            if connection.flight_bytes <= INLINE_BYTES_MAX {
                write(stream, &connection.channel.output);
                connection.channel.output.clear();
            } else {
                self.writable.notify_all();
            }
        }
        // A timer that fires early is harmless, so it moves only to an earlier time.
        let wake_at = state.lane.wake_at();
        if wake_at.is_some_and(|at| state.timer_at.is_none_or(|armed| at < armed))
            || state.lane.is_closed()
        {
            state.timer_at = wake_at;
            self.timer.notify_all();
        }
    }

    fn replace_stream(self: &Arc<Self>, state: &mut State, now: Instant) {
        if let Some(stream) = state.stream.take() {
            let _ = stream.shutdown(Shutdown::Both); // Ends the reader.
        }
        (state.connection_id, state.is_writing) = (state.lane.connection_id(), false);
        self.writable.notify_all();
        if let Some(connection) = &state.lane.connection {
            let (id, address) = (connection.id, connection.address.clone());
            if let Err(error) = self.spawn(move |shared| shared.serve(id, &address)) {
                state.lane.lost(&error.to_string(), now);
            }
        }
    }

    fn keep_time(self: &Arc<Self>) {
        let mut state = lock(&self.state);
        while !state.lane.is_closed() {
            let left = state
                .timer_at
                .map_or(DURATION_MAX, |at| at.saturating_duration_since(Instant::now()));
            state = self.timer.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
            let now = Instant::now();
            if state.timer_at.take_if(|at| now >= *at).is_some() {
                self.advance(&mut state, now);
            }
        }
    }

    /// `None` if the lane has dropped this connection.
    fn state_of(&self, id: u64) -> Option<MutexGuard<'_, State>> {
        Some(lock(&self.state)).filter(|state| state.lane.connection_id() == Some(id))
    }

    fn serve(self: &Arc<Self>, id: u64, address: &str) {
        if let Err(error) =
            self.dialer.connect(address).and_then(|stream| self.read(id, Arc::new(stream)))
            && let Some(mut state) = self.state_of(id)
        {
            state.lane.lost(&error.to_string(), Instant::now());
            self.advance(&mut state, Instant::now());
        }
    }

    fn read(self: &Arc<Self>, id: u64, stream: Arc<TcpStream>) -> io::Result<()> {
        let Some(mut state) = self.state_of(id) else { return Ok(()) };
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(state.lane.options.stall_timeout))?;
        let writing = Arc::clone(&stream);
        self.spawn(move |shared| _ = shared.write(id, &writing))?;
        state.stream = Some(Arc::clone(&stream));
        self.advance(&mut state, Instant::now());
        drop(state);
        let mut buffer = vec![0; 64 << 10];
        loop {
            let count = match (&*stream).read(&mut buffer) {
                Ok(0) => return Err(io::Error::other("the node closed the connection")),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                result => result?,
            };
            let Some(mut state) = self.state_of(id) else { return Ok(()) };
            let now = Instant::now();
            state.lane.receive(buffer.get(..count).unwrap_or_default(), now);
            self.advance(&mut state, now);
        }
    }

    fn write(&self, id: u64, stream: &TcpStream) -> Option<()> {
        loop {
            let mut state = self.state_of(id)?;
            let output = std::mem::take(&mut state.lane.connection.as_mut()?.channel.output);
            state.is_writing = !output.is_empty();
            if !state.is_writing {
                drop(self.writable.wait(state));
                continue;
            }
            drop(state);
            for chunk in output.chunks(CHUNK_BYTES) {
                if write(stream, chunk) && chunk.len() == CHUNK_BYTES {
                    self.state_of(id)?.lane.connection.as_mut()?.heard(Instant::now());
                }
            }
        }
    }
}

/// After a failure nothing more is written. The reader reports it, after the remaining replies.
fn write(mut stream: &TcpStream, bytes: &[u8]) -> bool {
    stream.write_all(bytes).inspect_err(|_| _ = stream.shutdown(Shutdown::Write)).is_ok()
}
