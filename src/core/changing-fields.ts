/**
 * V8 treats a field as a constant until its first assignment, and as a small integer until it gets a larger
 * number. Either event discards all optimized code that has read such an object. A node's first snapshot
 * would thus make V8 compile most of a turn again, so long-lived states announce their changes at the start.
 */

/** Assigns each field that holds no object its own value. `wide` names those that will exceed 2³¹. */
export function expectChanges<State extends object>(
  state: State,
  ...wide: (keyof State & string)[]
): State {
  const fields = state as Record<string, unknown>;
  for (const [name, value] of Object.entries(fields)) {
    if (value instanceof Object) continue;
    if ((wide as string[]).includes(name)) fields[name] = 0.5;
    fields[name] = value;
  }
  return state;
}
