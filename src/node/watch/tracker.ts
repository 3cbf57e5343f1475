/**
 * A connection with CLIENT TRACKING, and the invalidations that it has not got yet.
 *
 * A key is registered here before its read goes to the leader. A change may end that registration
 * while the read is under way, and the read may return the old value. So an invalidation waits for
 * the replies to all reads that were open when it came up.
 */
import type { Rights } from '../../core/access/rights.ts';
import type { Observer } from '../../core/protocol/resp/watching.ts';
import type { Named } from './name-index.ts';

/** With more pending bytes than this, the connection is told to drop its whole cache instead. */
const PENDING_BYTES_MAX = 4 * 1024 * 1024;
const KEY_BYTES = 64;
/** NOLOOP forgets older writes, which then cause an invalidation. */
const OWN_BYTES_MAX = 256 * 1024;

export interface TrackedPrefix extends Named {
  readonly tracker: Tracker;
}

/** It may be sent once the connection's slots before `slot` are answered. */
interface Pending {
  readonly slot: number;
  /** Null: all keys. */
  readonly changes: (readonly [key: string, revision: number])[] | null;
  bytes: number;
}

const ownName = (key: string, revision: number): string => `${revision} ${key}`;

export class Tracker {
  readonly observer: Observer;
  prefixes: TrackedPrefix[] = [];
  /** The rights under which the client has filled its cache. */
  rights: Rights;
  hasLeft = false;
  /** An invalidation was dropped, because its target spoke RESP2, had another user or had closed. */
  hasMissed = false;
  /** The slot after its last CLIENT TRACKING or tracked request. */
  slot = 0;
  #pending: Pending[] = [];
  #pendingBytes = 0;
  readonly #own = new Set<string>();
  #ownBytes = 0;

  constructor(observer: Observer) {
    this.observer = observer;
    this.rights = observer.login.rights;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  invalidate(key: string, revision: number): void {
    let last = this.#pending.at(-1);
    if (last?.slot === this.slot && last.changes === null) return;
    if (last?.slot !== this.slot) {
      last = { slot: this.slot, changes: [], bytes: 0 };
      this.#pending.push(last);
    }
    last.changes!.push([key, revision]);
    last.bytes += KEY_BYTES + key.length;
    this.#pendingBytes += KEY_BYTES + key.length;
    if (this.#pendingBytes > PENDING_BYTES_MAX) this.invalidateAll();
  }

  invalidateAll(): void {
    // One that still waits stays, so that later reads cannot put it off for ever.
    const [first] = this.#pending;
    const isOlder = first !== undefined && first.slot < this.slot;
    const slots = isOlder ? [first.slot, this.slot] : [this.slot];
    this.#pending = slots.map((slot) => ({ slot, changes: null, bytes: 0 }));
    this.#pendingBytes = 0;
  }

  noteOwn(key: string, revision: number): void {
    const name = ownName(key, revision);
    if (this.#own.has(name)) return;
    this.#own.add(name);
    this.#ownBytes += KEY_BYTES + name.length;
    if (this.#ownBytes <= OWN_BYTES_MAX) return;
    this.#own.clear();
    this.#ownBytes = 0;
  }

  /** Takes what may be sent when the slots before `answered` are. Null: all keys. */
  take(answered: number): Set<string> | null {
    const keys = new Set<string>();
    let isAll = false;
    while (this.#pending.length > 0 && this.#pending[0]!.slot <= answered) {
      const { changes, bytes } = this.#pending.shift()!;
      this.#pendingBytes -= bytes;
      isAll ||= changes === null;
      for (const [key, revision] of changes ?? []) if (!this.#takeOwn(key, revision)) keys.add(key);
    }
    return isAll ? null : keys;
  }

  #takeOwn(key: string, revision: number): boolean {
    if (this.#own.size === 0) return false;
    const name = ownName(key, revision);
    if (!this.#own.delete(name)) return false;
    this.#ownBytes -= KEY_BYTES + name.length;
    return true;
  }
}
