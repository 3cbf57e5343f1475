/**
 * Records a run's injected faults and node failures.
 *
 * A run proves nothing about a fault that it never injected. So its report counts faults by class,
 * and a run that injected none does not pass.
 */
import { type CheckerName, InvariantViolation } from '../../src/base/assert.ts';

export interface FaultRecord {
  readonly timeUs: number;
  readonly kind: string;
  readonly node: number;
  readonly detail: string;
}

const noDetail = (): string => '';

export class FaultLedger {
  private readonly counts = new Map<string, number>();
  private readonly now: () => number;
  /** Called for every fault. Used for stories and traces. */
  observe: ((record: FaultRecord) => void) | null = null;

  constructor(now: () => number) {
    this.now = now;
  }

  /** `detail` is evaluated only if there is an observer. */
  count(kind: string, node: number, detail: () => string = noDetail): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
    this.observe?.({ timeUs: this.now(), kind, node, detail: detail() });
  }

  of(kind: string): number {
    return this.counts.get(kind) ?? 0;
  }

  /** Counts by class, sorted by name. */
  summary(): Record<string, number> {
    const names = [...this.counts.keys()].sort();
    return Object.fromEntries(names.map((name) => [name, this.counts.get(name)!]));
  }
}

/** A violation that a checker finds only some time after it began. */
export class LateViolation extends InvariantViolation {
  readonly sinceUs: number;

  constructor(checker: CheckerName, message: string, sinceUs: number) {
    super(checker, message);
    this.sinceUs = sinceUs;
  }
}

/** A node stopped on a failed assertion or another error. */
export interface Failure {
  /** When the difference began, as far as its checker knows. */
  readonly timeUs: number;
  readonly node: number;
  readonly checker: CheckerName | 'internal';
  readonly message: string;
  readonly stack: string;
}
