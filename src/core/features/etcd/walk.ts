/**
 * Visits and counts the keys of a range as they were at a revision.
 *
 * Whenever a function here yields, entries may be applied. So across a yield it keeps only copied
 * keys and addresses. Those stay valid until a compaction passes the revision, which read.ts checks.
 * A walk that goes on after that skips the keys whose versions are swept (range-rest.ts).
 */
import { assert } from '../../../base/assert.ts';
import type { Job } from '../../budget/job.ts';
import type { Span } from '../../commands/collection.ts';
import { isInRange, type KeyRange } from '../../etcd/requests.ts';
import { LIST, type Names } from './names.ts';
import { Reply } from './reply.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';

/** What the parts of a request share. */
export interface Run {
  readonly space: EtcdSpace;
  readonly reply: Reply;
  /** The request yields once the reply has this many bytes. */
  readonly pauseBytes: number;
  /** The revision that counts as the present. */
  present: number;
  /** The oldest revision that the request has begun to read. */
  oldest: number;
}

export const isDue = ({ space, reply, pauseBytes }: Run): boolean =>
  space.budget.isSpent || reply.bytes >= pauseBytes;

/** Calls `visit` for each key, in order. Returns false as soon as `visit` does. */
export function* walkKeys(
  run: Run,
  range: KeyRange,
  revision: number,
  visit: (version: Version) => boolean,
): Job<boolean> {
  const { space } = run;
  const { version } = space;
  if (range.end.length === 0) {
    let isFound = version.loadNewest(range.key);
    if (isFound && version.revision > revision) isFound = yield* goBack(run, revision);
    return !isFound || version.isDelete || visit(version);
  }
  for (let names = new MergedNames(space, range, revision); names.next();) {
    const { source, at, bytes } = names.name;
    const hasHead = version.loadNewest(source, at + 1, at + bytes);
    assert(hasHead, 'internal', "a name of etcd's keys has no head");
    let isFound = true;
    while (isFound && version.revision > revision && !isDue(run)) {
      isFound = version.loadPrevious(version);
    }
    let rest = isFound && version.revision > revision ? restAfter(names.name, range) : null;
    if (rest !== null) isFound = yield* goBack(run, revision);
    if (isFound && !version.isDelete && !visit(version)) return false;
    if (rest === null && !isDue(run)) continue;
    rest ??= restAfter(names.name, range);
    yield;
    names = new MergedNames(space, rest, revision);
  }
  return true;
}

/** Visits all keys at a revision, outside any request. */
export function walkAllKeys(space: EtcdSpace, at: number, visit: (version: Version) => boolean) {
  const run = { space, reply: new Reply(space, 0), pauseBytes: Infinity, present: at, oldest: at };
  return walkKeys(run, { key: Uint8Array.of(0), end: Uint8Array.of(0) }, at, visit);
}

/** Follows `space.version` back to the revision. Returns false if the key has no version there. */
function* goBack(run: Run, revision: number): Job<boolean> {
  const { version } = run.space;
  while (version.loadPrevious(version)) {
    if (version.revision <= revision) return true;
    if (!isDue(run)) continue;
    const { revision: reached, position } = version;
    yield;
    // If a compaction has swept this version, it has swept the earlier ones too.
    if (!version.load(reached, position)) return false;
  }
  return false;
}

/** The next possible key is that of the cell, without its list and with a zero. */
function restAfter({ source, at, bytes }: Span, { end }: KeyRange): KeyRange {
  const key = new Uint8Array(bytes);
  key.set(source.subarray(at + 1, at + bytes));
  return { key, end };
}

/** The names that may have existed at a revision: those that exist, and those deleted since. */
class MergedNames {
  /** The key of the current cell. */
  name: Span;
  readonly #live: Names;
  readonly #gone: Names;
  #liveLeft: number;
  #goneLeft = 0;
  #current: Names | null = null;

  constructor(space: EtcdSpace, range: KeyRange, revision: number) {
    this.#live = space.names;
    this.#gone = space.goneNames;
    this.#liveLeft = this.#live.seekRange(LIST.LIVE, range);
    if (revision < space.newest) this.#goneLeft = seekGone(space, range);
    this.name = this.#live.key;
  }

  next(): boolean {
    const live = this.#live;
    const gone = this.#gone;
    if (this.#current === live && --this.#liveLeft > 0) live.next();
    if (this.#current === gone && --this.#goneLeft > 0) gone.next();
    if (this.#liveLeft + this.#goneLeft === 0) return false;
    const isLive = this.#goneLeft === 0 || (this.#liveLeft > 0 && isBefore(live.key, gone.key));
    this.#current = isLive ? live : gone;
    this.name = this.#current.key;
    return true;
  }
}

function seekGone({ names, goneNames }: EtcdSpace, range: KeyRange): number {
  goneNames.follow(names);
  return goneNames.seekRange(LIST.GONE, range);
}

/** Compares two cells without their lists. */
function isBefore(left: Span, right: Span): boolean {
  for (let n = 1; n < left.bytes && n < right.bytes; n++) {
    const order = left.source[left.at + n]! - right.source[right.at + n]!;
    if (order !== 0) return order < 0;
  }
  return left.bytes < right.bytes;
}

/** The present count is a difference of ranks. Later changes correct it, unless a walk is shorter. */
export function* countKeys(run: Run, range: KeyRange, revision: number): Job<number> {
  const { space } = run;
  const { newest } = space;
  if (range.end.length > 0) {
    const live = space.names.seekRange(LIST.LIVE, range);
    if (revision === newest) return live;
    const isShorter = newest - revision < live + seekGone(space, range);
    if (isShorter) return live - (yield* growthSince(run, range, revision));
  }
  let count = 0;
  yield* walkKeys(run, range, revision, () => ++count > 0);
  return count;
}

/** How many keys the range has gained between the revision and now. */
function* growthSince(run: Run, range: KeyRange, revision: number): Job<number> {
  const { version, newest } = run.space;
  let growth = 0;
  for (let later = revision + 1; later <= newest; later++) {
    for (let position = 0; version.load(later, position); position++) {
      if (version.count <= 1 && isInRange(version.key(), range))
        growth += version.isDelete ? -1 : 1;
      if (isDue(run)) yield;
    }
  }
  return growth;
}
