/** Answers a Range: filter, sort, and then limit. Its count ignores the filters and the limit. */
import { compareBytes } from '../../../base/bytes.ts';
import { Heap } from '../../../base/heap.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { ETCD_ERROR, type EtcdError } from '../../etcd/errors.ts';
import { isInKeyOrder, type Range, SORT_ORDER, SORT_TARGET } from '../../etcd/requests.ts';
import type { EtcdSpace } from './space.ts';
import type { Version } from './version.ts';
import { countKeys, isDue, type Run, walkKeys } from './walk.ts';

export const RESPONSE = { KEY_VALUES: 2, MORE: 3, COUNT: 4 } as const;
/** About the memory of a Candidate. Those of one range may take as much as its reply. */
export const CANDIDATE_BYTES = 64;

interface Totals {
  count: number;
  /** The number of keys that have passed the filters. */
  passed: number;
}

export function errorOfRange({ space, present }: Run, { revision }: Range): EtcdError | null {
  if (revision > present) return ETCD_ERROR.FUTURE_REVISION;
  return revision > 0 && revision < space.oldest ? ETCD_ERROR.COMPACTED : null;
}

/** Writes the fields of the response. `passes` stands for the range's filters. */
export function* answerRange(run: Run, range: Range, passes = passesFilters): Job {
  const { reply } = run;
  const revision = range.revision > 0 ? range.revision : run.present;
  const limit = range.limit > 0 ? range.limit : Number.MAX_SAFE_INTEGER;
  const totals = { count: 0, passed: 0 };
  const add = (version: Version): boolean => {
    totals.count++;
    if (!passes(version, range)) return true;
    if (++totals.passed > limit) return false;
    reply.addVersion(RESPONSE.KEY_VALUES, version, range.isKeysOnly);
    return !reply.isOver;
  };
  let isCounted = false;
  if (!range.isCountOnly) {
    isCounted = isInKeyOrder(range)
      ? yield* walkKeys(run, range, revision, add)
      : yield* addSorted(run, { ...range, revision, limit }, totals, passes);
  }
  if (reply.isOver) return;
  const count = isCounted ? totals.count : yield* countKeys(run, range, revision);
  reply.writer.bool(RESPONSE.MORE, totals.passed > limit);
  reply.writer.int(RESPONSE.COUNT, count);
}

export const passesFilters = ({ mod, create }: Version, range: Range): boolean =>
  mod >= range.modMin &&
  create >= range.createMin &&
  (range.modMax === 0 || mod <= range.modMax) &&
  (range.createMax === 0 || create <= range.createMax);

interface Candidate {
  readonly revision: number;
  readonly position: number;
  /** The key's place in the order of keys, which breaks ties. */
  readonly place: number;
  readonly rank: number;
}

/** A heap keeps the best `limit` keys, with the worst on top. Returns whether it saw all keys. */
function* addSorted(
  run: Run,
  range: Range,
  totals: Totals,
  passes: typeof passesFilters,
): Job<boolean> {
  const { space, reply } = run;
  const sign = range.sortOrder === SORT_ORDER.DESCEND ? -1 : 1;
  const isByValue = range.sortTarget === SORT_TARGET.VALUE;
  const heap = new Heap<Candidate>((left, right) => {
    space.budget.spent += WORK.CELL;
    const order = isByValue ? compareValues(space, right, left) : right.rank - left.rank;
    return sign * order || right.place - left.place;
  });
  const isWhole = yield* walkKeys(run, range, range.revision, (version) => {
    totals.count++;
    if (!passes(version, range)) return true;
    const place = totals.passed++;
    const { revision, position } = version;
    heap.push({ revision, position, place, rank: rankOf(version, range.sortTarget) ?? place });
    if (heap.size > range.limit) heap.pop();
    if (heap.size * CANDIDATE_BYTES > reply.bytesMax) reply.giveUp();
    return !reply.isOver;
  });
  const worstFirst: Candidate[] = [];
  while (heap.size > 0 && !reply.isOver) {
    worstFirst.push(heap.pop()!);
    if (isDue(run)) yield;
  }
  while (worstFirst.length > 0 && !reply.isOver) {
    const { revision, position } = worstFirst.pop()!;
    space.version.load(revision, position);
    reply.addVersion(RESPONSE.KEY_VALUES, space.version, range.isKeysOnly);
    if (isDue(run)) yield;
  }
  return isWhole;
}

function rankOf({ count, create, mod }: Version, target: number): number | null {
  if (target === SORT_TARGET.VERSION) return count;
  if (target === SORT_TARGET.CREATE) return create;
  return target === SORT_TARGET.MOD ? mod : null;
}

function compareValues(space: EtcdSpace, left: Candidate, right: Candidate): number {
  const { version, otherVersion } = space;
  version.load(left.revision, left.position);
  otherVersion.load(right.revision, right.position);
  space.budget.spent += version.end - version.valueAt;
  return compareBytes(version.value(), otherVersion.value());
}
