/** The result, or null if it throws. It is for work whose cause of failure changes nothing. */
export function attempt<Value>(work: () => Value): Value | null {
  try {
    return work();
  } catch {
    return null;
  }
}
