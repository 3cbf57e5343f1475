/**
 * Client sessions: exactly once (Ongaro, "Consensus: Bridging Theory and Practice", 6.3).
 *
 * 1. An id is never reused, not even by another cluster at the same addresses (session-ids.ts).
 * 2. `floor` is the highest lowest-unacknowledged sequence that the client has sent. Results below
 *    it are dropped. A sequence outside [floor, floor + 1,024) is rejected.
 * 3. Sessions form an LRU list, ordered by `lastUse`. Every command in a session advances that
 *    counter. It is replicated state, so a restored replica expires and evicts in the same order. A
 *    log index would not work, because one entry can use many sessions.
 * 4. Cached values have their own byte budget. Status and revision are always cached, or a retry
 *    would be applied again. The session limit and the window bound their number.
 *
 * apply.ts decides when a session expires or is evicted.
 */
import { assert } from '../../../base/assert.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { Element, Sum } from '../digest.ts';
import { type CachedResult, ResultWindow } from './window.ts';

const SESSION_ELEMENT = 2;
const RESULT_ELEMENT = 3;
const VALUE_DROPPED = 0xffff_ffff;

export interface Session {
  readonly id: number;
  floor: number;
  /** The value of `useCount` at its last use. */
  lastUse: number;
  /** Session time of its last use. */
  lastUsedTime: number;
  readonly results: ResultWindow;
  /** Bytes of its result values. */
  resultBytes: number;
  /** The number of the snapshot that has saved this session or must skip it. Not replicated. */
  savedInSnapshot: number;
  /** Its neighbours in the order of last use. */
  older: Session | null;
  newer: Session | null;
}

/** The fields of a session that a snapshot stores, without its results. */
export type SessionFields = Pick<Session, 'id' | 'floor' | 'lastUse' | 'lastUsedTime'>;

export class Sessions {
  /** How often sessions were opened or used. */
  useCount = 0;
  /** The clock for idle timeouts: log time without its jumps (apply.ts). */
  time = 0;
  /** Bytes of the result values held. */
  resultBytes = 0;
  readonly digest = new Sum();
  readonly #sessions = new Map<number, Session>();
  // The LRU list. Reinserting into a Map on each use would give the same order. But to find its
  // first item, a Map skips every item deleted since its last rehash.
  #oldest: Session | null = null;
  #newest: Session | null = null;
  readonly #element = new Element();

  get count(): number {
    return this.#sessions.size;
  }

  find(id: number): Session | null {
    return this.#sessions.get(id) ?? null;
  }

  /** The least recently used session, or null. */
  oldest(): Session | null {
    return this.#oldest;
  }

