/**
 * The consistent-hash ring: which group owns a key. (Karger et al., "Consistent Hashing and Random
 * Trees", STOC 1997.)
 *
 * 1. Point of (group g, vnode v) = wyhash64(u32le g ‖ u32le v, seed 0). A key's point =
 *    wyhash64(its part inside the first non-empty {…}, else the whole key, seed 0). An empty {}
 *    is skipped (Redis Cluster stops at it), and a brace closes at the first } after it.
 *    A match of the cluster's tag patterns comes before both (tag-patterns.ts).
 * 2. The owner is the group of the first point at or after the key's, wrapping at the end; of equal
 *    points the lower group's counts.
 * 3. With spread prefixes, rules 1 and 2 place only the keys that start with one. The home group has
 *    all other keys, and no point on the ring (ADR 0036).
 * 4. Group count, vnodes, patterns and prefixes are settings, so every node and every client computes
 *    the same ring; nothing here may ever change for the same ones.
 *
 *        0                                             2^64
 *        ├──●1───●0──k──●2────●1─────●0──────●2──●1────┤      k belongs to 2
 *
 * When a group joins, the keys that move all move to it, about 1/N of them.
 */
import { assert } from '../../base/assert.ts';
import { putU32 } from '../../base/bytes.ts';
import { compareHash, Wyhash } from '../../base/hash.ts';
import type { GroupId } from '../../base/units.ts';
import { SpreadPrefixes } from '../spread-prefixes.ts';
import { TagPatterns } from '../tag-patterns.ts';
import { HOME_GROUP, type Settings } from '../types.ts';

export const VNODES = 150;

const OPEN = 0x7b;
const CLOSE = 0x7d;

/** One point of the ring. */
export interface RingPoint {
  readonly high: number;
  readonly low: number;
  readonly group: number;
}

/** The settings that keep keys together, in their stored form. A missing one is empty. */
export interface RingRules {
  readonly tagPatterns?: string | undefined;
  readonly spreadPrefixes?: string | undefined;
}

/** All keys of the home group share this point, as the keys of one tag share theirs. */
const HOME_POINT: RingPoint = { high: 0, low: 0, group: HOME_GROUP };

export class Ring {
  /** One more than the highest group. */
  readonly groups: number;
  /** Whether there are several groups. */
  readonly isSplit: boolean;
  /** In their stored form. */
  readonly tagPatterns: string;
  readonly spreadPrefixes: string;
  /** Null: there is one group, or all keys are spread. */
  readonly homeGroup: GroupId | null;
  readonly #patterns: TagPatterns | null;
  /** Null: there is no home group. */
  readonly #spread: SpreadPrefixes | null;
  /** The points in order, as halves, each with its group. */
  readonly #high: Uint32Array;
  readonly #low: Uint32Array;
  readonly #group: Uint32Array;
  readonly #hash = new Wyhash(0, 0);
  /** The group that has every point of the ring; null if several have points. */
  readonly #only: GroupId | null;

  /** Takes points in any order. `buildRing` makes the real ones. */
  constructor(
    points: readonly RingPoint[],
    { tagPatterns = '', spreadPrefixes = '' }: RingRules = {},
  ) {
    assert(points.length > 0, 'internal', 'a ring without points');
    this.tagPatterns = tagPatterns;
    this.#patterns = tagPatterns === '' ? null : new TagPatterns(tagPatterns);
    const sorted = [...points].sort(comparePoints);
    this.#high = Uint32Array.from(sorted, (point) => point.high);
    this.#low = Uint32Array.from(sorted, (point) => point.low);
    this.#group = Uint32Array.from(sorted, (point) => point.group);
    this.groups = this.#group.reduce((count, group) => Math.max(count, group + 1), 0);
    this.isSplit = this.groups > 1;
    this.spreadPrefixes = spreadPrefixes;
    this.homeGroup = this.isSplit && spreadPrefixes !== '' ? HOME_GROUP : null;
    this.#spread = this.homeGroup === null ? null : new SpreadPrefixes(spreadPrefixes);
    const first = this.#group[0]! as GroupId;
    this.#only = this.#group.every((group) => group === first) ? first : null;
  }

  get size(): number {
    return this.#group.length;
  }

