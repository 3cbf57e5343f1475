/** Idempotent XADD. It shares XXH3 with the real store, whose own test compares it with the C library. */

import { xxh128 } from '../../../../src/base/hashing/xxh3.ts';
import { SINCE } from '../../../../src/core/capabilities.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { bigEndian } from '../values.ts';
import { follows } from './follow.ts';
import { fail, integer, OK, type Rows, type Run, SYNTAX, upper } from './row.ts';
import { compareTexts } from './scores.ts';
import { idIn, type Memory, type Message, PART, type Stream, streamAt } from './stream.ts';

export const memoryOf = ({ memory }: Stream): Memory =>
  memory ?? { seconds: 100, size: 100, added: 0n, duplicates: 0n, messages: [] };

export function change(stream: Stream, changed: Partial<Memory>): void {
  stream.memory = { ...memoryOf(stream), ...changed };
}

export function liveMessages(stream: Stream, now: number): Message[] {
  const { messages, seconds } = memoryOf(stream);
  return messages.filter(({ id }) => id / PART > now - 1000 * seconds);
}

export const liveId = (draft: Draft, stream: Stream, producer: string, name: string) =>
  liveMessages(stream, draft.clockMs).find((it) => it.producer === producer && it.name === name)
    ?.id;

/** The messages of each producer. The longest silent one comes first. */
export const byProducer = (stream: Stream): [string, Message[]][] =>
  [...new Set(memoryOf(stream).messages.map((it) => it.producer))]
    .map((name): [string, Message[]] => [
      name,
      memoryOf(stream).messages.filter((it) => it.producer === name),
    ])
    .sort(
      ([one, left], [other, right]) =>
        Number(left.at(-1)!.id - right.at(-1)!.id) ||
        one.length - other.length ||
        compareTexts(one, other),
    );

export function setMessage(stream: Stream, message: Message): void {
  const messages = memoryOf(stream)
    .messages.filter((it) => it.producer !== message.producer || it.name !== message.name)
    .concat(message.id === 0n ? [] : message)
    .sort((left, right) => Number(left.id - right.id) || compareTexts(left.name, right.name));
  change(stream, { messages });
}

export function remember(draft: Draft, stream: Stream, message: Message): void {
  const live = liveMessages(stream, draft.clockMs);
  const silent = byProducer(stream).filter(([, own]) => !live.includes(own.at(-1)!));
  for (const old of silent.slice(0, 4).flatMap(([, own]) => own))
    setMessage(stream, { ...old, id: 0n });
  setMessage(stream, message);
  const { messages, size, added } = memoryOf(stream);
  const own = messages.filter((it) => it.producer === message.producer);
  if (own.length > size) setMessage(stream, { ...own[0]!, id: 0n });
  change(stream, { added: BigInt.asIntN(64, added + 1n) });
}

const littleEndian = (value: number | bigint): string =>
  [...bigEndian(value, 8)].reverse().join('');

/** The name that IDMPAUTO gives a message. */
export function nameOfFields(words: readonly string[]): string {
  const hashes = words
    .filter((_, at) => at % 2 === 0)
    .map((field, at) => xxh128(bytesOf(field + littleEndian(field.length) + words[2 * at + 1])));
  const half = (own: number): string => {
    const other = hashes.reduce((all, it) => all ^ it[1 - own]!, 0n);
    return littleEndian(
      hashes.reduce((all, it) => all + it[own]!, 0n) ^ ((other << 1n) | (other >> 63n)),
    );
  };
  return half(0) + half(1);
}

function settingIn(option: string, word: string): number {
  const [most, unit] = option === 'IDMP-DURATION' ? [86_400, 'seconds'] : [10_000, 'entries'];
  const value = Number(integer(word));
  return value < 1 || value > most
    ? fail(`${option} must be between 1 and ${most} ${unit}`)
    : value;
}

const xcfgset: Run = (draft, key, ...words) => {
  const stream = streamAt(draft, key) ?? fail('no such key');
  if (words.length === 0) fail('At least one parameter must be specified');
  const given = new Map<string, number>();
  while (words.length > 0) {
    const [option, word] = [upper(words.shift()), words.shift() ?? fail(SYNTAX)];
    if (!/^IDMP-(DURATION|MAXSIZE)$/.test(option)) fail(SYNTAX);
    if (given.has(option)) fail(`${option} specified multiple times`);
    given.set(option, settingIn(option, word));
  }
  const old = memoryOf(stream);
  const [seconds, size] = [
    given.get('IDMP-DURATION') ?? old.seconds,
    given.get('IDMP-MAXSIZE') ?? old.size,
  ];
  if (seconds === old.seconds && size === old.size) return OK;
  change(stream, { seconds, size, messages: [] });
  draft.rewrite(key, stream);
  return OK;
};

const xidmprecord: Run = (draft, key, producer, name, word) => {
  const id = idIn(word);
  if (producer === '' || name === '')
    fail(`${producer === '' ? 'producer' : 'idempotent'} ID must be non-empty`);
  const stream = streamAt(draft, key) ?? fail('no such key');
  if (stream.entry(id) === undefined) fail('No such message in stream');
  const known = liveId(draft, stream, producer, name);
  if (known === id) return OK;
  if (known && !follows(draft))
    fail('IID already exists for this producer with a different stream ID');
  remember(draft, stream, { producer, name, id });
  draft.rewrite(key, stream);
  return OK;
};

const xidmprestore: Run = (draft, key, seconds, size, added, duplicates, ...words) => {
  const stream = streamAt(draft, key) ?? fail('no such key');
  change(stream, {
    seconds: settingIn('IDMP-DURATION', seconds),
    size: settingIn('IDMP-MAXSIZE', size),
  });
  change(stream, { added: integer(added), duplicates: integer(duplicates) });
  while (words.length > 0) {
    const [producer, name, id] = words.splice(0, 3);
    if (!producer || !name || id === undefined) fail(SYNTAX);
    setMessage(stream, { producer, name, id: idIn(id) });
  }
  draft.rewrite(key, stream);
  return OK;
};

export const STREAM_PRODUCER_ROWS: Rows = {
  XCFGSET: [-2, 'free', xcfgset, SINCE.redis8],
  XIDMPRECORD: [5, 'write', xidmprecord, SINCE.redis8],
  XIDMPRESTORE: [-6, 'write', xidmprestore, SINCE.redis8],
};
