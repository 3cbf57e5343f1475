/** Draws a value for RESTORE. Its words pass none of the checks that the words of a command do. */
import { payloadOf } from '../../../sim/check/reference/payloads.ts';
import type { Stream } from '../../../sim/world/streams.ts';
import { ID_MAX } from '../../../src/core/features/streams/ids.ts';
import { TIME_MS_MAX, WINDOW_MAX } from '../../../src/core/rdb/parts.ts';
import type { Counted, Value, WholeGroup } from '../../../src/core/rdb/writer.ts';
import { TX_BYTES_MAX } from '../../../src/core/transaction.ts';
import { drawCount, drawHugeCount, drawSize } from './edges.ts';
import { bytesOf, type Piece, textOfPiece, wordOf } from './shapes.ts';

const KINDS = [
  'string',
  'list',
  'set',
  'zset',
  'hash',
  'expiring hash',
  'stream of entries',
  'stream of fields',
  'stream of groups',
  'stream of consumers',
  'stream of pending entries',
  'stream of released entries',
  'stream of producers',
  'stream of messages',
] as const;

interface Contents {
  readonly kind: (typeof KINDS)[number];
  readonly count: number;
  readonly name: Piece;
  readonly value: Piece;
  /** Ids, times, scores and counters have their highest values. */
  readonly isExtreme: boolean;
}

export function drawPayload(
  stream: Stream,
  isHuge: boolean,
): { text: string; encode: () => Uint8Array } {
  const size = (): number | null => (isHuge || stream.permille(400) ? null : drawSize(stream));
  const name = { text: '1', bytes: size(), isNumbered: true };
  const value = { text: '1', bytes: stream.permille(300) ? name.bytes : size(), isNumbered: false };
  const count = isHuge
    ? drawHugeCount(stream)
    : drawCount(stream, bytesOf([name, value]), TX_BYTES_MAX);
  const [kind, isExtreme] = [stream.pick(KINDS), stream.permille(300)];
  const text = `${kind}, (${textOfPiece(name)} ${textOfPiece(value)})×${count}${isExtreme ? ', with the highest numbers' : ''}`;
  return { text, encode: () => payloadOf(valueFor({ kind, count, name, value, isExtreme })) };
}

function counted<Item>(count: number, itemOf: (number: number) => Item): Counted<Item> {
  return { count, items: Array.from({ length: count }, (_, number) => itemOf(number)) };
}

function valueFor(contents: Contents): Value {
  const { kind, count, name, isExtreme } = contents;
  const value = wordOf(contents.value, 0);
  switch (kind) {
    case 'string':
      return { type: kind, value };
    case 'list':
    case 'set':
      return { type: kind, ...counted(count, (n) => wordOf(name, n)) };
    case 'zset':
      return {
        type: kind,
        ...counted(count, (n) => ({ member: wordOf(name, n), score: isExtreme ? Infinity : n })),
      };
    case 'hash':
    case 'expiring hash': {
      const hasTimes = kind !== 'hash';
      const timeOf = (n: number) => (hasTimes ? (isExtreme ? TIME_MS_MAX : 4e12) - n : null);
      return {
        type: 'hash',
        hasTimes,
        ...counted(count, (n) => ({ name: wordOf(name, n), value, expiresAtMs: timeOf(n) })),
      };
    }
    default:
      return streamFor(contents, value);
  }
}

function streamFor({ kind, count, name, isExtreme }: Contents, value: Uint8Array): Value {
  const many = (part: string): number => (kind === `stream of ${part}` ? count : 1);
  const lastId = isExtreme ? ID_MAX : BigInt(count);
  const idOf = (n: number): bigint => lastId - BigInt(count - 1 - n);
  const [timeMs, counter] = isExtreme ? [TIME_MS_MAX, 2n ** 63n - 1n] : [1, BigInt(count)];
  const isInEntries = kind === 'stream of entries' || kind === 'stream of fields';
  const short = Uint8Array.of(0x31);
  const words = isInEntries
    ? Array.from({ length: many('fields') }, (_, n) => [wordOf(name, n), value]).flat()
    : [short, short];
  const released = kind === 'stream of released entries' ? count : 0;
  const pending = released || many('pending entries');
  const producers = counted(many('producers'), (number) => ({
    name: wordOf(name, number),
    ...counted(many('messages'), (n) => ({ message: wordOf(name, n), id: idOf(n) })),
  }));
  const idempotence = { ...WINDOW_MAX, added: counter, duplicates: counter, producers };
  const groupOf = (number: number): WholeGroup => ({
    name: isInEntries ? short : kind === 'stream of groups' ? wordOf(name, number) : value,
    lastId,
    entriesRead: counter,
    pending: counted(pending, (n) => ({
      id: idOf(n),
      timeMs,
      deliveries: counter,
    })),
    consumers: counted(many('consumers'), (n) => ({
      name: isInEntries ? short : wordOf(name, n),
      seenMs: timeMs,
      activeMs: timeMs,
      owned: counted(n === 0 ? pending - released : 0, idOf),
    })),
    released: counted(released, idOf),
  });
  return {
    type: 'stream',
    entries: counted(many('entries'), (n) => ({ id: idOf(n), words })),
    entryBytes: many('entries') * words.reduce((sum, { length }) => sum + length, 0),
    groups: counted(many('groups'), groupOf),
    firstId: idOf(0),
    lastId,
    // A restore corrects a counter that contradicts the pending entries.
    deletedId: pending > 1 ? lastId : 0n,
    added: counter,
    ...(/released|producers|messages/.test(kind) ? { idempotence } : {}),
  };
}
