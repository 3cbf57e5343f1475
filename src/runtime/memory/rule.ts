/**
 * How a node divides its memory limit (docs/operate/sizing.md#memory). rule.isolated.test.ts holds the manual
 * to these numbers.
 *
 *   │ the stores │ their waste │ one request │ Node, the log, history, buffers and garbage │
 */
import { REQUEST_MEMORY } from '../../core/settings.ts';
import type { NodeConfig } from '../../node/config.ts';
import { BUDGET_SHARE } from '../../node/storage/memory-room.ts';

const MIB = 2 ** 20;
/** With less than this, the shares below add up to more than the limit. */
export const MEMORY_LIMIT_BYTES_MIN = 512 * MIB;
/** A store has addresses for a third more. */
const BUDGET_BYTES_MAX = 36 * 1024 * MIB;

const clamp = (bytes: number, low: number, high: number): number =>
  Math.max(low, Math.min(Math.floor(bytes / MIB) * MIB, high));

/** The memory that one request may take while it runs. */
export const requestBytesOf = (limitBytes: number): number =>
  clamp(limitBytes / 8, REQUEST_MEMORY.low, REQUEST_MEMORY.high);

/** The size of the stores at which a node refuses growth. */
export function fullBytesOf(limitBytes: number): number {
  const overheadBytes = Math.min(192 * MIB + limitBytes / 4, 512 * MIB);
  const restBytes = limitBytes - overheadBytes - requestBytesOf(limitBytes) - limitBytes / 32;
  return clamp(restBytes, 32 * MIB, limitBytes);
}

/** The resident size above which a node collects its dead buffers at once. */
export const tightBytesOf = (limitBytes: number): number =>
  limitBytes - requestBytesOf(limitBytes) - 96 * MIB;

/** The default of `--watch-history`. */
export const historyBytesOf = (limitBytes: number, usualBytes: number): number =>
  clamp(limitBytes / 32, MIB, usualBytes);

/** Lowers what `config` may use to fit the limit. A running request lives mostly in Node's heap. */
export function withinMemory(
  config: NodeConfig,
  limitBytes: number,
  heapBytes: number,
): NodeConfig {
  const { limits, settings } = config;
  const fullBytes = fullBytesOf(limitBytes);
  const requestMemoryBytes = requestBytesOf(Math.min(limitBytes, 8 * heapBytes));
  const buffer = (usualBytes: number): number => Math.min(usualBytes, requestBytesOf(limitBytes));
  const budgetBytes = Math.min(fullBytes * BUDGET_SHARE, BUDGET_BYTES_MAX);
  const askedBytes = Math.min(settings.named.requestMemoryBytes, requestMemoryBytes);
  return {
    ...config,
    memoryLimitBytes: limitBytes,
    fullMemoryBytes: fullBytes,
    requestMemoryBytes,
    capacityBytes: config.capacityBytes || fullBytes,
    storeMemoryBytesMax: Math.min(config.storeMemoryBytesMax, budgetBytes),
    settings: { ...settings, named: { ...settings.named, requestMemoryBytes: askedBytes } },
    // The index of a full log then takes an eighteenth of the limit.
    snapshotLogEntries: Math.min(config.snapshotLogEntries, Math.floor(limitBytes / 4096)),
    forwardKeptBytesMax: buffer(config.forwardKeptBytesMax),
    turnValueBytesMax: buffer(config.turnValueBytesMax),
    subscriptionBytesMax: buffer(config.subscriptionBytesMax),
    trackingBytesMax: buffer(config.trackingBytesMax),
    limits: {
      ...limits,
      unsentTotalBytesMax: buffer(limits.unsentTotalBytesMax),
      partialTotalBytesMax: buffer(limits.partialTotalBytesMax),
    },
  };
}
