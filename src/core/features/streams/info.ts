/**
 * XINFO. The fields of Redis 8 appear only for a stream or group that uses what they describe, because
 * clients for Redis 7 may refuse a field that they do not know.
 */

import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { eachCell } from '../../commands/cells/words.ts';
import type { Collection, Ranks } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { badSubcommand, NOT_AN_INTEGER_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import { commands, portion, READS, type Run } from '../../commands/row.ts';
import { STREAM } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { AFTER_SUBCOMMAND, noSuchGroup } from './group-commands.ts';
import { type Consumer, Group, groupsOf, NEVER, UNKNOWN } from './groups.ts';
import { findIdle } from './idle.ts';
import { formatId, formatIdIn, idIn } from './ids.ts';
import { PENDING_WORK } from './pending.ts';
import { Producers } from './producers.ts';
import { Progress } from './progress.ts';
import {
  addedOf,
  atMost,
  deletedIdOf,
  firstIdOf,
  lastIdOf,
  writeEntries,
  writeEntry,
} from './stream.ts';
import { blockOf } from './trimming.ts';

const LISTED_DEFAULT = 10;

interface Report {
  readonly stream: Collection;
  readonly keys: KeySpace;
  readonly out: RespWriter;
}

const sizeOf = ({ from, to }: Ranks): number => to - from;

function writeFields(out: RespWriter, fields: Record<string, string | number | bigint | null>) {
  for (const name in fields) {
    const value = fields[name] ?? null;
    out.string(name);
    if (value === null) out.null();
    else if (typeof value === 'string') out.string(value);
    else if (typeof value === 'number' && Number.isSafeInteger(value)) out.integer(value);
    else out.bigint(BigInt(value));
  }
}

const onStream =
  (run: (report: Report, args: Arguments) => ReturnType<Run>): Run =>
  (args, keys, out) => {
    const stream = keys.collection(args, 2, STREAM);
    if (stream === null) return out.error(WRONG_TYPE_TEXT);
    return stream.exists ? run({ stream, keys, out }, args) : out.error('ERR no such key');
  };

/** Writes an array of maps with this many fields. The first is the name, and `write` adds the others. */
function* eachGroup(
  report: Report,
  fields: (group: Group) => number,
  write: (group: Group, progress: Progress) => Job | null,
): Job {
  const { stream, keys, out } = report;
  const groups = groupsOf(stream);
  const progress = new Progress(stream);
  out.array(groups.count);
  for (let has = groups.seek(0); has; has = groups.next()) {
    const group = Group.current(stream, groups.key);
    out.map(fields(group));
    out.string('name');
    out.span(groups.key);
    yield* write(group, progress) ?? [];
    keys.spend(4 * PENDING_WORK);
    if (keys.isDue) yield;
  }
}

/** Like `eachGroup`, but it writes a map for each consumer of one group. */
function* eachConsumer(
  { keys, out }: Report,
  group: Group,
  fields: number,
  write: (consumer: Consumer) => Job | null,
): Job {
  const { from, to } = group.ranksIn(group.consumers);
  out.array(to - from);
  for (let rank = from; rank < to; rank++) {
    const consumer = group.consumerAt(rank);
    out.map(fields);
    out.string('name');
    out.span(consumer.name);
    yield* write(consumer) ?? [];
    keys.spend(4 * PENDING_WORK);
    if (keys.isDue) yield;
  }
}

const positionOf = (group: Group, progress: Progress) => ({
  'last-delivered-id': formatId(group.lastId),
  'entries-read': group.entriesRead === UNKNOWN ? null : group.entriesRead,
  lag: progress.lagOf(group),
});

const groups = onStream((report) =>
  eachGroup(
    report,
    () => 6,
    (group, progress) => {
      const consumers = sizeOf(group.ranksIn(group.consumers));
      writeFields(report.out, { consumers, pending: sizeOf(group.pendingRanks()) });
      writeFields(report.out, positionOf(group, progress));
      return null;
    },
  ),
);

const consumers = onStream((report, args) => {
  const group = Group.find(report.stream, args.span(3));
  if (group === null) return report.out.error(noSuchGroup(args));
  const since = (timeMs: number): number => Math.max(0, report.keys.clockMs - timeMs);
  return eachConsumer(report, group, 4, ({ number, seenMs, activeMs }) => {
    const pending = sizeOf(group.ownedRanks(number));
    const inactive = activeMs === NEVER ? NEVER : since(activeMs);
    writeFields(report.out, { pending, idle: since(seenMs), inactive });
    return null;
  });
});

const idle = onStream(function* ({ stream, keys, out }, args): Job {
  const group = Group.find(stream, args.span(3));
  if (group === null) return out.error(noSuchGroup(args));
  const [id] = yield* findIdle(group, 0, 1, keys);
  if (id === undefined) out.null();
  else out.integer(Math.max(0, keys.clockMs - group.deliveryOf(id)!.timeMs));
});

const releasedIn = (group: Group, { level }: KeySpace): number =>
  level < SINCE.redis8 ? 0 : sizeOf(group.releasedRanks());

function idempotenceOf({ stream, keys }: Report): Record<string, number | bigint> {
  const producers = keys.level < SINCE.redis8 ? null : new Producers(stream);
  if (!producers?.isUsed) return {};
  const { seconds, size, added, duplicates } = producers.settings;
  const live = producers.countLive(keys.clockMs);
  return {
    'idmp-duration': seconds,
    'idmp-maxsize': size,
    'pids-tracked': live.producers,
    'iids-tracked': live.messages,
    'iids-added': added,
    'iids-duplicates': duplicates,
  };
}

/** The last fields of a group's pending entries, or of those of one consumer. */
function writePending({ keys, out }: Report, group: Group, owner: Consumer | null, most: number) {
  const cells = owner === null ? group.pending : group.owned;
  const ranks = owner === null ? group.pendingRanks() : group.ownedRanks(owner.number);
  const count = atMost(sizeOf(ranks), most);
  writeFields(out, { 'pel-count': sizeOf(ranks) });
  const released = owner === null ? releasedIn(group, keys) : 0;
  if (released > 0) writeFields(out, { 'nacked-count': released });
  out.string('pending');
  out.array(count);
  return eachCell(cells, keys, { rank: ranks.from, count }, () => {
    const delivery = owner === null ? group.currentDelivery() : group.deliveryOf(idIn(cells.key))!;
    out.array(owner === null ? 4 : 3);
    out.string(formatIdIn(cells.key));
    if (owner === null) out.span(group.nameOf(delivery.consumer));
    out.integer(delivery.timeMs);
    out.bigint(delivery.count);
    keys.spend(PENDING_WORK);
  });
}

function* writeEverything(report: Report, most: number): Job {
  const { stream, keys, out } = report;
  out.string('entries');
  yield* writeEntries(
    stream.cells,
    { rank: 0, count: atMost(stream.cells.count, most) },
    keys,
    out,
  );
  out.string('groups');
  const fields = (group: Group): number => (releasedIn(group, keys) > 0 ? 8 : 7);
  yield* eachGroup(report, fields, function* (group, progress): Job {
    writeFields(out, positionOf(group, progress));
    yield* writePending(report, group, null, most);
    out.string('consumers');
    yield* eachConsumer(report, group, 5, (consumer) => {
      writeFields(out, { 'seen-time': consumer.seenMs, 'active-time': consumer.activeMs });
      return writePending(report, group, consumer, most);
    });
  });
}

/** The limit on each list of the FULL form (0: none), or the text of an error. */
function readFull(args: Arguments): number | string {
  const hasCount = args.count === 6 && args.is(4, 'COUNT');
  if (!args.is(3, 'FULL') || (args.count > 4 && !hasCount)) return badSubcommand(args, 'XINFO');
  const most = hasCount ? args.integer(5) : LISTED_DEFAULT;
  return most === null ? NOT_AN_INTEGER_TEXT : most < 0 ? LISTED_DEFAULT : most;
}

const whole = onStream((report, args) => {
  const { stream, keys, out } = report;
  const { cells } = stream;
  const most = args.count === 3 ? null : readFull(args);
  if (typeof most === 'string') return out.error(most);
  // There is no radix tree. Some clients need these two fields, so they count blocks.
  const blocks = cells.count === 0 ? 0 : Math.ceil(cells.count / blockOf(cells));
  const idempotence = idempotenceOf(report);
  out.map((most === null ? 10 : 9) + Object.keys(idempotence).length);
  writeFields(out, {
    length: cells.count,
    'radix-tree-keys': blocks,
    'radix-tree-nodes': blocks + 1,
    'last-generated-id': formatId(lastIdOf(stream)),
    'max-deleted-entry-id': formatId(deletedIdOf(stream)),
    'entries-added': addedOf(stream),
    'recorded-first-entry-id': formatId(firstIdOf(stream)),
    ...idempotence,
  });
  if (most !== null) return writeEverything(report, most);
  writeFields(out, { groups: groupsOf(stream).count });
  for (const end of ['first-entry', 'last-entry']) {
    out.string(end);
    if (cells.seek(end === 'first-entry' ? 0 : cells.count - 1)) writeEntry(cells, keys, out);
    else out.null();
  }
});

const SHOWN = portion((args, count) => {
  const most = args.count === 3 ? 2 : readFull(args);
  return typeof most === 'string' ? 0 : atMost(count, most);
});
/** The intake does not know the number of groups or consumers. */
const SOME = portion((_, count) => Math.min(count, 100));

// biome-ignore format: a table
export const INFO_COMMANDS = commands('stream', SINCE.collections, [
  ['XINFO|STREAM key [FULL [COUNT count]]', -3, READS, AFTER_SUBCOMMAND, whole,
    'Describes a stream', { portion: SHOWN }],
  ['XINFO|GROUPS key', 3, READS, AFTER_SUBCOMMAND, groups,
    "Describes a stream's consumer groups and their lag", { portion: SOME }],
  ['XINFO|CONSUMERS key group', 4, READS, AFTER_SUBCOMMAND, consumers,
    'Describes the consumers of a consumer group', { portion: SOME }],
]);

// biome-ignore format: a table
export const IDLE_COMMANDS = commands('stream', SINCE.redis8, [
  ['XINFO|IDLE key group', 4, READS, AFTER_SUBCOMMAND, idle,
    'Returns the idle time of the entry that XREADGROUP CLAIM would take first', { portion: SOME, visitsPendingWith: ['IDLE'] }],
]);
