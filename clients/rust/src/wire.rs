//! The frames of the client protocol (docs/internals/protocol/wire.md).

use std::time::Duration;

use crate::{Error, Failure};

pub const GET: u8 = 0x01;
pub const PUT: u8 = 0x02;
pub const DEL: u8 = 0x03;
pub const PING: u8 = 0x04;
pub const METRICS: u8 = 0x05;
pub const HELLO: u8 = 0x20;
pub const OPEN_SESSION: u8 = 0x21;
pub const CLOSE_SESSION: u8 = 0x22;
pub const COMPARE_AND_SWAP: u8 = 0x23;
pub const INCREMENT: u8 = 0x24;
pub const APPEND: u8 = 0x25;
pub const TRANSACTION: u8 = 0x26;
pub const READ: u8 = 0x27;
pub const CALL: u8 = 0x28;
pub const READ_CALL: u8 = 0x29;
pub const AUTH: u8 = 0x2a;

pub const REPLY_PONG: u8 = 0x15;
pub const REPLY_METRICS: u8 = 0x16;
pub const REPLY_WELCOME: u8 = 0x30;
pub const REPLY_RESULT: u8 = 0x31;

pub const FLAG_STALE: u8 = 2;
pub const FLAG_REDIRECT: u8 = 4;
/// The upper four bits of the flags are the database.
pub const DATABASE_SHIFT: u8 = 4;
pub const DATABASE_MAX: u8 = 15;
pub const FEATURE_TYPED: u32 = 4;
pub const FEATURE_LONG_FRAMES: u32 = 8;

pub const KEY_BYTES_MAX: usize = 64 << 10;
pub const VALUE_BYTES_MAX: usize = 512 << 20;
/// The node checks all lower limits.
pub const TRANSACTION_BYTES_MAX: usize = (528 << 20) - 64;
/// A node without long frames closes the connection at a longer payload.
pub const SHORT_PAYLOAD_MAX: usize = (64 << 20) - 24;

const MAGIC: u32 = 0xa9ec_bd10;
const FLAG_SESSION: u8 = 1;
const REPLY_BYTES_MAX: u32 = 528 << 20;

/// Everything in a request but its payload.
#[derive(Clone, Copy, Default)]
pub struct Header {
    pub command: u8,
    pub flags: u8,
    pub seq: u32,
    /// The session, the sequence and the lowest unacknowledged sequence.
    pub session: Option<[u64; 3]>,
}

impl Header {
    pub fn write(&self, payload: &[u8], out: &mut Vec<u8>) {
        let (flag, prefix_bytes) = if self.session.is_some() { (FLAG_SESSION, 24) } else { (0, 0) };
        out.extend(MAGIC.to_be_bytes());
        out.extend([self.command, self.flags | flag, 0, 0]);
        out.extend((payload.len() as u32 + prefix_bytes).to_be_bytes());
        out.extend(self.seq.to_be_bytes());
        out.extend(self.session.iter().flatten().flat_map(|number| number.to_be_bytes()));
        out.extend_from_slice(payload);
    }

    /// True for every CALL that is not stale, since only the node knows its command.
    pub fn writes(&self) -> bool {
        self.flags & FLAG_STALE == 0 && writes(self.command)
    }

    /// Whether the request that got this answer changed nothing.
    pub fn only_read(&self, answer: &Answer) -> bool {
        !self.writes() || (self.command == CALL && answer.revision == 0)
    }

    /// The type of reply that this request gets unless it is refused.
    pub fn answer_kind(&self) -> u8 {
        match self.command {
            HELLO => REPLY_WELCOME,
            PING => REPLY_PONG,
            METRICS => REPLY_METRICS,
            _ => REPLY_RESULT,
        }
    }
}

pub fn writes(command: u8) -> bool {
    !matches!(command, GET | READ | READ_CALL | PING | METRICS)
}

pub fn has_words(command: u8) -> bool {
    matches!(command, CALL | READ_CALL)
}

pub fn put_strings(out: &mut Vec<u8>, strings: &[&[u8]]) {
    out.reserve(strings.iter().map(|string| 4 + string.len()).sum());
    for string in strings {
        out.extend((string.len() as u32).to_be_bytes());
        out.extend_from_slice(string);
    }
}

pub fn strings(strings: &[&[u8]]) -> Vec<u8> {
    let mut out = Vec::new();
    put_strings(&mut out, strings);
    out
}

pub fn hello(features: u32, name: &str) -> Vec<u8> {
    [&[0, 2, 2, 0], &features.to_be_bytes()[..], &strings(&[name.as_bytes()])].concat()
}

pub fn swap(key: &[u8], expected: Option<&[u8]>, value: &[u8]) -> Vec<u8> {
    match expected {
        Some(expected) => strings(&[key, expected, value]),
        None => [strings(&[key]), vec![0xff; 4], strings(&[value])].concat(),
    }
}

