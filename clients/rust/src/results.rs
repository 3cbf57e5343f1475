//! What calls return, and how an answer becomes that.

use std::str::FromStr;
use std::time::Duration;

use crate::wire::{self, Answer, Fields};
use crate::{Error, Failure, Result};

/// What a command did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// It ran and returns nothing.
    Ok,
    /// It ran and returns a value.
    Value,
    /// The key is missing.
    NotFound,
    /// Its condition did not hold, so it changed nothing.
    ConditionFailed,
    /// A failed check before it skipped it.
    Skipped,
}

/// The result of one command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// What the command did.
    pub status: Status,
    /// `None` unless the status is [`Status::Value`]. Numbers are decimal.
    pub value: Option<Vec<u8>>,
    /// The revision of the change, or else of the key. 0 for a missing key.
    pub revision: u64,
}

impl Row {
    /// The value as text. Fails with `NOT_TEXT` unless it is UTF-8.
    pub fn into_text(self) -> Result<Option<String>> {
        let text = self.value.map(String::from_utf8).transpose();
        text.map_err(|_| Error::not_applied("NOT_TEXT", "the value is not UTF-8; read it as bytes"))
    }

    /// The value as a number, if it is one.
    pub fn number<T: FromStr>(&self) -> Option<T> {
        str::from_utf8(self.value.as_ref()?).ok()?.parse().ok()
    }

    fn new(status: u8, revision: u64, value: Vec<u8>) -> Result<Self> {
        let refused = |code, message| Err(Error::not_applied(code, message));
        let (status, value) = match status {
            0 => (Status::Ok, None),
            1 => (Status::Value, Some(value)),
            2 => (Status::NotFound, None),
            3 => (Status::ConditionFailed, None),
            4 => (Status::Skipped, None),
            16 => {
                return refused(
                    "NOT_AN_INTEGER",
                    "the value is not a 64-bit integer; set the key to one first",
                );
            }
            17 => {
                return refused("OUT_OF_RANGE", "the result is out of range; use a smaller number");
            }
            24 => {
                return refused(
                    "VALUE_TOO_LARGE",
                    "the value would exceed proto-max-bulk-len, which is at most 512 MiB",
                );
            }
            27 => {
                return refused(
                    "NOT_A_FLOAT",
                    "the value is not a number; set the key to one first",
                );
            }
            30 => {
                return refused(
                    "WRONG_TYPE",
                    "the key holds a collection; use call with the commands of its type",
                );
            }
            _ => {
                return Err(Error::UnknownOutcome(Failure::new(
                    "MALFORMED",
                    "a command has an unknown status",
                )));
            }
        };
        Ok(Self { status, value, revision })
    }
}

/// A value and its revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The value.
    pub value: Vec<u8>,
    /// The revision at which the key last changed.
    pub revision: u64,
    /// The value was current at most this long ago. `None` if the node cannot tell.
    pub staleness: Option<Duration>,
}

/// When a key expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ttl {
    /// It has no expiry.
    Never,
    /// After this time.
    After(Duration),
}

/// What a transaction did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionResult {
    /// Whether all conditions held. If not, no command ran.
    pub succeeded: bool,
    /// 0 if it changed nothing. If a condition failed, the revision of its key.
    pub revision: u64,
    /// One for each command. A read of a collection gives an error here.
    pub rows: Vec<Result<Row>>,
}

/// The metrics of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metrics {
    /// The number of reads.
    pub ops_get: u64,
    /// The number of writes.
    pub ops_put: u64,
    /// The 99th percentile of reads, in microseconds.
    pub p99_get_us: u64,
    /// The 99th percentile of writes, in microseconds.
    pub p99_put_us: u64,
}

pub(crate) fn unreadable(command: u8) -> Error {
    let outcome = if wire::writes(command) { Error::ResultLost } else { Error::NotApplied };
    outcome(Failure::new("MALFORMED", "the result cannot be read"))
}

impl Answer {
    /// The result of a request with one command.
    pub(crate) fn row(self) -> Result<Row> {
        match self.command {
            wire::TRANSACTION | wire::READ => {
                self.rows(1)?.pop().ok_or_else(|| unreadable(self.command))?
            }
            _ => Row::new(self.status, self.revision, self.value),
        }
    }

    pub(crate) fn rows(&self, count: usize) -> Result<Vec<Result<Row>>> {
        let mut fields = Fields(&self.value);
        let rows =
            (0..count).map(|_| Some(Row::new(fields.padded_u8()?, fields.u64()?, fields.bytes()?)));
        rows.collect::<Option<_>>().ok_or_else(|| unreadable(self.command))
    }

    pub(crate) fn number<T: FromStr>(self) -> Result<T> {
        let command = self.command;
        self.row()?.number().ok_or_else(|| unreadable(command))
    }

    pub(crate) fn entry(self) -> Option<Entry> {
        let staleness =
            (self.stale_ms != u32::MAX).then(|| Duration::from_millis(self.stale_ms.into()));
        (self.status == 1).then_some(Entry {
            value: self.value,
            revision: self.revision,
            staleness,
        })
    }

    pub(crate) fn transaction(self, commands: usize) -> Result<TransactionResult> {
        let succeeded = self.status == 1;
        let rows = self.rows(if succeeded { commands } else { 0 })?;
        Ok(TransactionResult { succeeded, revision: self.revision, rows })
    }

    /// The next cursor, which is 0 at the end, and the keys.
    pub(crate) fn page(self) -> Result<(u64, Vec<Vec<u8>>)> {
        let value = self.row()?.value.unwrap_or_default();
        let mut fields = Fields(&value);
        let mut read = || {
            Some((
                fields.u64()?,
                (0..fields.u32()?).map(|_| fields.bytes()).collect::<Option<_>>()?,
            ))
        };
        read().ok_or_else(|| unreadable(wire::READ))
    }

    pub(crate) fn metrics(self) -> Metrics {
        let mut fields = Fields(&self.value);
        let [ops_get, ops_put, p99_get_us, p99_put_us] =
            [(); 4].map(|()| fields.u64().unwrap_or(0));
        Metrics { ops_get, ops_put, p99_get_us, p99_put_us }
    }
}
