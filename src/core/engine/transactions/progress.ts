/** Where a transaction stands, so that it can stop at the budget and go on in a later turn. */

import type { Job } from '../../budget/job.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Reply } from '../../commands/replies.ts';
import type { Command } from '../../commands/row.ts';
import type { DraftKey } from './draft-key.ts';
import type { ListReader } from './payload-reader.ts';

export const PHASE = { IDLE: 0, DRAFT: 1, COMMIT: 2, OPERATION: 3, DERIVE: 4 } as const;

/** How a run of steps or commands has ended. */
export const RUN = {
  DONE: 0,
  PAUSED: 1,
  TOO_LARGE: 2,
  OUT_OF_FUEL: 3,
  OUT_OF_MEMORY: 4,
  /** A step with the flag REQUIRED has failed. */
  FAILED: 5,
  /** A function has changed a number of its library. */
  COUNTED: 6,
  /** The derived data cannot take one of the request's keys. */
  DOCUMENT_TOO_LARGE: 7,
} as const;

/** The staged words of a request. staged-words.ts describes the members. */
export interface Staged {
  readonly buffer: Uint8Array;
  readonly freedBytes: number;
  gather(list: ListReader): 'done' | 'paused' | 'missing';
  replace(args: Arguments): void;
  stringAt(source: Uint8Array, at: number, bytes: number): DraftKey | null;
  removeRest(): void;
}

export class Progress {
  phase: number = PHASE.IDLE;
  /** The conditions that have held. */
  conditions = 0;
  stepsLeft = 0;
  /** The steps that a failed CHECK still skips. */
  skipped = 0;
  /** The reader stands at a step that has not ended. */
  isInStep = false;
  /** The request is not in the log. */
  isRead = false;
  /** The rest is only for commands that run from their words. */
  isWords = false;
  /** COMMAND_FLAG.NO_GROWTH is set. */
  mustNotGrow = false;
  /** COMMAND_FLAG.FOR_MEMORY is set. Only `mustNotGrow` gives it a meaning. */
  isForMemory = false;
  /** All commands so far that write have the flag FREES. */
  onlyFrees = false;
  commandsLeft = 0;
  /** An error reply ends the request, and undoes it. */
  isStrict = false;
  /** Where the reply of the running command starts. */
  replyAt = 0;
  /** Writes the reply of the command whose steps are running. */
  reply: Reply | null = null;
  /** Those steps have met long values and left them unread, so the command's `inPieces` replies instead. */
  isInPieces = false;
  /** Not DONE: the running command has ended its request, and this RUN says why. */
  stop: number = RUN.DONE;
  /** The command that has paused, if it has no steps, or the paused operation of a feature. */
  job: Job | null = null;
  /** The command that was begun last. */
  command: Command | null = null;
  /** The bytes of the request's condition SUBSCRIBERS. Null: it has none. */
  subscribers: Uint8Array | null = null;
  /** Null: the request has no condition STAGED. */
  staged: Staged | null = null;
  readonly observed: DraftKey[] = [];
  /** Where the request's ticket starts, or 0, and whether the store holds its pop (`Pops` in roles.ts). */
  ticketAt = 0;
  isHeld = false;

  begin(isWords: boolean): void {
    this.phase = PHASE.DRAFT;
    this.conditions = 0;
    this.skipped = 0;
    this.isWords = isWords;
    this.mustNotGrow = false;
    this.isStrict = false;
    this.isInPieces = false;
    this.onlyFrees = isWords;
    this.command = null;
    this.subscribers = null;
    this.staged = null;
    this.stop = RUN.DONE;
    this.ticketAt = 0;
    this.isHeld = false;
  }
}
