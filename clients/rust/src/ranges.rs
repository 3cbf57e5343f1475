//! Ordered reads (docs/internals/protocol/commands.md).

use crate::request::Request;
use crate::results::unreadable;
use crate::{Error, Reply, Result, wire};

const LIMIT_MAX: u32 = 10_000;

/// Keys in the order of their bytes. The bounds are whole keys, and all that are set hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Range {
    /// It must start with a prefix of `kv index add`.
    pub prefix: Vec<u8>,
    /// Keys ≥ this, also in reverse.
    pub from: Option<Vec<u8>>,
    /// Keys > this.
    pub after: Option<Vec<u8>>,
    /// Keys ≤ this.
    pub to: Option<Vec<u8>>,
    /// Keys < this.
    pub before: Option<Vec<u8>>,
    /// The highest key comes first.
    pub reverse: bool,
    /// For one page, 0 to 10,000. A page also ends at 1 MiB. Default: 100.
    pub limit: u32,
    /// Leaves the values out.
    pub keys_only: bool,
    /// Counts the keys within the bounds.
    pub with_count: bool,
}

/// A key with its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The key.
    pub key: Vec<u8>,
    /// `None` unless the key holds a string of up to 8 MiB and values were asked for.
    pub value: Option<Vec<u8>>,
    /// The revision at which the key last changed.
    pub revision: u64,
    /// As TYPE names it.
    pub type_name: String,
}

/// One page of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangePage {
    /// In the range's order.
    pub items: Vec<Item>,
    /// The rest of the range.
    pub next: Option<Range>,
    /// With [`Range::with_count`]: the keys within the bounds, whatever the limit.
    pub count: Option<u64>,
    /// The page shows the store at this cursor. A watch can go on after it.
    pub cursor: String,
}

impl Range {
    /// All keys with this prefix.
    pub fn prefix(prefix: impl AsRef<[u8]>) -> Self {
        Self {
            prefix: prefix.as_ref().to_vec(),
            from: None,
            after: None,
            to: None,
            before: None,
            reverse: false,
            limit: 100,
            keys_only: false,
            with_count: false,
        }
    }

    pub(crate) fn request(&self, database: u8) -> Result<Request> {
        if self.limit > LIMIT_MAX {
            return Err(Error::bad_argument("the limit must be from 0 to 10,000"));
        }
        let limit = self.limit.to_string();
        let mut words: Vec<&[u8]> = vec![b"RANGE", &self.prefix, b"LIMIT", limit.as_bytes()];
        let bounds = [
            ("FROM", &self.from),
            ("AFTER", &self.after),
            ("TO", &self.to),
            ("BEFORE", &self.before),
        ];
        for (word, bound) in bounds {
            words.extend(bound.iter().flat_map(|key| [word.as_bytes(), key]));
        }
        let flags =
            [("REV", self.reverse), ("KEYSONLY", self.keys_only), ("WITHCOUNT", self.with_count)];
        words.extend(flags.iter().filter(|(_, is_set)| *is_set).map(|(word, _)| word.as_bytes()));
        Ok(Request {
            operation: "range",
            command: wire::READ_CALL,
            ..Request::words(database, &words)?
        })
    }

    pub(crate) fn page(&self, reply: &Reply) -> Result<RangePage> {
        self.read(reply).ok_or_else(|| unreadable(wire::READ_CALL))
    }

    fn read(&self, reply: &Reply) -> Option<RangePage> {
        let items: Vec<_> =
            reply.field("keys")?.items()?.iter().map(item).collect::<Option<_>>()?;
        let has_more = reply.field("more")?.as_u64()? == 1;
        let next = items.last().filter(|_| has_more).map(|last| {
            let mut rest = self.clone();
            *(if self.reverse { &mut rest.before } else { &mut rest.after }) =
                Some(last.key.clone());
            rest
        });
        let revisions = reply.field("revisions")?.items()?.iter().skip(1).step_by(2);
        let revisions: Vec<_> =
            revisions.map(|it| Some(it.as_u64()?.to_string())).collect::<Option<_>>()?;
        Some(RangePage {
            items,
            next,
            count: reply.field("count")?.as_u64(),
            cursor: revisions.join(","),
        })
    }
}

fn item(row: &Reply) -> Option<Item> {
    let [key, value, revision, type_name, ..] = row.items()? else { return None };
    Some(Item {
        key: key.as_bytes()?.to_vec(),
        value: value.as_bytes().map(<[u8]>::to_vec),
        revision: revision.as_u64()?,
        type_name: type_name.as_text()?.into(),
    })
}
