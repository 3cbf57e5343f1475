/** Counts what TLS refuses, and logs a few lines of each kind in every period. */
import type { DaemonLog } from '../log/log.ts';

export const REFUSALS = [
  'plain',
  'handshake',
  'certificate',
  'identity',
  'revoked',
  'removed',
  'datagram-unsigned',
  'datagram-invalid',
  'datagram-replayed',
] as const;
export type Refusal = (typeof REFUSALS)[number];

const PERIOD_MS = 10_000;
const LINES_PER_PERIOD = 5;

interface Tally {
  total: number;
  /** Refusals since the last line. */
  unlogged: number;
  periodStart: number;
  /** The messages of this period. */
  readonly logged: Set<string>;
}

const newTally = (): Tally => ({ total: 0, unlogged: 0, periodStart: 0, logged: new Set() });

export class RefusalLog {
  readonly #log: DaemonLog;
  readonly #tallies = new Map<Refusal, Tally>();

  constructor(log: DaemonLog) {
    this.#log = log;
  }

  total(reason: Refusal): number {
    return this.#tallies.get(reason)?.total ?? 0;
  }

  /** `message` leaves out the address, so that repeats are recognised. */
  add(reason: Refusal, message: string, address: string | null): void {
    const tally = this.#tallies.getOrInsertComputed(reason, newTally);
    const now = performance.now();
    tally.total++;
    if (now - tally.periodStart >= PERIOD_MS) {
      tally.periodStart = now;
      tally.logged.clear();
    }
    if (tally.logged.size >= LINES_PER_PERIOD || tally.logged.has(message)) {
      tally.unlogged++;
      return;
    }
    const { unlogged } = tally;
    const line = { component: 'net', event: 'tls.refused', reason, address, unlogged } as const;
    this.#log.warn(line, address === null ? message : `${address}: ${message}`);
    tally.logged.add(message);
    tally.unlogged = 0;
  }
}
