//! Which node a lane dials, whether it asks for redirects, and how long it pauses.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

use crate::Options;
use crate::members::{Addresses, Members};

const FORWARD_MIN: Duration = Duration::from_secs(1);
const FORWARD_MAX: Duration = Duration::from_secs(600);

#[derive(Default)]
pub struct Route {
    pub target: String,
    pub members: Members,
    /// In the round. The one after the main addresses is a spare's.
    index: usize,
    spares_taken: usize,
    /// The target comes from a redirect and has not answered yet.
    redirected: bool,
    /// Since a node last ended a call.
    redirects: u32,
    /// The bound of the next pause.
    backoff: Duration,
    forward_until: Option<Instant>,
    forwarded_for: Duration,
    unreachable: BTreeMap<String, String>,
}

impl Route {
    pub fn new(members: Members) -> Self {
        let target = members.addresses().main.first().cloned().unwrap_or_default();
        Self { target, members, ..Self::default() }
    }

    pub fn is_forwarding(&self, now: Instant) -> bool {
        self.forward_until.is_some_and(|until| now < until)
    }

    /// A node ended a call.
    pub fn served(&mut self) {
        (self.backoff, self.redirects, self.spares_taken) = (Duration::ZERO, 0, 0);
        self.unreachable.clear();
    }

    pub fn reached_leader(&mut self) {
        self.forwarded_for = Duration::ZERO;
    }

    pub fn connected(&mut self) {
        self.redirected = false;
        self.unreachable.remove(&self.target);
    }

    pub fn connect_failed(&mut self, reason: &str, now: Instant) {
        if self.redirected {
            self.forward(now);
        }
        self.unreachable.insert(self.target.clone(), format!("{}: {reason}", self.target));
    }

    pub fn trouble(&self) -> String {
        if self.unreachable.is_empty() {
            return format!("{}: no reply", self.target);
        }
        self.unreachable.values().cloned().collect::<Vec<_>>().join("; ")
    }

    pub fn follow(&mut self, address: String, now: Instant) {
        (self.target, self.redirected) = (address, true);
        self.redirects = (self.redirects + 1) % 3;
        if self.redirects == 0 {
            self.forward(now);
        }
    }

    pub fn move_on(&mut self) {
        let Addresses { main, spares, .. } = self.members.addresses();
        let round = main.len() + spares.len().min(1);
        for _ in 0..round {
            self.index = (self.index + 1) % round;
            let next = main.get(self.index).or_else(|| {
                self.spares_taken += 1;
                spares.get((self.spares_taken - 1) % spares.len())
            });
            if let Some(next) = next.filter(|next| **next != self.target) {
                self.target.clone_from(next);
                break;
            }
        }
        self.redirected = false;
    }

    /// Counts a failure or a redirect. The first of a streak has no pause.
    pub fn pause(&mut self, options: &Options) -> Duration {
        let longest = self.backoff;
        self.backoff = (longest * 2).min(options.backoff_max).max(options.backoff_min);
        let random = RandomState::new().hash_one(()) % 1024;
        longest - longest * random as u32 / 2048
    }

    fn forward(&mut self, now: Instant) {
        self.forwarded_for = (self.forwarded_for * 2).clamp(FORWARD_MIN, FORWARD_MAX);
        self.forward_until = Some(now + self.forwarded_for);
    }
}

/// The rules whose times are too long for the corpus to wait for.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_bound_and_start_over_after_a_result() {
        let mut route = Route::default();
        for _ in 0..2 {
            for longest in [0, 10, 20, 40, 80, 160, 320, 500, 500].map(Duration::from_millis) {
                assert!((longest / 2..=longest).contains(&route.pause(&Options::default())));
            }
            route.served();
        }
    }

    #[test]
    fn forwarding_lasts_twice_as_long_each_time_up_to_ten_minutes() {
        let (mut route, now) = (Route::default(), Instant::now());
        for time in [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600].map(Duration::from_secs) {
            route.follow("leader:1".into(), now);
            route.connect_failed("refused", now);
            route.served();
            assert!(route.is_forwarding(now + time - Duration::from_millis(1)));
            assert!(!route.is_forwarding(now + time));
        }
    }
}
