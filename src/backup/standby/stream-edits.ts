/** The commands that take a large stream and its groups from an earlier state to the present one. */
import { I64_MAX } from '../../base/text.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { type Collection, spanOf, viewOf } from '../../core/commands/collection.ts';
import {
  addedOf,
  deletedIdOf,
  entryKey,
  firstIdOf,
  formatId,
  type Group,
  groupsOf,
  ID_BYTES,
  type Id,
  idIn,
  lastIdOf,
  messageIn,
  NOBODY,
  Producers,
  UNKNOWN,
  wordsOfEntry,
} from '../../core/features/streams/public.ts';
import type { Words } from '../../core/features/talk.ts';
import { idempotenceWords } from '../../transfer/stream-state.ts';
import { groupsIn } from '../restore/parts.ts';
import { type CellChange, changedCells, type Leaf, leavesOf, textOf } from './leaves.ts';

/** The keys of a group's pending entries start with its number. */
const NUMBER_BYTES = 6;

interface GroupImage {
  readonly number: string;
  readonly consumers: ReadonlySet<string>;
}

export interface StreamImage {
  readonly lastId: Id;
  readonly deletedId: Id;
  readonly added: bigint;
  /**
   * Whether the stream's counters agree with its entries. If not, the target gets corrected
   * counters (restore/parts.ts).
   */
  readonly isSound: boolean;
  /** The consumer groups, by name. */
  readonly groups: ReadonlyMap<string, GroupImage>;
  readonly pending: readonly Leaf[];
  /** These leaves hold what idempotent XADD remembers. There are none if the stream has not used it. */
  readonly messages: readonly Leaf[];
}

interface Changed {
  readonly key: Uint8Array;
  readonly stream: Collection;
  /** The changes of the stream's entries. */
  readonly changes: ReadonlyMap<string, CellChange>;
}

const idOf = (key: string): Id => idIn(spanOf(latin1Bytes(key.slice(-ID_BYTES))));

function hasSoundCounters(stream: Collection): boolean {
  const lastId = lastIdOf(stream);
  const isSound = (group: Group): boolean => {
    const { from, to } = group.ranksIn(group.pending);
    const isAbove = from < to && group.pending.seek(to - 1) && idIn(group.pending.key) > lastId;
    return !isAbove && group.entriesRead >= UNKNOWN;
  };
  const hasAll = addedOf(stream) >= BigInt(stream.cells.count);
  return hasAll && deletedIdOf(stream) <= lastId && groupsIn(stream).every(isSound);
}

export function streamImageOf(stream: Collection): StreamImage {
  const groups = groupsIn(stream).map((group): [string, GroupImage] => {
    const consumers = new Set<string>();
    for (let { from: rank, to } = group.ranksIn(group.consumers); rank < to; rank++) {
      consumers.add(textOf(group.consumerAt(rank).name));
    }
    groupsOf(stream).find(group.name);
    const number = textOf(groupsOf(stream).value).slice(0, NUMBER_BYTES);
    return [textOf(group.name), { number, consumers }];
  });
  return {
    lastId: lastIdOf(stream),
    deletedId: deletedIdOf(stream),
    added: addedOf(stream),
    isSound: hasSoundCounters(stream),
    groups: new Map(groups),
    pending: leavesOf(stream.sequences[3]!),
    messages: leavesOf(stream.sequences[4]!, [], new Producers(stream).namedRanks().to),
  };
}

/**
 * Returns the commands that lead from `before` to `after`, or null if none can, for example because
 * another stream has taken the key.
 */
export function streamEdits(changed: Changed, before: StreamImage, after: StreamImage) {
  const { stream, changes } = changed;
  const written = [...changes].filter(([, change]) => change !== 'removed');
  const pending = changedCells(before.pending, after.pending);
  // Only an entry that exists can be claimed.
  const isClaimable = (key: string): boolean =>
    changes.has(key.slice(-ID_BYTES)) || stream.cells.find(entryKey(idOf(key)));
  const isContinued =
    before.isSound &&
    after.isSound &&
    (before.messages.length === 0 || after.messages.length > 0) &&
    after.lastId >= before.lastId &&
    after.deletedId >= before.deletedId &&
    after.added >= before.added + BigInt(written.length) &&
    written.every(([key]) => idOf(key) > before.lastId) &&
    [...pending].every(([key, change]) => change === 'removed' || isClaimable(key));
  return isContinued ? edits(changed, [...pending.keys()], before, after) : null;
}

