//! A local map of one prefix, written once for the blocking and the asynchronous client.

pub mod replica;

/// Defines the mirror of a client. `$background` is a module of `background.rs`.
macro_rules! mirror {
    ($client:ident, $watch:ident, $mirror:ident, $background:ident $(, $async:tt, $await:tt)?) => {
        /// The strings of one prefix, kept current in the background until it is dropped or the
        /// client is closed.
        pub struct $mirror {
            replica: std::sync::Arc<std::sync::Mutex<$crate::mirror::replica::Replica>>,
            changed: std::sync::Arc<$crate::background::$background::Flag>,
        }

        const _: () = {
            use std::collections::BTreeMap;
            use std::sync::{Arc, Mutex};
            use std::time::{Duration, Instant};
            use $crate::background::$background::{Flag, sleep, spawn};
            use $crate::mirror::replica::{Entries, Replica};
            use $crate::options::DURATION_MAX;
            use $crate::pool::lock;
            use $crate::*;

            const PAGE_KEYS: u32 = 1000;
            const RETRY_AFTER: Duration = Duration::from_millis(250);

            impl $client {
                /// A local map of a prefix. It returns when it has all keys. The deadline applies
                /// to each page.
                pub $($async)? fn mirror(&self, prefix: impl AsRef<[u8]>) -> Result<$mirror> {
                    let prefix = prefix.as_ref().to_vec();
                    let mut it = Follower {
                        client: Self { pool: self.pool.fresh() },
                        watch: self.watch(Target::prefix(&prefix))$(.$await)??,
                        prefix,
                        replica: Arc::default(),
                        changed: Arc::default(),
                    };
                    while lock(&it.replica).fresh_at.is_none() {
                        it.step()$(.$await)??;
                    }
                    it.changed.set(false);
                    let mirror = $mirror { replica: Arc::clone(&it.replica), changed: Arc::clone(&it.changed) };
                    spawn(it, Follower::follow).map(|()| mirror)
                }
            }

            impl $mirror {
                /// The value with its revision, or `None` if the key is missing.
                pub fn get(&self, key: impl AsRef<[u8]>) -> Option<MirrorEntry> {
                    lock(&self.replica).entries.get(key.as_ref()).cloned()
                }

                /// Lends all entries of one moment. The mirror waits meanwhile, so `read` must be
                /// brief and must not use it.
                pub fn read<T>(&self, read: impl FnOnce(&BTreeMap<Vec<u8>, MirrorEntry>) -> T) -> T {
                    read(&lock(&self.replica).entries)
                }

                /// It has every write that was acknowledged more than this long ago. That is about
                /// a second at most if all is well.
                pub fn staleness(&self) -> Duration {
                    lock(&self.replica).fresh_at.map_or(Duration::MAX, |at| at.elapsed())
                }

                /// Why it falls behind, once a call has failed. It keeps trying.
                pub fn error(&self) -> Option<Error> {
                    lock(&self.replica).error.clone()
                }

                /// Waits until it has changed since this last returned true. False once the client
                /// is closed.
                pub $($async)? fn changed(&self) -> bool {
                    self.changed_within(DURATION_MAX)$(.$await)?
                }

                /// Like `changed`, but also false after the timeout.
                pub $($async)? fn changed_within(&self, timeout: Duration) -> bool {
                    let is_set = self.changed.wait(timeout.min(DURATION_MAX))$(.$await)?;
                    let replica = lock(&self.replica);
                    if is_set && !replica.is_closed {
                        self.changed.set(false);
                    }
                    is_set && !replica.is_closed
                }
            }

            impl Drop for $mirror {
                fn drop(&mut self) {
                    lock(&self.replica).is_closed = true;
                }
            }

            impl std::fmt::Debug for $mirror {
                fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                    f.debug_struct(stringify!($mirror)).finish_non_exhaustive()
                }
            }

            struct Follower {
                client: $client,
                prefix: Vec<u8>,
                watch: $watch,
                replica: Arc<Mutex<Replica>>,
                changed: Arc<Flag>,
            }

            /// Also when a runtime drops the task.
            impl Drop for Follower {
                fn drop(&mut self) {
                    lock(&self.replica).is_closed = true;
                    self.changed.set(true);
                }
            }

            impl Follower {
                $($async)? fn follow(mut self) {
                    while self.client.pool.settings().is_ok() && !lock(&self.replica).is_closed {
                        if let Err(error) = self.step()$(.$await)? {
                            lock(&self.replica).error = Some(error);
                            sleep(RETRY_AFTER)$(.$await)?;
                        }
                    }
                }

                $($async)? fn step(&mut self) -> Result<()> {
                    if lock(&self.replica).must_list() {
                        let entries = list(&self.client, &self.prefix)$(.$await)??;
                        lock(&self.replica).listed(entries, Instant::now());
                    }
                    if lock(&self.replica).wants_sync(Instant::now()) {
                        self.watch.sync();
                    }
                    let item = self.watch.receive()$(.$await)??;
                    let (is_replaced, mut edit) = lock(&self.replica).receive(item);
                    let outcome = read(&self.client, &edit.unread, &mut edit.found)$(.$await)?;
                    outcome.inspect_err(|_| lock(&self.replica).start_over())?;
                    if lock(&self.replica).apply(edit) || is_replaced {
                        self.changed.set(true);
                    }
                    Ok(())
                }
            }

            $($async)? fn list(client: &$client, prefix: &[u8]) -> Result<Entries> {
                let mut entries = Entries::new();
                let mut rest = Some(Range { limit: PAGE_KEYS, ..Range::prefix(prefix) });
                while let Some(range) = rest {
                    let page = match client.range(&range)$(.$await)? {
                        Err(error) if matches!(error.code(), "NO_INDEX" | "INDEX_BUILDING") => {
                            return scan(client, prefix)$(.$await)?;
                        }
                        page => page?,
                    };
                    let is_long = |it: &&crate::Item| it.type_name == "string" && it.value.is_none();
                    let long: Vec<_> = page.items.iter().filter(is_long).map(|it| it.key.clone()).collect();
                    read(client, &long, &mut entries)$(.$await)??;
                    entries.extend(page.items.into_iter().filter_map(|it| {
                        Some((it.key, MirrorEntry { value: it.value?, revision: it.revision }))
                    }));
                    rest = page.next;
                }
                Ok(entries)
            }

            $($async)? fn scan(client: &$client, prefix: &[u8]) -> Result<Entries> {
                let (mut scan, mut entries) = (client.scan(prefix, "*"), Entries::new());
                while let Some(request) = scan.request() {
                    scan.accept(client.request(request)$(.$await)?)?;
                    read(client, &std::mem::take(&mut scan.keys), &mut entries)$(.$await)??;
                }
                Ok(entries)
            }

            /// Leaves out the keys that hold no string.
            $($async)? fn read(client: &$client, keys: &[Vec<u8>], into: &mut Entries) -> Result<()> {
                if keys.is_empty() {
                    return Ok(());
                }
                let gets: Vec<_> = keys.iter().map(Command::get).collect();
                for (key, row) in keys.iter().zip(client.pipeline(&gets)$(.$await)?) {
                    match row {
                        Ok(Row { value: Some(value), revision, .. }) => {
                            into.insert(key.clone(), MirrorEntry { value, revision });
                        }
                        Err(error) if error.code() != "WRONG_TYPE" => return Err(error),
                        _ => {}
                    }
                }
                Ok(())
            }
        };
    };
}
pub(crate) use mirror;
