/**
 * Assigns the keys of a file to the rounds in which an import writes them. Round 0 has all that are no
 * queues, and each of `QUEUE_TYPES` has a later one.
 *
 * Of equal keys the last still wins. So a queue is left out if its name comes again in an earlier round.
 */
import { crc32 } from 'node:zlib';
import { latin1 } from '../../core/commands/arguments.ts';
import { QUEUE_TYPES } from '../parts.ts';
import type { ReadRecord, RecordPages } from './records.ts';

const SLOTS = 2 ** 25;

const roundOf = ({ part }: ReadRecord): number => QUEUE_TYPES.indexOf(part.type) + 1;
const nameOf = ({ db, key }: ReadRecord): string => `${db} ${latin1(key)}`;

export class Rounds {
  /** By round: the number of its last key in the file, or -1 if it has none. */
  readonly #lastKeys = Array.from({ length: QUEUE_TYPES.length + 1 }, () => -1);
  /** By the hash of a name: its highest round so far. This saves keeping the name of every queue. */
  readonly #highest = new Uint8Array(SLOTS);
  /** The names that may follow a queue of a later round, each with the number of its last such key. */
  readonly #repeated = new Map<string, number>();
  #keys = 0;
  /** The round of the key whose records are being added, or null between two keys. */
  #round: number | null = null;

  /** Call it for each record, in the order of the file. */
  add(record: ReadRecord): void {
    this.#round ??= roundOf(record);
    const round = this.#round;
    if (record.end === 'more') return;
    const slot = crc32(record.key, record.db) % SLOTS;
    if (round > this.#highest[slot]!) this.#highest[slot] = round;
    if (round < this.#highest[slot]! && record.end === 'last')
      this.#repeated.set(nameOf(record), this.#keys);
    this.#lastKeys[round] = this.#keys++;
    this.#round = null;
  }

  /** Round 0 is never left out, because its pass reports the file's gaps. */
  get all(): number[] {
    return this.#lastKeys.flatMap((lastKey, round) => (round === 0 || lastKey >= 0 ? round : []));
  }

  /** Yields one round's records of a further pass. A round of queues stops after its last key. */
  async *select(round: number, pages: RecordPages): RecordPages {
    let [number, isOver] = [0, false];
    let isDue: boolean | null = null;
    const takes = (record: ReadRecord): boolean => {
      isDue ??= roundOf(record) === round && (round === 0 || !this.#isReplaced(record, number));
      const isTaken = isDue;
      if (record.end === 'more') return isTaken;
      isDue = null;
      if (number++ === this.#lastKeys[round] && round > 0) isOver = true;
      return isTaken;
    };
    for await (const page of pages) {
      yield Iterator.from(page).filter(takes);
      if (isOver) return;
    }
  }

  #isReplaced(record: ReadRecord, number: number): boolean {
    return (this.#repeated.get(nameOf(record)) ?? 0) > number;
  }
}
