/**
 * What a stream remembers for idempotent XADD: the entry that each recent message of a producer became.
 *
 * The cells lie in the sequence `owned` under the group 0, which no group has (groups.ts). So a stream
 * that never uses them pays nothing. A producer is a u16 length and its name. Big-endian.
 *
 *   0 settings   → u32 seconds · u32 messages for each producer · i64 added · i64 duplicates
 *   1 by name    producer · message → id
 *   2 by age     producer · id · message → nothing
 *   3 latest     the producer's greatest id · producer → nothing
 *
 * A message expires by the time in its entry's id, and is ignored from then on. It is removed when
 * newer ones of its producer displace it, or when a later XADD finds that all of them have expired.
 */
import { concatBytes, getU16BE } from '../../../base/bytes.ts';
import {
  type Cells,
  type Collection,
  EMPTY,
  type Ranks,
  type Span,
  spanOf,
  viewOf,
} from '../../commands/collection.ts';
import { DEFAULT_WINDOW, type Produced, type Window } from '../../rdb/parts.ts';
import { getId, ID_BYTES, type Id, idIn } from './ids.ts';
import { entryKey } from './stream.ts';

const KIND = { SETTINGS: 0, BY_NAME: 1, BY_AGE: 2, LATEST: 3 } as const;
const HEAD_BYTES = 7;
const SETTINGS_BYTES = 24;
/** An XADD adds at most one producer, so removing a few keeps up. */
const SWEPT_MAX = 4;
/** With more producers than this, the count of messages includes the expired ones. */
const COUNTED_MAX = 256;

export type Message = Pick<Produced, 'producer' | 'message'>;
export type Settings = Omit<Window, 'kind'>;

const keyOf = (kind: number, ...parts: Uint8Array[]): Span =>
  spanOf(concatBytes([Uint8Array.of(0, 0, 0, 0, 0, 0, kind), ...parts]));
const sized = (name: Uint8Array): Uint8Array =>
  concatBytes([Uint8Array.of(name.length >>> 8, name.length), name]);
const bytesOf = (id: Id): Uint8Array => entryKey(id).source;

/** The message in the key of a cell "by name". Null: it is another cell of the sequence. */
export function messageIn(key: Uint8Array): Message | null {
  if (!keyOf(KIND.BY_NAME).source.every((byte, at) => key[at] === byte)) return null;
  const end = HEAD_BYTES + 2 + getU16BE(key, HEAD_BYTES);
  return { producer: key.subarray(HEAD_BYTES + 2, end), message: key.subarray(end) };
}

export class Producers {
  readonly cells: Cells;
  /** False: the stream has never had a message or a setting. */
  readonly isUsed: boolean;
  settings: Settings = DEFAULT_WINDOW;

  constructor(stream: Collection) {
    this.cells = stream.sequences[4]!;
    this.isUsed = this.cells.find(keyOf(KIND.SETTINGS));
    if (!this.isUsed) return;
    const { source, at } = this.cells.value;
    const view = new DataView(source.buffer, source.byteOffset + at);
    this.settings = {
      seconds: view.getUint32(0),
      size: view.getUint32(4),
      added: view.getBigInt64(8),
      duplicates: view.getBigInt64(16),
    };
  }

  save(changed: Partial<Settings>): void {
    this.settings = { ...this.settings, ...changed };
    const view = new DataView(new ArrayBuffer(SETTINGS_BYTES));
    view.setUint32(0, this.settings.seconds);
    view.setUint32(4, this.settings.size);
    view.setBigInt64(8, this.settings.added);
    view.setBigInt64(16, this.settings.duplicates);
    this.cells.put(keyOf(KIND.SETTINGS), spanOf(new Uint8Array(view.buffer)));
  }

  /** The id of the message's entry, even if it has expired. 0: it is not stored. */
  storedId({ producer, message }: Message): Id {
    const { cells } = this;
    return cells.find(keyOf(KIND.BY_NAME, sized(producer), message)) ? idIn(cells.value) : 0n;
  }

  /** 0: the message is unknown, or has expired. */
  liveId(message: Message, nowMs: number): Id {
    const id = this.storedId(message);
    return id < this.#oldest(nowMs) ? 0n : id;
  }

