/**
 * Long searches that let other jobs run between their slices (ADR 0121).
 *
 * The client's node sends such a read again and again under one label, until its status is no longer
 * POSTPONED (node/routing/postponed-reads.ts). Each attempt does one of two things:
 *
 * 1. If the read has an unfinished scan here, the attempt measures one slice of it.
 * 2. Otherwise it runs the command. That either ends, or is dropped where it begins a long scan.
 *
 * Only the last run has a result, and it reads one state like any other read. All that is kept here may
 * be lost at any time: the read then begins again.
 */

import type { Budget } from '../../../../budget/budget.ts';
import { COMMAND_FLAG, type CommandView } from '../../../../command.ts';
import { latin1 } from '../../../../commands/arguments.ts';
import type { Postponed } from '../../../../engine/roles.ts';
import type { ResultLane } from '../../../../results.ts';
import { STATUS } from '../../../../types.ts';
import type { Scan } from './scan.ts';

/** A store keeps the scans of so many reads. */
export const POSTPONED_READS_MAX = 16;
/** A query with more long scans than this runs the others in one piece. */
export const SCANS_PER_READ_MAX = 4;
/** A read is forgotten after so many slices of background work without an attempt. */
export const IDLE_SLICES_MAX = 500;

const NONE = new Uint8Array(0);

export interface PostponedRead {
  readonly label: string;
  /** Only the last may be unfinished. */
  readonly scans: Scan[];
  /** The scan that attempts go on with. */
  unfinished: Scan | null;
  /** Its node has given it a turn, so it may take the place of another read. */
  readonly isRepeated: boolean;
  idleSlices: number;
}

/** A scan is long if it exceeds this work, and an attempt does about as much of it. */
export const sliceOf = (budget: Budget): number => budget.limit / 2;

export class PostponedReads implements Postponed {
  /** The read whose command is running, if it may be postponed. */
  running: PostponedRead | null = null;
  /** The least recently attempted first. */
  #kept: PostponedRead[] = [];

  get count(): number {
    return this.#kept.length;
  }

  /** Begins an attempt. True: the command must run now, and `end` must follow its result. */
  begin(bytes: Uint8Array, view: CommandView, budget: Budget, lane: ResultLane): boolean {
    const label = latin1(bytes.subarray(view.keyAt, view.valueAt));
    const isRepeated = (view.flags & COMMAND_FLAG.REPEATED) !== 0;
    const at = this.#kept.findIndex((read) => read.label === label);
    const { scans = [], unfinished = null } = at < 0 ? {} : this.#kept.splice(at, 1)[0]!;
    const read: PostponedRead = { label, scans, unfinished, isRepeated, idleSlices: 0 };
    if (unfinished !== null) {
      const end = Math.min(budget.limit, budget.spent + sliceOf(budget));
      while (!unfinished.isDone && budget.spent < end) {
        const work = unfinished.step(budget, false);
        budget.spent += work;
      }
      if (!unfinished.isDone) {
        this.#keep(read);
        lane.push(STATUS.POSTPONED, 0, NONE, 0, 0);
        return false;
      }
      read.unfinished = null;
    }
    this.running = read;
    return true;
  }

  /** The command has run, and its result is the lane's last. */
  end(lane: ResultLane): void {
    const status = lane.status[lane.count - 1];
    if (status === STATUS.POSTPONED || status === STATUS.EXPIRY_PENDING) this.#keep(this.running!);
    this.running = null;
  }

  #keep(read: PostponedRead): void {
    const isFull = this.#kept.length === POSTPONED_READS_MAX;
    if (isFull && !read.isRepeated) return;
    if (isFull) this.#kept.shift();
    this.#kept.push(read);
  }

  /** Call it once for each slice of background work. */
  forgetIdle(): void {
    this.#kept = this.#kept.filter((read) => ++read.idleSlices <= IDLE_SLICES_MAX);
  }

  clear(): void {
    this.#kept = [];
  }
}
