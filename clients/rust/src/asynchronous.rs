//! The client for Tokio. Each lane has one task.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker, ready};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{Sleep, sleep, timeout, timeout_at};

use crate::dial::Dialer;
use crate::lane::Lane;
use crate::pool::{Link, Pool, lock};
use crate::request::Request;
use crate::wire::Answer;
use crate::{Access, AsyncWatch, Error, Options, Result, Scan};

/// How often a caller that waits checks that the lane's task still runs.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
const IDLE_RUNTIME: &str = "the client's task did not run during the call, because the Tokio \
    runtime that it is on is blocked or idle; keep that runtime running, or use a client for each";

/// [`ApexClient`](crate::ApexClient) for Tokio. Concurrent calls are pipelined.
///
/// Dropping a call's future cancels it, but a write that was already sent may still be applied.
/// Clones share the connections. Dropping the last one closes them in the background.
///
/// The connections run on the runtime that created the client. After that runtime has shut down,
/// they move to the runtime of the next call.
#[derive(Clone, Debug)]
pub struct AsyncApexClient {
    pool: Pool<TaskLink>,
}

crate::api::calls!(AsyncApexClient, AsyncSubscription, async, await);
crate::mirror::mirror!(AsyncApexClient, AsyncWatch, AsyncMirror, asynchronous, async, await);
crate::lease::lease!(AsyncApexClient, AsyncLease, asynchronous, async, await);
crate::lease::locks::locks!(
    AsyncApexClient,
    AsyncWatch,
    AsyncLease,
    AsyncObserver,
    asynchronous,
    async,
    await
);

impl AsyncApexClient {
    /// Creates a client for one `HOST:PORT`, or several with commas. The first call connects.
    ///
    /// It needs a Tokio runtime with I/O and time enabled.
    pub fn new(addresses: &str, options: Options) -> Result<Self> {
        Self::with_access(addresses, options, Access::default())
    }

    /// Like `new`, with TLS settings and a login beyond those of the environment.
    pub fn with_access(addresses: &str, options: Options, access: Access) -> Result<Self> {
        Ok(Self { pool: Pool::new(addresses, options, access, TaskLink::start)? })
    }

    /// Refuses new calls on all clones, waits for the unfinished ones, and closes the connections.
    pub async fn close(&self) {
        for link in self.pool.begin_close() {
            link.wait_closed().await;
        }
    }

    async fn run(&self, requests: Vec<Result<Request>>) -> Vec<Result<Answer>> {
        let started = Instant::now();
        let pending = self.pool.submit(requests);
        loop {
            pending.links().for_each(TaskLink::revive);
            let until = pending.deadline.min(Instant::now() + CHECK_INTERVAL);
            if timeout_at(until.into(), poll_fn(|cx| pending.poll(cx.waker()))).await.is_ok() {
                return pending.finish();
            } else if until == pending.deadline {
                break;
            }
        }
        let is_idle = pending.links().all(|link| link.is_stuck_since(started));
        let mut results = pending.finish();
        for error in results.iter_mut().filter_map(|result| result.as_mut().err()) {
            if is_idle && error.code() == "UNAVAILABLE" {
                *error = Error::not_applied("UNAVAILABLE", IDLE_RUNTIME);
            }
        }
        results
    }
}

impl Scan<'_, AsyncApexClient> {
    /// The next key.
    pub async fn next(&mut self) -> Option<Result<Vec<u8>>> {
        while let Some(request) = self.request() {
            let answer = self.client.request(request).await;
            if let Err(error) = self.accept(answer) {
                return Some(Err(error));
            }
        }
        self.keys.pop().map(Ok)
    }
}

struct State {
    lane: Lane,
    task: Option<Waker>,
    polled_at: Option<Instant>,
}

struct TaskLink {
    state: Arc<Mutex<State>>,
    dialer: Arc<Dialer>,
    /// The task holds the receiver.
    running: watch::Sender<()>,
}

impl TaskLink {
    fn start(lane: Lane) -> Result<Self> {
        let runtime =
            Handle::try_current().map_err(|error| Error::bad_argument(error.to_string()))?;
        let dialer = Arc::new(Dialer::new(lane.options.connect_timeout));
        let state = Arc::new(Mutex::new(State { lane, task: None, polled_at: None }));
        let (running, receiver) = watch::channel(());
        let link = Self { state, dialer, running };
        link.spawn(&runtime, receiver);
        Ok(link)
    }

    /// A runtime that shuts down drops its tasks. The lane, with its session, moves to this one.
    fn revive(&self) {
        if !self.running.is_closed() {
            return;
        }
        let mut state = lock(&self.state);
        if self.running.is_closed()
            && !state.lane.is_closed()
            && let Ok(runtime) = Handle::try_current()
        {
            state.lane.lost("its Tokio runtime has shut down", Instant::now());
            let receiver = self.running.subscribe();
            drop(state);
            self.spawn(&runtime, receiver);
        }
    }

    /// The task was woken, and has not run since then.
    fn is_stuck_since(&self, time: Instant) -> bool {
        let state = lock(&self.state);
        state.task.is_none() && state.polled_at.is_none_or(|at| at < time)
    }

