/** Maps that keep only their newest entries. */

/** Makes the entry the newest one. Returns the value of the oldest if that had to leave. */
export function remember<Key, Value>(
  map: Map<Key, Value>,
  [key, value]: readonly [Key, Value],
  sizeMax: number,
): Value | null {
  map.delete(key);
  if (map.set(key, value).size <= sizeMax) return null;
  const [oldest, dropped] = map.entries().next().value!;
  map.delete(oldest);
  return dropped;
}
