/**
 * The clients' requests and replies, as input for the linearizability checker.
 *
 * Positions are counters, because the checker needs only the order of calls and returns.
 */
import { type Operation, UNKNOWN } from '../../check/linearizable/model.ts';
import type { StoreCall } from '../../check/linearizable/store.ts';
import { type OracleCall, OracleFeed } from './oracle-feed.ts';
import { Revisions } from './revisions.ts';

export interface Pending {
  readonly process: string;
  readonly key: string;
  readonly callAt: number;
  readonly call: StoreCall;
  returnAt: number;
  result: string | null;
  /** Certainly not executed: it is not part of the history. */
  isVoid: boolean;
  isDone: boolean;
  readonly oracleCall: OracleCall | null;
}

export class History {
  readonly operations: Pending[] = [];
  readonly revisions = new Revisions();
  readonly #oracleFeed = new OracleFeed();
  completed = 0;
  /** Answered, but not checked here. */
  staleReads = 0;
  refused = 0;
  unknown = 0;
  #position = 0;
  /** The simulated time of each position at which a request was answered. */
  readonly answeredUs = new Map<number, number>();
  readonly #nowUs: () => number;

  constructor(nowUs = (): number => 0) {
    this.#nowUs = nowUs;
  }

  /** `connection` is the unique number of a connection whose requests execute in order. */
  call(process: string, key: string, call: StoreCall, connection: number): Pending {
    const callAt = ++this.#position;
    const pending = {
      process,
      key,
      call,
      callAt,
      returnAt: UNKNOWN,
      result: null,
      isVoid: false,
      isDone: false,
      oracleCall: this.#oracleFeed.called(key, call, connection, callAt),
    };
    this.operations.push(pending);
    return pending;
  }

  answered(pending: Pending, result: string | null): void {
    pending.returnAt = ++this.#position;
    this.answeredUs.set(pending.returnAt, this.#nowUs());
    pending.result = result;
    pending.isDone = true;
    this.completed++;
    const { oracleCall, call, returnAt } = pending;
    if (oracleCall !== null) this.#oracleFeed.answered(oracleCall, call, result, returnAt);
  }

  /** Certainly not executed. */
  void(pending: Pending): void {
    pending.isVoid = true;
    pending.isDone = true;
    this.refused++;
    if (pending.oracleCall !== null) this.#oracleFeed.refused(pending.oracleCall);
  }

  /** A rule of the store refused it. It was not executed, but counts as answered. */
  declined(pending: Pending): void {
    this.void(pending);
    this.completed++;
  }

  /** It may have been executed, or may still be. A read of unknown outcome is dropped. */
  lost(pending: Pending): void {
    pending.isDone = true;
    if (pending.call.name === 'get') pending.isVoid = true;
    this.unknown++;
  }

  toCheck(): Operation<StoreCall>[] {
    const checked: Operation<StoreCall>[] = [];
    for (const { process, key, callAt, returnAt, call, result, isVoid } of this.operations) {
      if (isVoid || (call.name === 'get' && returnAt === UNKNOWN)) continue;
      checked.push({ process, key, callAt, returnAt, call, result });
    }
    return checked;
  }
}
