/** A stored collection, as the writer of RDB takes it. Its items move the collection's cells. */
import type { Counted, Value, WholeGroup } from '../../rdb/writer.ts';
import { type Cells, type Collection, TYPE, viewOf } from '../collections/collection.ts';
import { Group, groupsOf, NEVER, type Ranks } from '../streams/groups.ts';
import { idIn } from '../streams/ids.ts';
import { addedOf, deletedIdOf, firstIdOf, lastIdOf, wordsOfEntry } from '../streams/stream.ts';
import { scoreIn } from '../zsets/scores.ts';
import { memberOf, orderedOf } from '../zsets/sorted-set.ts';

/** `read` is called at each of these cells. */
function each<Item>(cells: Cells, read: (rank: number) => Item, ranks?: Ranks): Counted<Item> {
  const { from, to } = ranks ?? { from: 0, to: cells.count };
  function* items() {
    for (let rank = from; rank < to; rank++) {
      if (rank === from) cells.seek(rank);
      else cells.next();
      yield read(rank);
    }
  }
  return { count: to - from, items: items() };
}

/** Not for a lease. */
export function storedValueOf(collection: Collection): Value {
  const { cells, type } = collection;
  if (type.code === TYPE.LIST) return { type: 'list', ...each(cells, () => viewOf(cells.value)) };
  if (type.code === TYPE.SET) return { type: 'set', ...each(cells, () => viewOf(cells.key)) };
  if (type.code === TYPE.STREAM) return streamOf(collection);
  if (type.code === TYPE.HASH) return hashOf(collection);
  const ordered = orderedOf(collection);
  const read = () => ({ member: viewOf(memberOf(ordered)), score: scoreIn(ordered.key) });
  return { type: 'zset', ...each(ordered, read) };
}

function hashOf({ cells, expiring }: Collection): Value {
  const { items } = each(cells, () => {
    if (expiring?.isExpired(cells.key)) return null;
    const expiresAtMs = expiring?.expiresAt(cells.key) ?? null;
    return { name: viewOf(cells.key), value: viewOf(cells.value), expiresAtMs };
  });
  const hasTimes = expiring?.hasDeadlines ?? false;
  return { type: 'hash', hasTimes, count: (expiring ?? cells).count, items };
}

function streamOf(stream: Collection): Value {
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
    groups: each(groups, () => groupOf(Group.current(stream, groups.key))),
  };
}

function groupOf(group: Group): WholeGroup {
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
  return {
    name: viewOf(name),
    lastId,
    entriesRead,
    pending: each(pending, readPending, group.pendingRanks()),
    consumers: each(consumers, readConsumer, group.ranksIn(consumers)),
  };
}
