//! Which group owns a key, as every node computes it. clients/conformance/ring.json has examples.

const POINTS_PER_GROUP: u64 = 150;
/// The point of all keys of the home group, which is owner 0.
const HOME: u64 = 1;
const S0: u64 = 0x2d35_8dcc_aa6c_78a5;
const S1: u64 = 0x8bb8_4b93_962e_acc9;
const S2: u64 = 0x4b33_a62e_d433_d4a3;
const S3: u64 = 0x4d5a_2da5_1de1_aa47;

/// The low and the high half of the product.
fn multiply(left: u64, right: u64) -> (u64, u64) {
    let product = u128::from(left) * u128::from(right);
    (product as u64, (product >> 64) as u64)
}

fn mix(left: u64, right: u64) -> u64 {
    let (low, high) = multiply(left, right);
    low ^ high
}

/// wyhash, final version 4.2, with seed 0.
pub fn wyhash(bytes: &[u8]) -> u64 {
    let read = |at: usize, size: usize| {
        let word = bytes.get(at..at + size).unwrap_or_default();
        word.iter().rev().fold(0, |high, &byte| high << 8 | u64::from(byte))
    };
    let fold = |at, secret: u64, state: u64| mix(read(at, 8) ^ secret, read(at + 8, 8) ^ state);
    let (length, mut seed) = (bytes.len(), mix(S0, S1));
    let (first, second) = match length {
        0 => (0, 0),
        1..4 => (read(0, 1) << 16 | read(length >> 1, 1) << 8 | read(length - 1, 1), 0),
        4..=16 => {
            let (step, last) = (length >> 3 << 2, length - 4);
            (read(0, 4) << 32 | read(step, 4), read(last, 4) << 32 | read(last - step, 4))
        }
        _ => {
            let (wide, mut other, mut third) = (length - length % 48, seed, seed);
            for at in (0..wide).step_by(48) {
                seed = fold(at, S1, seed);
                other = fold(at + 16, S2, other);
                third = fold(at + 32, S3, third);
            }
            seed ^= other ^ third;
            for at in (wide..length - 16).step_by(16) {
                seed = fold(at, S1, seed);
            }
            (read(length - 16, 8), read(length - 8, 8))
        }
    };
    let (low, high) = multiply(first ^ S1, second ^ seed);
    mix(low ^ S0 ^ length as u64, high ^ S1)
}

/// The length of the pattern's match at the start of `head`.
fn match_in(head: &[u8], pattern: &[u8]) -> Option<usize> {
    let mut texts = pattern.split(|&byte| byte == b'*');
    let start = texts.next().filter(|text| head.starts_with(text))?.len();
    texts.filter(|text| !text.is_empty()).try_fold(start, |end, text| {
        Some(end + head.get(end..)?.windows(text.len()).position(|it| it == text)? + text.len())
    })
}

/// The hash of the key's tag, or else of the whole key.
pub fn point_of(key: &[u8], patterns: &[Vec<u8>]) -> u64 {
    let head = || key.split(|&byte| byte == b'{').next().unwrap_or_default();
    let end = patterns.iter().filter_map(|pattern| match_in(head(), pattern)).min();
    if let Some(tag) = end.and_then(|end| key.get(..end)) {
        return wyhash(tag);
    }
    let after = |bytes: &[u8], from: usize, wanted: u8| {
        Some(from + bytes.get(from..)?.iter().position(|&byte| byte == wanted)? + 1)
    };
    let mut from = 0;
    while let Some(start) = after(key, from, b'{')
        && let Some(end) = after(key, start, b'}')
    {
        match key.get(start..end - 1) {
            Some(tag) if !tag.is_empty() => return wyhash(tag),
            _ => from = end,
        }
    }
    wyhash(key)
}

#[derive(Debug)]
pub struct Ring {
    pub groups: u8,
    pub has_rules: bool,
    pub patterns: Vec<Vec<u8>>,
    /// Those of the spread keys. Without any, all keys are spread.
    prefixes: Vec<Vec<u8>>,
    /// Each place with its owner, in order.
    points: Vec<(u64, u8)>,
}

impl Ring {
    /// `rules` has the tag patterns, and after a comma the spread prefixes.
    pub fn new(groups: u8, rules: &[u8]) -> Self {
        let mut lists = rules.split(|&byte| byte == b',').map(|list| {
            let words = list.split(|&byte| byte == b' ').filter(|it| !it.is_empty());
            words.map(<[u8]>::to_vec).collect::<Vec<_>>()
        });
        let patterns = lists.next().unwrap_or_default();
        let prefixes = lists.next().unwrap_or_default();
        let of = |owner: u8| {
            let name = move |number: u64| (number << 32 | u64::from(owner)).to_le_bytes();
            (0..POINTS_PER_GROUP).map(move |number| (wyhash(&name(number)), owner))
        };
        let mut points: Vec<_> = (u8::from(!prefixes.is_empty())..groups).flat_map(of).collect();
        points.sort_unstable();
        Self { groups, has_rules: !rules.is_empty(), patterns, prefixes, points }
    }

    /// Keys with the same point keep their order.
    pub fn point_of(&self, key: &[u8]) -> u64 {
        let is_spread = self.prefixes.iter().any(|prefix| key.starts_with(prefix));
        if is_spread || self.prefixes.is_empty() { point_of(key, &self.patterns) } else { HOME }
    }

    /// The owner of the first point at or after this one, from 0.
    pub fn owner_of(&self, point: u64) -> u8 {
        if point == HOME && !self.prefixes.is_empty() {
            return 0;
        }
        let at = self.points.partition_point(|&(place, _)| place < point);
        self.points.get(at).or(self.points.first()).map_or(0, |&(_, owner)| owner)
    }
}
