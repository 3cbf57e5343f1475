/**
 * The jobs that a connection's scripts have taken, and that it has not pushed to their queues yet.
 * A scheduler drops a job whose push fails, so it is not enough that the script's reply has arrived.
 *
 * 1. The push is the first later write that changes something, with the requests that have arrived by then.
 *    A write that changes nothing is only its start, like the SADD before a scheduler's LPUSH.
 * 2. The job is delivered once all of those have been answered without an error.
 */
import type { Arena } from '../../core/arena.ts';
import { Rows } from '../../core/commands/result-reader.ts';
import { errorWord } from '../../core/protocol/resp/activity/counts.ts';
import type { Pop } from './state.ts';

const NONE: readonly Pop[] = [];

const ARRAY = 0x2a;

/** Whether the reply is an error, or has one as an element, as that of EXEC may. */
export function showsFailure({ bytes, used }: Arena, from: number): boolean {
  // A client answers NOSCRIPT with the script's text.
  if (bytes[from] !== ARRAY) return (errorWord(bytes, from) ?? 'NOSCRIPT') !== 'NOSCRIPT';
  const rows = new Rows();
  rows.beginRows(bytes.subarray(from, used), used - from);
  for (let left = rows.nextInteger(); left > 0; left--, rows.skipReply())
    if (errorWord(rows.source, rows.at) !== null) return true;
  return false;
}

export class Pushes {
  /** Oldest first. The first `#applied` of them have had a write that changed something. */
  readonly pops: Pop[] = [];
  #applied = 0;

  /** A write has changed something. `tail` is the number of the connection's next slot. */
  noteChange(slot: number, tail: number): void {
    while ((this.pops[this.#applied]?.pushFrom ?? Number.POSITIVE_INFINITY) <= slot)
      this.pops[this.#applied++]!.pushUntil = tail;
  }

  /** Removes the oldest pops, for as long as `isOver` holds for them, and returns them. */
  takeWhile(isOver: (pop: Pop) => boolean): readonly Pop[] {
    let count = 0;
    while (count < this.pops.length && isOver(this.pops[count]!)) count++;
    this.#applied = Math.max(0, this.#applied - count);
    return count === 0 ? NONE : this.pops.splice(0, count);
  }
}
