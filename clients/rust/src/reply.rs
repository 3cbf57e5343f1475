//! The reply of a Redis command, and how RESP3 becomes that.

use crate::results::unreadable;
use crate::wire::Answer;
use crate::{Error, Result};

/// The `txt:` before a verbatim string.
const FORMAT_BYTES: usize = 4;

/// The reply of a Redis command.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Reply {
    /// No value, as for a missing key.
    Null,
    /// A status, such as `OK`.
    Status(String),
    /// A bulk string, such as a value.
    Bytes(Vec<u8>),
    /// Text for people, as from `INFO`.
    Verbatim(String),
    /// An integer.
    Integer(i64),
    /// An integer of any size, in decimal.
    BigNumber(String),
    /// A floating-point number.
    Double(f64),
    /// True or false.
    Boolean(bool),
    /// Items in order.
    Array(Vec<Reply>),
    /// Items in no order.
    Set(Vec<Reply>),
    /// Keys with their values.
    Map(Vec<(Reply, Reply)>),
    /// An error inside another reply. Its code is `COMMAND_FAILED`.
    Error(Error),
}

impl Reply {
    /// Any of the three kinds of string.
    pub fn as_bytes(&self) -> Option<&[u8]> {
        match self {
            Self::Bytes(bytes) => Some(bytes),
            Self::Status(text) | Self::Verbatim(text) => Some(text.as_bytes()),
            _ => None,
        }
    }

    /// Any of the three kinds of string, if it is UTF-8.
    pub fn as_text(&self) -> Option<&str> {
        str::from_utf8(self.as_bytes()?).ok()
    }

    /// The number, if the reply is an integer.
    pub fn as_integer(&self) -> Option<i64> {
        if let Self::Integer(number) = self { Some(*number) } else { None }
    }

    pub(crate) fn as_u64(&self) -> Option<u64> {
        self.as_integer()?.try_into().ok()
    }

    pub(crate) fn items(&self) -> Option<&[Reply]> {
        if let Self::Array(items) = self { Some(items) } else { None }
    }

    pub(crate) fn field(&self, name: &str) -> Option<&Reply> {
        let Self::Map(pairs) = self else { return None };
        pairs.iter().find(|(key, _)| key.as_text() == Some(name)).map(|(_, value)| value)
    }
}

impl Answer {
    pub(crate) fn reply(self) -> Result<Reply> {
        self.only(read(&mut self.value.as_slice()))
    }

    pub(crate) fn replies(&self) -> Result<Vec<Reply>> {
        let mut rest = self.value.as_slice();
        let replies = std::iter::from_fn(|| (!rest.is_empty()).then(|| read(&mut rest)));
        replies.collect::<Option<_>>().ok_or_else(|| unreadable(self.command))
    }

    /// Makes one of the replies the result of the call.
    pub(crate) fn only(&self, reply: Option<Reply>) -> Result<Reply> {
        match reply {
            // A script may have written before it failed.
            Some(Reply::Error(Error::NotApplied(why))) if self.revision != 0 => {
                Err(Error::ResultLost(why))
            }
            Some(Reply::Error(error)) => Err(error),
            Some(reply) => Ok(reply),
            None => Err(unreadable(self.command)),
        }
    }
}

/// A script's reply may be nested 500 deep, so this function keeps its frame small.
fn read(rest: &mut &[u8]) -> Option<Reply> {
    let end = rest.windows(2).position(|pair| pair == b"\r\n")?;
    let (kind, line) = take(rest, end)?.split_first()?;
    if !b"*~%".contains(kind) {
        return read_leaf(*kind, line, rest);
    }
    let count: u32 = str::from_utf8(line).ok()?.parse().ok()?;
    let mut items = Vec::new();
    for _ in 0..u64::from(count) * if *kind == b'%' { 2 } else { 1 } {
        items.push(read(rest)?);
    }
    Some(aggregate(*kind, items))
}

fn aggregate(kind: u8, items: Vec<Reply>) -> Reply {
    match kind {
        b'*' => Reply::Array(items),
        b'~' => Reply::Set(items),
        _ => {
            let mut items = items.into_iter();
            Reply::Map(std::iter::from_fn(|| items.next().zip(items.next())).collect())
        }
    }
}

fn read_leaf(kind: u8, line: &[u8], rest: &mut &[u8]) -> Option<Reply> {
    let line = String::from_utf8_lossy(line);
    let count = line.parse::<usize>().ok();
    Some(match kind {
        b'+' => Reply::Status(line.into()),
        b'-' => Reply::Error(Error::not_applied("COMMAND_FAILED", line)),
        b'_' => Reply::Null,
        b'#' => Reply::Boolean(line == "t"),
        b':' => Reply::Integer(line.parse().ok()?),
        b'(' => Reply::BigNumber(line.into()),
        b',' => Reply::Double(line.parse().ok()?),
        b'$' => Reply::Bytes(take(rest, count?)?.to_vec()),
        b'=' => {
            let text = take(rest, count?)?.get(FORMAT_BYTES..)?;
            Reply::Verbatim(String::from_utf8_lossy(text).into())
        }
        _ => return None,
    })
}

/// Also skips the line's end.
fn take<'a>(rest: &mut &'a [u8], count: usize) -> Option<&'a [u8]> {
    let taken = rest.split_off(..count)?;
    *rest = rest.strip_prefix(b"\r\n")?;
    Some(taken)
}
