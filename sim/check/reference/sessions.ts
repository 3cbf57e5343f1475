/** The reference's sessions: which commands run, and which results are kept for their retries. */

import { SINCE } from '../../../src/core/capabilities.ts';
import { type Settings, STATUS } from '../../../src/core/types.ts';
import { type Answer, answer } from './answer.ts';
import type { TextCommand } from './commands.ts';

const WINDOW = 1024;
/** Below level 4, a larger value is not kept. */
const RESULT_BYTES_MAX = 4096;
/** While the budget is exceeded, a session may hold this part of it. */
const SHARES = 64;
/** While the budget is exceeded, a session that was unused for longer loses its values. */
const UNUSED_MS = 60_000;

export interface StoredSession {
  floor: number;
  usedTime: number;
  readonly results: Map<number, Answer>;
}

export class ReferenceSessions {
  /** In the order of last use. */
  readonly all = new Map<number, StoredSession>();
  /** Advances with log time, but by at most a quarter of the idle timeout per entry. */
  #time = 0;
  readonly #store: { readonly settings: Settings };

  constructor(store: { readonly settings: Settings }) {
    this.#store = store;
  }

  /** Ends at most `endedMax` sessions, oldest first. */
  beginEntry(elapsedMs: number, endedMax: number): void {
    const { featureLevel, sessionIdleMs, sessionsMax } = this.#store.settings;
    const most = featureLevel >= SINCE.sessionTime ? Math.ceil(sessionIdleMs / 4) : elapsedMs;
    this.#time += Math.min(elapsedMs, most);
    let ended = 0;
    for (const [id, session] of this.all) {
      if (ended === endedMax || !(this.#isIdle(session) || this.all.size > sessionsMax)) break;
      this.all.delete(id);
      ended++;
    }
    if (this.#keepsWhole) this.#dropValues(({ usedTime }) => this.#time - usedTime > UNUSED_MS);
  }

  /** `drawId` runs after the oldest session has made room. */
  open(drawId: () => number): number {
    if (this.all.size >= this.#store.settings.sessionsMax) {
      this.all.delete([...this.all.keys()][0]!);
    }
    const id = drawId();
    this.all.set(id, { floor: 0, usedTime: this.#time, results: new Map() });
    return id;
  }

  /** Ends the session if it is idle. */
  isOpen(id: number): boolean {
    const session = this.all.get(id);
    if (session !== undefined && this.#isIdle(session)) this.all.delete(id);
    return this.all.has(id);
  }

  /** Calls `execute` unless the command is a retry or is refused. Its session must be open. */
  applyOnce(command: TextCommand, execute: () => Answer): Answer {
    const { sequence } = command;
    const session = this.#use(command);
    if (sequence < session.floor) return answer(STATUS.SEQUENCE_BELOW_FLOOR);
    if (sequence >= session.floor + WINDOW) return answer(STATUS.SEQUENCE_BEYOND_WINDOW);
    const kept = session.results.get(sequence);
    if (kept !== undefined) return retryAnswer(kept);
    if (sequence > session.floor && this.#isFull(session)) return answer(STATUS.RESULTS_FULL);
    const result = execute();
    if (result.status === STATUS.PIECES_MISSING) return result;
    session.results.set(sequence, this.#mayKeep(result) ? result : { ...result, value: null });
    if (this.#keepsWhole && this.#held() > 2 * this.#budget) {
      this.#dropValues((other) => other !== session);
    }
    return result;
  }

  get #keepsWhole(): boolean {
    return this.#store.settings.featureLevel >= SINCE.wholeResults;
  }

  get #budget(): number {
    return this.#store.settings.sessionResultBytesMax;
  }

  #use({ session: id, lowestUnacknowledged }: TextCommand): StoredSession {
    const session = this.all.get(id)!;
    this.all.delete(id);
    this.all.set(id, session);
    session.usedTime = this.#time;
    session.floor = Math.max(session.floor, lowestUnacknowledged);
    for (const sequence of session.results.keys()) {
      if (sequence < session.floor) session.results.delete(sequence);
    }
    return session;
  }

  #isIdle({ usedTime }: StoredSession): boolean {
    return this.#time - usedTime > this.#store.settings.sessionIdleMs;
  }

  #isFull(session: StoredSession): boolean {
    const hasItsShare = heldBy(session) > this.#budget / SHARES;
    return this.#keepsWhole && hasItsShare && this.#held() > this.#budget;
  }

  #mayKeep({ value }: Answer): boolean {
    const size = value!.length;
    if (size === 0 || this.#keepsWhole) return true;
    return size <= RESULT_BYTES_MAX && this.#held() + size <= this.#budget;
  }

  #held(): number {
    let bytes = 0;
    for (const session of this.all.values()) bytes += heldBy(session);
    return bytes;
  }

  /** Least recently used first, until the rest fits the budget. */
  #dropValues(mayLose: (session: StoredSession) => boolean): void {
    for (const session of this.all.values()) {
      if (!mayLose(session) || this.#held() <= this.#budget) return;
      for (const [sequence, kept] of session.results) {
        if (kept.value !== '') session.results.set(sequence, { ...kept, value: null });
      }
    }
  }
}

function heldBy({ results }: StoredSession): number {
  let bytes = 0;
  for (const { value } of results.values()) bytes += value?.length ?? 0;
  return bytes;
}

/** The response to a retry, given the cached result. */
function retryAnswer(kept: Answer): Answer {
  if (kept.value !== null) return kept;
  const hasFailed = kept.status === STATUS.CONDITION_FAILED;
  const status = hasFailed ? STATUS.CONDITION_FAILED_VALUE_DROPPED : STATUS.APPLIED_RESULT_DROPPED;
  return answer(status, kept.revision);
}
