/** XINFO and XPENDING. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import {
  fail,
  integer,
  NULL_ARRAY,
  type Reply,
  type Rows,
  type Run,
  SYNTAX,
  upper,
} from './row.ts';
import { compareTexts } from './scores.ts';
import {
  endIn,
  entryReply,
  firstOf,
  type Group,
  idText,
  releasedOf,
  type Stream,
  startIn,
  streamAt,
} from './stream.ts';
import { failSubcommand, groupAt, groupIn } from './stream-groups.ts';
import { liveMessages } from './stream-producers.ts';
import { claimable } from './stream-reads.ts';

const mapOf = (fields: Readonly<Record<string, Reply>>): Reply => ({
  pairs: Object.entries(fields),
});

const byName = <Item>(items: ReadonlyMap<string, Item>): [string, Item][] =>
  [...items].sort(([left], [right]) => compareTexts(left, right));

const ownedBy = ({ pending }: Group, name: string) =>
  pending.filter(({ consumer }) => consumer === name);

function positionOf(stream: Stream, { last, read }: Group) {
  const known = read === null || stream.hasGapFrom(last) ? stream.addedUpTo(last) : read;
  const { added, entries, first, deleted } = stream;
  const isAllAhead = entries.length === 0 || (last < first && deleted < first);
  const counted = known === null ? null : BigInt.asIntN(64, added - known);
  const lag = added === 0n ? 0n : isAllAhead ? entries.length : counted;
  return { 'last-delivered-id': idText(last), 'entries-read': read, lag };
}

const groups: Run = (draft, key) => {
  const stream = streamAt(draft, key) ?? fail('no such key');
  return byName(stream.groups).map(([name, group]) =>
    mapOf({
      name,
      consumers: group.consumers.size,
      pending: group.pending.length,
      ...positionOf(stream, group),
    }),
  );
};

const consumers: Run = (draft, key, groupName) => {
  const group = groupIn(streamAt(draft, key) ?? fail('no such key'), key, groupName);
  const since = (time: number): number => (time < 0 ? time : Math.max(0, draft.clockMs - time));
  return byName(group.consumers).map(([name, { seen, active }]) =>
    mapOf({
      name,
      pending: ownedBy(group, name).length,
      idle: since(seen),
      inactive: since(active),
    }),
  );
};

const wholeGroups = (stream: Stream, count: number): Reply =>
  byName(stream.groups).map(([name, group]) =>
    mapOf({
      name,
      ...positionOf(stream, group),
      'pel-count': group.pending.length,
      ...(releasedOf(group).length > 0 ? { 'nacked-count': releasedOf(group).length } : {}),
      pending: firstOf(group.pending, count).map((it) => [
        idText(it.id),
        it.consumer ?? '',
        it.time,
        it.deliveries,
      ]),
      consumers: byName(group.consumers).map(([consumer, { seen, active }]) =>
        mapOf({
          name: consumer,
          'seen-time': seen,
          'active-time': active,
          'pel-count': ownedBy(group, consumer).length,
          pending: firstOf(ownedBy(group, consumer), count).map((it) => [
            idText(it.id),
            it.time,
            it.deliveries,
          ]),
        }),
      ),
    }),
  );

function memoryFields(stream: Stream, now: number): Record<string, Reply> {
  if (stream.memory === null) return {};
  const live = liveMessages(stream, now);
  return {
    'idmp-duration': stream.memory.seconds,
    'idmp-maxsize': stream.memory.size,
    'pids-tracked': new Set(live.map((it) => it.producer)).size,
    'iids-tracked': live.length,
    'iids-added': stream.memory.added,
    'iids-duplicates': stream.memory.duplicates,
  };
}

const idle: Run = (draft, key, name) => {
  const stream = streamAt(draft, key) ?? fail('no such key');
  const [first] = claimable(stream, groupIn(stream, key, name));
  return first === undefined ? null : Math.max(0, draft.clockMs - first.time);
};

const whole: Run = (draft, key, ...rest) => {
  const stream = streamAt(draft, key) ?? fail('no such key');
  const { entries } = stream;
  const blocks = Math.ceil(entries.length / stream.block);
  const head = {
    length: entries.length,
    'radix-tree-keys': blocks,
    'radix-tree-nodes': blocks + 1,
    'last-generated-id': idText(stream.last),
    'max-deleted-entry-id': idText(stream.deleted),
    'entries-added': stream.added,
    'recorded-first-entry-id': idText(stream.first),
    ...memoryFields(stream, draft.clockMs),
  };
  if (rest.length === 0) {
    const [first, last] = [entries[0], entries.at(-1)].map((it) => (it ? entryReply(it) : null));
    return mapOf({
      ...head,
      groups: stream.groups.size,
      'first-entry': first!,
      'last-entry': last!,
    });
  }
  if (!/^FULL( COUNT [^ ]*)?$/.test(upper(rest.join(' ')))) failSubcommand('XINFO', 'STREAM');
  const given = Number(integer(rest[2] ?? '10'));
  const count = given < 0 ? 10 : given;
  return mapOf({
    ...head,
    entries: firstOf(entries, count).map(entryReply),
    groups: wholeGroups(stream, count),
  });
};

function summaryOf(group: Group): Reply {
  const { pending } = group;
  if (pending.length === 0) return [0, null, null, NULL_ARRAY];
  const counts = byName(group.consumers).map(([name]) => [name, `${ownedBy(group, name).length}`]);
  const ends = [pending[0]!, pending.at(-1)!].map(({ id }) => idText(id));
  return [pending.length, ...ends, counts.filter(([, count]) => count !== '0')];
}

const xpending: Run = (draft, key, name, ...rest) => {
  if (rest.length === 0) return summaryOf(groupAt(draft, key, name)[1]);
  if (rest.length < 3 || rest.length > 6) fail(SYNTAX);
  const least = upper(rest[0]) === 'IDLE' ? integer(rest.splice(0, 2)[1]!) : 0n;
  const count = Math.max(0, Number(integer(rest[2] ?? fail(SYNTAX))));
  const [start, end, owner] = [startIn(rest[0]!), endIn(rest[1]!), rest[3]];
  const now = draft.clockMs;
  return groupAt(draft, key, name)[1]
    .pending.filter(
      ({ id, consumer }) => id >= start && id <= end && consumer === (owner ?? consumer),
    )
    .filter(({ time, consumer }) => consumer === null || least === 0n || now - time >= least)
    .slice(0, count)
    .map((it) => [
      idText(it.id),
      it.consumer ?? '',
      it.consumer === null ? -1 : Math.max(0, now - it.time),
      it.deliveries,
    ]);
};

export const STREAM_INFO_ROWS: Rows = {
  'XINFO STREAM': [-3, 'read', whole],
  'XINFO GROUPS': [3, 'read', groups],
  'XINFO CONSUMERS': [4, 'read', consumers],
  'XINFO IDLE': [4, 'read', idle, SINCE.redis8],
  XPENDING: [-3, 'read', xpending],
};
