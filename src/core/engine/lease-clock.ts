/**
 * The time in which leases run: log time, without the time in which the group had no leader
 * (ADR 0039). Below feature level 5 the two are equal.
 *
 * 1. A new term stops this clock. It runs again after the first entry with a later stamp that is not
 *    the term's no-op, whose stamp may be old.
 * 2. One entry advances it by at most LEASE_STEP_MS_MAX. That covers a leader that was frozen and
 *    kept its term. So a leader with leases must write entries (src/node/proposals/expiry.ts).
 * 3. A lease's record holds its deadline in this time. So an outage changes one number and no record.
 *    Everything outside the table sees deadlines in log time.
 */
import { endOfHash, HAS_FIELD_DEADLINES, TYPED } from './collections/typed-value.ts';
import { isLease, NO_DEADLINE, type RecordView } from './table/record.ts';

export const LEASE_STEP_MS_MAX = 2000;

export class LeaseClock {
  /** Log time minus lease time. It never decreases. */
  lagMs = 0;
  /** Rule 1. */
  isStopped = false;
  /** For reads between entries: the log time up to which the next entry can age leases. */
  #horizon = Number.POSITIVE_INFINITY;
  /** How far those reads are beyond the horizon. */
  #beyondMs = 0;

  /** An entry has advanced log time by `elapsedMs`. */
  advance(elapsedMs: number, isNewTerm: boolean): void {
    const lagMs = this.lagMs + Math.max(0, elapsedMs - this.#stepMsMax(isNewTerm));
    this.set(lagMs, isNewTerm || (this.isStopped && elapsedMs === 0));
  }

  set(lagMs: number, isStopped: boolean): void {
    this.lagMs = lagMs;
    this.isStopped = isStopped;
    this.#horizon = Number.POSITIVE_INFINITY;
    this.#beyondMs = 0;
  }

  /** Until the next entry, leases look as an entry with the stamp `now` would find them. */
  lookAhead(times: { readonly logTime: number; readonly now: number }, isNewTerm: boolean): void {
    this.#horizon = times.logTime + this.#stepMsMax(isNewTerm);
    this.#beyondMs = Math.max(0, times.now - this.#horizon);
  }

  /** The lease time at this log time. */
  timeAt(logTime: number): number {
    return Math.min(logTime, this.#horizon) - this.lagMs;
  }

  /** A lease's stored deadline in log time. */
  inLogTime(stored: number): number {
    if (stored === NO_DEADLINE) return stored;
    const deadline = stored + this.lagMs;
    const beyondMs = deadline < this.#horizon ? 0 : this.#beyondMs;
    return Math.min(deadline + beyondMs, Number.MAX_SAFE_INTEGER);
  }

  /** The log time after which the key of any record is gone. */
  deadlineOf(record: RecordView): number {
    if (record.isTyped && record.bytes[record.valueAt + TYPED.TREES]! >= HAS_FIELD_DEADLINES) {
      return endOfHash(record.bytes, record.valueAt);
    }
    return isLease(record) ? this.inLogTime(record.deadline) : record.deadline;
  }

  #stepMsMax(isNewTerm: boolean): number {
    return isNewTerm || this.isStopped ? 0 : LEASE_STEP_MS_MAX;
  }
}