  /** All sessions, least recently used first. */
  all(): Session[] {
    const sessions: Session[] = [];
    for (let session = this.#oldest; session !== null; session = session.newer)
      sessions.push(session);
    return sessions;
  }

  /** All ids, ascending. */
  sortedIds(): Float64Array {
    return Float64Array.from(this.#sessions.keys()).sort();
  }

  /** `snapshot`: the number of the latest snapshot, which must skip the new session. */
  open(id: number, snapshot: number): void {
    this.useCount++;
    const session = this.restore({ floor: 0, id, lastUse: this.useCount, lastUsedTime: this.time });
    session.savedInSnapshot = snapshot;
  }

  /** Adds a session as a snapshot describes it. Afterwards `sortByUse` must be called. */
  restore({ id, floor, lastUse, lastUsedTime }: SessionFields): Session {
    assert(!this.#sessions.has(id), 'sessions', 'a session id was used twice');
    // `id` is not the first field. V8 would share a hidden class with members, whose ids are small
    // integers.
    const session: Session = {
      floor,
      id,
      lastUse,
      lastUsedTime,
      results: new ResultWindow(),
      resultBytes: 0,
      savedInSnapshot: 0,
      older: null,
      newer: null,
    };
    this.#sessions.set(id, session);
    this.#append(session);
    this.digest.add(this.#elementOf(session));
    return session;
  }

  /** Brings restored sessions into the order of last use. */
  sortByUse(): void {
    const sorted = this.all().sort((left, right) => left.lastUse - right.lastUse);
    this.#oldest = null;
    this.#newest = null;
    for (const session of sorted) this.#append(session);
  }

  end(session: Session): void {
    this.#dropBelow(session, Number.POSITIVE_INFINITY);
    this.digest.subtract(this.#elementOf(session));
    this.#sessions.delete(session.id);
    this.#unlink(session);
  }

  /** Marks a use and raises the floor, dropping the results below it. */
  use(session: Session, floor: number): void {
    this.digest.subtract(this.#elementOf(session));
    if (floor > session.floor) {
      this.#dropBelow(session, floor);
      session.floor = floor;
    }
    this.useCount++;
    session.lastUse = this.useCount;
    session.lastUsedTime = this.time;
    this.#unlink(session);
    this.#append(session);
    this.digest.add(this.#elementOf(session));
  }

  /** Caches the result of `sequence`. */
  cacheResult(session: Session, sequence: number, result: CachedResult): void {
    session.results.set(session.floor, sequence, result);
    this.#countBytes(session, result.value === null ? 0 : result.value.length);
    this.digest.add(this.#elementOfResult(session, sequence));
  }

  /** Drops the session's non-empty values. It keeps their statuses and revisions. */
  dropValues(session: Session): void {
    const { results, floor } = session;
    for (const sequence of results.sequences(floor)) {
      const bytes = results.valueOf(sequence)?.length ?? 0;
      if (bytes === 0) continue;
      this.digest.subtract(this.#elementOfResult(session, sequence));
      results.dropValue(sequence);
      this.#countBytes(session, -bytes);
      this.digest.add(this.#elementOfResult(session, sequence));
    }
  }

  #countBytes(session: Session, bytes: number): void {
    session.resultBytes += bytes;
    this.resultBytes += bytes;
  }

  #append(session: Session): void {
    session.older = this.#newest;
    session.newer = null;
    if (this.#newest === null) this.#oldest = session;
    else this.#newest.newer = session;
    this.#newest = session;
  }

  #unlink({ older, newer }: Session): void {
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
  }

  #dropBelow(session: Session, floor: number): void {
    const end = Math.min(floor, session.floor + session.results.size);
    for (let at = session.floor; at < end && session.results.count > 0; at++) {
      if (!session.results.has(at)) continue;
      this.digest.subtract(this.#elementOfResult(session, at));
      this.#countBytes(session, 0 - (session.results.valueOf(at)?.length ?? 0));
      session.results.drop(at);
    }
  }

  #elementOf(session: Session): Element {
    const element = this.#element;
    element.begin(SESSION_ELEMENT);
    element.number(session.id);
    element.number(session.floor);
    element.number(session.lastUse);
    element.number(session.lastUsedTime);
    element.end();
    return element;
  }

  #elementOfResult(session: Session, sequence: number): Element {
    const element = this.#element;
    const value = session.results.valueOf(sequence);
    element.begin(RESULT_ELEMENT);
    element.number(session.id);
    element.number(sequence);
    element.word(session.results.statusOf(sequence));
    element.number(session.results.revisionOf(sequence));
    element.word(value === null ? VALUE_DROPPED : value.length);
    if (value !== null) element.word(crc32c(value, 0, value.length));
    element.end();
    return element;
  }

  /** Adds the digest of the session and its results to `sum`. */
  addDigest(session: Session, sum: Sum): void {
    sum.add(this.#elementOf(session));
    for (const sequence of session.results.sequences(session.floor)) {
      sum.add(this.#elementOfResult(session, sequence));
    }
  }

  /** Recounts everything; for check(). */
  check(): void {
    const sum = new Sum();
    let bytes = 0;
    let lastUse = 0;
    const all = this.all();
    assert(all.length === this.#sessions.size, 'sessions', 'list and index of sessions differ');
    for (const session of all) {
      assert(session.lastUse > lastUse, 'sessions', 'sessions not in the order of last use');
      lastUse = session.lastUse;
      this.addDigest(session, sum);
      session.results.check();
      for (const sequence of session.results.sequences(session.floor)) {
        bytes += session.results.valueOf(sequence)?.length ?? 0;
      }
    }
    assert(lastUse <= this.useCount, 'sessions', 'lastUse exceeds useCount');
    assert(bytes === this.resultBytes, 'sessions', 'result bytes miscounted');
    assert(
      sum.low === this.digest.low && sum.high === this.digest.high,
      'sessions',
      'session digest mismatch',
    );
  }
}
