//! The feed of a watch (docs/internals/protocol/watch.md). Each connection goes on from the last
//! cursor.

use std::collections::VecDeque;
use std::mem;
use std::time::Instant;

use crate::command::check_sizes;
use crate::subscription::Feed;
use crate::subscription::resp::{self, Value, text};
use crate::{Error, Result};

const ID: &[u8] = b"w";
/// The head of an `events` push has as many leaves as each event.
const EVENT_LEAVES: usize = 5;
/// A node that has just started has a short history, so one refusal of the cursor decides nothing.
const REFUSALS_MAX: u32 = 3;

/// What to watch.
#[derive(Clone, Debug)]
#[must_use]
pub struct Target {
    name: Vec<u8>,
    is_prefix: bool,
    /// Empty: from now.
    cursor: String,
    has_values: bool,
}

impl Target {
    /// One key, from now on.
    pub fn key(key: impl AsRef<[u8]>) -> Self {
        Self {
            name: key.as_ref().to_vec(),
            is_prefix: false,
            cursor: String::new(),
            has_values: true,
        }
    }

    /// All keys with this prefix, from now on.
    pub fn prefix(prefix: impl AsRef<[u8]>) -> Self {
        Self { is_prefix: true, ..Self::key(prefix) }
    }

    /// Starts after a cursor or a revision.
    pub fn after(self, cursor: impl ToString) -> Self {
        Self { cursor: cursor.to_string(), ..self }
    }

    /// Leaves the values out.
    pub fn without_values(self) -> Self {
        Self { has_values: false, ..self }
    }
}

/// What a watch yields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Watched {
    /// Changes, or progress.
    Update(Update),
    /// The history had lost the cursor. The watch has started over, so read the keys now.
    Gap {
        /// What the nodes said.
        reason: String,
    },
}

/// Whole transactions, in order. It is empty about once a second, to report progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    /// Those of one transaction share a revision.
    pub changes: Vec<Change>,
    /// Pass it to [`Target::after`] to go on behind these changes.
    pub cursor: String,
    /// Only for a mirror: it follows every write that was acknowledged before this.
    pub(crate) as_of: Option<Instant>,
}

/// A change of one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// What happened.
    pub kind: ChangeKind,
    /// Empty for a flush.
    pub key: Vec<u8>,
    /// Only for a put of a string of up to 4 KiB. Read a longer one.
    pub value: Option<Vec<u8>>,
    /// That of its transaction.
    pub revision: u64,
    /// For a put: as TYPE names it.
    pub type_name: Option<String>,
}

/// What happened to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeKind {
    /// It was written, or its expiry changed.
    Put,
    /// It was deleted.
    Delete,
    /// Its time was up.
    Expire,
    /// All keys are gone.
    Flush,
}

pub struct WatchFeed {
    target: Target,
    database: u8,
    is_started: bool,
    /// Changes that wait for a cursor.
    held: Vec<Change>,
    refusals: u32,
    gap: Option<String>,
    /// When the unanswered SYNC was sent.
    asked_at: Option<Instant>,
}

impl WatchFeed {
    pub fn new(target: Target, database: u8) -> Result<Self> {
        check_sizes(&target.name, [&[], &[]])?;
        if !target.cursor.is_empty() && !is_cursor(&target.cursor) {
            return Err(Error::bad_argument(format!("{:?} is not a cursor", target.cursor)));
        }
        let held = Vec::new();
        Ok(Self {
            target,
            database,
            is_started: false,
            held,
            refusals: 0,
            gap: None,
            asked_at: None,
        })
    }

    fn ended(&mut self, code: &str, message: &str) -> Error {
        let reason = format!("{code} {message}");
        match code {
            "FORBIDDEN" | "FEATURE_LEVEL_TOO_LOW" | "WATCH_DISABLED" => {
                return Error::not_applied(code, message);
            }
            "COMPACTED" | "BAD_CURSOR" => self.refusals += 1,
            _ => return Error::not_applied("UNAVAILABLE", reason),
        }
        if self.refusals >= REFUSALS_MAX {
            (self.target.cursor, self.gap) = (String::new(), Some(reason.clone()));
        }
        Error::not_applied("UNAVAILABLE", reason)
    }
}