function* edits(
  { key, stream, changes }: Changed,
  pending: readonly string[],
  before: StreamImage,
  after: StreamImage,
): Generator<Words> {
  const { cells } = stream;
  const removed: Id[] = [];
  for (const entry of changes.keys()) {
    const id = idOf(entry);
    if (cells.find(entryKey(id))) yield ['XADD', key, formatId(id), ...wordsOfEntry(cells.value)];
    else removed.push(id);
  }
  for (const [name, { number }] of before.groups) {
    if (after.groups.get(name)?.number !== number) yield ['XGROUP', 'DESTROY', key, name];
  }
  const counters = ['ENTRIESADDED', after.added, 'MAXDELETEDID', formatId(after.deletedId)];
  yield ['XSETID', key, formatId(after.lastId), ...counters];
  const byGroup = Map.groupBy(pending, (it) => it.slice(0, NUMBER_BYTES));
  for (const group of groupsIn(stream)) {
    const name = textOf(group.name);
    const [old, now] = [before.groups.get(name), after.groups.get(name)!];
    yield* groupEdits(key, group, old?.number === now.number ? old : null, now);
    const ids = (byGroup.get(now.number) ?? []).map(idOf);
    for (const id of inOrderOfRelease(group, ids)) yield claimOf(key, group, id);
  }
  if (after.messages.length > 0) yield* messageEdits(key, new Producers(stream), before, after);
  // Unlike XDEL, trimming leaves the highest deleted id alone.
  const first = firstIdOf(stream);
  if (cells.count === 0) return yield ['XTRIM', key, 'MAXLEN', 0];
  yield ['XTRIM', key, 'MINID', formatId(first)];
  for (const id of removed) if (id > first) yield ['XDEL', key, formatId(id)];
}

function* groupEdits(key: Uint8Array, group: Group, before: GroupImage | null, after: GroupImage) {
  const name = viewOf(group.name);
  const position = [formatId(group.lastId), 'ENTRIESREAD', group.entriesRead];
  yield ['XGROUP', before === null ? 'CREATE' : 'SETID', key, name, ...position];
  for (const consumer of before?.consumers ?? []) {
    if (!after.consumers.has(consumer)) yield ['XGROUP', 'DELCONSUMER', key, name, consumer];
  }
  for (const consumer of after.consumers) {
    if (!before?.consumers.has(consumer)) yield ['XGROUP', 'CREATECONSUMER', key, name, consumer];
  }
}

function* messageEdits(
  key: Uint8Array,
  producers: Producers,
  before: StreamImage,
  after: StreamImage,
) {
  const messages = [...changedCells(before.messages, after.messages).keys()]
    .flatMap((cell) => messageIn(latin1Bytes(cell)) ?? [])
    .map((message) => ({ ...message, id: producers.storedId(message) }));
  for (const words of idempotenceWords({ ...producers.settings, messages })) {
    yield ['XIDMPRESTORE', key, ...words];
  }
}

function inOrderOfRelease(group: Group, ids: readonly Id[]): Id[] {
  return ids
    .map((id) => ({
      id,
      release: group.deliveryOf(id)?.consumer === NOBODY ? group.currentStamp : 0,
    }))
    .sort((left, right) => left.release - right.release)
    .map(({ id }) => id);
}

function claimOf(key: Uint8Array, group: Group, id: Id): Words {
  const [name, delivery] = [viewOf(group.name), group.deliveryOf(id)];
  if (delivery === null) return ['XACK', key, name, formatId(id)];
  if (delivery.consumer === NOBODY) {
    const count = delivery.count < 0n ? I64_MAX : delivery.count;
    return ['XNACK', key, name, 'FAIL', 'IDS', 1, formatId(id), 'RETRYCOUNT', count, 'FORCE'];
  }
  const consumer = viewOf(group.nameOf(delivery.consumer));
  const state = ['TIME', delivery.timeMs, 'RETRYCOUNT', delivery.count];
  return ['XCLAIM', key, name, consumer, 0, formatId(id), ...state, 'FORCE', 'JUSTID'];
}
