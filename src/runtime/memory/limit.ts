/**
 * Warns when a full store may not fit into this process's memory. All replicas hold the same data,
 * so the kernel would kill them at about the same time.
 *
 * 1. It checks the cluster's quota, which may differ from the flag and may change at run time.
 * 2. It refuses nothing: a store far below its quota runs well, and only a running cluster can
 *    lower its quota.
 */
import { totalmem } from 'node:os';
import type { Settings } from '../../core/types.ts';
import type { DaemonLog } from '../log/log.ts';

const MIB = 2 ** 20;
/** An estimate for Node, its heap, buffers and the log entries in memory. */
const OVERHEAD_BYTES = 384 * MIB;
/** A node holds two states while it loads a snapshot. */
const STATES_MAX = 2;

/** Without a limit, Node reports 0 or a number near 2^64. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

export class MemoryCheck {
  readonly #log: DaemonLog;
  readonly #limitBytes: number;
  #settings: Settings | null = null;
  warnings: readonly string[] = [];

  constructor(log: DaemonLog, limitBytes: number) {
    this.#log = log;
    this.#limitBytes = limitBytes;
  }

  check(settings: Settings | null): void {
    if (settings === null || settings === this.#settings) return;
    this.#settings = settings;
    const { quotaBytes } = settings;
    const warning = this.#warningFor(quotaBytes);
    if (warning === (this.warnings[0] ?? null)) return;
    this.warnings = warning === null ? [] : [warning];
    const limitBytes = this.#limitBytes;
    const line = { component: 'node', event: 'node.memory-limit', quotaBytes, limitBytes } as const;
    if (warning === null) this.#log.info(line, 'the quota now fits the memory limit');
    else this.#log.warn(line, warning);
  }

  #warningFor(quotaBytes: number): string | null {
    const neededBytes = STATES_MAX * quotaBytes + OVERHEAD_BYTES;
    if (neededBytes <= this.#limitBytes) return null;
    const fittingMib = Math.floor((this.#limitBytes - OVERHEAD_BYTES) / STATES_MAX / MIB);
    const orLower = fittingMib > 0 ? `, or run: kv config set quota ${fittingMib}MiB` : '';
    return (
      `memory is limited to ${inMib(this.#limitBytes)}, but a quota of ${inMib(quotaBytes)} needs ` +
      `about ${inMib(neededBytes)}: the kernel may kill the node as the store fills. ` +
      `Give it more memory${orLower}`
    );
  }
}

const inMib = (bytes: number): string => `${Math.ceil(bytes / MIB)}MiB`;