impl Feed<Watched> for WatchFeed {
    fn noun(&self) -> &'static str {
        "watch"
    }

    fn has_progress(&self) -> bool {
        true
    }

    fn begin(&mut self, out: &mut Vec<u8>) {
        (self.is_started, self.held, self.asked_at) = (false, Vec::new(), None);
        if self.database != 0 {
            resp::write(out, &[b"SELECT", self.database.to_string().as_bytes()]);
        }
        let Target { name, is_prefix, cursor, has_values } = &self.target;
        let kind = if *is_prefix { "PREFIX" } else { "KEY" };
        let mut words: Vec<&[u8]> = vec![b"CHANGES", b"WATCH", ID, kind.as_bytes(), name];
        if !has_values {
            words.push(b"NOVALUES");
        }
        if !cursor.is_empty() {
            words.extend([b"AFTER", cursor.as_bytes()]);
        }
        resp::write(out, &words);
    }

    fn pushed(&mut self, push: &Value<'_>, items: &mut VecDeque<Watched>) -> Result<bool> {
        let unreadable =
            || Error::not_applied("UNAVAILABLE", "the node sent a push that cannot be read");
        let [b"watch", _, rest @ ..] = push.leaves.as_slice() else { return Err(unreadable()) };
        let (cursor, changes, as_of) = match (self.is_started, rest) {
            (_, [b"end", code, message]) => return Err(self.ended(&text(code), &text(message))),
            (false, [b"start", cursor]) if !cursor.is_empty() => {
                items.extend(self.gap.take().map(|reason| Watched::Gap { reason }));
                (self.is_started, self.target.cursor, self.refusals) = (true, text(cursor), 0);
                return Ok(true);
            }
            (true, [b"events", _, cursor, ..]) => {
                for at in (EVENT_LEAVES..push.leaves.len()).step_by(EVENT_LEAVES) {
                    self.held.push(change_at(push, at).ok_or_else(unreadable)?);
                }
                if cursor.is_empty() {
                    return Ok(true);
                }
                (cursor, mem::take(&mut self.held), None)
            }
            (true, [b"progress", cursor, ..]) if !cursor.is_empty() => (cursor, Vec::new(), None),
            (true, [b"synced", cursor]) if !cursor.is_empty() => {
                (cursor, Vec::new(), self.asked_at.take())
            }
            _ => return Err(unreadable()),
        };
        self.target.cursor = text(cursor);
        items.push_back(Watched::Update(Update { changes, cursor: text(cursor), as_of }));
        Ok(true)
    }

    fn sync(&mut self, out: &mut Vec<u8>, now: Instant) {
        if self.asked_at.is_none() {
            self.asked_at = Some(now);
            resp::write(out, &[b"CHANGES", b"SYNC", ID]);
        }
    }
}

fn change_at(push: &Value<'_>, at: usize) -> Option<Change> {
    let [kind, revision, key, type_name, value, ..] = push.leaves.get(at..)? else { return None };
    let is_set = |offset| push.nulls.binary_search(&(at + offset)).is_err();
    Some(Change {
        kind: match *kind {
            b"put" => ChangeKind::Put,
            b"delete" => ChangeKind::Delete,
            b"expire" => ChangeKind::Expire,
            b"flush" => ChangeKind::Flush,
            _ => return None,
        },
        key: key.to_vec(),
        value: is_set(4).then(|| value.to_vec()),
        revision: text(revision).parse().ok()?,
        type_name: is_set(3).then(|| text(type_name)),
    })
}

fn is_cursor(cursor: &str) -> bool {
    let (cluster, revisions) = cursor.split_once(':').unwrap_or(("00000000", cursor));
    let is_revision =
        |it: &str| (1..=16).contains(&it.len()) && it.bytes().all(|it| it.is_ascii_digit());
    cluster.len() == 8
        && cluster.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'))
        && revisions.split(',').all(is_revision)
}
