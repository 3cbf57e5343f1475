/** Parses sizes and integers. Invalid input gives null. */

const SIZE = /^(\d+(?:\.\d+)?) ?(B|[kK]B|MB|GB|TB|KiB|MiB|GiB|TiB)?$/;

const UNIT_BYTES: ReadonlyMap<string, number> = new Map([
  ['B', 1],
  ['kB', 1e3],
  ['KB', 1e3],
  ['MB', 1e6],
  ['GB', 1e9],
  ['TB', 1e12],
  ['KiB', 2 ** 10],
  ['MiB', 2 ** 20],
  ['GiB', 2 ** 30],
  ['TiB', 2 ** 40],
]);

/**
 * Parses `64MiB`, `1.5 GB` or `4096` to bytes. A fraction needs a unit: `1.5` cannot mean bytes.
 */
export function parseSize(text: string): number | null {
  const match = SIZE.exec(text);
  if (match === null) return null;
  const unitBytes = UNIT_BYTES.get(match[2] ?? 'B')!;
  if (unitBytes === 1 && match[1]!.includes('.')) return null;
  const bytes = Math.round(Number(match[1]) * unitBytes);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

/** Parses a count such as `20000`, `500k` or `20M`. */
export function parseCount(text: string): number | null {
  const match = /^(\d{1,12})([kM]?)$/.exec(text);
  if (match === null) return null;
  return Number(match[1]) * (match[2] === 'M' ? 1e6 : match[2] === 'k' ? 1e3 : 1);
}

/** A decimal integer within the bounds, both included. */
export function parseInteger(text: string, low: number, high: number): number | null {
  if (!/^\d{1,15}$/.test(text)) return null;
  const value = Number(text);
  return value >= low && value <= high ? value : null;
}
