/**
 * The memory that a node needs (docs/operate/sizing.md#memory).
 *
 * The warning at start, `kv doctor`, placement and `kv import --check` compute it here. rule.test.ts
 * holds the manual and the deployment files to these numbers.
 */
const MIB = 2 ** 20;
/** The data, and a quarter for free space between its records, growing tables and garbage. */
export const QUOTA_FACTOR = 1.25;
/** Node, the latest entries and changes, the buffers of snapshots and links, and more garbage. */
export const OVERHEAD_BYTES = 512 * MIB;
/**
 * What the largest legal request takes while it runs. It comes on top of the rule, because few
 * programs come near it. Only a node with this room survives every request.
 */
export const LARGEST_REQUEST_BYTES = 1536 * MIB;

/** `quotaBytes` is the sum over the groups that the node holds. */
export const neededMemoryBytes = (quotaBytes: number): number =>
  Math.ceil(QUOTA_FACTOR * quotaBytes) + OVERHEAD_BYTES;

/** The rule, with room for the largest request. */
export const safeMemoryBytes = (quotaBytes: number): number =>
  neededMemoryBytes(quotaBytes) + LARGEST_REQUEST_BYTES;

/** The largest quota that the rule allows, in whole MiB. It is below 1 if none fits. */
export const fittingQuotaMib = (limitBytes: number): number =>
  Math.floor((limitBytes - OVERHEAD_BYTES) / QUOTA_FACTOR / MIB);

/** The data that fits by the rule. It is at least 1, because 0 would mean that there is no limit. */
export const capacityBytes = (limitBytes: number): number =>
  Math.max(1, fittingQuotaMib(limitBytes) * MIB);

/** Names the needed memory and the safe memory, for messages. */
export const neededMemoryText = (quotaBytes: number, textOf: (bytes: number) => string): string =>
  `${textOf(neededMemoryBytes(quotaBytes))}, or ${textOf(safeMemoryBytes(quotaBytes))} ` +
  'with room for the largest request';
