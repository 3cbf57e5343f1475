/** XREAD and XREADGROUP, which never wait in the store. No workload's reply comes near 15 MiB. */

import { SINCE } from '../../../../src/core/capabilities.ts';
import type { Draft } from '../draft.ts';
import { integerOf } from '../values.ts';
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
import {
  entryReply,
  firstOf,
  type Group,
  ID_MAX,
  idIn,
  idText,
  oneMore,
  type Pending,
  releasedOf,
  type Stream,
  streamAt,
} from './stream.ts';
import { groupAt, noteSeen, setPending } from './stream-groups.ts';

function checkTimeout(draft: Draft, word: string, name: string): void {
  if (draft.isInScript) fail(`${name} command is not allowed with BLOCK option from scripts`);
  const ms = integerOf(word) ?? fail('timeout is not an integer or out of range');
  if (ms < 0n) fail('timeout is negative');
  if (ms + BigInt(draft.clockMs) >= 2n ** 63n) fail('timeout is out of range');
}

function requestIn(draft: Draft, words: string[], name: 'XREAD' | 'XREADGROUP') {
  const request = { count: 0, idle: -1, reader: [] as string[], needsAck: true };
  for (let option = upper(words.shift()); option !== 'STREAMS'; option = upper(words.shift())) {
    if (option === 'CLAIM' && draft.level < SINCE.redis8) fail(SYNTAX);
    if (
      words.length < ({ CLAIM: 1, NOACK: 0, COUNT: 1, BLOCK: 1, GROUP: 2 }[option] ?? fail(SYNTAX))
    )
      fail(SYNTAX);
    if (option === 'COUNT') request.count = Math.max(0, Number(integer(words.shift()!)));
    else if (option === 'BLOCK') checkTimeout(draft, words.shift()!, name);
    else if (name === 'XREAD') {
      fail(`The ${option} option is only supported by XREADGROUP. You called XREAD instead.`);
    } else if (option === 'CLAIM') {
      request.idle = Number(
        integerOf(words.shift()!) ?? fail('min-idle-time is not an integer or out of range'),
      );
      if (request.idle < 0) fail('min-idle-time must be a positive integer');
    } else if (option === 'GROUP') request.reader = words.splice(0, 2);
    else request.needsAck = false;
  }
  if (words.length === 0) fail(SYNTAX);
  if (words.length % 2 === 1) {
    const id = name === 'XREAD' ? '$' : '>';
    fail(
      `Unbalanced '${name.toLowerCase()}' list of streams: for each stream key an ID or '${id}' must be specified.`,
    );
  }
  const half = words.length / 2;
  return {
    ...request,
    sources: words.slice(0, half).map((key, at) => [key, words[half + at]!] as const),
  };
}

const replyOf = (pairs: (readonly [string, Reply])[]): Reply =>
  pairs.length === 0 ? NULL_ARRAY : { resp2: pairs, resp3: { pairs } };

const xread: Run = (draft, ...words) => {
  const { sources, count } = requestIn(draft, words, 'XREAD');
  const found = sources.map(([key, word]) => {
    const entries = streamAt(draft, key)?.entries ?? [];
    if (word === '>') {
      fail(
        'The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
      );
    }
    if (word === '+' && draft.level >= SINCE.redis8)
      return [key, entries.slice(-1).map(entryReply)] as const;
    const after = word === '$' ? ID_MAX : idIn(word);
    return [
      key,
      firstOf(
        entries.filter(({ id }) => id > after),
        count,
      ).map(entryReply),
    ] as const;
  });
  return replyOf(found.filter(([, entries]) => entries.length > 0));
};

interface Reader {
  readonly draft: Draft;
  /** -1: no CLAIM. */
  readonly idle: number;
  readonly consumer: string;
  readonly time: number;
  readonly count: number;
  readonly needsAck: boolean;
}

/** The pending entries that still exist, in the order in which CLAIM takes them. */
export const claimable = (stream: Stream, group: Group): Pending[] =>
  releasedOf(group)
    .concat(
      group.pending
        .filter((it) => it.consumer !== null)
        .sort((left, right) => left.time - right.time),
    )
    .filter(({ id }) => stream.entry(id) !== undefined);

