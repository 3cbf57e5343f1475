//! The calls, written once for the blocking and the asynchronous client.

use crate::request::Request;
use crate::wire::Answer;
use crate::{Command, Result};

/// The keys of a scan, fetched page by page. An error ends it.
///
/// It is an [`Iterator`] for the blocking client, and has `next().await` for the asynchronous one.
#[derive(Debug)]
#[must_use]
pub struct Scan<'a, Client> {
    pub(crate) client: &'a Client,
    prefix: Vec<u8>,
    pattern: Vec<u8>,
    cursor: Option<u64>,
    pub(crate) keys: Vec<Vec<u8>>,
}

impl<'a, Client> Scan<'a, Client> {
    pub(crate) fn new(client: &'a Client, prefix: &[u8], pattern: &[u8]) -> Self {
        Self {
            client,
            prefix: prefix.to_vec(),
            pattern: pattern.to_vec(),
            cursor: Some(0),
            keys: Vec::new(),
        }
    }

    /// The request for the next page, if the present one is used up and not the last.
    pub(crate) fn request(&self) -> Option<Result<Request>> {
        let cursor = self.cursor.filter(|_| self.keys.is_empty())?;
        Some(Request::single("scan", &Command::scan(cursor, &self.prefix, &self.pattern)))
    }

    pub(crate) fn accept(&mut self, answer: Result<Answer>) -> Result<()> {
        self.cursor = None;
        let (cursor, keys) = answer?.page()?;
        (self.cursor, self.keys) = ((cursor != 0).then_some(cursor), keys);
        Ok(())
    }
}

