/** Tells what the entries of a replay do to one of etcd's keys. */

import type { StoreState } from '../core/engine/state.ts';
import { etcdOf } from '../core/features/etcd/public.ts';
import type { KeyEvent, KeyState } from './history.ts';

export class EtcdKeyTrace {
  readonly #store: StoreState;
  readonly #key: Uint8Array;
  /** The key's mod revision and lease when it was last seen. Both are 0 while it is missing. */
  #mod = 0;
  #lease = 0n;

  constructor(store: StoreState, key: Uint8Array) {
    this.#store = store;
    this.#key = key;
  }

  /** Returns the key's present state, from which `takeChange` goes on. */
  look(): KeyState | null {
    const version = etcdOf(this.#store)?.version;
    const exists = version?.find(this.#key) === true;
    [this.#mod, this.#lease] = exists ? [version.mod, version.lease()] : [0, 0n];
    if (!exists) return null;
    const [value, isLeased] = [Buffer.from(version.value()), this.#lease !== 0n];
    return { type: 'string', revision: this.#mod, value, expiresAt: null, isLeased };
  }

  /** Returns how the key has changed since it was last seen, or null. Call it after each step of the store. */
  takeChange(): Omit<KeyEvent, 'time'> | null {
    const space = etcdOf(this.#store);
    if (space === null) return null;
    const { version, records } = space;
    const hasVersion = version.loadNewest(this.#key);
    if ((hasVersion && !version.isDelete ? version.mod : 0) === this.#mod) return null;
    // A copy from another server removes a key without a version.
    const etcdRevision = hasVersion ? version.mod : space.revision;
    const hasLostLease = this.#lease !== 0n && !records.locateLease(this.#lease);
    const state = this.look();
    const event = state !== null ? 'write' : hasLostLease ? 'expire' : 'delete';
    return { event, state, etcdRevision };
  }
}
