/** Rates need an earlier value of a counter. */
import { useMemo, useRef } from 'preact/hooks';

/** The oldest of the values that `value` had in the last `spanMs`, or else the one before this. */
export function useEarlier<Value>(value: Value, spanMs: number) {
  const seen = useRef<{ readonly at: number; readonly value: Value }[]>([]);
  return useMemo(() => {
    const [at, list] = [performance.now(), seen.current];
    while (list.length > 1 && list[0]!.at < at - spanMs) list.shift();
    const [first] = list;
    list.push({ at, value });
    return first === undefined ? null : { value: first.value, ageMs: at - first.at };
  }, [value]);
}