function claim(
  stream: Stream,
  group: Group,
  { draft, consumer, time, count, idle }: Reader,
): Reply[] {
  const idleOf = (it: Pending): number => Math.max(0, time - it.time);
  const taken =
    idle < 0
      ? []
      : firstOf(
          claimable(stream, group).filter((it) => idleOf(it) >= idle),
          count,
        );
  setPending(
    group,
    taken.map(({ id, deliveries }) => ({
      id,
      consumer,
      time,
      deliveries: oneMore(draft, deliveries),
    })),
  );
  noteSeen(group, consumer, time, taken.length > 0);
  return taken.map((it) => [idText(it.id), stream.entry(it.id)!.words, idleOf(it), it.deliveries]);
}

function readNew(
  stream: Stream,
  group: Group,
  { consumer, time, count, needsAck, idle }: Reader,
  room: number,
): Reply[] {
  const entries = firstOf(
    stream.entries.filter(({ id }) => id > group.last),
    count,
  ).slice(0, room);
  for (const { id } of entries) {
    const hasMissed = group.last < stream.first || stream.hasGapFrom(group.last);
    if (group.read !== null && !hasMissed) group.read = BigInt.asIntN(64, group.read + 1n);
    else if (stream.added !== 0n) group.read = stream.addedUpTo(id);
    group.last = id;
  }
  if (needsAck)
    setPending(
      group,
      entries.map(({ id }) => ({ id, consumer, time, deliveries: 1n })),
    );
  noteSeen(group, consumer, time, needsAck && entries.length > 0);
  return entries.map(({ id, words }) => [idText(id), words, ...(idle < 0 ? [] : [0, 0])]);
}

function readAgain(
  stream: Stream,
  group: Group,
  { draft, consumer, time, count }: Reader,
  after: bigint,
): Reply[] {
  const own = firstOf(
    group.pending.filter((it) => it.consumer === consumer && it.id > after),
    count,
  );
  const present = own.filter(({ id }) => stream.entry(id) !== undefined);
  setPending(
    group,
    present.map((it) => ({ ...it, time, deliveries: oneMore(draft, it.deliveries) })),
  );
  noteSeen(group, consumer, time, false);
  return own.map(({ id }) => [idText(id), stream.entry(id)?.words ?? NULL_ARRAY]);
}

const xreadgroup: Run = (draft, ...words) => {
  const {
    sources,
    reader: [name, consumer],
    ...options
  } = requestIn(draft, words, 'XREADGROUP');
  if (name === undefined) fail('Missing GROUP option for XREADGROUP');
  const starts = sources.map(([key, word]) => {
    groupAt(draft, key, name, ' in XREADGROUP with GROUP option');
    if (word !== '$' && (word !== '+' || draft.level < SINCE.redis8))
      return word === '>' ? ID_MAX : idIn(word);
    return fail(
      `The ${word} ID is meaningless in the context of XREADGROUP: you want to read the history of this ` +
        `consumer by specifying a proper ID, or use the > ID to get new messages. The ${word} ID would just ` +
        'return an empty result set.',
    );
  });
  const reader = { ...options, draft, consumer: consumer!, time: draft.clockMs };
  const spareBytes = draft.spareBytes - sources.length * (84 + 2 * consumer!.length);
  const isLimited = draft.level >= SINCE.shorterReplies && options.needsAck;
  let room = isLimited ? Math.max(1, Math.floor(spareBytes / 118)) : Number.POSITIVE_INFINITY;
  const found = sources.map(([key], at) => {
    const [stream, group] = groupAt(draft, key, name);
    const after = starts[at]!;
    const claimed = after === ID_MAX ? claim(stream, group, reader) : [];
    const wanted = reader.count === 0 ? room : Math.min(room, reader.count - claimed.length);
    const entries =
      after === ID_MAX
        ? readNew(stream, group, reader, wanted)
        : readAgain(stream, group, reader, after);
    if (after === ID_MAX) room -= entries.length;
    draft.rewrite(key, stream);
    const all = [...claimed, ...entries];
    return [key, after === ID_MAX && all.length === 0 ? null : all] as const;
  });
  return replyOf(found.filter(([, entries]) => entries !== null));
};

export const STREAM_READ_ROWS: Rows = {
  XREAD: [-4, 'read', xread],
  XREADGROUP: [-7, 'free', xreadgroup],
};
