/** Which group owns a key, as every node computes it. clients/conformance/ring.json has examples. */

/** @typedef {readonly (readonly string[])[]} Patterns for each tag pattern, the texts around its stars */

/** @type {Patterns} */
const NO_PATTERNS = [];
const POINTS_PER_GROUP = 150;
/** The point of all keys of the home group, which is owner 0. */
const HOME = 1n;
const OPEN = 0x7b;
const CLOSE = 0x7d;
const S0 = 0x2d358dccaa6c78a5n;
const S1 = 0x8bb84b93962eacc9n;
const S2 = 0x4b33a62ed433d4a3n;
const S3 = 0x4d5a2da51de1aa47n;

/** @param {bigint} left @param {bigint} right */
function mix(left, right) {
  const product = left * right;
  return BigInt.asUintN(64, product) ^ (product >> 64n);
}

const SEED = mix(S0, S1);

/** wyhash, final version 4.2, with seed 0. @param {Buffer} bytes */
function wyhash(bytes) {
  const { length } = bytes;
  /** @param {number} at */
  const half = (at) => BigInt(bytes.readUInt32LE(at));
  /** @param {number} at @param {bigint} secret @param {bigint} state */
  const fold = (at, secret, state) =>
    mix(bytes.readBigUInt64LE(at) ^ secret, bytes.readBigUInt64LE(at + 8) ^ state);
  let [seed, first, second] = [SEED, 0n, 0n];
  if (length > 16) {
    let [at, other, third] = [0, SEED, SEED];
    for (; length - at >= 48; at += 48) {
      seed = fold(at, S1, seed);
      other = fold(at + 16, S2, other);
      third = fold(at + 32, S3, third);
    }
    seed ^= other ^ third;
    for (; length - at > 16; at += 16) seed = fold(at, S1, seed);
    [first, second] = [bytes.readBigUInt64LE(length - 16), bytes.readBigUInt64LE(length - 8)];
  } else if (length >= 4) {
    const step = (length >>> 3) << 2;
    first = (half(0) << 32n) | half(step);
    second = (half(length - 4) << 32n) | half(length - 4 - step);
  } else if (length > 0) {
    const [head, middle] = [bytes.readUInt8(0), bytes.readUInt8(length >>> 1)];
    first = BigInt((head << 16) | (middle << 8) | bytes.readUInt8(length - 1));
  }
  const product = (first ^ S1) * (second ^ seed);
  return mix(BigInt.asUintN(64, product) ^ S0 ^ BigInt(length), (product >> 64n) ^ S1);
}

/** The length of the shortest match, or Infinity. @param {Buffer} head @param {Patterns} patterns */
function matchIn(head, patterns) {
  let shortest = Number.POSITIVE_INFINITY;
  for (const texts of patterns) {
    let end = 0;
    const matches = texts.every((text, number) => {
      const at = head.indexOf(text, end, 'latin1');
      end = at + text.length;
      return number === 0 ? at === 0 : at >= 0;
    });
    if (matches) shortest = Math.min(shortest, end);
  }
  return shortest;
}

/** @param {string | Uint8Array} key */
const bytesOf = (key) =>
  typeof key === 'string' ? Buffer.from(key) : Buffer.from(key.buffer, key.byteOffset, key.length);

/**
 * The hash of the key's tag, or else of the whole key.
 * @param {string | Uint8Array} key @param {Patterns} patterns
 */
function pointOf(key, patterns = NO_PATTERNS) {
  const bytes = bytesOf(key);
  const first = bytes.indexOf(OPEN);
  if (patterns.length > 0) {
    const end = matchIn(first < 0 ? bytes : bytes.subarray(0, first), patterns);
    if (end <= bytes.length) return wyhash(bytes.subarray(0, end));
  }
  for (let open = first; open >= 0; open = bytes.indexOf(OPEN, open + 2)) {
    const close = bytes.indexOf(CLOSE, open + 1);
    if (close < 0) break;
    if (close > open + 1) return wyhash(bytes.subarray(open + 1, close));
  }
  return wyhash(bytes);
}

class Ring {
  /** In the order of their places. @type {{ place: bigint, owner: number }[]} */
  #points = [];

  /** @param {number} groups @param {string} rules tag patterns, and after a comma spread prefixes */
  constructor(groups, rules = '') {
    const [tagPatterns = '', prefixes = ''] = rules.split(',');
    this.prefixes = prefixes === '' ? [] : prefixes.split(' ').map((it) => Buffer.from(it));
    this.groups = groups;
    this.patterns = tagPatterns === '' ? [] : tagPatterns.split(' ').map((it) => it.split('*'));
    const name = Buffer.alloc(8);
    for (let owner = prefixes === '' ? 0 : 1; owner < groups; owner++) {
      for (let number = 0; number < POINTS_PER_GROUP; number++) {
        name.writeUInt32LE(owner, 0);
        name.writeUInt32LE(number, 4);
        this.#points.push({ place: wyhash(name), owner });
      }
    }
    this.#points.sort((left, right) => Number(left.place - right.place));
  }

  /** Keys with the same point keep their order. @param {string | Uint8Array} key */
  pointOf(key) {
    if (this.prefixes.length === 0) return pointOf(key, this.patterns);
    const bytes = bytesOf(key);
    const isSpread = this.prefixes.some((it) => it.equals(bytes.subarray(0, it.length)));
    return isSpread ? pointOf(bytes, this.patterns) : HOME;
  }

  /** The owner of the first point at or after this one, from 0. @param {bigint} point */
  ownerOf(point) {
    if (point === HOME && this.prefixes.length > 0) return 0;
    const points = this.#points;
    let low = 0;
    for (let high = points.length; low < high;) {
      const middle = (low + high) >>> 1;
      if ((points[middle]?.place ?? point) < point) low = middle + 1;
      else high = middle;
    }
    return points[low % points.length]?.owner ?? 0;
  }
}

exports.pointOf = pointOf;
exports.Ring = Ring;
exports.wyhash = wyhash;
