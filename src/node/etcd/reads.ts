/**
 * Runs reads on this node's replica.
 *
 *   a round of the barrier → ready → a short first slice → long: slices of the turn's budget
 *
 * 1. The linearizable reads of a turn share a round (feeds/barrier.ts). Stale ones are ready at once.
 * 2. Most reads end in their first slice, so they never wait for a large one.
 * 3. Only a few long reads run at a time, because each may collect its whole reply in memory. One that
 *    has collected more than its share of `request-memory` runs alone.
 * 4. A stream sends after each slice, and waits while its client does not read.
 * 5. Reads of keys wait while unsent replies fill the node (clients/flow-control.ts, rule 2).
 */
import { type Budget, WORK } from '../../core/budget/budget.ts';
import { ETCD_ERROR, type EtcdError, GRPC, ours } from '../../core/etcd/errors.ts';
import { KIND, type Request } from '../../core/etcd/requests.ts';
import { EtcdRead } from '../../core/features/etcd/public.ts';
import type { Call } from '../../core/protocol/grpc/call.ts';
import { GATEWAY_REPLY_BYTES_MAX } from '../../core/protocol/http/limits.ts';
import { PRESSURE } from '../clients/intake.ts';
import { Barrier } from '../feeds/barrier.ts';
import { stampOf } from '../replication/log-clock.ts';
import { leaderOf } from '../route.ts';
import { type Done, groupOf, type Outcome, storeOf } from './state.ts';
import type { EtcdView } from './view.ts';

const FIRST_SLICE_WORK = 64 * 1024;
const LONG_SLICE_WORK = 1024 * 1024;
const LONG_READS_MAX = 4;
/** The interval at which the reads of rule 5 are tried again. */
const DELAY_MS = 5;
const MIB = 1024 * 1024;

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
  /** The reads that wait by rule 5, and when they are tried again. */
  readonly #delayed: Read[] = [];
  #delayedLong = 0;
  retryAt = Number.POSITIVE_INFINITY;
  /** The number of ranges that were sent in parts. */
  largeRanges = 0;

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

  /** Queues a stream that has sent a part (rule 4). */
  goOn(read: Read): void {
    if (read.call.isWritable) this.long.push(read);
    else this.stalled.set(read.call, read);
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
    if (node.now >= this.retryAt) this.#retryDelayed();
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

  /** Applies rule 5, and returns whether the read waits. Delayed long reads count for rule 3. */
  #delay(node: EtcdView, read: Read): boolean {
    const isLong = read.sendPart === null && read.job instanceof EtcdRead;
    const hasNoPlace = isLong && this.#delayedLong >= LONG_READS_MAX;
    if (!hasNoPlace && !mustWait(node, read)) return false;
    if (isLong) this.#delayedLong++;
    this.#delayed.push(read);
    this.retryAt = Math.min(this.retryAt, node.now + DELAY_MS);
    return true;
  }

  /** The reads that have begun come first, so that they free their memory. */
  #retryDelayed(): void {
    const delayed = this.#delayed.splice(0);
    const waiting = this.long.splice(0);
    this.#delayedLong = 0;
    for (const read of delayed) (read.job === null ? this.ready : this.long).push(read);
    for (const read of waiting) this.long.push(read);
    this.retryAt = Number.POSITIVE_INFINITY;
  }

  /**
   * Runs one slice of a read, and returns the work spent. An unfinished read goes to `place` among
   * the long reads, or to their end if `place` is null.
   */
  #slice(node: EtcdView, read: Read, work: number, place: number | null): number {
    const { call, sendPart } = read;
    if (!call.isOpen) {
      read.done(ETCD_ERROR.STOPPED);
      return WORK.KEY;
    }
    const isFull = node.connections.intake.pressure !== PRESSURE.NONE;
    if (isFull && this.#delay(node, read)) return WORK.CELL;
    const store = storeOf(node);
    const { budget } = store;
    budget.spent = 0;
    budget.limit = work;
    read.job ??= newRead(node, read);
    const { job } = read;
    const isDone = job.step();
    const spent = WORK.KEY + budget.spent;
    if (isDone) read.done(outcomeOf(node, call, job));
    else if (sendPart === null) {
      const runsAlone = heldBytesOf(read) > requestBytesOf(node) / LONG_READS_MAX;
      this.long.splice(runsAlone ? 0 : (place ?? this.long.length), 0, read);
    } else {
      sendPart(job.takeParts());
      this.goOn(read);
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
      ...this.#delayed.splice(0),
      ...this.stalled.values(),
    ];
    this.stalled.clear();
    this.#delayedLong = 0;
    this.retryAt = Number.POSITIVE_INFINITY;
    for (const read of reads) read.done(error);
  }
}

const heldBytesOf = ({ job }: Read): number => (job instanceof EtcdRead ? job.heldBytes : 0);

const requestBytesOf = (node: EtcdView): number =>
  Math.min(node.config.requestMemoryBytes, storeOf(node).settings!.named.requestMemoryBytes);

/** The largest response that a read of this call may collect. */
const bytesMaxOf = (node: EtcdView, { sendsPieces }: Call): number =>
  sendsPieces ? requestBytesOf(node) : Math.min(requestBytesOf(node), GATEWAY_REPLY_BYTES_MAX);

/** Whether a read must wait on a full node. There, none collects more than two parts. */
function mustWait({ connections, config }: EtcdView, read: Read): boolean {
  const { call, request, sendPart } = read;
  if (sendPart === null && (request === null || request.kind > KIND.TXN)) return false;
  if (sendPart === null && heldBytesOf(read) > 2 * config.rangePartBytes) return true;
  const connection = connections.find(call.connection);
  return connection !== null && connections.flow.mustWait(connection);
}

function newRead(node: EtcdView, { call, request, sendPart }: Read): EtcdRead {
  const hasParts = call.method.name === 'Range' && call.sendsPieces;
  return new EtcdRead(storeOf(node), request!, {
    stampNow: request!.kind === KIND.LEASE_TIME_TO_LIVE ? stampOf(node, groupOf(node)) : 0,
    isStream: sendPart !== null,
    bytesMax: bytesMaxOf(node, call),
    firstPartBytes: hasParts ? node.config.rangePartBytes : null,
  });
}

function outcomeOf(node: EtcdView, call: Call, job: ReadJob): Outcome {
  if (job.error === ETCD_ERROR.REPLY_TOO_LARGE) return tooLarge(node, call, job as EtcdRead);
  if (job.error !== null) return job.error;
  const rest = job instanceof EtcdRead ? job.takeRest(node.config) : null;
  return { revision: job.revision, parts: job.takeParts(), rest };
}

/** Names the limit that the read has exceeded. */
function tooLarge(node: EtcdView, call: Call, { bytesMax }: EtcdRead): EtcdError {
  if (bytesMax < bytesMaxOf(node, call)) return ETCD_ERROR.REPLY_TOO_LARGE;
  const isGateway = !call.sendsPieces && bytesMax === GATEWAY_REPLY_BYTES_MAX;
  const limit = isGateway ? 'the JSON gateway' : 'request-memory';
  const text = `the reply exceeds ${Math.floor(bytesMax / MIB)} MiB, the limit of ${limit}`;
  return ours(
    GRPC.RESOURCE_EXHAUSTED,
    `${text}; read it in pages, or with an unsorted Range over gRPC`,
  );
}
