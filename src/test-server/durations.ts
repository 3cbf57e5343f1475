/** Writes spans of time such as `1h30m`. */
const UNIT_MS = { d: 86_400_000, h: 3_600_000, m: 60_000 } as const;

export function durationText(ms: number): string {
  let text = '';
  let rest = ms;
  for (const unit of ['d', 'h', 'm'] as const) {
    if (rest >= UNIT_MS[unit]) text += `${Math.floor(rest / UNIT_MS[unit])}${unit}`;
    rest %= UNIT_MS[unit];
  }
  return rest > 0 || text === '' ? `${text}${rest / 1000}s` : text;
}