/// Adds the calls to a client that has the field `pool` and the methods `new` and `run`.
macro_rules! calls {
    ($client:ident, $subscription:ident $(, $async:tt, $await:tt)?) => { const _: () = {
        use std::time::Duration;
        use $crate::request::Request;
        use $crate::wire::{self, Answer};
        use $crate::*;

        impl $client {
            /// Creates a client with the default options, and checks that a node answers.
            ///
            /// `addresses` is one `HOST:PORT`, or several with commas. It tries each one once.
            pub $($async)? fn connect(addresses: &str) -> Result<Self> {
                let client = Self::new(addresses, Options::default())?;
                let attempts_max = Some(addresses.split(',').count());
                let ping = Request { attempts_max, ..Request::bare("ping", wire::PING) };
                client.request(Ok(ping))$(.$await)??;
                Ok(client)
            }

            /// A clone whose calls have this deadline.
            #[must_use]
            pub fn with_timeout(&self, timeout: Duration) -> Self {
                Self { pool: self.pool.with_timeout(timeout) }
            }

            /// A clone whose calls use this database, 0 to 15.
            pub fn with_db(&self, db: u8) -> Result<Self> {
                Ok(Self { pool: self.pool.with_db(db)? })
            }

            /// A clone whose reads any node may answer. They may miss recent writes.
            /// Its `call` takes only commands that read.
            #[must_use]
            pub fn stale(&self) -> Self {
                Self { pool: self.pool.stale() }
            }

            /// The value as text, or `None` if the key is missing.
            pub $($async)? fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<String>> {
                self.single("get", Command::get(key))$(.$await)??.row()?.into_text()
            }

            /// The value, or `None` if the key is missing.
            pub $($async)? fn get_bytes(&self, key: impl AsRef<[u8]>) -> Result<Option<Vec<u8>>> {
                Ok(self.get_entry(key)$(.$await)??.map(|entry| entry.value))
            }

            /// The value with its revision, or `None` if the key is missing.
            pub $($async)? fn get_entry(&self, key: impl AsRef<[u8]>) -> Result<Option<Entry>> {
                Ok(self.single("get", Command::get(key))$(.$await)??.entry())
            }

            /// The values at one moment, as text. `None` stands for a missing key.
            pub $($async)? fn get_many(&self, keys: &[impl AsRef<[u8]>]) -> Result<Vec<Option<String>>> {
                if keys.is_empty() {
                    return Ok(Vec::new());
                }
                let commands: Vec<_> = keys.iter().map(Command::get).collect();
                let answer = self.request(Request::transaction("get_many", &[], &commands))$(.$await)??;
                answer.rows(keys.len())?.into_iter().map(|row| row?.into_text()).collect()
            }

            /// Sets the value and returns the revision.
            pub $($async)? fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<u64> {
                Ok(self.single("put", Command::put(key, value))$(.$await)??.row()?.revision)
            }

            /// Sets the value, which expires after `ttl`, and returns the revision.
            pub $($async)? fn put_ttl(
                &self,
                key: impl AsRef<[u8]>,
                value: impl AsRef<[u8]>,
                ttl: Duration,
            ) -> Result<u64> {
                Ok(self.single("put", Command::put_ttl(key, value, ttl))$(.$await)??.row()?.revision)
            }

            /// Sets the value if the condition holds, and returns the revision.
            pub $($async)? fn put_if(
                &self,
                key: impl AsRef<[u8]>,
                value: impl AsRef<[u8]>,
                condition: Condition,
                ttl: Option<Duration>,
            ) -> Result<Option<u64>> {
                let put = match ttl {
                    Some(ttl) => Command::put_ttl(key, value, ttl),
                    None => Command::put(key, value),
                };
                let row = self.single("put_if", put.when(condition))$(.$await)??.row()?;
                Ok((row.status == Status::Ok).then_some(row.revision))
            }

            /// Deletes the key and returns whether it existed.
            pub $($async)? fn delete(&self, key: impl AsRef<[u8]>) -> Result<bool> {
                self.changes("delete", Command::delete(key))$(.$await)?
            }

            /// Deletes the key if the condition holds, and returns whether it deleted.
            pub $($async)? fn delete_if(&self, key: impl AsRef<[u8]>, condition: Condition) -> Result<bool> {
                self.changes("delete_if", Command::delete(key).when(condition))$(.$await)?
            }

            /// Sets the value if it is `expected` (`None`: missing), and returns whether it did.
            pub $($async)? fn compare_and_swap(
                &self,
                key: impl AsRef<[u8]>,
                expected: Option<&[u8]>,
                value: impl AsRef<[u8]>,
            ) -> Result<bool> {
                let request = Request::swap(key.as_ref(), expected, value.as_ref());
                Ok(self.request(request)$(.$await)??.row()?.status == Status::Ok)
            }

            /// Adds to a 64-bit integer and returns the sum. A missing key counts as 0.
            pub $($async)? fn increment(&self, key: impl AsRef<[u8]>, by: i64) -> Result<i64> {
                self.single("increment", Command::increment(key, by))$(.$await)??.number()
            }

            /// Adds to a decimal number and returns the sum.
            pub $($async)? fn increment_float(&self, key: impl AsRef<[u8]>, by: f64) -> Result<f64> {
                self.single("increment_float", Command::increment_float(key, by))$(.$await)??.number()
            }

            /// Appends to the value and returns the new length.
            pub $($async)? fn append(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<u64> {
                self.single("append", Command::append(key, value))$(.$await)??.number()
            }

            /// Makes the key expire after `ttl`, and returns whether it exists.
            pub $($async)? fn expire(&self, key: impl AsRef<[u8]>, ttl: Duration) -> Result<bool> {
                self.changes("expire", Command::expire(key, ttl))$(.$await)?
            }

            /// Removes the expiry and returns whether there was one.
            pub $($async)? fn persist(&self, key: impl AsRef<[u8]>) -> Result<bool> {
                self.changes("persist", Command::persist(key))$(.$await)?
            }

            /// When the key expires, or `None` if it is missing.
            pub $($async)? fn ttl(&self, key: impl AsRef<[u8]>) -> Result<Option<Ttl>> {
                let millis = self.single("ttl", Command::ttl(key))$(.$await)??.row()?.number::<i64>();
                let after = |millis| Ttl::After(Duration::from_millis(millis));
                Ok(millis.map(|millis| u64::try_from(millis).map_or(Ttl::Never, after)))
            }

            /// The number of keys.
            pub $($async)? fn count(&self) -> Result<u64> {
                self.single("count", Command::count())$(.$await)??.number()
            }

            /// The keys with this prefix that match the glob pattern (`*` for all), in any order.
            ///
            /// A key that exists throughout appears once. The deadline applies to each page.
            pub fn scan(&self, prefix: impl AsRef<[u8]>, pattern: impl AsRef<[u8]>) -> Scan<'_, Self> {
                Scan::new(self, prefix.as_ref(), pattern.as_ref())
            }

            /// A transaction whose conditions hold until one of the keys changes, like Redis' WATCH.
            ///
            /// A missing key that is created and removed again has changed too.
            pub $($async)? fn unchanged(&self, keys: &[impl AsRef<[u8]>]) -> Result<Transaction> {
                if keys.is_empty() {
                    return Ok(Transaction::new());
                }
                let never = Condition::Revision($crate::command::NO_SUCH_REVISION);
                let checks: Vec<_> = keys.iter().map(|key| Command::check(key, never.clone(), 0)).collect();
                let answer = self.request(Request::transaction("unchanged", &[], &checks))$(.$await)??;
                keys.iter().zip(answer.rows(keys.len())?).try_fold(Transaction::new(), |it, (key, row)| {
                    Ok(it.when(key, Condition::Revision(row?.revision)))
                })
            }

            /// Runs the commands atomically if all conditions hold.
            ///
            /// A write that fails makes it return that error, and nothing changes.
            pub $($async)? fn transaction(&self, it: &Transaction) -> Result<TransactionResult> {
                let required: Vec<_> = it.commands.iter().cloned().map(Command::required).collect();
                let request = Request::transaction("transaction", &it.checks, &required);
                self.request(request)$(.$await)??.transaction(it.commands.len())
            }

            /// Sends the commands together, but not atomically. Each has its own result.
            pub $($async)? fn pipeline(&self, commands: &[Command]) -> Vec<Result<Row>> {
                let requests = commands.iter().map(|it| Request::single("transaction", it)).collect();
                self.run(requests)$(.$await)?.into_iter().map(|answer| answer?.row()).collect()
            }

            /// Runs a Redis command exactly once, such as `call(&["SETBIT", "seen", "7", "1"])`.
            ///
            /// An error reply fails with `COMMAND_FAILED` and Redis' text.
            pub $($async)? fn call(&self, words: &[impl AsRef<[u8]>]) -> Result<Reply> {
                self.request(Request::words(self.pool.database, words))$(.$await)??.reply()
            }

            /// Runs a script exactly once, and sends its source only if the cluster lacks it.
            ///
            /// An error has the code `COMMAND_FAILED`. It is [`Error::ResultLost`] if the script
            /// had written before it.
            #[cfg(feature = "script")]
            pub $($async)? fn eval<T: AsRef<[u8]>>(&self, script: &Script, keys: &[T], args: &[T]) -> Result<Reply> {
                let (started, database) = (std::time::Instant::now(), self.pool.database);
                let answer = self.request(script.request(false, database, keys, args))$(.$await)??;
                if !answer.lacks_script() {
                    return answer.reply();
                }
                let rest = self.with_timeout(self.pool.timeout.saturating_sub(started.elapsed()));
                rest.request(script.request(true, database, keys, args))$(.$await)??.reply()
            }

            /// Publishes exactly once. Returns about how many subscribers the cluster has for it.
            pub $($async)? fn publish(&self, channel: impl AsRef<[u8]>, message: impl AsRef<[u8]>) -> Result<u64> {
                let request = Request::words(0, &[b"PUBLISH", channel.as_ref(), message.as_ref()])?;
                let reply = self.request(Ok(Request { operation: "publish", ..request }))$(.$await)??.reply()?;
                Ok(reply.as_integer().unwrap_or(0).unsigned_abs())
            }

            /// Opens a connection of its own, which gets every message that is published from now
            /// on. Patterns are as in Redis. Closing the client does not close it.
            pub $($async)? fn subscribe<T: AsRef<[u8]>>(&self, channels: &[T], patterns: &[T]) -> Result<$subscription> {
                let settings = self.pool.settings()?;
                let feed = subscription::topics::TopicFeed::new(channels, patterns)?;
                $subscription::open(subscription::Subscriber::new(settings, self.pool.timeout, feed))$(.$await)?
            }

            /// Opens a connection of its own, which gets every change of the target. Closing the
            /// client does not close it.
            pub $($async)? fn watch(&self, target: Target) -> Result<$subscription<Watched>> {
                let settings = self.pool.settings()?;
                let feed = $crate::watch::WatchFeed::new(target, self.pool.database)?;
                $subscription::open(subscription::Subscriber::new(settings, self.pool.timeout, feed))$(.$await)?
            }

            /// One page. It fails with `NO_INDEX` or `INDEX_BUILDING` unless a complete index
            /// covers the prefix.
            pub $($async)? fn range(&self, range: &Range) -> Result<RangePage> {
                let answer = self.request(range.request(self.pool.database))$(.$await)??;
                range.page(&answer.reply().map_err(Error::with_own_code)?)
            }

            /// Checks that a node answers.
            pub $($async)? fn ping(&self) -> Result<()> {
                self.request(Ok(Request::bare("ping", wire::PING)))$(.$await)?.map(drop)
            }

            /// The metrics of the connected node.
            pub $($async)? fn metrics(&self) -> Result<Metrics> {
                Ok(self.request(Ok(Request::bare("metrics", wire::METRICS)))$(.$await)??.metrics())
            }

            $($async)? fn changes(&self, operation: &'static str, command: Command) -> Result<bool> {
                Ok(self.single(operation, command)$(.$await)??.row()?.status == Status::Ok)
            }

            $($async)? fn single(&self, operation: &'static str, command: Command) -> Result<Answer> {
                self.request(Request::single(operation, &command))$(.$await)?
            }

            $($async)? fn request(&self, request: Result<Request>) -> Result<Answer> {
                self.run(vec![request])$(.$await)?.pop().unwrap_or_else(pool::unanswered)
            }
        }
    }; };
}
pub(crate) use calls;
