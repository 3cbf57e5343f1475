/**
 * The jobs that workers have lately taken from a group's queues, and the room that their records use
 * beyond the quota's margin (ADR 0033).
 *
 * Every replica keeps this, so a worker may pop at one node and write at another, also after a failover.
 * It is no part of the replicated state, and no result depends on it. Only the leader reads it, before it
 * proposes a request (node/proposals/job-records.ts).
 */

import type { Arena } from '../../arena.ts';
import type { Span } from '../../commands/collection.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { COMMAND, type Command, hasFlag, ONE_KEY } from '../../commands/row.ts';
import { marginOf } from '../../engine/quota/margin-size.ts';
import { countedBytes } from '../../engine/quota/margins.ts';
import type { StoreState } from '../../engine/state.ts';
import type { TxContext } from '../../engine/transactions/context.ts';
import type { PopCommand } from './held-keys.ts';
import { MarkedJobs } from './marks.ts';

/** At least this many jobs are remembered, and at most twice as many. */
export const JOBS_KEPT = 5000;

const DOLLAR = 0x24;
const ZERO = 0x30;
const CR = 0x0d;
const LF = 0x0a;

export class TakenJobs {
  /** The newer jobs come first. */
  generations: readonly MarkedJobs[] = [];
  /** What records have added since the last call of `excessBytes`. */
  #recordedBytes = 0;
  #lastBytes = 0;
  #excessBytes = 0;

  /** Call it for a write that has committed. `command` is its last one. */
  note({ call, draft, list }: TxContext, command: Command): void {
    if (draft.recordBytesMax > 0) this.#recordedBytes += Math.max(0, draft.addedBytes);
    if (!draft.hasMargin || list.commands !== 1 || command.group === 'stream') return;
    const job = command.name === 'zrem' ? list.args.span(2) : jobIn(call.out.arena, command);
    if (job === null) return;
    const [newer] = this.generations;
    if (newer === undefined) this.generations = [new MarkedJobs()];
    else if (newer.count === JOBS_KEPT) this.generations = [new MarkedJobs(), newer];
    this.generations[0]!.add(job, hasFlag(command, COMMAND.BLOCKS));
  }

  /**
   * How far records have taken the group beyond its margin. A group can be there for other reasons, such as
   * a lowered quota. That does not count, so that its queues can drain.
   */
  excessBytes(state: StoreState): number {
    const { limitBytes } = state;
    const bytes = countedBytes(state, limitBytes);
    const excess = this.#excessBytes + Math.min(bytes - this.#lastBytes, this.#recordedBytes);
    this.#excessBytes = Math.max(0, Math.min(excess, bytes - limitBytes - marginOf(limitBytes)));
    this.#lastBytes = bytes;
    this.#recordedBytes = 0;
    return this.#excessBytes;
  }
}

type Written = Pick<Arena, 'bytes' | 'start' | 'used'>;

/** The first element that a pop or a move returns, or the only string that a script returns. */
export function jobIn({ bytes: reply, start, used }: Written, command: PopCommand): Span | null {
  const first = start + RESULT_HEAD_BYTES;
  const isBulk = first < used && reply[first] === DOLLAR;
  const mayTake = command.group === 'list' || (command.flags & COMMAND.SCRIPT) !== 0;
  if (isBulk ? !mayTake : command.popEnd === null) return null;
  // The reply of a pop that can name several keys starts with the key.
  let skipped = isBulk || command.keys === ONE_KEY ? 0 : 1;
  for (let at = first; at < used;) {
    let next = at + 1;
    while (next < used && reply[next - 1] !== LF) next++;
    if (reply[at] === DOLLAR) {
      let length = 0;
      for (at++; reply[at] !== CR; at++) length = 10 * length + reply[at]! - ZERO;
      if (length < 0) return null;
      if (skipped-- === 0) return { source: reply, at: next, bytes: length };
      at = next + length + 2;
    } else at = next;
  }
  return null;
}
