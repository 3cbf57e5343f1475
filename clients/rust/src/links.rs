//! The links of a client: the first ones, and one for each group once it knows of several.

use std::collections::HashMap;
use std::sync::{Mutex, OnceLock};

use crate::lane::Lane;
use crate::members::Members;
use crate::pool::lock;
use crate::request::fnv1a;
use crate::ring::point_of;
use crate::{Access, Options, Result};

type Settings = (Members, Options, Access);

/// The point of all calls that started before the ring was known. Its rules may change theirs.
const BLIND: u64 = 0;

pub struct Links<L> {
    pub first: Vec<L>,
    /// Empty if the client was closed before, or they could not be started.
    of_groups: OnceLock<Vec<L>>,
    /// Unfinished calls on the first links, by their key's point. None may overtake them.
    early: Mutex<HashMap<u64, usize>>,
    start: fn(Lane) -> Result<L>,
    settings: Settings,
}

impl<L> Links<L> {
    pub fn new(first: Vec<L>, start: fn(Lane) -> Result<L>, settings: Settings) -> Self {
        Self { first, of_groups: OnceLock::new(), early: Mutex::default(), start, settings }
    }

    /// None is added afterwards.
    pub fn all_for_good(&self) -> Vec<&L> {
        self.first.iter().chain(self.of_groups.get_or_init(Vec::new)).collect()
    }

    /// For the calls that are submitted together. A forked child starts no link.
    pub fn placer(&self, is_inherited: bool) -> Placer<'_, L> {
        let (members, options, access) = &self.settings;
        let routes =
            options.redirects && !options.ordered && !is_inherited && !members.has_one_group();
        let start = |home| {
            let mut lane = Lane::new(members.clone(), options.clone(), access.clone());
            lane.home = home;
            (self.start)(lane)
        };
        let of_groups = members.ring().filter(|_| routes).map_or(&[][..], |ring| {
            let links = || (1..=ring.groups).map(start).collect::<Result<Vec<_>>>();
            self.of_groups.get_or_init(|| links().unwrap_or_default())
        });
        Placer { all: self, of_groups, routes, early: Vec::new() }
    }
}

/// It lives until its calls have ended.
pub struct Placer<'a, L> {
    all: &'a Links<L>,
    of_groups: &'a [L],
    routes: bool,
    early: Vec<u64>,
}

impl<'a, L> Placer<'a, L> {
    pub fn links(&self) -> impl Iterator<Item = &'a L> + use<'a, L> {
        self.all.first.iter().chain(self.of_groups)
    }

    /// The position of the call's link.
    pub fn place(&mut self, key: Option<&[u8]>) -> usize {
        let Some(key) = key else { return 0 };
        let size = self.all.first.len();
        if self.routes {
            let ring = self.all.settings.0.ring().filter(|_| !self.of_groups.is_empty());
            let point = ring.map_or_else(|| point_of(key, &[]), |ring| ring.point_of(key));
            let mut early = lock(&self.all.early);
            let is_unsure = ring.is_some_and(|ring| ring.has_rules) && early.contains_key(&BLIND);
            if let Some(ring) = ring.filter(|_| !is_unsure && !early.contains_key(&point)) {
                return size + usize::from(ring.owner_of(point));
            }
            for point in [point].into_iter().chain(ring.is_none().then_some(BLIND)) {
                *early.entry(point).or_default() += 1;
                self.early.push(point);
            }
        }
        if size == 1 { 0 } else { fnv1a(key) as usize % size }
    }
}

impl<L> Drop for Placer<'_, L> {
    fn drop(&mut self) {
        for point in self.early.drain(..) {
            let mut early = lock(&self.all.early);
            match early.get_mut(&point) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(early.remove(&point)),
            }
        }
    }
}