/// A reply that is no refusal.
#[derive(Debug, Default)]
pub struct Answer {
    /// The frame type. Plain replies count as a RESULT.
    pub kind: u8,
    /// The request's frame type. The lane fills it in.
    pub command: u8,
    pub status: u8,
    pub stale_ms: u32,
    /// Those that WELCOME grants.
    pub features: u32,
    pub revision: u64,
    pub value: Vec<u8>,
}

#[derive(Debug)]
pub enum Reply {
    Answer(Answer),
    Redirect(String),
    Failure { error: Error, retry_after: Duration },
}

/// Reads the fields of a payload in order.
pub struct Fields<'a>(pub &'a [u8]);

impl<'a> Fields<'a> {
    fn take(&mut self, count: u32) -> Option<&'a [u8]> {
        self.0.split_off(..count as usize)
    }

    pub fn u32(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    pub fn u64(&mut self) -> Option<u64> {
        Some(u64::from_be_bytes(self.take(8)?.try_into().ok()?))
    }

    /// One byte, and three that are skipped.
    pub fn padded_u8(&mut self) -> Option<u8> {
        self.take(4)?.first().copied()
    }

    pub fn bytes(&mut self) -> Option<Vec<u8>> {
        let count = self.u32()?;
        self.take(count).map(<[u8]>::to_vec)
    }

    fn text(&mut self) -> Option<String> {
        Some(String::from_utf8_lossy(&self.bytes()?).into_owned())
    }
}

/// Splits the bytes of one connection into replies.
#[derive(Default)]
pub struct Decoder {
    buffer: Vec<u8>,
    consumed: usize,
}

impl Decoder {
    pub fn feed(&mut self, bytes: &[u8]) {
        self.buffer.drain(..self.consumed);
        self.consumed = 0;
        if self.buffer.is_empty() {
            self.buffer.shrink_to(1 << 20);
        }
        self.buffer.extend_from_slice(bytes);
    }

    /// The next complete reply and its seq.
    pub fn next(&mut self) -> Option<Result<(u32, Reply), &'static str>> {
        let mut fields = Fields(self.buffer.get(self.consumed..)?);
        let (magic, kind, size, seq) =
            (fields.u32()?, fields.padded_u8()?, fields.u32()?, fields.u32()?);
        if magic != MAGIC || size > REPLY_BYTES_MAX {
            return Some(Err("the reply is not an APEX-KV frame"));
        }
        let reply = decode(kind, Fields(fields.take(size)?));
        self.consumed += 16 + size as usize;
        Some(reply.map(|reply| (seq, reply)).ok_or("a reply cannot be decoded"))
    }
}

fn decode(kind: u8, mut fields: Fields<'_>) -> Option<Reply> {
    let result = Answer { kind: REPLY_RESULT, ..Answer::default() };
    Some(match kind {
        REPLY_RESULT => Reply::Answer(Answer {
            status: fields.padded_u8().filter(|status| *status <= 3)?,
            stale_ms: fields.u32()?,
            revision: fields.u64()?,
            value: fields.bytes()?,
            ..result
        }),
        0x10 | 0x12 => Reply::Answer(Answer { status: kind - 0x10, ..result }),
        0x11 => Reply::Answer(Answer { status: 1, value: fields.bytes()?, ..result }),
        REPLY_PONG => Reply::Answer(Answer { kind, ..result }),
        // Its status is the number of groups, and its value has the ring's rules.
        REPLY_WELCOME => {
            let (mut status, mut value) = (*fields.take(4)?.get(1)?, Vec::new());
            let features = fields.u32()?;
            fields.take(12)?;
            fields.bytes()?;
            if let Some(groups) = fields.take(4) {
                // With spread prefixes, the number is in the second lowest byte.
                (status, value) = (groups.get(2)? | groups.get(3)?, fields.bytes()?);
            }
            Reply::Answer(Answer { kind, status, features, value, ..result })
        }
        REPLY_METRICS => Reply::Answer(Answer { kind, value: fields.take(32)?.to_vec(), ..result }),
        0x14 => Reply::Redirect(fields.text()?),
        0x13 => {
            // A plain ERROR has no outcome. After HELLO only a bad frame gets one.
            let text = fields.text()?;
            let (code, message) = text.split_once(' ').unwrap_or((&text, ""));
            let error = Error::UnknownOutcome(Failure::new(code, message));
            Reply::Failure { error, retry_after: Duration::ZERO }
        }
        0x32 => {
            let outcomes = [Error::NotApplied, Error::UnknownOutcome, Error::ResultLost];
            let outcome = outcomes.get(usize::from(fields.padded_u8()?))?;
            let retry_after = Duration::from_millis(fields.u32()?.into());
            Reply::Failure {
                error: outcome(Failure::new(fields.text()?, fields.text()?)),
                retry_after,
            }
        }
        _ => return None,
    })
}

#[cfg(test)]
#[path = "../tests/unit/frames.rs"]
mod tests;
