/**
 * Reads sizes, durations and counts as people write them, for every flag, file and command.
 * Each reader returns null for an invalid text. Bounds are the caller's matter.
 *
 *   KiB, MiB, Mi …   powers of 1024, as in IEC 80000 and Kubernetes
 *   k, m, g, t       powers of 1000, as in Redis and Kubernetes
 *   kb, mb, gb, tb   powers of 1024, as in Redis
 *   kB, KB, MB …     powers of 1000 in SI, but of 1024 in Redis, which ignores the case
 */

/** Decides the last row of the table above. Redis' commands and files use `redis`. */
export type SizeDialect = 'si' | 'redis';

const SIZE = /^(\d{1,20})(?:\.(\d{1,20}))? ?(b|[kmgt]i?b?)?$/i;
const SI_UNIT = /^[kKMGT]B$/;

function bytesOfUnit(unit: string, dialect: SizeDialect): bigint {
  const power = 'bkmgt'.indexOf(unit[0]!.toLowerCase());
  const isDecimal = unit.length === 1 || (dialect === 'si' && SI_UNIT.test(unit));
  return (isDecimal ? 1000n : 1024n) ** BigInt(power);
}

/** Reads a size exactly, also beyond 2^53 bytes. A fraction needs a unit: `1.5` is no size. */
export function parseLargeSize(text: string, dialect: SizeDialect = 'si'): bigint | null {
  const [, whole, fraction = '', unit = 'B'] = SIZE.exec(text) ?? [];
  if (whole === undefined) return null;
  const unitBytes = bytesOfUnit(unit, dialect);
  if (unitBytes === 1n && fraction !== '') return null;
  const scale = 10n ** BigInt(fraction.length);
  return (BigInt(whole + fraction) * unitBytes + scale / 2n) / scale;
}

/** Reads `64MiB`, `512mb`, `1.5 GB` or `4096` as a number of bytes. */
export function parseSize(text: string, dialect: SizeDialect = 'si'): number | null {
  const bytes = parseLargeSize(text, dialect);
  return bytes !== null && bytes <= Number.MAX_SAFE_INTEGER ? Number(bytes) : null;
}

/** Writes a size so that both dialects read it back exactly: `64MiB`, or `1000`. */
export function exactSizeText(bytes: number): string {
  for (const [unit, unitBytes] of BINARY_UNITS) {
    if (bytes > 0 && bytes % unitBytes === 0) return `${bytes / unitBytes}${unit}`;
  }
  return `${bytes}`;
}

const BINARY_UNITS = [
  ['TiB', 2 ** 40],
  ['GiB', 2 ** 30],
  ['MiB', 2 ** 20],
  ['KiB', 2 ** 10],
] as const;

const DURATION_UNITS = [
  ['w', 604_800_000, /^(w|weeks?)$/],
  ['d', 86_400_000, /^(d|days?)$/],
  ['h', 3_600_000, /^(h|hrs?|hours?)$/],
  ['m', 60_000, /^(m|mins?|minutes?)$/],
  ['s', 1000, /^(s|secs?|seconds?)$/],
  ['ms', 1, /^(ms|milliseconds?)$/],
] as const;

/** About 139 years. */
const DURATION_MS_MAX = 2 ** 42 - 1;

/**
 * Reads `150ms`, `1h30m` or `2 days` as whole milliseconds. A number alone is valid only if it is
 * 0, or if the caller says which unit it has there.
 */
export function parseDuration(text: string, bareUnit: 'ms' | 's' | null = null): number | null {
  if (text === '0') return 0;
  let rest = /^[\d.]+$/.test(text) ? text + (bareUnit ?? '') : text.toLowerCase();
  let ms = 0;
  do {
    const [part, count, name = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+) ?/.exec(rest) ?? [];
    const unit = DURATION_UNITS.find(([, , names]) => names.test(name));
    if (part === undefined || unit === undefined) return null;
    ms += Number(count) * unit[1];
    rest = rest.slice(part.length);
  } while (rest !== '');
  return ms <= DURATION_MS_MAX ? Math.round(ms) : null;
}

/** Writes whole milliseconds in the largest unit, up to days, that divides them: `90s`, `2h`. */
export function exactDurationText(ms: number): string {
  if (ms === 0) return '0s';
  const [unit, unitMs] = DURATION_UNITS.find(([name, size]) => name !== 'w' && ms % size === 0)!;
  return `${ms / unitMs}${unit}`;
}

/** Reads a count such as `20000`, `500k` or `20M`. */
export function parseCount(text: string): number | null {
  const match = /^(\d{1,12})([kM]?)$/.exec(text);
  if (match === null) return null;
  return Number(match[1]) * (match[2] === 'M' ? 1e6 : match[2] === 'k' ? 1e3 : 1);
}

/** Reads a decimal integer within the bounds, both included. */
export function parseInteger(text: string, low: number, high: number): number | null {
  if (!/^\d{1,15}$/.test(text)) return null;
  const value = Number(text);
  return value >= low && value <= high ? value : null;
}
