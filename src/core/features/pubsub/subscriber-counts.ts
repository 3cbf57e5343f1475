/**
 * The numbers of subscribers that a request brings for its scripts. Subscribers are not replicated, so the
 * client's node counts them, and every replica reads the same numbers from the log. They are the key of a
 * condition of the kind SUBSCRIBERS. A request without one has found no subscriber.
 *
 *   head  u8 1 if it lists every channel and pattern, otherwise 0
 *   row   u8 kind · u32 count · u16 bytes · name                     big-endian
 */
import { getU32BE, putU32BE } from '../../../base/bytes.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';

/** MATCHES is only in a partial list: the subscribers of all patterns that match this channel. */
export const COUNTED = { CHANNEL: 0, PATTERN: 1, SHARD: 2, MATCHES: 3 } as const;
export const ROW_HEAD_BYTES = 7;

export const UNCOUNTED =
  'ERR There are too many channels to count them all for a script. Pass the channel as an argument, or send this command outside the script';

export class SubscriberCounts {
  readonly isComplete: boolean;
  /** For each kind of COUNTED: the counts by name. A partial list also has those that are 0. */
  readonly byKind: readonly Map<string, number>[] = Object.values(COUNTED).map(() => new Map());

  constructor(isComplete: boolean) {
    this.isComplete = isComplete;
  }

  /** Null: the list is partial, and lacks the name. */
  countOf(kind: number, name: string): number | null {
    return this.byKind[kind]!.get(name) ?? (this.isComplete ? 0 : null);
  }

  encode(): Uint8Array {
    const rows = this.byKind.flatMap((counts, kind) =>
      Array.from(counts, ([name, count]) => ({ kind, name, count })),
    );
    const size = rows.reduce((sum, { name }) => sum + ROW_HEAD_BYTES + name.length, 1);
    const bytes = new Uint8Array(size);
    bytes[0] = Number(this.isComplete);
    let at = 1;
    for (const { kind, name, count } of rows) {
      bytes[at] = kind;
      putU32BE(bytes, at + 1, count);
      bytes.set([name.length >>> 8, name.length & 0xff], at + 5);
      bytes.set(latin1Bytes(name), at + ROW_HEAD_BYTES);
      at += ROW_HEAD_BYTES + name.length;
    }
    return bytes;
  }
}

/** It ignores a row of an unknown kind, and one that is cut off. */
export function decodeCounts(bytes: Uint8Array): SubscriberCounts {
  const counts = new SubscriberCounts(bytes[0] === 1);
  for (let at = 1; at + ROW_HEAD_BYTES <= bytes.length;) {
    const end = at + ROW_HEAD_BYTES + 256 * bytes[at + 5]! + bytes[at + 6]!;
    if (end > bytes.length) break;
    const name = latin1(bytes.subarray(at + ROW_HEAD_BYTES, end));
    counts.byKind[bytes[at]!]?.set(name, getU32BE(bytes, at + 1));
    at = end;
  }
  return counts;
}
