//! Commands and conditions (docs/internals/protocol/transactions.md).

use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, SystemTime};

use crate::{Error, Result, wire};

/// A check of it always fails, and reports a key's revision or since when it is missing.
pub(crate) const NO_SUCH_REVISION: u64 = (1 << 53) - 1;
/// The flag with which the failure of a write undoes its transaction.
const REQUIRED: u8 = 64;

/// Operations from `Set` on write.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) enum Operation {
    Check = 1,
    Get,
    Length,
    GetRange,
    Ttl,
    ExpireTime,
    Count,
    Scan,
    RandomKey,
    Set = 16,
    Delete,
    Increment,
    IncrementFloat,
    Append,
    SetRange,
    Expire,
    Persist,
    Rename,
    Copy,
    Flush,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Expiry {
    None,
    After,
    At,
    Keep,
}

/// For [`Command::only`]. `IfNew` is for `rename` and `copy`; the others are for `expire`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flag {
    /// The key has no expiry.
    IfNoExpiry = 1,
    /// It has one.
    IfExpiry = 2,
    /// The new time is later. No expiry counts as the latest time.
    IfLater = 4,
    /// The new time is earlier.
    IfEarlier = 8,
    /// Makes `IfLater` and `IfEarlier` compare whole seconds.
    InSeconds = 16,
    /// The target does not exist.
    IfNew = 32,
}

/// What must hold for a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The key does not exist.
    Absent,
    /// The key exists.
    Present,
    /// The key has this value.
    Equals(Vec<u8>),
    /// The key is unchanged since this revision. A missing key has revision 0.
    Revision(u64),
    /// The key is missing, or has another value.
    Differs(Vec<u8>),
}

/// One step of a pipeline or a [`Transaction`].
#[derive(Clone, Debug)]
#[must_use]
pub struct Command {
    pub(crate) operation: Operation,
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
    expected: Vec<u8>,
    condition: u8,
    expiry: Expiry,
    flags: u8,
    number: u64,
    second: u64,
    invalid: Option<&'static str>,
}

impl Command {
    fn new(operation: Operation, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self {
            operation,
            key: key.as_ref().to_vec(),
            value: value.as_ref().to_vec(),
            expected: Vec::new(),
            condition: 0,
            expiry: Expiry::None,
            flags: 0,
            number: 0,
            second: 0,
            invalid: None,
        }
    }

    /// Tests a condition. If it fails, a transaction skips the next `skip` commands.
    pub fn check(key: impl AsRef<[u8]>, condition: Condition, skip: u32) -> Self {
        Self { number: skip.into(), ..Self::new(Operation::Check, key, "").with(condition) }
    }

