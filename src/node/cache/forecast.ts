/**
 * Foresees what an entry adds to a group that is near its quota, so that overwrites evict nothing.
 *
 * 1. A write that replaces a value adds only what exceeds the key's size. That is the stored size,
 *    or the largest that a write in flight gives it.
 * 2. A field of a hash is compared only with the writes in flight.
 * 3. Reads, messages and removals add nothing. Any other write may add all that it holds: it is better
 *    to evict too much than to refuse a job. requests/guesses.ts bounds how much that is.
 *
 * Keys are told apart by their ids. The reserve below the quota absorbs a collision.
 */
import type { CommandView } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { type Command, someKey } from '../../core/commands/row.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../../core/engine/table/record.ts';
import { shardOf } from '../../core/engine/table/shard.ts';
import { logicalBytesOf } from '../../core/engine/table/table.ts';
import { idOf } from '../../core/features/eviction/public.ts';
import { isWriting, TX } from '../../core/transaction.ts';
import type { TxReader } from '../../core/transaction-reader.ts';
import { KEY_OVERHEAD_BYTES, OPERATION, VALUE_BYTES_MAX } from '../../core/types.ts';
import { mayGrow } from '../requests/guesses.ts';
import type { RequestVisitor, Summary } from '../requests/summary.ts';

/** The forecast tracks this many sizes in flight. Further keys are compared only with their stored size. */
const SIZES_MAX = 64 * 1024;

export class Forecast implements RequestVisitor {
  /** The sizes that writes in flight give to keys and fields, by id. */
  readonly #sizes = new Map<number, number>();
  readonly #store: StoreState;
  /** The ids of the victims in flight. */
  readonly #chosen: ReadonlySet<number>;
  readonly #record = newRecordView();
  /** This field and those below describe the entry that is being read. */
  #bytes = 0;
  #written: number[] = [];
  #database = 0;
  #valueAfterKey = 1;

  constructor(store: StoreState, chosen: ReadonlySet<number>) {
    this.#store = store;
    this.#chosen = chosen;
  }

  /** Returns the bytes that the entry may add. Pass `written` to `forget` once the entry is applied. */
  read(summary: Summary, entry: Uint8Array): { bytes: number; written: readonly number[] } {
    this.#bytes = 0;
    this.#written = [];
    summary.visit(entry, this);
    return { bytes: this.#bytes, written: this.#written };
  }

  forget(written: readonly number[]): void {
    for (const id of written) this.#sizes.delete(id);
  }

  /**
   * Whether a write in flight replaces the key. Evicting it then frees nothing, because the write
   * counts on its space.
   */
  isWritten(id: number): boolean {
    return this.#sizes.has(id);
  }

  plain(source: Uint8Array, head: CommandView): void {
    const { operation, database, keyAt, keyBytes, valueBytes, size } = head;
    this.#database = database;
    if (operation === OPERATION.PUT || operation === OPERATION.COMPARE_AND_SWAP) {
      this.#replace(source, keyAt, keyBytes, valueBytes);
    } else if (operation !== OPERATION.DELETE) this.#bytes += size + KEY_OVERHEAD_BYTES;
  }

  step(step: TxReader, database: number): void {
    const { operation, bytes, keyAt, keyBytes, valueBytes } = step;
    this.#database = database;
    if (operation === TX.SET) this.#replace(bytes, keyAt, keyBytes, valueBytes);
    else if (isWriting(operation) && operation !== TX.DELETE && operation !== TX.EXPIRE) {
      const padding = operation === TX.SET_RANGE ? Math.min(step.number, VALUE_BYTES_MAX) : 0;
      this.#bytes += keyBytes + valueBytes + padding + KEY_OVERHEAD_BYTES;
    }
  }

  words(command: Command, args: Arguments, database: number): void {
    if (!mayGrow(command)) return;
    this.#database = database;
    if (command.replaces === null) {
      this.#bytes += KEY_OVERHEAD_BYTES * (1 + (args.count >>> 1));
      for (let word = 1; word < args.count; word++) this.#bytes += args.bytes[word]!;
    } else if (command.replaces === 'fields') this.#replaceFields(args);
    else {
      this.#valueAfterKey = command.replaces === 'values' ? 1 : 2;
      someKey(command, args, this.#replaceWord);
    }
  }

  readonly #replaceWord = ({ source, at, bytes, count }: Arguments, word: number): boolean => {
    const value = word + this.#valueAfterKey;
    if (value < count) this.#replace(source, at[word]!, bytes[word]!, bytes[value]!);
    return false;
  };

  #replace(source: Uint8Array, keyAt: number, keyBytes: number, valueBytes: number): void {
    const hash = this.#hashOf(source, keyAt, keyBytes);
    const id = idOf(this.#database, hash);
    const storedBytes = this.#chosen.has(id) ? 0 : this.#storedBytes(hash);
    this.#grow(id, storedBytes, keyBytes + valueBytes + KEY_OVERHEAD_BYTES);
  }

  #replaceFields({ source, at, bytes, count }: Arguments): void {
    const key = idOf(this.#database, this.#hashOf(source, at[1]!, bytes[1]!));
    // The key may be new. Its id stands for a whole value, so its name is counted under `~key`.
    this.#grow(~key, 0, bytes[1]! + KEY_OVERHEAD_BYTES);
    for (let word = 2; word + 1 < count; word += 2) {
      const id = idOf(key, this.#hashOf(source, at[word]!, bytes[word]!));
      this.#grow(id, 0, bytes[word]! + bytes[word + 1]! + KEY_OVERHEAD_BYTES);
    }
  }

  #grow(id: number, storedBytes: number, bytes: number): void {
    const inFlight = this.#sizes.get(id);
    const before = inFlight ?? storedBytes;
    this.#bytes += Math.max(0, bytes - before);
    if (inFlight === undefined) {
      if (this.#sizes.size === SIZES_MAX) return;
      this.#written.push(id);
    }
    this.#sizes.set(id, Math.max(before, bytes));
  }

  #hashOf(source: Uint8Array, at: number, bytes: number): number {
    const { hash } = this.#store.tables[0]!;
    hash.hash(source, at, at + bytes);
    return hash.high | 0;
  }

  #storedBytes(hash: number): number {
    const { tables, slab, settings } = this.#store;
    for (const { database, shards } of tables) {
      const address = database === this.#database ? shards[shardOf(hash)]!.addressOf(hash) : 0;
      if (address === 0) continue;
      readRecord(slab.bytesAt(address), slab.offsetAt(address), this.#record, HEAD_ONLY);
      return logicalBytesOf(this.#record, settings!.featureLevel);
    }
    return 0;
  }
}
