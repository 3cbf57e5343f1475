/** Numbers, times and untrusted text, as people read them. */

export const NONE = '–';

const WHOLE = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const SHORT = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

export const count = (value: number | null): string =>
  value === null ? NONE : WHOLE.format(value);

export const compact = (value: number | null): string =>
  value === null ? NONE : COMPACT.format(value < 100 ? Math.round(value * 10) / 10 : value);

export const plural = (value: number, one: string, many = `${one}s`): string =>
  `${count(value)} ${value === 1 ? one : many}`;

export function size(bytes: number): string {
  const unit = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), SIZE_UNITS.length - 1);
  const value = bytes / 1024 ** unit;
  return `${(value < 100 ? SHORT : WHOLE).format(value)} ${SIZE_UNITS[unit]}`;
}

export function micros(value: number | null): string {
  if (value === null) return NONE;
  if (value < 999.5) return `${WHOLE.format(value)} µs`;
  return value < 999_500 ? `${SHORT.format(value / 1e3)} ms` : `${SHORT.format(value / 1e6)} s`;
}

/** The first bucket does not tell where in it a percentile lies. */
export function percentile(value: number | null, [firstEdge = 0]: readonly number[]): string {
  return value !== null && value < firstEdge ? `< ${micros(firstEdge)}` : micros(value);
}

/** The two largest units: `3 h 12 min`. */
export function duration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const parts = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'min'],
    [seconds % 60, 's'],
  ] as const;
  const first = parts.findIndex(([value]) => value > 0);
  const shown = parts.slice(first, first + 2).filter(([value]) => value > 0);
  return first < 0 ? '0 s' : shown.map((part) => part.join(' ')).join(' ');
}

/** The local time of day. */
export const clock = (ms: number): string => new Date(ms).toTimeString().slice(0, 8);

export function nodeList(nodes: readonly number[]): string {
  return `${nodes.length === 1 ? 'node' : 'nodes'} ${nodes.join(', ')}`;
}

export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Control characters, and those that reorder text. Tabs and line feeds are harmless. */
const INVISIBLE = /[^\P{Cc}\t\n]|[\p{Bidi_Control}\u2028\u2029\ufeff]/gu;

/** Shows invisible characters as escapes. */
export function visible(text: string): string {
  return text.replace(INVISIBLE, (character) => {
    const code = character.charCodeAt(0);
    const digits = code.toString(16).padStart(2, '0');
    return code < 0x80 ? `\\x${digits}` : `\\u{${digits}}`;
  });
}