    /// Reads the value.
    pub fn get(key: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Get, key, "")
    }

    /// Reads the length of the value.
    pub fn length(key: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Length, key, "")
    }

    /// Reads the bytes from `first` to `last`, inclusive. Negative positions count from the end.
    pub fn get_range(key: impl AsRef<[u8]>, first: i64, last: i64) -> Self {
        Self {
            number: first as u64,
            second: last as u64,
            ..Self::new(Operation::GetRange, key, "")
        }
    }

    /// Reads the milliseconds until the key expires, or -1 if it never does.
    pub fn ttl(key: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Ttl, key, "")
    }

    /// Reads when the key expires, in Unix milliseconds, or -1 if it never does.
    pub fn expire_time(key: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::ExpireTime, key, "")
    }

    /// Reads a random key.
    pub fn random_key() -> Self {
        Self { number: RandomState::new().hash_one(()), ..Self::new(Operation::RandomKey, "", "") }
    }

    /// Reads the number of keys.
    pub fn count() -> Self {
        Self::new(Operation::Count, "", "")
    }

    /// Sets the value. The key does not expire.
    pub fn put(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Set, key, value)
    }

    /// Sets the value. The key expires after `ttl`.
    pub fn put_ttl(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>, ttl: Duration) -> Self {
        Self::put(key, value).after(ttl)
    }

    /// Sets the value. The key expires at this time.
    pub fn put_until(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>, time: SystemTime) -> Self {
        // The epoch often means "never", and would delete the key.
        let is_set = time > SystemTime::UNIX_EPOCH;
        Self::put(key, value).at(time).require(is_set, "the expiry must be after the Unix epoch")
    }

    /// Sets the value and keeps the expiry.
    pub fn put_keep_ttl(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self { expiry: Expiry::Keep, ..Self::put(key, value) }
    }

    /// Deletes the key.
    pub fn delete(key: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Delete, key, "")
    }

    /// Adds to a 64-bit integer and reads the sum. A missing key counts as 0.
    pub fn increment(key: impl AsRef<[u8]>, by: i64) -> Self {
        Self::new(Operation::Increment, key, by.to_string())
    }

    /// Adds to a decimal number and reads the sum.
    pub fn increment_float(key: impl AsRef<[u8]>, by: f64) -> Self {
        Self::new(Operation::IncrementFloat, key, format!("{by:?}"))
            .require(by.is_finite(), "the amount must be finite")
    }

    /// Appends to the value and reads the new length. A missing key counts as empty.
    pub fn append(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Append, key, value)
    }

    /// Overwrites the value from `offset` and reads the new length. Zeros fill a gap.
    pub fn set_range(key: impl AsRef<[u8]>, offset: u32, value: impl AsRef<[u8]>) -> Self {
        Self { number: offset.into(), ..Self::new(Operation::SetRange, key, value) }
    }

    /// Makes the key expire after `ttl`.
    pub fn expire(key: impl AsRef<[u8]>, ttl: Duration) -> Self {
        Self::new(Operation::Expire, key, "").after(ttl)
    }

    /// Makes the key expire at this time.
    pub fn expire_at(key: impl AsRef<[u8]>, time: SystemTime) -> Self {
        Self::new(Operation::Expire, key, "").at(time)
    }

    /// Removes the expiry.
    pub fn persist(key: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Persist, key, "")
    }

    /// Moves the value and the expiry to `target`, which it overwrites.
    pub fn rename(key: impl AsRef<[u8]>, target: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Rename, key, target)
    }

    /// Copies the value and the expiry to `target`, which it overwrites.
    pub fn copy(key: impl AsRef<[u8]>, target: impl AsRef<[u8]>) -> Self {
        Self::new(Operation::Copy, key, target)
    }

    /// Deletes all keys.
    pub fn flush() -> Self {
        Self::new(Operation::Flush, "", "")
    }

    /// The same command, which runs only if the flag allows it.
    pub fn only(self, flag: Flag) -> Self {
        Self { flags: self.flags | flag as u8, ..self }
    }

    /// The same write, which runs only if the condition holds for its key.
    pub fn when(self, condition: Condition) -> Self {
        let writes = self.writes();
        self.require(writes, "only a command that writes can have a condition").with(condition)
    }

    pub(crate) fn scan(cursor: u64, prefix: &[u8], pattern: &[u8]) -> Self {
        let scan = Self::new(Operation::Scan, "", pattern);
        Self { number: cursor, second: 1000, expected: prefix.to_vec(), ..scan }
    }

    fn with(self, condition: Condition) -> Self {
        let (condition, expected, second) = match condition {
            Condition::Absent => (1, Vec::new(), 0),
            Condition::Present => (2, Vec::new(), 0),
            Condition::Equals(value) => (3, value, 0),
            Condition::Revision(revision) => (4, Vec::new(), revision),
            Condition::Differs(value) => (5, value, 0),
        };
        Self { condition, expected, second, ..self }
    }

    fn after(self, ttl: Duration) -> Self {
        Self { expiry: Expiry::After, number: millis(ttl), ..self }
            .require(!ttl.is_zero(), "the time to live must not be zero")
    }

    fn at(self, time: SystemTime) -> Self {
        let number = millis(time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default());
        Self { expiry: Expiry::At, number, ..self }
    }

    fn require(self, holds: bool, message: &'static str) -> Self {
        if holds { self } else { Self { invalid: Some(message), ..self } }
    }

    pub(crate) fn writes(&self) -> bool {
        self.operation >= Operation::Set
    }

    /// Whether it is a write that can fail.
    fn can_fail(&self) -> bool {
        (Operation::Increment..=Operation::SetRange).contains(&self.operation)
    }

    pub(crate) fn required(self) -> Self {
        if self.can_fail() { Self { flags: self.flags | REQUIRED, ..self } } else { self }
    }

    pub(crate) fn has_key(&self) -> bool {
        use Operation::{Count, Flush, RandomKey, Scan};
        !matches!(self.operation, Count | Scan | RandomKey | Flush)
    }

    pub(crate) fn has_options(&self) -> bool {
        self.expiry != Expiry::None || self.flags != 0 || self.condition != 0
    }

    pub(crate) fn validate(&self) -> Result<()> {
        check_sizes(&self.key, [&self.value, &self.expected])?;
        self.invalid.map_or(Ok(()), |message| Err(Error::bad_argument(message)))
    }

    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        out.extend([self.operation as u8, self.condition, self.expiry as u8, self.flags]);
        out.extend(self.number.to_be_bytes());
        out.extend(self.second.to_be_bytes());
        wire::put_strings(out, &[&self.key, &self.value, &self.expected]);
    }
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis().clamp(1, (1 << 53) - 1) as u64
}

pub(crate) fn check_sizes(key: &[u8], values: [&[u8]; 2]) -> Result<()> {
    if key.len() > wire::KEY_BYTES_MAX {
        Err(Error::not_applied("KEY_TOO_LARGE", "the key exceeds 64 KiB; use a shorter one"))
    } else if values.iter().any(|value| value.len() > wire::VALUE_BYTES_MAX) {
        Err(Error::not_applied(
            "VALUE_TOO_LARGE",
            "the value exceeds 512 MiB; split it over several keys",
        ))
    } else {
        Ok(())
    }
}

/// Commands that run atomically if all conditions hold.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Transaction {
    pub(crate) checks: Vec<Command>,
    pub(crate) commands: Vec<Command>,
}

impl Transaction {
    /// An empty transaction.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a condition.
    pub fn when(mut self, key: impl AsRef<[u8]>, condition: Condition) -> Self {
        self.checks.push(Command::check(key, condition, 0));
        self
    }

    /// Adds a command. It sees the effects of the earlier ones.
    pub fn then(mut self, command: Command) -> Self {
        self.commands.push(command);
        self
    }
}
