/**
 * With several groups, a node may forward to a group whose log it does not have. So each replica
 * keeps the results of tracked batches, and the next leader tells them (forwarding/ask-outcomes.ts).
 *
 * 1. An origin names its sender's oldest unanswered batch. Older results go.
 * 2. The results are complete for the entries after `from`. That moves up when entries are skipped,
 *    or when results go for their age or size.
 */

import type { Millis } from '../../base/units.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { entryCount, entryIndex } from '../../core/entry.ts';
import { ROW_KIND, replyRowBytes, writeReplyRow } from '../../core/forward/codec.ts';
import { type Origin, readOrigins } from '../../core/forward/origins.ts';
import type { ResultLane } from '../../core/results.ts';

/** This much fits into one message. */
const BYTES_MAX = 15 * 1024 * 1024;
/** The memory of a run without its rows. */
const RUN_BYTES = 128;
const NONE = new Uint8Array(0);

/** The results of a batch's rows from `row` on, as the rows of a reply. */
export interface Run {
  readonly sequence: number;
  readonly row: number;
  readonly rows: Uint8Array;
}

interface Sender {
  /** Oldest first. */
  readonly runs: Run[];
  lastIndex: number;
  lastAt: Millis;
}

export class KeptResults {
  bytes = 0;
  #from = 0;
  #through = 0;
  readonly #senders = new Map<string, Sender>();

  /** The entry has been applied. Its results start at row `first` of `results`. */
  note(entry: Uint8Array, results: ResultLane, first: number, now: Millis): void {
    const index = entryIndex(entry);
    if (index !== this.#through + 1) this.restart(index - 1);
    this.#through = index;
    if (entryCount(entry) === 0) return;
    const origins = readOrigins(entry);
    if (origins === null) this.#from = index;
    for (const origin of origins ?? []) {
      const { node, nonce, sequence, floor } = origin.batch;
      if (floor === 0) continue;
      const name = `${node} ${nonce}`;
      const sender = this.#senders.get(name) ?? { runs: [], lastIndex: index, lastAt: now };
      this.#senders.set(name, sender);
      this.#dropBelow(sender, floor);
      const rows = encodeRows(results, first, origin);
      sender.runs.push({ sequence, row: origin.row, rows });
      sender.lastIndex = index;
      sender.lastAt = now;
      this.bytes += RUN_BYTES + rows.length;
    }
    if (this.bytes > BYTES_MAX) this.restart(index);
  }

  /** Forgets everything. The next entry follows `index`. */
  restart(index: number): void {
    this.#senders.clear();
    this.bytes = 0;
    this.#from = index;
    this.#through = index;
  }

  forgetSilent(before: number): void {
    for (const [name, sender] of this.#senders) {
      if (sender.lastAt >= before) continue;
      this.#dropBelow(sender, Number.POSITIVE_INFINITY);
      this.#from = Math.max(this.#from, sender.lastIndex);
      this.#senders.delete(name);
    }
  }

  runsOf(node: number, nonce: number, sequence: number): Run[] {
    const runs = this.#senders.get(`${node} ${nonce}`)?.runs ?? [];
    return runs.filter((run) => run.sequence === sequence);
  }

  /** Whether it has the results of all entries after `index` that the replica has applied. */
  isCompleteAfter(index: number, store: StoreState): boolean {
    return this.#through === store.appliedIndex && this.#from <= index;
  }

  #dropBelow({ runs }: Sender, floor: number): void {
    while (runs.length > 0 && runs[0]!.sequence < floor) {
      this.bytes -= RUN_BYTES + runs.shift()!.rows.length;
    }
  }
}

/** A result that the lane could not hold is unknown. */
function encodeRows(lane: ResultLane, first: number, { ordinal, count }: Origin): Uint8Array {
  const from = first + ordinal;
  let size = 0;
  for (let at = from; at < from + count; at++) {
    size += replyRowBytes(lane.isShort(at) ? 0 : lane.valueBytes[at]!);
  }
  const rows = new Uint8Array(size);
  const row = { kind: 0, status: 0, revision: 0 };
  for (let at = from, to = 0; at < from + count; at++) {
    const isShort = lane.isShort(at);
    row.kind = isShort ? ROW_KIND.UNKNOWN : ROW_KIND.RESULT;
    row.status = lane.status[at]!;
    row.revision = lane.revision[at]!;
    to = writeReplyRow(rows, to, row, isShort || lane.valueBytes[at] === 0 ? NONE : lane.value(at));
  }
  return rows;
}
