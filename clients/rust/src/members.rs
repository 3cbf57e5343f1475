//! The addresses of a client: those it was given, and those that nodes list.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use crate::options::is_address;
use crate::pool::lock;
use crate::ring::Ring;

/// A connection in use asks for the members again after this long.
pub const ASK_EVERY: Duration = Duration::from_secs(1);
pub const MEMBER_LIST: [&[u8]; 2] = [b"MEMBER", b"LIST"];
const ADDRESSES_MAX: usize = 64;

#[derive(Clone, Default)]
pub struct Addresses {
    pub given: Vec<String>,
    /// A round of attempts tries all of these.
    pub main: Vec<String>,
    /// A round tries one of these, since they may be gone or out of reach.
    pub spares: Vec<String>,
}

#[derive(Default)]
struct Groups {
    is_welcomed: AtomicBool,
    ring: OnceLock<Ring>,
}

/// Clones share what they know.
#[derive(Clone, Default)]
pub struct Members(Arc<Mutex<Addresses>>, Arc<Groups>);

impl Members {
    pub fn new(given: Vec<String>) -> Self {
        let addresses = Addresses { main: given.clone(), given, spares: Vec::new() };
        Self(Arc::new(Mutex::new(addresses)), Arc::default())
    }

    /// The first ring stays. Nodes forward whatever it sends astray.
    pub fn note_groups(&self, groups: u8, rules: &[u8]) {
        if groups > 0 {
            self.1.ring.get_or_init(|| Ring::new(groups, rules));
        }
        self.1.is_welcomed.store(true, Ordering::Release);
    }

    /// `None` until a node has named several groups.
    pub fn ring(&self) -> Option<&Ring> {
        self.1.ring.get()
    }

    pub fn has_one_group(&self) -> bool {
        self.1.is_welcomed.load(Ordering::Acquire) && self.ring().is_none()
    }

    pub fn addresses(&self) -> Addresses {
        lock(&self.0).clone()
    }

    /// Takes the dialled address, and the leaves of its reply to MEMBER LIST.
    pub fn learn(&self, source: &str, leaves: &[&[u8]]) {
        let texts = leaves.iter().map(|leaf| String::from_utf8_lossy(leaf).into_owned());
        let rows = texts.clone().zip(texts.skip(2)).filter(|(address, _)| is_address(address));
        let rows: Vec<_> = rows.take(ADDRESSES_MAX).collect();
        // A lone node may not know its address. Another server could be there.
        if rows.len() < 2 {
            return;
        }
        let active = rows.iter().filter(|(_, state)| state == "active").map(|(address, _)| address);
        let known = &mut *lock(&self.0);
        // Any other source is removed, or has another name for us. It can only add addresses.
        if active.clone().any(|address| address == source) {
            (known.main, known.spares) = (active.clone().cloned().collect(), Vec::new());
        }
        let listed = rows.iter().map(|(address, _)| address);
        let mut spares = Vec::new();
        for address in active.chain(&known.given).chain(listed).chain(&known.spares) {
            if !known.main.contains(address) && !spares.contains(address) {
                spares.push(address.clone());
            }
        }
        spares.truncate(2 * ADDRESSES_MAX);
        known.spares = spares;
    }
}
