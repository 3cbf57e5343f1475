//! When to stop asking nodes that reject the client's login or TLS. During a rotation one node may
//! reject what the others accept.

use std::collections::BTreeMap;

use crate::Error;

const BY_NODES: [&str; 7] = [
    "AUTH_REQUIRED",
    "AUTH_FAILED",
    "TLS_REQUIRED",
    "TLS_FAILED",
    "FEATURE_LEVEL_TOO_LOW",
    "WATCH_DISABLED",
    "PROTECTED_MODE",
];
const BY_FILES: [&str; 2] = ["BAD_CERTIFICATE", "BAD_ARGUMENT"];
/// One address may stand for several nodes.
const REJECTIONS_MIN: usize = 3;

#[derive(Default)]
pub struct Rejections {
    /// Until a connection opens, or its node fails otherwise.
    pub latest: Option<Error>,
    latest_address: String,
    addresses: Vec<String>,
    /// For each address that failed: whether it was by a rejection.
    failed: BTreeMap<String, bool>,
    count: usize,
    was_open: bool,
    /// A connection has opened since the last failure.
    is_accepted: bool,
}

impl Rejections {
    pub fn new(addresses: Vec<String>) -> Self {
        Self { addresses, ..Self::default() }
    }

    pub fn opened(&mut self) {
        (self.latest, self.was_open, self.is_accepted) = (None, true, true);
    }

    /// Starts a new round.
    pub fn clear(&mut self) {
        self.failed.clear();
        self.count = 0;
    }

    /// Notes why a node did not serve. Returns whether to give up with `latest`.
    pub fn note(&mut self, address: &str, cause: Option<Error>) -> bool {
        let code = cause.as_ref().map_or("", Error::code);
        let (by_node, by_file) = (BY_NODES.contains(&code), BY_FILES.contains(&code));
        if by_node || by_file {
            (self.latest, self.latest_address) = (cause, address.into());
        } else if address == self.latest_address {
            self.latest = None;
        }
        if std::mem::take(&mut self.is_accepted) && !by_node {
            self.clear();
        }
        // Files that worked before are probably being replaced.
        let counts = by_node || (by_file && !self.was_open);
        self.failed.insert(address.into(), counts);
        self.count += usize::from(counts);
        let verdicts =
            self.addresses.iter().map(|it| self.failed.get(it).copied().map(usize::from));
        let is_majority =
            verdicts.sum::<Option<usize>>().is_some_and(|it| 2 * it > self.addresses.len());
        let gives_up = counts && is_majority && self.count >= REJECTIONS_MIN;
        if gives_up {
            self.clear();
        }
        gives_up
    }
}
