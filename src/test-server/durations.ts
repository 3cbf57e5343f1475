/** Spans of time such as `1h30m`. */
const UNIT_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;
const PART = /(\d+(?:\.\d+)?)(ms|[dhms])/g;
const DURATION_MS_MAX = 36_500 * UNIT_MS.d;

/** Whole milliseconds, up to a hundred years. A bare number is in milliseconds. Null: invalid. */
export function parseDuration(text: string): number | null {
  const withUnit = /^\d+(\.\d+)?$/.test(text) ? `${text}ms` : text;
  if (withUnit === '' || withUnit.replace(PART, '') !== '') return null;
  let ms = 0;
  for (const [, count, unit] of withUnit.matchAll(PART)) {
    ms += Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS];
  }
  return ms <= DURATION_MS_MAX ? Math.round(ms) : null;
}

export function durationText(ms: number): string {
  let text = '';
  let rest = ms;
  for (const unit of ['d', 'h', 'm'] as const) {
    if (rest >= UNIT_MS[unit]) text += `${Math.floor(rest / UNIT_MS[unit])}${unit}`;
    rest %= UNIT_MS[unit];
  }
  return rest > 0 || text === '' ? `${text}${rest / 1000}s` : text;
}
