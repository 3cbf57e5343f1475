/** Logs one warning when a condition begins, and one line when it has ended. */
import type { DaemonLog } from './log.ts';

/** A condition that returns within this time has not ended, so one that flickers does not flood the log. */
const ENDED_AFTER_MS = 3000;

export interface Condition {
  /** It tells the condition from the others, and is the field `reason` of both lines. */
  readonly reason: string;
  readonly event: string;
  /** The warning, which starts with a code. */
  readonly text: string;
  readonly endText: string;
}

export class ConditionLog {
  readonly #log: DaemonLog;
  readonly #open = new Map<string, { readonly condition: Condition; readonly seenAt: number }>();

  constructor(log: DaemonLog) {
    this.#log = log;
  }

  /** `conditions` are all that hold now. */
  update(conditions: readonly Condition[], now: number): void {
    for (const condition of conditions) {
      const isNew = !this.#open.has(condition.reason);
      if (isNew) this.#log.warn(lineOf(condition, true), condition.text);
      this.#open.set(condition.reason, { condition, seenAt: now });
    }
    for (const [reason, { condition, seenAt }] of this.#open) {
      if (now - seenAt < ENDED_AFTER_MS) continue;
      this.#open.delete(reason);
      this.#log.info(lineOf(condition, false), condition.endText);
    }
  }
}

const lineOf = ({ event, reason }: Condition, active: boolean) =>
  ({ component: 'node', event, reason, active }) as const;
