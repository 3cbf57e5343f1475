/**
 * The keys that have changed since a tracked script was sent. Its keys are known only with its
 * reply, and by then the pass over the history may have left a change of one behind.
 */

const BYTES_MAX = 2 * 1024 * 1024;
const KEY_BYTES = 128;

interface Change {
  readonly revision: number;
  /** In the history: of the key's last change, and of the one before it. */
  readonly position: number;
  readonly earlier: number;
}

export class RecentChanges {
  readonly #byKey = new Map<string, Change>();
  #bytes = 0;

  /** It has forgotten its keys. The next script starts another. */
  get isFull(): boolean {
    return this.#bytes > BYTES_MAX;
  }

  add(key: string, position: number, revision: number): void {
    const last = this.#byKey.get(key);
    this.#byKey.set(key, { revision, position, earlier: last?.position ?? -1 });
    this.#bytes += KEY_BYTES + key.length;
    if (this.isFull) this.#byKey.clear();
  }

  /** The revision of the key's only change from `position` on. Null: none. 0: there may be several. */
  since(position: number, key: string): number | null {
    if (this.isFull) return 0;
    const change = this.#byKey.get(key);
    if (change === undefined || change.position < position) return null;
    return change.earlier < position ? change.revision : 0;
  }
}
