//! Hands calls to lanes and collects their results, for threads and for tasks.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};
use std::{fmt, mem, process};

use crate::lane::{Cause, Lane};
use crate::links::{Links, Placer};
use crate::members::Members;
use crate::options::{DURATION_MAX, parse_addresses};
use crate::request::Request;
use crate::wire::{self, Answer};
use crate::{Access, Error, Options, Result};

const INHERITED: &str = "the client was created before a fork; create a new one in this process";

pub fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A lane ends every call, so this only stands where a panic would.
pub fn unanswered() -> Result<Answer> {
    Err(Error::uncertain("the client lost the call"))
}

/// Connects a lane to sockets and a timer. Dropping it closes the lane.
pub trait Link {
    /// Changes the lane, and then does what the lane asks for.
    fn update(&self, change: impl FnOnce(&mut Lane, Instant));
}

/// The lanes of a client, and the settings of one of its clones.
pub struct Pool<L> {
    links: Arc<Links<L>>,
    /// The process that created the lanes.
    pid: u32,
    pub timeout: Duration,
    stale: bool,
    pub database: u8,
}

impl<L: Link> Pool<L> {
    pub fn new(
        addresses: &str,
        options: Options,
        access: Access,
        start: fn(Lane) -> Result<L>,
    ) -> Result<Self> {
        let (members, options) = (Members::new(parse_addresses(addresses)?), options.checked()?);
        let access = access.with_environment()?;
        let lane = || Lane::new(members.clone(), options.clone(), access.clone());
        let first = (0..options.pool_size).map(|_| start(lane())).collect::<Result<_>>()?;
        let timeout = options.timeout;
        let links = Arc::new(Links::new(first, start, (members, options, access)));
        Ok(Self { links, pid: process::id(), timeout, stale: false, database: 0 })
    }

    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { links: Arc::clone(&self.links), timeout: timeout.min(DURATION_MAX), ..*self }
    }

    pub fn with_db(&self, database: u8) -> Result<Self> {
        if database > wire::DATABASE_MAX {
            return Err(Error::bad_argument("the database must be from 0 to 15"));
        }
        Ok(Self { links: Arc::clone(&self.links), database, ..*self })
    }

    pub fn stale(&self) -> Self {
        Self { links: Arc::clone(&self.links), stale: true, ..*self }
    }

    pub fn fresh(&self) -> Self {
        Self { links: Arc::clone(&self.links), stale: false, ..*self }
    }

    /// What a subscription takes over.
    pub fn settings(&self) -> Result<(Members, Options, Access)> {
        let mut settings = Err(Error::bad_argument(INHERITED));
        if let Some(link) = self.links.first.first().filter(|_| !self.is_inherited()) {
            link.update(|lane, _| settings = lane.settings());
        }
        settings
    }

    /// Returns the links to wait for.
    pub fn begin_close(&self) -> Vec<&L> {
        let links = if self.is_inherited() { Vec::new() } else { self.links.all_for_good() };
        links.iter().for_each(|link| link.update(|lane, _| lane.close()));
        links
    }

    pub fn submit(&self, mut requests: Vec<Result<Request>>) -> Pending<'_, L> {
        if self.is_inherited() {
            requests.fill_with(|| Err(Error::bad_argument(INHERITED)));
        }
        let batch = Arc::new(Mutex::new(Batch::default()));
        let mut placer = self.links.placer(self.is_inherited());
        let mut shares: Vec<Vec<_>> = placer.links().map(|_| Vec::new()).collect();
        let mut state = lock(&batch);
        for (index, request) in requests.into_iter().enumerate() {
            state.results.push(request.as_ref().err().cloned().map(Err));
            if let Ok(mut request) = request
                && let Some(share) = shares.get_mut(placer.place(request.key.as_deref()))
            {
                let has_words = wire::has_words(request.command);
                request.stale =
                    self.stale && (has_words || matches!(request.command, wire::GET | wire::READ));
                if !has_words && !matches!(request.command, wire::PING | wire::METRICS) {
                    request.database = self.database;
                }
                share.push((request, Slot { batch: Arc::clone(&batch), index }));
                state.left += 1;
            }
        }
        drop(state);
        let (links, deadline) = (placer.links(), Instant::now() + self.timeout);
        let mut pending = Pending { batch, calls: Vec::new(), deadline, _placer: placer };
        for (link, share) in links.zip(shares).filter(|(_, share)| !share.is_empty()) {
            link.update(|lane, now| {
                let ids = share.into_iter().map(|(request, slot)| lane.submit(request, slot, now));
                pending.calls.push((link, ids.collect()));
            });
        }
        pending
    }
}

impl<L> Pool<L> {
    /// A forked child has its parent's sockets and session, but none of its threads. A write in
    /// that session would make the parent's next one count as a retry, and be skipped.
    fn is_inherited(&self) -> bool {
        self.pid != process::id()
    }
}

impl<L> Drop for Pool<L> {
    fn drop(&mut self) {
        if Arc::strong_count(&self.links) == 1 && self.is_inherited() {
            mem::forget(Arc::clone(&self.links)); // Dropping a link would close the session.
        }
    }
}

impl<L> Clone for Pool<L> {
    fn clone(&self) -> Self {
        Self { links: Arc::clone(&self.links), ..*self }
    }
}

impl<L> fmt::Debug for Pool<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pool").field("size", &self.links.first.len()).finish_non_exhaustive()
    }
}

#[derive(Default)]
struct Batch {
    results: Vec<Option<Result<Answer>>>,
    left: usize,
    waker: Option<Waker>,
}

/// Where a lane puts the result of one call.
pub struct Slot {
    batch: Arc<Mutex<Batch>>,
    index: usize,
}

impl Slot {
    pub fn fill(self, result: Result<Answer>) {
        let mut batch = lock(&self.batch);
        if let Some(place) = batch.results.get_mut(self.index) {
            *place = Some(result);
        }
        batch.left -= 1;
        let left = batch.left;
        if let Some(waker) = batch.waker.take_if(|_| left == 0) {
            drop(batch);
            waker.wake();
        }
    }
}

/// Calls in progress. Dropping it cancels them.
pub struct Pending<'a, L: Link> {
    pub deadline: Instant,
    batch: Arc<Mutex<Batch>>,
    calls: Vec<(&'a L, Vec<u64>)>,
    _placer: Placer<'a, L>,
}

impl<L: Link> Pending<'_, L> {
    #[cfg(feature = "tokio")]
    pub fn links(&self) -> impl Iterator<Item = &L> {
        self.calls.iter().map(|(link, _)| *link)
    }

    pub fn poll(&self, waker: &Waker) -> Poll<()> {
        let mut batch = lock(&self.batch);
        if batch.left == 0 {
            return Poll::Ready(());
        }
        batch.waker = Some(waker.clone());
        Poll::Pending
    }

    /// The results. Calls that are still unfinished have missed their deadline.
    pub fn finish(mut self) -> Vec<Result<Answer>> {
        self.abandon(Cause::Deadline);
        let results = mem::take(&mut lock(&self.batch).results);
        results.into_iter().map(|result| result.unwrap_or_else(unanswered)).collect()
    }

    fn abandon(&mut self, cause: Cause) {
        if lock(&self.batch).left > 0 {
            for (link, ids) in self.calls.drain(..) {
                link.update(|lane, now| ids.into_iter().for_each(|id| lane.fail(id, cause, now)));
            }
        }
    }
}

impl<L: Link> Drop for Pending<'_, L> {
    fn drop(&mut self) {
        self.abandon(Cause::Cancelled);
    }
}
