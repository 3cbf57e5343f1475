/**
 * Warns when a full store may not fit into this process's memory. All replicas hold the same data,
 * so the kernel would kill them at about the same time.
 *
 * 1. It checks the cluster's quota, which may differ from the flag and may change at run time. With
 *    several groups, each that the node holds may fill its own.
 * 2. It refuses nothing: a store far below its quota runs well, and only a running cluster can
 *    lower its quota.
 * 3. A node that only lacks room for the largest request says so in its log, but not in its health.
 *    An operator who knows the clients may choose that size.
 */
import { totalmem } from 'node:os';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { Settings } from '../../core/types.ts';
import type { DaemonLog } from '../log/log.ts';
import { fittingQuotaMib, neededMemoryBytes, neededMemoryText, safeMemoryBytes } from './rule.ts';

const MIB = 2 ** 20;

/** The quota of each group. Several share the default, so they need no more memory than one. */
export const defaultQuotaBytes = (groups = 1): number =>
  Math.floor(DEFAULT_SETTINGS.quotaBytes / groups / MIB) * MIB;

/** Without a limit, Node reports 0 or a number near 2^64. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

export class MemoryCheck {
  readonly #log: Pick<DaemonLog, 'info' | 'warn'>;
  readonly #limitBytes: number;
  #settings: Pick<Settings, 'quotaBytes'> | null = null;
  #groups = 0;
  #lacksRequestRoom = false;
  warnings: readonly string[] = [];

  constructor(log: Pick<DaemonLog, 'info' | 'warn'>, limitBytes: number) {
    this.#log = log;
    this.#limitBytes = limitBytes;
  }

  /** `groups`: those with keys that the node holds. */
  check(settings: Pick<Settings, 'quotaBytes'> | null, groups = 1): void {
    if (settings === null || (settings === this.#settings && groups === this.#groups)) return;
    this.#settings = settings;
    this.#groups = groups;
    const { quotaBytes } = settings;
    this.#checkRequestRoom(quotaBytes * Math.max(1, groups));
    const warning = this.#warningFor(quotaBytes, Math.max(1, groups));
    if (warning === (this.warnings[0] ?? null)) return;
    this.warnings = warning === null ? [] : [warning];
    const limitBytes = this.#limitBytes;
    const line = { component: 'node', event: 'node.memory-limit', quotaBytes, limitBytes } as const;
    if (warning === null) this.#log.info(line, 'the quota now fits the memory limit');
    else this.#log.warn(line, warning);
  }

  #checkRequestRoom(dataBytes: number): void {
    const [limitBytes, safeBytes] = [this.#limitBytes, safeMemoryBytes(dataBytes)];
    const wasLacking = this.#lacksRequestRoom;
    this.#lacksRequestRoom = limitBytes >= neededMemoryBytes(dataBytes) && limitBytes < safeBytes;
    if (wasLacking || !this.#lacksRequestRoom) return;
    this.#log.warn(
      { component: 'node', event: 'node.request-memory', limitBytes, safeBytes },
      `the memory of ${inMib(limitBytes)} holds the quota, but not the largest request beside it: a ` +
        `script with a million keys may stop every node. Give each ${inMib(safeBytes)}, unless all ` +
        'requests stay far below that size (docs/operate/sizing.md#memory)',
    );
  }

  #warningFor(quotaBytes: number, groups: number): string | null {
    if (neededMemoryBytes(groups * quotaBytes) <= this.#limitBytes) return null;
    const fittingMib = Math.floor(fittingQuotaMib(this.#limitBytes) / groups);
    const each = groups > 1 ? ` in each of ${groups} groups` : '';
    const orLower = fittingMib > 0 ? `, or run: kv config set quota ${fittingMib}MiB` : '';
    return (
      `memory is limited to ${inMib(this.#limitBytes)}, but a quota of ${inMib(quotaBytes)}${each} needs ` +
      `about ${neededMemoryText(groups * quotaBytes, inMib)}: the kernel may kill the node as the ` +
      `store fills. Give it more memory${orLower}`
    );
  }
}

const inMib = (bytes: number): string => `${Math.ceil(bytes / MIB)}MiB`;
