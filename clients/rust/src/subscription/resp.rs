//! The bytes of a subscriber's connection.

use crate::{Error, Result};

const VALUE_BYTES_MAX: usize = 528 << 20;

/// A reply or a push.
pub struct Value<'a> {
    pub kind: u8,
    /// At any depth.
    pub leaves: Vec<&'a [u8]>,
    /// The positions of the leaves that are null, in order.
    pub nulls: Vec<usize>,
}

pub fn text(leaf: &[u8]) -> String {
    String::from_utf8_lossy(leaf).into_owned()
}

pub fn write(out: &mut Vec<u8>, words: &[&[u8]]) {
    out.extend(format!("*{}\r\n", words.len()).bytes());
    for word in words {
        out.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat());
    }
}

/// Takes the first value, if it is complete.
pub fn read<'a>(bytes: &mut &'a [u8]) -> Result<Option<Value<'a>>> {
    let broken = || Error::not_applied("UNAVAILABLE", "the server does not speak RESP3");
    let length = bytes.len();
    let incomplete = || if length > VALUE_BYTES_MAX { Err(broken()) } else { Ok(None) };
    let (mut rest, mut leaves, mut left) = (*bytes, Vec::new(), 1_usize);
    let mut nulls = Vec::new();
    while left > 0 {
        let Some(end) = rest.windows(2).position(|pair| pair == b"\r\n") else {
            return incomplete();
        };
        let (kind, line) =
            rest.split_off(..end).and_then(<[u8]>::split_first).ok_or_else(broken)?;
        (rest, left) = (rest.get(2..).unwrap_or_default(), left - 1);
        let count = str::from_utf8(line).ok().and_then(|it| it.parse::<usize>().ok());
        match (kind, count.filter(|count| *count <= VALUE_BYTES_MAX)) {
            (b'+' | b'-' | b':' | b',' | b'#' | b'(', _) => leaves.push(line),
            (b'_', _) => {
                nulls.push(leaves.len());
                leaves.push(line);
            }
            (b'$' | b'=', Some(count)) => match rest.split_off(..count + 2) {
                Some(bulk) => leaves.extend(bulk.get(..count)),
                None => return incomplete(),
            },
            (b'*' | b'>' | b'~', Some(count)) => left = left.saturating_add(count),
            (b'%', Some(count)) => left = left.saturating_add(2 * count),
            _ => return Err(broken()),
        }
    }
    let kind = bytes.first().copied().unwrap_or_default();
    *bytes = rest;
    Ok(Some(Value { kind, leaves, nulls }))
}

/// What an error reply means.
pub fn refusal(text: &[u8]) -> Error {
    let text = String::from_utf8_lossy(text);
    let code = match text.split(' ').next() {
        Some("NOAUTH") => "AUTH_REQUIRED",
        Some("WRONGPASS") => "AUTH_FAILED",
        Some("NOPERM") => "FORBIDDEN",
        Some("DENIED") => "PROTECTED_MODE",
        Some("TLS_REQUIRED") => "TLS_REQUIRED",
        Some("TLS_FAILED") => "TLS_FAILED",
        _ if text.contains("FEATURE_LEVEL_TOO_LOW") || text.starts_with("ERR unknown command") => {
            "FEATURE_LEVEL_TOO_LOW"
        }
        _ => "UNAVAILABLE",
    };
    Error::not_applied(code, text)
}
