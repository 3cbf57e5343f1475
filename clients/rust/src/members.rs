//! The addresses of a client: those it was given, and those that nodes list.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::options::is_address;
use crate::pool::lock;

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

/// Clones share their addresses.
#[derive(Clone, Default)]
pub struct Members(Arc<Mutex<Addresses>>);

impl Members {
    pub fn new(given: Vec<String>) -> Self {
        Self(Arc::new(Mutex::new(Addresses { main: given.clone(), given, spares: Vec::new() })))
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
