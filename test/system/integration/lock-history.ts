/**
 * Checks what the clients of one lock did. Every change has a revision, so the events have the order
 * in which the store applied them, whatever the clients' clocks say.
 */

export type LockEvent = { readonly revision: number; readonly holder: string } & (
  | { readonly kind: 'took'; readonly atMs: number; readonly untilMs: number }
  | { readonly kind: 'wrote' | 'removed' }
);

export interface LockViolation {
  readonly kind: LockEvent['kind'];
  readonly detail: string;
}

export function lockViolations(events: readonly LockEvent[]): LockViolation[] {
  const violations: LockViolation[] = [];
  let held: Extract<LockEvent, { kind: 'took' }> | null = null;
  for (const event of events.toSorted((left, right) => left.revision - right.revision)) {
    const isAllowed =
      event.kind === 'took' ? event.atMs >= (held?.untilMs ?? 0) : event.holder === held?.holder;
    if (!isAllowed) {
      const what = event.kind === 'wrote' ? 'wrote under' : event.kind;
      const detail = `${event.holder} ${what} the lock of ${held?.holder ?? 'nobody'}`;
      violations.push({ kind: event.kind, detail: `${detail} at revision ${event.revision}` });
    }
    if (event.kind !== 'wrote') held = event.kind === 'took' ? event : null;
  }
  return violations;
}
