/**
 * Runs reads on this node's replica.
 *
 *   a round of the barrier → ready → a short first slice → long: slices of the turn's budget
 *
 * 1. The linearizable reads of a turn share a round (feeds/barrier.ts). Stale ones are ready at once.
 * 2. Most reads end in their first slice, so they never wait for a large one.
 * 3. Only a few long reads run at a time, because each collects its whole reply in memory.
 * 4. A stream sends after each slice, and waits while its client does not read.
 */
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import { KIND, type Request } from '../../core/etcd/requests.ts';
import { EtcdRead } from '../../core/features/etcd/public.ts';
import type { Call } from '../../core/protocol/grpc/call.ts';
import { Barrier } from '../feeds/barrier.ts';
import { stampOf } from '../replication/log-clock.ts';
import { leaderOf } from '../route.ts';
import { type Done, groupOf, storeOf } from './state.ts';
import type { EtcdView } from './view.ts';

const FIRST_SLICE_WORK = 64 * 1024;
const LONG_SLICE_WORK = 1024 * 1024;
const LONG_READS_MAX = 4;

/** Work on the store that runs in slices. */
export type ReadJob = Pick<EtcdRead, 'step' | 'error' | 'revision' | 'takeParts'>;

const NO_WORK: ReadJob = { step: () => true, error: null, revision: 0, takeParts: () => [] };

export interface Read {
  readonly call: Call;
  /** The request, whose bytes must not change. It is null if the read brings its own job. */
  readonly request: Request | null;
  readonly done: Done;
  /** Sends the parts of a stream before its last. It is null if the read is no stream. */
  readonly sendPart: ((parts: readonly Uint8Array[]) => void) | null;
  job: ReadJob | null;
}

interface Round {
  readonly barrier: Barrier;
  readonly since: number;
  readonly reads: Read[];
}

export class Reads {
  /** The rounds that wait for their barrier, oldest first. */
  readonly rounds: Round[] = [];
  /** The reads that have arrived since the last round began. */
  #arrived: Read[] = [];
  readonly ready: Read[] = [];
  readonly long: Read[] = [];
  /** The streams that wait until their client reads again (rule 4). */
  readonly stalled = new Map<Call, Read>();

  get hasWork(): boolean {
    return this.#arrived.length + this.ready.length + this.long.length > 0;
  }

  add(read: Read, isStale: boolean): void {
    (isStale ? this.ready : this.#arrived).push(read);
  }

  /** Calls `then` once this node has applied all that is committed now, changes of users included. */
  catchUp(call: Call, then: (error: EtcdError | null) => void): void {
    const done: Done = (outcome) => then('code' in outcome ? outcome : null);
    this.add({ call, request: null, done, sendPart: null, job: NO_WORK }, false);
  }

  /** Like `catchUp`, for a call that goes on with this node's own state if no leader answers. */
  tryCatchUp(node: EtcdView, call: Call, then: (error: EtcdError | null) => void): void {
    const isLeaderless = (error: EtcdError | null): boolean =>
      error === ETCD_ERROR.NO_LEADER || error === ETCD_ERROR.TIMEOUT;
    if (leaderOf(node, node.routes[0]!) === null) then(null);
    else this.catchUp(call, (error) => then(isLeaderless(error) ? null : error));
  }

  /** Ends a stream's stall, because its client reads again or has gone. */
  resume(call: Call): void {
    const read = this.stalled.get(call);
    if (this.stalled.delete(call) && call.isOpen) this.long.push(read!);
  }

  /**
   * Begins a round for new reads, and releases the reads whose barrier has passed (rule 1). Call it
   * before the turn's proposals, and again after apply.
   */
  ask(node: EtcdView): void {
    const { rounds } = this;
    if (this.#arrived.length > 0) {
      rounds.push({ barrier: new Barrier(node), since: node.now, reads: this.#arrived });
      this.#arrived = [];
    }
    if (rounds.length === 0) return;
    const route = node.routes[0]!;
    const routes = [route];
    for (const { barrier } of rounds) if (!barrier.ask(node, routes)) break;
    while (rounds.length > 0) {
      const { barrier, since, reads } = rounds[0]!;
      const isPassed = barrier.isPassed(route);
      if (!isPassed && node.now - since < node.config.requestTimeoutMs) return;
      rounds.shift();
      const error = leaderOf(node, route) === null ? ETCD_ERROR.NO_LEADER : ETCD_ERROR.TIMEOUT;
      for (const read of reads) {
        if (isPassed) this.ready.push(read);
        else read.done(error);
      }
    }
  }

  /**
   * Runs the ready reads, and then the long ones. `budget` is the store's. Each of the two queues
   * may use its limit.
   */
  run(node: EtcdView, budget: Budget): void {
    const { ready, long } = this;
    const { limit } = budget;
    let count = 0;
    for (let left = limit; left > 0 && count < ready.length; count++) {
      left -= this.#slice(node, ready[count]!, FIRST_SLICE_WORK, null);
    }
    ready.splice(0, count);
    for (let left = limit; left > 0 && long.length > 0;) {
      left -= this.#slice(
        node,
        long.shift()!,
        Math.min(limit, LONG_SLICE_WORK),
        LONG_READS_MAX - 1,
      );
    }
    budget.limit = limit;
  }

  /**
   * Runs one slice of a read, and returns the work spent. An unfinished read goes to `place` among
   * the long reads, or to their end if `place` is null.
   */
  #slice(node: EtcdView, read: Read, work: number, place: number | null): number {
    const { call, request, sendPart } = read;
    if (!call.isOpen) {
      read.done(ETCD_ERROR.STOPPED);
      return WORK.KEY;
    }
    const store = storeOf(node);
    const { budget } = store;
    budget.spent = 0;
    budget.limit = work;
    const stampNow = request?.kind === KIND.LEASE_TIME_TO_LIVE ? stampOf(node, groupOf(node)) : 0;
    read.job ??= new EtcdRead(store, request!, { stampNow, isStream: sendPart !== null });
    const { job } = read;
    const isDone = job.step();
    const spent = WORK.KEY + budget.spent;
    if (isDone) read.done(job.error ?? { revision: job.revision, parts: job.takeParts() });
    else if (sendPart === null) this.long.splice(place ?? this.long.length, 0, read);
    else {
      sendPart(job.takeParts());
      if (call.isWritable) this.long.push(read);
      else this.stalled.set(call, read);
    }
    return spent;
  }

  /** Ends all reads with an error, because the replica has lost its state. */
  failAll(error: EtcdError): void {
    const reads = [
      ...this.#arrived.splice(0),
      ...this.rounds.splice(0).flatMap((round) => round.reads),
      ...this.ready.splice(0),
      ...this.long.splice(0),
      ...this.stalled.values(),
    ];
    this.stalled.clear();
    for (const read of reads) read.done(error);
  }
}