    /// Does not wait for a task whose runtime nobody drives.
    async fn wait_closed(&self) {
        let started = Instant::now();
        loop {
            self.revive();
            let ended = timeout(CHECK_INTERVAL, self.running.closed()).await.is_ok();
            if ended || self.is_stuck_since(started) {
                return;
            }
        }
    }

    fn spawn(&self, runtime: &Handle, receiver: watch::Receiver<()>) {
        let (state, dialer) = (Arc::clone(&self.state), Arc::clone(&self.dialer));
        runtime.spawn(async move {
            let timer = Box::pin(sleep(Duration::ZERO));
            let mut io = Io {
                dialer,
                connection_id: None,
                socket: Socket::Closed,
                buffer: vec![0; 64 << 10],
                timer,
            };
            poll_fn(|cx| {
                let mut state = lock(&state);
                (state.task, state.polled_at) = (Some(cx.waker().clone()), Some(Instant::now()));
                io.poll(&mut state.lane, cx)
            })
            .await;
            drop((io, receiver));
        });
    }
}

impl Link for TaskLink {
    fn update(&self, change: impl FnOnce(&mut Lane, Instant)) {
        let mut state = lock(&self.state);
        change(&mut state.lane, Instant::now());
        if let Some(task) = state.task.take() {
            drop(state);
            task.wake();
        }
    }
}

impl Drop for TaskLink {
    fn drop(&mut self) {
        self.update(|lane, _| lane.close());
    }
}

enum Socket {
    Closed,
    Dialing(Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send>>),
    Open(TcpStream),
}

struct Io {
    dialer: Arc<Dialer>,
    connection_id: Option<u64>,
    socket: Socket,
    buffer: Vec<u8>,
    timer: Pin<Box<Sleep>>,
}

impl Io {
    /// Ready when the lane is closed.
    fn poll(&mut self, lane: &mut Lane, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            // Reading comes first: a node is not silent just because this task ran late.
            let now = Instant::now();
            let progress = self.poll_socket(lane, cx, now);
            if let Poll::Ready(Err(error)) = &progress {
                lane.lost(&error.to_string(), now);
            }
            lane.step(now);
            if lane.is_closed() {
                return Poll::Ready(());
            }
            if self.connection_id != lane.connection_id() {
                self.connection_id = lane.connection_id();
                self.socket = match &lane.connection {
                    Some(it) => {
                        let (dialer, address) = (Arc::clone(&self.dialer), it.address.clone());
                        Socket::Dialing(Box::pin(
                            async move { dialer.connect_async(address).await },
                        ))
                    }
                    None => Socket::Closed,
                };
            } else if !self.write(lane, cx, now) && progress.is_pending() {
                ready!(self.poll_timer(lane, cx));
            }
        }
    }

    fn poll_socket(
        &mut self,
        lane: &mut Lane,
        cx: &mut Context<'_>,
        now: Instant,
    ) -> Poll<io::Result<()>> {
        match &mut self.socket {
            Socket::Closed => return Poll::Pending,
            Socket::Dialing(dial) => {
                let stream = ready!(dial.as_mut().poll(cx))?;
                stream.set_nodelay(true)?;
                self.socket = Socket::Open(stream);
            }
            Socket::Open(stream) => {
                let mut buffer = ReadBuf::new(&mut self.buffer);
                ready!(Pin::new(stream).poll_read(cx, &mut buffer))?;
                match buffer.filled() {
                    [] => lane.lost("the node closed the connection", now),
                    bytes => lane.receive(bytes, now),
                }
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Whether more can be written at once. The next read reports an error.
    fn write(&mut self, lane: &mut Lane, cx: &mut Context<'_>, now: Instant) -> bool {
        if let (Socket::Open(stream), Some(connection)) = (&mut self.socket, &mut lane.connection)
            && !connection.channel.output.is_empty()
            && let Poll::Ready(Ok(count @ 1..)) = Pin::new(stream).poll_write(
                cx,
                connection.channel.output.get(connection.channel.sent_bytes..).unwrap_or_default(),
            )
        {
            // Moving the rest of a long request after each write would take quadratic time.
            let channel = &mut connection.channel;
            channel.sent_bytes += count;
            if 2 * channel.sent_bytes >= channel.output.len() {
                channel.output.drain(..std::mem::take(&mut channel.sent_bytes));
            }
            if !connection.channel.output.is_empty() {
                connection.heard(now);
                return true;
            }
            connection.channel.output.shrink_to(1 << 20);
        }
        false
    }

    fn poll_timer(&mut self, lane: &Lane, cx: &mut Context<'_>) -> Poll<()> {
        let Some(at) = lane.wake_at().map(Into::into) else { return Poll::Pending };
        // A timer that fires early is harmless, so it moves only to an earlier time.
        if self.timer.is_elapsed() || at < self.timer.deadline() {
            self.timer.as_mut().reset(at);
        }
        self.timer.as_mut().poll(cx)
    }
}
