//! Gets a lease, and reads or follows its holder. Waiting is a watch of the lease's key.

use crate::results::unreadable;
use crate::{Error, Reply, Result, wire};

/// Who has a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Its fencing token.
    pub token: u64,
    /// The value of its lease.
    pub value: Vec<u8>,
}

pub fn holder_in(reply: &Reply) -> Result<Option<Holder>> {
    let read = || {
        let value = reply.field("value")?.as_bytes()?.to_vec();
        Some(Holder { token: reply.field("token")?.as_u64()?, value })
    };
    if *reply == Reply::Null {
        Ok(None)
    } else {
        read().map(Some).ok_or_else(|| unreadable(wire::READ_CALL))
    }
}

/// A waiter outlasts these.
pub fn is_passing(error: &Error) -> bool {
    matches!(
        error.code(),
        "UNAVAILABLE"
            | "NO_LEADER"
            | "NOT_LEADER"
            | "QUORUM_LOST"
            | "OVERLOADED"
            | "UNCERTAIN"
            | "SESSION_EXPIRED"
            | "RESTORING"
    )
}

/// Adds the calls on locks to a client. `$background` is a module of `background.rs`.
macro_rules! locks {
    ($client:ident, $watch:ident, $lease:ident, $observer:ident, $background:ident $(, $async:tt, $await:tt)?) => {
        /// Follows the holder of a lock.
        #[derive(Debug)]
        pub struct $observer {
            waiter: Waiter,
            /// `None` before the first call.
            known: Option<Option<$crate::Holder>>,
        }

        /// Says when to try again.
        #[derive(Debug)]
        struct Waiter {
            client: $client,
            name: Vec<u8>,
            watch: Option<$watch>,
            /// Something has happened since the last attempt that ended.
            is_due: bool,
            has_failed: bool,
        }

        const _: () = {
            use std::time::{Duration, Instant};
            use $crate::background::$background::sleep;
            use $crate::lease::locks::{holder_in, is_passing};
            use $crate::lease::tenure::{Terms, random_id};
            use $crate::options::DURATION_MAX;
            use $crate::request::Request;
            use $crate::*;

            const GRANTS_MAX: u32 = 3;
            const RETRY_AFTER: Duration = Duration::from_millis(250);

            impl $client {
                /// Waits until it has the lock. The deadline applies to each attempt.
                pub $($async)? fn lock(&self, name: impl AsRef<[u8]>, options: &LeaseOptions) -> Result<$lease> {
                    loop {
                        if let Some(lease) = self.try_lock(name.as_ref(), options, DURATION_MAX)$(.$await)?? {
                            return Ok(lease);
                        }
                    }
                }

                /// Like `lock`, but `None` if another still holds it after `wait`, which may be zero.
                pub $($async)? fn try_lock(
                    &self,
                    name: impl AsRef<[u8]>,
                    options: &LeaseOptions,
                    wait: Duration,
                ) -> Result<Option<$lease>> {
                    let until = Instant::now() + wait.min(DURATION_MAX);
                    let terms = Terms::new(name.as_ref(), options.ttl)?;
                    let mut waiter = Waiter::new(self, &terms.name);
                    let client = waiter.client.clone();
                    let mut lease = client.grant(&terms, &options.value)$(.$await)??;
                    let frees = |it: &Change| it.type_name.as_deref() != Some("lease");
                    while lease.is_none() && waiter.wait(frees, until)$(.$await)?? {
                        lease = waiter.attempted(client.grant(&terms, &options.value)$(.$await)?)?.flatten();
                    }
                    Ok(lease)
                }

                /// A lease to attach keys to. Its name is the prefix and a random id.
                pub $($async)? fn lease(&self, prefix: impl AsRef<[u8]>, options: &LeaseOptions) -> Result<$lease> {
                    self.lock([prefix.as_ref(), random_id().as_bytes()].concat(), options)$(.$await)?
                }

                /// Who has the lock, or `None` if it is free.
                pub $($async)? fn holder(&self, name: impl AsRef<[u8]>) -> Result<Option<Holder>> {
                    let request = Request::words(self.pool.database, &[&b"LEASE"[..], b"INFO", name.as_ref()])?;
                    let request = Request { operation: "holder", command: wire::READ_CALL, ..request };
                    holder_in(&self.request(Ok(request))$(.$await)??.reply().map_err(Error::with_own_code)?)
                }

                /// Follows the holder of a lock, such as the leader of an election.
                pub fn observe(&self, name: impl AsRef<[u8]>) -> $observer {
                    $observer { waiter: Waiter::new(self, name.as_ref()), known: None }
                }

                $($async)? fn ask(&self, operation: &'static str, words: &[Vec<u8>]) -> Result<Reply> {
                    let request = Request { operation, ..Request::words(self.pool.database, words)? };
                    self.request(Ok(request))$(.$await)??.reply().map_err(Error::with_own_code)
                }

                $($async)? fn grant(&self, terms: &Terms, value: &[u8]) -> Result<Option<$lease>> {
                    let (mut terms, mut sent_at) = (terms.clone(), Instant::now());
                    for _ in 0..GRANTS_MAX {
                        sent_at = Instant::now();
                        let reply = self.ask("lock", &terms.grant(value))$(.$await)??;
                        let Some(token) = reply.as_u64() else { return Ok(None) };
                        terms.token = token;
                        // A grant that waited for a failover has used up its time. Repeating it renews it.
                        if sent_at.elapsed() <= terms.renew_after() {
                            break;
                        }
                    }
                    $lease::start(self.clone(), terms, sent_at).map(Some)
                }
            }

            impl $observer {
                /// The holder at first. Later calls wait until it or its value has changed, and may
                /// skip a brief one. `None`: the lock is free.
                pub $($async)? fn receive(&mut self) -> Result<Option<Holder>> {
                    let waiter = &mut self.waiter;
                    if self.known.is_none() {
                        return Ok(self.known.insert(waiter.client.holder(&waiter.name)$(.$await)??).clone());
                    }
                    loop {
                        waiter.wait(|_| true, Instant::now() + DURATION_MAX)$(.$await)??;
                        let outcome = waiter.client.holder(&waiter.name)$(.$await)?;
                        if let Some(found) = waiter.attempted(outcome)?
                            && self.known.as_ref() != Some(&found)
                        {
                            return Ok(self.known.insert(found).clone());
                        }
                    }
                }
            }

            impl Waiter {
                fn new(client: &$client, name: &[u8]) -> Self {
                    let client = $client { pool: client.pool.fresh() };
                    Self { client, name: name.to_vec(), watch: None, is_due: true, has_failed: false }
                }

                /// `None` for an error that passes.
                fn attempted<T>(&mut self, outcome: Result<T>) -> Result<Option<T>> {
                    self.is_due = outcome.is_err();
                    self.tolerate(outcome)
                }

                fn tolerate<T>(&mut self, outcome: Result<T>) -> Result<Option<T>> {
                    self.has_failed = outcome.is_err();
                    outcome.map(Some).or_else(|error| if is_passing(&error) { Ok(None) } else { Err(error) })
                }

                /// True when an attempt is due, and false when the time is up.
                $($async)? fn wait(&mut self, matters: fn(&Change) -> bool, until: Instant) -> Result<bool> {
                    loop {
                        let left = until.saturating_duration_since(Instant::now());
                        if left.is_zero() {
                            return Ok(false);
                        } else if std::mem::take(&mut self.has_failed) {
                            sleep(left.min(RETRY_AFTER))$(.$await)?;
                        } else if self.watch.is_none() {
                            let client = self.client.with_timeout(left.min(self.client.pool.timeout));
                            let opened = client.watch(Target::key(&self.name).without_values())$(.$await)?;
                            self.watch = self.tolerate(opened)?;
                        } else if self.is_due || self.client.pool.settings().is_err() {
                            return Ok(true);
                        } else if let Some(watch) = &mut self.watch {
                            let item = watch.receive_timeout(left)$(.$await)?;
                            self.is_due = match self.tolerate(item)?.flatten() {
                                Some(Watched::Update(update)) => update.changes.iter().any(matters),
                                item => item.is_some(),
                            };
                        }
                    }
                }
            }
        };
    };
}
pub(crate) use locks;
