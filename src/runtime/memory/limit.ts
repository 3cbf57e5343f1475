/**
 * Warns when a full store may not fit into this process's memory. All replicas hold the same data,
 * so the kernel would kill them at about the same time.
 *
 * 1. It checks the cluster's quota, which may differ from the flag and may change at run time. With
 *    several groups, each that the node holds may fill its own.
 * 2. It refuses nothing: a store far below its quota runs well, and only a running cluster can
 *    lower its quota.
 */
import { totalmem } from 'node:os';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import type { Settings } from '../../core/types.ts';
import { NODE_DEFAULTS } from '../../node/config.ts';
import type { DaemonLog } from '../log/log.ts';

const MIB = 2 ** 20;
/** Node, its heap, the buffers of snapshots and links, and garbage that is not collected yet. */
const OVERHEAD_BYTES = 512 * MIB;
/**
 * A follower holds two states while it loads a snapshot. Its leader holds one, and as much again in
 * entries for that follower.
 */
const STATES_MAX = 2;
/** The log in memory has the limit of the log on disk: this, or the data size if that is more. */
const LOG_BYTES_MIN = NODE_DEFAULTS.logDiskBytesMax;

/** The quota of each group. Several share the default, so they need no more memory than one. */
export const defaultQuotaBytes = (groups = 1): number =>
  Math.floor(DEFAULT_SETTINGS.quotaBytes / groups / MIB) * MIB;

/** The memory rule (docs/operate/sizing.md#memory). */
export const neededMemoryBytes = (quotaBytes: number): number =>
  STATES_MAX * quotaBytes + Math.max(quotaBytes, LOG_BYTES_MIN) + OVERHEAD_BYTES;

/** The largest quota that the rule allows, in whole MiB. Below 1: none. */
function fittingQuotaMib(limitBytes: number): number {
  const bytes = limitBytes - OVERHEAD_BYTES;
  return Math.floor(Math.min(bytes / (STATES_MAX + 1), (bytes - LOG_BYTES_MIN) / STATES_MAX) / MIB);
}

/** The data that fits by the rule. It is at least 1, because 0 would mean that there is no limit. */
export const capacityBytes = (limitBytes: number): number =>
  Math.max(1, fittingQuotaMib(limitBytes) * MIB);

/** Without a limit, Node reports 0 or a number near 2^64. */
export function memoryLimitBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

export class MemoryCheck {
  readonly #log: DaemonLog;
  readonly #limitBytes: number;
  #settings: Settings | null = null;
  #groups = 0;
  warnings: readonly string[] = [];

  constructor(log: DaemonLog, limitBytes: number) {
    this.#log = log;
    this.#limitBytes = limitBytes;
  }

  /** `groups`: those with keys that the node holds. */
  check(settings: Settings | null, groups = 1): void {
    if (settings === null || (settings === this.#settings && groups === this.#groups)) return;
    this.#settings = settings;
    this.#groups = groups;
    const { quotaBytes } = settings;
    const warning = this.#warningFor(quotaBytes, Math.max(1, groups));
    if (warning === (this.warnings[0] ?? null)) return;
    this.warnings = warning === null ? [] : [warning];
    const limitBytes = this.#limitBytes;
    const line = { component: 'node', event: 'node.memory-limit', quotaBytes, limitBytes } as const;
    if (warning === null) this.#log.info(line, 'the quota now fits the memory limit');
    else this.#log.warn(line, warning);
  }

  #warningFor(quotaBytes: number, groups: number): string | null {
    const neededBytes = neededMemoryBytes(groups * quotaBytes);
    if (neededBytes <= this.#limitBytes) return null;
    const fittingMib = Math.floor(fittingQuotaMib(this.#limitBytes) / groups);
    const each = groups > 1 ? ` in each of ${groups} groups` : '';
    const orLower = fittingMib > 0 ? `, or run: kv config set quota ${fittingMib}MiB` : '';
    return (
      `memory is limited to ${inMib(this.#limitBytes)}, but a quota of ${inMib(quotaBytes)}${each} needs ` +
      `about ${inMib(neededBytes)}: the kernel may kill the node as the store fills. ` +
      `Give it more memory${orLower}`
    );
  }
}

const inMib = (bytes: number): string => `${Math.ceil(bytes / MIB)}MiB`;
