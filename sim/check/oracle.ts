/**
 * The client oracle checks each response in constant time.
 *
 * The oracle gives every write a serial, so a value identifies its write. After appends, the last
 * serial identifies the value.
 *
 * 1. A read returns a write to its key that started before the response and was not refused.
 * 2. A write is *effective by* its acknowledgement, or by the first response that contains it.
 *    Write A is *older* than write B if A was effective before B started, or if one connection sent
 *    A before B and A was acknowledged. A read never returns a write older than one that was
 *    effective before the read started. So no acknowledged write is lost, and no overwritten value
 *    returns.
 * 3. A read never returns a write older than one that its connection has already read or had
 *    acknowledged. It also never returns a write that its connection sent after it.
 * 4. A read may find a key absent only if no write is certainly newer than every possible removal.
 *    A write with a deadline counts as a removal that may happen at any later time.
 *
 * A connection must execute and answer requests in order. Give a new connection number to each
 * request that is retried or may be reordered. Positions are ascending event numbers, and equal
 * positions are concurrent.
 *
 * This is not a linearizability checker: it uses only orderings that two operations prove alone.
 */
import { type CheckerName, InvariantViolation } from '../../src/base/assert.ts';

/** The serial of an absent key, and of "no write". */
export const ABSENT_SERIAL = 0;

const OPEN = 1;
const ACKNOWLEDGED = 2;
const REFUSED = 3;

const KINDS = { put: 0, remove: 1, lapsing: 2 } as const;

const NEVER = Number.POSITIVE_INFINITY;

export interface WriteStart {
  readonly key: number;
  readonly connection: number;
  readonly at: number;
  /** `put` stores the serial, `remove` deletes the key, and `lapsing` stores it with a TTL. */
  readonly kind: keyof typeof KINDS;
}

export interface ReadAnswer {
  readonly key: number;
  readonly connection: number;
  /** The serial of the value, or ABSENT_SERIAL. */
  readonly shown: number;
  /** What `read` returned when the read started. */
  readonly floor: number;
  /** `writeCount` when the read was called. */
  readonly writesBefore: number;
  readonly at: number;
}

interface KeyFacts {
  /** The effective write that started last, or 0. */
  newest: number;
  /** Removals that started, were not refused, and may still take effect. */
  openRemovals: number;
  /** The position by which all other removals were effective. */
  removedBy: number;
}

export class ClientOracle {
  #count = 1;
  /** By serial. */
  #key = new Int32Array(256);
  #connection = new Int32Array(256);
  #state = new Uint8Array(256);
  #kind = new Uint8Array(256);
  #calledAt = new Float64Array(256);
  #effectiveBy = new Float64Array(256);
  readonly #keys = new Map<number, KeyFacts>();
  /** By connection and key: the latest write that the connection knows to be effective. */
  readonly #known = new Map<number, Map<number, number>>();

  /** How many writes were called. */
  get writeCount(): number {
    return this.#count - 1;
  }