  /** The group that owns the key in bytes [from, to). Allocates nothing. */
  ownerOf(bytes: Uint8Array, from: number, to: number): GroupId {
    if (this.#spread !== null && !this.#spread.spreads(bytes, from, to)) return HOME_GROUP;
    if (this.#only !== null) return this.#only;
    this.#hashKey(bytes, from, to);
    return this.ownerOfPoint(this.#hash.high, this.#hash.low);
  }

  /** Where a key lies, and the group that owns it. */
  pointOf(key: Uint8Array): RingPoint {
    if (this.#spread !== null && !this.#spread.spreads(key, 0, key.length)) return HOME_POINT;
    this.#hashKey(key, 0, key.length);
    const { high, low } = this.#hash;
    return { high, low, group: this.ownerOfPoint(high, low) };
  }

  /** The group that has all keys that start with these bytes. Null: they may lie in several. */
  groupOfPrefix(bytes: Uint8Array): GroupId | null {
    if (this.#spread !== null && !this.#spread.spreads(bytes, 0, bytes.length)) {
      return this.#spread.overlapping(bytes) === null ? HOME_GROUP : null;
    }
    return !this.isSplit || this.#hasTag(bytes) ? this.ownerOf(bytes, 0, bytes.length) : null;
  }

  /** The spread prefix that these bytes start with, or else one that starts with them. */
  spreadPrefixOf(bytes: Uint8Array): string | null {
    return this.#spread?.overlapping(bytes) ?? null;
  }

  #hasTag(bytes: Uint8Array): boolean {
    const first = bytes.indexOf(OPEN);
    if ((this.#patterns?.endIn(bytes, 0, first < 0 ? bytes.length : first) ?? -1) >= 0) return true;
    for (let open = first; open >= 0; open = bytes.indexOf(OPEN, open + 2)) {
      const close = bytes.indexOf(CLOSE, open + 1);
      if (close !== open + 1) return close >= 0;
    }
    return false;
  }

  #hashKey(bytes: Uint8Array, from: number, to: number): void {
    let open = indexOfByte(bytes, OPEN, from, to);
    const end =
      this.#patterns === null ? -1 : this.#patterns.endIn(bytes, from, open < 0 ? to : open);
    if (end >= 0) {
      this.#hash.hash(bytes, from, end);
      return;
    }
    while (open >= 0) {
      const close = indexOfByte(bytes, CLOSE, open + 1, to);
      if (close < 0) break;
      if (close > open + 1) {
        this.#hash.hash(bytes, open + 1, close);
        return;
      }
      open = indexOfByte(bytes, OPEN, close + 1, to);
    }
    this.#hash.hash(bytes, from, to);
  }

  /** The group of the first point at or after (high, low). */
  ownerOfPoint(high: number, low: number): GroupId {
    let from = 0;
    let to = this.#group.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (compareHash(this.#high[middle]!, this.#low[middle]!, high, low) < 0) from = middle + 1;
      else to = middle;
    }
    return this.#group[from === this.#group.length ? 0 : from]! as GroupId;
  }
}

/** The ring of groups 0…groupCount - 1. */
export function buildRing(groupCount: number, vnodes = VNODES): Ring {
  return new Ring(ringPoints(groupCount, vnodes));
}

/** The groups with keys among `groupCount`. With several, group 0 has only the catalog. */
export const dataGroupCount = (groupCount: number): number => Math.max(1, groupCount - 1);

/** The setting `groupCount` of a cluster with that many groups of keys. */
export const groupCountFor = (dataGroups: number): number => (dataGroups > 1 ? dataGroups + 1 : 1);

/** The points of a cluster's ring. With several groups, owner `i` of `buildRing` is group `i` + 1. */
export function keyPoints(groupCount: number, { spreadPrefixes = '' }: RingRules): RingPoint[] {
  if (groupCount === 1) return ringPoints(1);
  const points = ringPoints(groupCount - 1).map((point) => ({ ...point, group: point.group + 1 }));
  // A lone group of keys keeps its points, because no other group could take the spread keys.
  if (spreadPrefixes === '' || groupCount === 2) return points;
  return points.filter(({ group }) => group !== HOME_GROUP);
}

export const keyRing = (groupCount: number, rules: RingRules = {}): Ring =>
  new Ring(keyPoints(groupCount, rules), rules);

export const ringOf = ({ groupCount, named }: Pick<Settings, 'groupCount' | 'named'>): Ring =>
  keyRing(groupCount, named);

/** The points of groups 0…groupCount - 1, by group. */
export function ringPoints(groupCount: number, vnodes = VNODES): RingPoint[] {
  assert(groupCount > 0 && vnodes > 0, 'internal', 'a ring without groups');
  const hash = new Wyhash(0, 0);
  const bytes = new Uint8Array(8);
  const points: RingPoint[] = [];
  for (let group = 0; group < groupCount; group++) {
    for (let vnode = 0; vnode < vnodes; vnode++) {
      putU32(bytes, 0, group);
      putU32(bytes, 4, vnode);
      hash.hash(bytes, 0, 8);
      points.push({ high: hash.high, low: hash.low, group });
    }
  }
  return points;
}

/** Equal points sort by group, so a search for the first finds the lowest group. */
function comparePoints(left: RingPoint, right: RingPoint): number {
  return compareHash(left.high, left.low, right.high, right.low) || left.group - right.group;
}

/** Returns -1 if not found. `indexOf` cannot stop at `to`, and a view would allocate. */
function indexOfByte(bytes: Uint8Array, byte: number, from: number, to: number): number {
  for (let at = from; at < to; at++) if (bytes[at] === byte) return at;
  return -1;
}
