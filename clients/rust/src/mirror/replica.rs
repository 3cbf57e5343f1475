//! The map of a mirror, without I/O. clients/conformance/README.md has its rules.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::{Change, ChangeKind, Error, Update, Watched};

const SYNC_AFTER: Duration = Duration::from_millis(500);

/// The state of a key in a mirror.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MirrorEntry {
    /// The value.
    pub value: Vec<u8>,
    /// The revision at which the key last changed.
    pub revision: u64,
}

pub type Entries = BTreeMap<Vec<u8>, MirrorEntry>;

/// What a batch of changes does to the map.
#[derive(Default)]
pub struct Edit {
    /// Keys whose values are too large for an event. Those that exist belong into `found`.
    pub unread: Vec<Vec<u8>>,
    pub found: Entries,
    touched: Vec<Vec<u8>>,
}

#[derive(Default)]
pub struct Replica {
    pub entries: Entries,
    pub fresh_at: Option<Instant>,
    pub error: Option<Error>,
    pub is_closed: bool,
    /// A new listing. It replaces the entries once the watch has caught up with it.
    draft: Option<Entries>,
    /// `None`: it must list.
    listed_at: Option<Instant>,
}

impl Replica {
    pub fn must_list(&self) -> bool {
        self.listed_at.is_none()
    }

    pub fn start_over(&mut self) {
        (self.draft, self.listed_at) = (None, None);
    }

    pub fn listed(&mut self, entries: Entries, now: Instant) {
        (self.draft, self.listed_at) = (Some(entries), Some(now));
    }

    pub fn wants_sync(&self, now: Instant) -> bool {
        self.draft.is_some() || self.fresh_at.is_none_or(|at| now >= at + SYNC_AFTER)
    }

    /// Returns whether the entries have changed, and what is left to do.
    pub fn receive(&mut self, item: Watched) -> (bool, Edit) {
        // A flush does not name the keys of its group.
        let is_flush = |it: &Change| it.kind == ChangeKind::Flush;
        match item {
            Watched::Update(Update { as_of: Some(at), .. }) => {
                return (self.synced(at), Edit::default());
            }
            Watched::Update(it) if !it.changes.iter().any(is_flush) => {
                return (false, self.plan(it.changes));
            }
            _ => self.start_over(),
        }
        (false, Edit::default())
    }

    /// Changes all keys at once. Returns whether the entries have changed.
    pub fn apply(&mut self, edit: Edit) -> bool {
        let entries = self.draft.as_mut().unwrap_or(&mut self.entries);
        let removed = edit.touched.iter().filter_map(|key| entries.remove(key)).count();
        let is_changed = removed + edit.found.len() > 0;
        entries.extend(edit.found);
        is_changed && self.draft.is_none()
    }

    fn plan(&self, changes: Vec<Change>) -> Edit {
        let entries = self.draft.as_ref().unwrap_or(&self.entries);
        let is_new =
            |it: &Change| entries.get(&it.key).is_none_or(|old| it.revision >= old.revision);
        let mut lasts = BTreeMap::new();
        lasts.extend(changes.into_iter().filter(is_new).map(|it| (it.key.clone(), it)));
        let mut edit = Edit::default();
        for (key, Change { value, revision, type_name, key: copy, .. }) in lasts {
            match value {
                Some(value) => _ = edit.found.insert(copy, MirrorEntry { value, revision }),
                None if type_name.as_deref() == Some("string") => edit.unread.push(copy),
                None => {}
            }
            edit.touched.push(key);
        }
        edit
    }

    fn synced(&mut self, as_of: Instant) -> bool {
        if self.listed_at.is_none_or(|at| as_of < at) {
            return false;
        }
        (self.fresh_at, self.error) = (Some(as_of), None);
        self.draft.take().map(|draft| self.entries = draft).is_some()
    }
}
