/**
 * Keys that are written exactly once. An acknowledged write must stay readable forever.
 *
 * In the history, a later write can hide a lost one. Here it cannot.
 */
export class Ledger {
  /** Value by key. */
  readonly acknowledged = new Map<string, string>();
  /** Writes with an unknown outcome. The key may be absent, but cannot have another value. */
  readonly uncertain = new Map<string, string>();

  get keys(): string[] {
    return [...this.acknowledged.keys(), ...this.uncertain.keys()];
  }

  /** Returns what is wrong with `found`, or null. */
  complain(key: string, found: string | null): string | null {
    const promised = this.acknowledged.get(key);
    if (promised === undefined) {
      const attempted = this.uncertain.get(key);
      return found === null || found === attempted ? null : `${key} holds ${found}`;
    }
    return found === promised ? null : `the acknowledged write of ${key} is gone (${found})`;
  }
}