  /** Stores a message, and nothing else. The id 0 removes it. */
  set(named: Message, id: Id): void {
    const { cells } = this;
    const [producer, { message }] = [sized(named.producer), named];
    const [old, before] = [this.storedId(named), this.#latestOf(producer)];
    if (old !== 0n) {
      this.#remove(keyOf(KIND.BY_NAME, producer, message));
      this.#remove(keyOf(KIND.BY_AGE, producer, bytesOf(old), message));
    }
    if (id !== 0n) {
      cells.add(keyOf(KIND.BY_NAME, producer, message), entryKey(id));
      cells.add(keyOf(KIND.BY_AGE, producer, bytesOf(id), message), EMPTY);
    }
    const after = id >= before ? id : old === before ? this.#latestOf(producer) : before;
    if (after === before) return;
    if (before !== 0n) this.#remove(keyOf(KIND.LATEST, bytesOf(before), producer));
    if (after !== 0n) cells.add(keyOf(KIND.LATEST, bytesOf(after), producer), EMPTY);
  }

  /** Stores and counts a new message, and makes room for it. */
  add(message: Message, id: Id, nowMs: number): void {
    this.#sweep(nowMs);
    this.set(message, id);
    const { from, to } = this.ranksOf(message.producer);
    if (to - from > this.settings.size) this.set(this.messageAt(from), 0n);
    this.save({ added: this.settings.added + 1n });
  }

  clear(): void {
    this.cells.removeRange(this.namedRanks().from, this.producerRanks().to);
  }

  /** How many producers and messages have not expired. */
  countLive(nowMs: number): { producers: number; messages: number } {
    const oldest = bytesOf(this.#oldest(nowMs));
    const from = this.cells.seekFrom(keyOf(KIND.LATEST, oldest));
    const producers = this.producerRanks().to - from;
    const stored = this.namedRanks();
    if (producers > COUNTED_MAX) return { producers, messages: stored.to - stored.from };
    let messages = 0;
    for (let rank = from; rank < from + producers; rank++) {
      const name = this.producerAt(rank);
      messages +=
        this.ranksOf(name).to - this.cells.seekFrom(keyOf(KIND.BY_AGE, sized(name), oldest));
    }
    return { producers, messages };
  }

  /** The cells for `messageIn`. */
  namedRanks(): Ranks {
    return this.#ranksUnder(keyOf(KIND.BY_NAME));
  }

  /** The cells for `producerAt`, the longest silent first. */
  producerRanks(): Ranks {
    return this.#ranksUnder(keyOf(KIND.LATEST));
  }

  /** The cells for `messageAt`, the oldest first. Without a name they are those of all producers. */
  ranksOf(name: Uint8Array | null): Ranks {
    return this.#ranksUnder(name === null ? keyOf(KIND.BY_AGE) : keyOf(KIND.BY_AGE, sized(name)));
  }

  producerAt(rank: number): Uint8Array {
    return this.#copyOfKey(rank).subarray(ID_BYTES + 2);
  }

  messageAt(rank: number): Omit<Produced, 'kind'> {
    const key = this.#copyOfKey(rank);
    const end = 2 + getU16BE(key, 0);
    return {
      producer: key.subarray(2, end),
      id: getId(key, end),
      message: key.subarray(end + ID_BYTES),
    };
  }

  #copyOfKey(rank: number): Uint8Array {
    this.cells.seek(rank);
    return new Uint8Array(viewOf(this.cells.key).subarray(HEAD_BYTES));
  }

  /** The lowest id that has not expired. */
  #oldest(nowMs: number): Id {
    return BigInt(Math.max(0, Math.floor(nowMs) - 1000 * this.settings.seconds + 1)) << 64n;
  }

  #latestOf(producer: Uint8Array): Id {
    const { from, to } = this.#ranksUnder(keyOf(KIND.BY_AGE, producer));
    return from < to ? this.messageAt(to - 1).id : 0n;
  }

  #sweep(nowMs: number): void {
    const { cells } = this;
    for (let left = SWEPT_MAX; left > 0; left--) {
      const rank = cells.seekFrom(keyOf(KIND.LATEST));
      if (rank === cells.seekFrom(keyOf(KIND.LATEST, bytesOf(this.#oldest(nowMs))))) return;
      const producer = sized(this.producerAt(rank));
      cells.remove();
      for (const kind of [KIND.BY_NAME, KIND.BY_AGE]) {
        const { from, to } = this.#ranksUnder(keyOf(kind, producer));
        cells.removeRange(from, to);
      }
    }
  }

  /** The cells whose keys start with `prefix`. */
  #ranksUnder(prefix: Span): Ranks {
    const above = prefix.source.slice(0, prefix.source.findLastIndex((byte) => byte < 0xff) + 1);
    above[above.length - 1]!++;
    return { from: this.cells.seekFrom(prefix), to: this.cells.seekFrom(spanOf(above)) };
  }

  #remove(key: Span): void {
    this.cells.find(key);
    this.cells.remove();
  }
}
