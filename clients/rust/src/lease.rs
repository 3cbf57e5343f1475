//! A lease that is held, written once for the blocking and the asynchronous client.

pub mod locks;
pub mod tenure;

/// Defines the lease of a client. `$background` is a module of `background.rs`.
macro_rules! lease {
    ($client:ident, $lease:ident, $background:ident $(, $async:tt, $await:tt)?) => {
        /// A lease or a lock that this program got. It renews itself until it is lost, released
        /// or dropped. Dropping releases it: at once for the blocking client, and in a task for Tokio.
        ///
        /// Its calls take effect only while the cluster has it, and otherwise fail with `LEASE_LOST`.
        #[must_use = "dropping a lease releases it"]
        pub struct $lease(std::sync::Arc<Held>);

        struct Held {
            client: $client,
            terms: $crate::lease::tenure::Terms,
            tenure: std::sync::Mutex<$crate::lease::tenure::Tenure>,
            ended: $crate::background::$background::Flag,
        }

        const _: () = {
            use std::sync::{Arc, Mutex};
            use std::time::{Duration, Instant};
            use $crate::background::$background::{Flag, finish, spawn};
            use $crate::lease::tenure::{Next, RETRY_AFTER, Tenure, Terms, Words, words};
            use $crate::options::DURATION_MAX;
            use $crate::pool::lock;
            use $crate::request::Request;
            use $crate::wire::Answer;
            use $crate::*;

            impl $lease {
                /// The lease's key.
                pub fn name(&self) -> &[u8] {
                    &self.0.terms.name
                }

                /// The fencing token. Every later holder of the name has a higher one.
                pub fn token(&self) -> u64 {
                    self.0.terms.token
                }

                /// Fails once it is no longer held. Without renewals, that is a fifth of the time
                /// to live before it can expire.
                pub fn check(&self) -> Result<()> {
                    self.0.claim(None).map(drop)
                }

                /// Waits until it is no longer held, and returns why.
                pub $($async)? fn ended(&self) -> Error {
                    loop {
                        if let Some(error) = self.ended_within(DURATION_MAX)$(.$await)? {
                            return error;
                        }
                    }
                }

                /// Like `ended`, but `None` if it is still held after the timeout.
                pub $($async)? fn ended_within(&self, timeout: Duration) -> Option<Error> {
                    let until = Instant::now() + timeout.min(DURATION_MAX);
                    let losses = Some(lock(&self.0.tenure).losses);
                    loop {
                        let left = match self.0.claim(losses) {
                            Ok(left) => left,
                            Err(error) => return Some(error),
                        };
                        let rest = until.checked_duration_since(Instant::now())?;
                        self.0.ended.wait(left.min(rest))$(.$await)?;
                    }
                }

                /// Waits until a lease that could not be renewed is held again. False: it has
                /// ended for good.
                pub $($async)? fn regained(&self) -> bool {
                    while self.check().is_err() {
                        if lock(&self.0.tenure).is_over {
                            return false;
                        }
                        self.0.ended.wait(RETRY_AFTER)$(.$await)?;
                    }
                    true
                }

                /// Sets the value.
                pub $($async)? fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<()> {
                    self.call(&[b"SET", key.as_ref(), value.as_ref()])$(.$await)?.map(drop)
                }

                /// Writes a key that vanishes with the lease.
                pub $($async)? fn attach(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<()> {
                    let attach = self.0.terms.with_token("ATTACH", &[b"1", key.as_ref()]);
                    let set = words(&[b"SET", key.as_ref(), value.as_ref()]);
                    let (answer, mut replies) = self.0.guarded(vec![attach, set])$(.$await)??;
                    answer.only(replies.pop()).map(drop)
                }

                /// Changes what `holder` and `observe` show.
                pub $($async)? fn set_value(&self, value: impl AsRef<[u8]>) -> Result<()> {
                    self.call(&self.0.terms.grant(value.as_ref()))$(.$await)?.map(drop)
                }

                /// Runs a Redis command, as the client's `call` does.
                pub $($async)? fn call(&self, command: &[impl AsRef<[u8]>]) -> Result<Reply> {
                    let commands = vec![self.0.terms.with_token("GUARD", &[]), words(command)];
                    let (answer, mut replies) = self.0.guarded(commands)$(.$await)??;
                    answer.only(replies.pop())
                }

                /// Runs Redis commands as one transaction. A reply may be a [`Reply::Error`].
                pub $($async)? fn call_all<T: AsRef<[u8]>>(&self, commands: &[&[T]]) -> Result<Vec<Reply>> {
                    let mut all = vec![self.0.terms.with_token("GUARD", &[])];
                    all.extend(commands.iter().map(|command| words(command)));
                    Ok(self.0.guarded(all)$(.$await)??.1)
                }

                /// Returns false if it had ended before. If this fails, the lease expires by itself.
                pub $($async)? fn release(&self) -> Result<bool> {
                    let Some(left) = self.0.give_up() else { return Ok(false) };
                    self.0.revoke(left)$(.$await)?
                }

                fn start(client: $client, terms: Terms, sent_at: Instant) -> Result<Self> {
                    let tenure = Mutex::new(Tenure::new(&terms, sent_at));
                    let lease = Self(Arc::new(Held { client, terms, tenure, ended: Flag::default() }));
                    spawn(Arc::clone(&lease.0), Held::renew).map(|()| lease)
                }
            }

            impl Drop for $lease {
                fn drop(&mut self) {
                    if let Some(left) = self.0.give_up() {
                        finish((Arc::clone(&self.0), left), Held::abandon);
                    }
                }
            }

            impl std::fmt::Debug for $lease {
                fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                    f.debug_struct(stringify!($lease)).field("token", &self.token()).finish_non_exhaustive()
                }
            }

            impl Held {
                /// Afterwards it wakes those that wait, if the lease has ended for good.
                fn change<T>(&self, action: impl FnOnce(&mut Tenure, Instant) -> T) -> T {
                    let mut tenure = lock(&self.tenure);
                    let result = action(&mut tenure, Instant::now());
                    if tenure.is_over {
                        self.ended.set(true);
                    }
                    result
                }

                fn claim(&self, losses: Option<u64>) -> Result<Duration> {
                    self.change(|tenure, now| tenure.claim(now, losses))
                }

                $($async)? fn renew(self: Arc<Self>) {
                    let words = self.terms.with_token("RENEW", &[self.terms.millis().as_bytes()]);
                    while let Some(next) = self.change(Tenure::next) {
                        match next {
                            Next::Wait(time) => {
                                self.ended.wait(time)$(.$await)?;
                            }
                            Next::Renew(timeout) => {
                                let sent_at = Instant::now();
                                let outcome = self.client.with_timeout(timeout).ask("renew", &words)$(.$await)?;
                                self.change(|tenure, now| tenure.renewed(outcome.map(drop), sent_at, now));
                            }
                        }
                    }
                }

                /// Stops the renewals. Returns the time that was left, if any.
                fn give_up(&self) -> Option<Duration> {
                    self.change(|tenure, now| {
                        let left = tenure.left(now).ok();
                        tenure.end("it was released");
                        left
                    })
                }

                $($async)? fn revoke(&self, left: Duration) -> Result<bool> {
                    let words = self.terms.with_token("REVOKE", &[]);
                    match self.client.with_timeout(left).ask("release", &words)$(.$await)? {
                        Err(error) if error.code() == "LEASE_LOST" => Ok(false),
                        outcome => outcome.map(|_| true),
                    }
                }

                $($async)? fn abandon((held, left): (Arc<Self>, Duration)) {
                    let _ = held.revoke(left)$(.$await)?;
                }

                /// The guard comes first. It returns the replies of the others.
                $($async)? fn guarded(&self, commands: Vec<Words>) -> Result<(Answer, Vec<Reply>)> {
                    self.claim(None)?;
                    let request = Request::commands(self.client.pool.database, &commands)?;
                    let answer = self.client.request(Ok(Request { operation: "guarded", ..request }))$(.$await)??;
                    let mut replies = answer.replies()?.into_iter();
                    if let Err(error) = answer.only(replies.next()).map_err(Error::with_own_code) {
                        if error.code() == "LEASE_LOST" {
                            lock(&self.tenure).gone();
                            self.claim(None)?;
                        }
                        return Err(error);
                    }
                    Ok((answer, replies.collect()))
                }
            }
        };
    };
}
pub(crate) use lease;