  /** Records the start of a write. Returns its serial: 1, 2, 3, … */
  write({ key, connection, at, kind }: WriteStart): number {
    if (this.#count === this.#key.length) this.#grow();
    const serial = this.#count++;
    this.#key[serial] = key;
    this.#connection[serial] = connection;
    this.#state[serial] = OPEN;
    this.#kind[serial] = KINDS[kind];
    this.#calledAt[serial] = at;
    this.#effectiveBy[serial] = NEVER;
    // Expiry is separate from the write: it stays possible after the acknowledgement.
    if (kind !== 'put') this.#factsOf(key).openRemovals++;
    return serial;
  }

  acknowledged(serial: number, at: number): void {
    if (this.#state[serial] === REFUSED)
      this.#fail('client-oracle', 'refused, then acknowledged', serial);
    this.#state[serial] = ACKNOWLEDGED;
    this.#becomeEffective(serial, at);
    this.#learn(this.#connection[serial]!, serial);
  }

  /** Records that the write had no effect. A write with an unknown outcome stays open. */
  refused(serial: number): void {
    const wasEffective = this.#effectiveBy[serial] !== NEVER;
    if (wasEffective) this.#fail('client-oracle', 'took effect, then refused', serial);
    this.#state[serial] = REFUSED;
    if (this.#kind[serial] !== KINDS.put) this.#factsOf(this.#key[serial]!).openRemovals--;
  }

  /** Call this when a read starts. Returns the floor to pass to `answered`. */
  read(key: number): number {
    return this.#factsOf(key).newest;
  }

  answered({ key, connection, shown, floor, writesBefore, at }: ReadAnswer): void {
    const known = this.#knownTo(connection, key);
    if (shown === ABSENT_SERIAL) {
      if (!this.#mayBeAbsent(key, floor)) this.#fail('client-oracle', 'lost', floor);
      if (!this.#mayBeAbsent(key, known)) this.#fail('program-order', 'lost to its reader', known);
      return;
    }
    this.#expectWritten(shown, key);
    const isLater = shown > writesBefore && this.#connection[shown] === connection;
    if (isLater) this.#fail('program-order', 'shown to a read before it', shown);
    if (this.#isOlder(shown, floor)) this.#fail('client-oracle', 'came back', shown, floor);
    if (this.#isOlder(shown, known)) this.#fail('program-order', 'came back', shown, known);
    this.#becomeEffective(shown, at);
    this.#learn(connection, shown);
  }

  /** Checks a key's final value, read without a client after all activity has stopped. */
  settled(key: number, shown: number): void {
    const floor = this.#factsOf(key).newest;
    if (shown === ABSENT_SERIAL) {
      if (!this.#mayBeAbsent(key, floor)) this.#fail('client-oracle', 'lost in the end', floor);
      return;
    }
    this.#expectWritten(shown, key);
    if (this.#isOlder(shown, floor)) this.#fail('client-oracle', 'left in the end', shown, floor);
  }

  #expectWritten(serial: number, key: number): void {
    const isKnown = serial > 0 && serial < this.#count;
    if (!isKnown) this.#fail('client-oracle', 'shown but never written', serial);
    if (this.#key[serial] !== key) this.#fail('client-oracle', 'shown by another key', serial);
    if (this.#state[serial] === REFUSED) this.#fail('client-oracle', 'refused but shown', serial);
    if (this.#kind[serial] === KINDS.remove) this.#fail('client-oracle', 'a removal shown', serial);
  }

  /** Whether `left` precedes `right` in every possible order. */
  #isOlder(left: number, right: number): boolean {
    if (left === right || right === 0) return false;
    if (this.#effectiveBy[left]! < this.#calledAt[right]!) return true;
    if (this.#state[left] !== ACKNOWLEDGED || left > right) return false;
    return this.#connection[left] === this.#connection[right];
  }

  #mayBeAbsent(key: number, floor: number): boolean {
    if (floor === 0) return true;
    const { openRemovals, removedBy } = this.#factsOf(key);
    return openRemovals > 0 || removedBy >= this.#calledAt[floor]!;
  }

  #becomeEffective(serial: number, at: number): void {
    if (this.#effectiveBy[serial]! <= at) return;
    const facts = this.#factsOf(this.#key[serial]!);
    if (this.#kind[serial] === KINDS.remove) {
      facts.openRemovals--;
      facts.removedBy = Math.max(facts.removedBy, at);
    }
    this.#effectiveBy[serial] = at;
    // Serials are assigned in call order.
    if (serial > facts.newest) facts.newest = serial;
  }

  #learn(connection: number, serial: number): void {
    const key = this.#key[serial]!;
    let known = this.#known.get(connection);
    if (known === undefined) {
      known = new Map();
      this.#known.set(connection, known);
    }
    if (serial > (known.get(key) ?? 0)) known.set(key, serial);
  }

  #knownTo(connection: number, key: number): number {
    return this.#known.get(connection)?.get(key) ?? 0;
  }

  #factsOf(key: number): KeyFacts {
    let facts = this.#keys.get(key);
    if (facts === undefined) {
      facts = { newest: 0, openRemovals: 0, removedBy: -1 };
      this.#keys.set(key, facts);
    }
    return facts;
  }

  #fail(checker: CheckerName, what: string, serial: number, newer = 0): never {
    const than = newer === 0 ? '' : `, though ${this.#describe(newer)} came after it`;
    throw new InvariantViolation(checker, `${what}: ${this.#describe(serial)}${than}`);
  }

  #describe(serial: number): string {
    if (serial <= 0 || serial >= this.#count) return `serial ${serial}`;
    const by = this.#effectiveBy[serial]!;
    return [
      `write ${serial} of key ${this.#key[serial]} by connection ${this.#connection[serial]}`,
      `[${this.#calledAt[serial]}…${by === NEVER ? '∞' : by}]`,
    ].join(' ');
  }

  #grow(): void {
    const size = this.#key.length * 2;
    this.#key = enlarge(this.#key, new Int32Array(size));
    this.#connection = enlarge(this.#connection, new Int32Array(size));
    this.#state = enlarge(this.#state, new Uint8Array(size));
    this.#kind = enlarge(this.#kind, new Uint8Array(size));
    this.#calledAt = enlarge(this.#calledAt, new Float64Array(size));
    this.#effectiveBy = enlarge(this.#effectiveBy, new Float64Array(size));
  }
}

function enlarge<Column extends { set(from: Column): void }>(from: Column, to: Column): Column {
  to.set(from);
  return to;
}
