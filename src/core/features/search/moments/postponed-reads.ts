/**
 * Long searches that let other jobs run between their slices (ADR 0133).
 *
 * The client's node sends such a read again and again under one label, until its status is no longer
 * POSTPONED (node/routing/postponed-reads.ts).
 *
 * 1. An attempt runs one slice of the read that the store keeps under its label. If there is none, it begins
 *    the command at the present moment, as any read would. The result is that of this moment.
 * 2. An attempt without words only continues. So it needs no confirmation by the leader.
 * 3. A read may be lost at any time, and then begins again. That bounds the memory: the store drops the
 *    newest reads when their moments keep too much, and any read whose index has been replaced.
 * 4. While the reads hold much memory of their own, only the one that holds the most goes on.
 */

import { equalBytes } from '../../../../base/bytes.ts';
import { COMMAND_FLAG, type CommandView } from '../../../command.ts';
import { latin1 } from '../../../commands/arguments.ts';
import { DamagedValue } from '../../../engine/cold/values.ts';
import type { Postponed } from '../../../engine/roles.ts';
import type { StoreState } from '../../../engine/state.ts';
import type { ResultLane } from '../../../results.ts';
import { STATUS } from '../../../types.ts';
import type { Definition } from '../definitions/definition.ts';
import { SlicedRead } from './sliced-read.ts';

/** A store keeps so many reads. */
export const POSTPONED_READS_MAX = 8;
/** After so many slices of background work without an attempt, a read gives way to others, and is forgotten. */
export const IDLE_SLICES = { GIVES_WAY: 25, FORGOTTEN: 500 } as const;
/** Rule 4 applies above this sum. */
export const SHARED_BYTES_MAX = 64 * 1024 * 1024;
/** A turn's budget has room for so many slices. Each takes about a millisecond. */
const SLICES_PER_TURN = 8;

const NONE = new Uint8Array(0);

const isActive = (read: SlicedRead): boolean =>
  read.isRepeated && read.idleSlices < IDLE_SLICES.GIVES_WAY;

export class PostponedReads implements Postponed {
  /** The read whose attempt has paused, because it has not opened its index yet. */
  running: SlicedRead | null = null;
  /** The oldest first. */
  kept: readonly SlicedRead[] = [];
  /** A read that has ended in its first attempt. Most do, and a new one costs more than a short search. */
  #spare: SlicedRead | null = null;
  readonly #state: StoreState;

  constructor(state: StoreState) {
    this.#state = state;
  }

  has(label: Uint8Array): boolean {
    return this.#find(latin1(label)) !== undefined;
  }

  attempt(bytes: Uint8Array, command: CommandView, lane: ResultLane): void {
    const label = latin1(bytes.subarray(command.keyAt, command.valueAt));
    const payload = bytes.subarray(command.valueAt, command.valueAt + command.valueBytes);
    const isRepeated = (command.flags & COMMAND_FLAG.REPEATED) !== 0;
    const read = this.#find(label);
    // A node of release 0.7.0 uses its labels again after a restart.
    const isSame =
      read !== undefined && (payload.length === 0 || equalBytes(payload, read.payload));
    const isCrowded = isRepeated && this.kept.filter(isActive).length === POSTPONED_READS_MAX;
    if (isRepeated && isSame) this.#continue(read, lane);
    else if (payload.length === 0 || isCrowded) lane.push(STATUS.POSTPONED, 0, NONE, 0, 0);
    else {
      if (read !== undefined) this.#drop(read);
      this.running = this.#spare ?? new SlicedRead(this.#state, (lost) => this.#drop(lost));
      this.#spare = null;
      Object.assign(this.running, { label, isRepeated }).begin(bytes, command);
      this.resume(lane);
    }
  }

  resume(lane: ResultLane): void {
    const read = this.running!;
    let hasEnded = this.#runSlice(read, lane);
    while (!hasEnded && read.definition === null) {
      if (this.#state.budget.isSpent) return;
      hasEnded = this.#runSlice(read, lane);
    }
    this.running = null;
    if (hasEnded) this.#spare = read.definition === null ? null : read;
    else if (!read.view.settleExpiry()) lane.push(STATUS.EXPIRY_PENDING, 0, NONE, 0, 0);
    else {
      // The revision 1 tells the node that the command has begun.
      lane.push(STATUS.POSTPONED, 1, NONE, 0, 0);
      this.#keep(read);
    }
  }

  /** The lengths or the vectors of the document may change. */
  noteDocument({ name }: Definition, document: number): void {
    for (const read of this.kept) {
      if (read.definition!.name === name) read.noteDocument(document);
    }
  }

  /** The store has only these indexes now. A flush and a snapshot replace all of them. */
  followIndexes(indexes: readonly Definition[]): void {
    this.#spare = null;
    this.#setKept(this.kept.filter(({ definition }) => indexes.includes(definition!)));
  }

  /** Call it once for each slice of background work. */
  forgetIdle(): void {
    if (this.kept.length === 0) return;
    this.#setKept(this.kept.filter((read) => ++read.idleSlices <= IDLE_SLICES.FORGOTTEN));
  }

  #find(label: string): SlicedRead | undefined {
    return this.kept.find((read) => read.label === label);
  }

  #runSlice(read: SlicedRead, lane: ResultLane): boolean {
    try {
      return read.run(this.#state.budget.limit / SLICES_PER_TURN, lane);
    } catch (error) {
      this.running = null;
      this.#drop(read);
      // The value may be one that only the moment had, so the read begins again.
      if (!(error instanceof DamagedValue) || read.moment.files.size === 0) throw error;
      lane.push(STATUS.POSTPONED, 0, NONE, 0, 0);
      return true;
    }
  }

  #continue(read: SlicedRead, lane: ResultLane): void {
    read.isRepeated = true;
    read.idleSlices = 0;
    const held = this.kept.filter(isActive).map(({ heldBytes }) => heldBytes);
    const isShort = held.reduce((sum, bytes) => sum + bytes) > SHARED_BYTES_MAX;
    const mustWait = isShort && read.heldBytes < Math.max(...held);
    if (!mustWait && this.#runSlice(read, lane)) this.#drop(read);
    else lane.push(STATUS.POSTPONED, 0, NONE, 0, 0);
  }

  #keep(read: SlicedRead): void {
    const isFull = this.kept.length === POSTPONED_READS_MAX;
    if (isFull && !read.isRepeated) return;
    if (isFull) this.#drop(this.kept.find((other) => !isActive(other))!);
    this.#setKept([...this.kept, read]);
  }

  #drop(read: SlicedRead): void {
    this.#setKept(this.kept.filter((other) => other !== read));
  }

  #setKept(kept: readonly SlicedRead[]): void {
    const { moments } = this.#state;
    for (const read of this.kept) if (!kept.includes(read)) moments.remove(read.moment);
    for (const read of kept) if (!this.kept.includes(read)) moments.add(read.moment);
    this.kept = kept;
  }
}
