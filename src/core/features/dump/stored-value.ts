/** A stored collection, as the writer of RDB takes it. Its items move the collection's cells. */

import type { Job } from '../../budget/job.ts';
import type { Meter } from '../../budget/meter.ts';
import {
  type Cells,
  type Collection,
  type Ranks,
  type Span,
  TYPE,
  viewOf,
} from '../../commands/collection.ts';
import type { Counted, Idempotence, Value, WholeGroup } from '../../rdb/writer.ts';
import { type DataType, piecesOf } from '../data-type.ts';
import {
  addedOf,
  deletedIdOf,
  firstIdOf,
  Group,
  groupsOf,
  idIn,
  lastIdOf,
  NEVER,
  Producers,
  wordsOfEntry,
} from '../streams/public.ts';
import { memberOf, orderedOf, scoreIn } from '../zsets/public.ts';

/** A cursor's own span may change while the writer pauses. */
const kept = ({ source, at, bytes }: Span): Span => ({ source, at, bytes });

/** `read` is called at each of these cells. */
function each<Item>(cells: Cells, read: (rank: number) => Item, ranks?: Ranks): Counted<Item> {
  const { from, to } = ranks ?? { from: 0, to: cells.count };
  return byRank({ from, to }, (rank) => {
    if (rank === from) cells.seek(rank);
    else cells.next();
    return read(rank);
  });
}

/** Like `each`, for a `read` that moves the cells itself. */
function byRank<Item>({ from, to }: Ranks, read: (rank: number) => Item): Counted<Item> {
  return { count: to - from, items: itemsOf(from, to, read) };
}

function* itemsOf<Item>(from: number, to: number, read: (rank: number) => Item): Iterable<Item> {
  for (let rank = from; rank < to; rank++) yield read(rank);
}

/** Whether it is a stream with producers or released entries, which only Redis 8.8 has a form for. */
export function* hasRedis8State(collection: Collection, meter: Meter): Job<boolean> {
  if (collection.type.code !== TYPE.STREAM) return false;
  if (new Producers(collection).isUsed) return true;
  const groups = groupsOf(collection);
  for (let has = groups.seek(0); has; has = groups.next()) {
    const { from, to } = Group.current(collection, groups.key).releasedRanks();
    if (from < to) return true;
    if (meter.isDue) yield;
  }
  return false;
}

/**
 * What becomes of that state. `none`: there is none. `dropped`: the producers are left out, and
 * released entries go to a consumer without a name.
 */
type Redis8State = 'none' | 'kept' | 'dropped';

/** The collection is no lease. `types` are those that the features add. */
export function storedValueOf(
  collection: Collection,
  state: Redis8State,
  types: readonly DataType[],
): Value {
  const { cells, type } = collection;
  if (type.code === TYPE.LIST) return { type: 'list', ...each(cells, () => kept(cells.value)) };
  if (type.code === TYPE.SET) return { type: 'set', ...each(cells, () => kept(cells.key)) };
  if (type.code === TYPE.STREAM) return streamOf(collection, state);
  if (type.code === TYPE.HASH) return hashOf(collection);
  const added = types.find(({ shape }) => shape === type);
  if (added !== undefined) {
    return { type: added.shape.name, id: added.payloadId, strings: piecesOf(added, collection) };
  }
  const ordered = orderedOf(collection);
  const read = () => ({ member: memberOf(ordered), score: scoreIn(ordered.key) });
  return { type: 'zset', ...each(ordered, read) };
}

function hashOf({ cells, expiring }: Collection): Value {
  const { items } = each(cells, () => {
    if (expiring?.isExpired(cells.key)) return null;
    const expiresAtMs = expiring?.expiresAt(cells.key) ?? null;
    return { name: kept(cells.key), value: kept(cells.value), expiresAtMs };
  });
  const hasTimes = expiring?.hasDeadlines ?? false;
  return { type: 'hash', hasTimes, count: (expiring ?? cells).count, items };
}

function streamOf(stream: Collection, state: Redis8State): Value {
  const { cells } = stream;
  const groups = groupsOf(stream);
  return {
    type: 'stream',
    entries: each(cells, () => ({ id: idIn(cells.key), words: wordsOfEntry(cells.value) })),
    entryBytes: cells.bytes,
    firstId: firstIdOf(stream),
    lastId: lastIdOf(stream),
    deletedId: deletedIdOf(stream),
    added: addedOf(stream),
    groups: each(groups, () => groupOf(Group.current(stream, groups.key), state)),
    ...(state === 'kept' ? { idempotence: idempotenceOf(new Producers(stream)) } : {}),
  };
}

function idempotenceOf(stored: Producers): Idempotence {
  const producers = byRank(stored.producerRanks(), (rank) => {
    const name = stored.producerAt(rank);
    return { name, ...byRank(stored.ranksOf(name), (own) => stored.messageAt(own)) };
  });
  return { ...stored.settings, producers };
}

function groupOf(group: Group, state: Redis8State): WholeGroup {
  const { name, lastId, entriesRead, pending, consumers, owned } = group;
  const readPending = () => {
    const { timeMs, count } = group.currentDelivery();
    return { id: idIn(pending.key), timeMs, deliveries: count };
  };
  const readConsumer = (rank: number) => {
    const { number, name, seenMs, activeMs } = group.consumerAt(rank);
    const ids = each(owned, () => idIn(owned.key), group.ownedRanks(number));
    return {
      name: viewOf(name),
      seenMs,
      activeMs: activeMs === NEVER ? null : activeMs,
      owned: ids,
    };
  };
  const whole = {
    name: viewOf(name),
    lastId,
    entriesRead,
    pending: each(pending, readPending, group.pendingRanks()),
    consumers: each(consumers, readConsumer, group.ranksIn(consumers)),
  };
  if (state === 'none') return whole;
  const released = each(owned, () => idIn(owned.key), group.releasedRanks());
  if (state === 'kept' || released.count === 0) return { ...whole, released };
  return { ...whole, consumers: withNameless(whole.consumers, [...released.items]) };
}

/** Gives these pending entries to the consumer without a name. If it exists, it is the first. */
function withNameless({ items }: WholeGroup['consumers'], ids: readonly bigint[]) {
  const all = Array.from(items, (it) => ({
    ...it,
    name: new Uint8Array(it.name),
    ids: [...it.owned.items],
  }));
  const old = all[0]?.name.length === 0 ? all.shift() : null;
  const nameless = {
    name: new Uint8Array(0),
    seenMs: 0,
    activeMs: null,
    ...old,
    ids: ids.concat(old?.ids ?? []),
  };
  const owners = [nameless, ...all].map((it) => ({
    ...it,
    owned: { count: it.ids.length, items: it.ids },
  }));
  return { count: owners.length, items: owners };
}
