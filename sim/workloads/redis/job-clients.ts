/**
 * Two users of redelivery beside those of queue-clients.ts. Their requests are not in the history.
 *
 * A *scheduler* moves jobs from a sorted set to a queue as Sidekiq's does, and drops a job whose push
 * fails. Faults refuse some pushes, and others go to a key of another type. No job may be lost.
 *
 * A *proxy* resets the connection of a worker that has read its job and has been silent since. That job
 * must not come again.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { ElementCheck } from '../../check/elements.ts';
import { TAKE_DUE } from '../../check/reference/scripts/family.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { Caller } from './caller.ts';

export const [SCHEDULE, QUEUE, QUEUES] = ['{qs}:schedule', '{qs}:queue:due', '{qs}:queues'];
const JOBS_MAX = 60;
/** These are shares of `redeliverMs`: 30 s by default, and less than a node waits for a push. */
const [IDLE_SHARE, PUSH_SHARE] = [3, 2];
/** A reset returns a job whose reply is younger than this share. */
const YOUNG_SHARE = 2.5;
/** Long enough for a return to commit. */
const RETURN_US = 300_000;
const LAST_ROUND = { ms: 7_000, stepUs: 50_000 };

const isError = ({ kind }: RespReply): boolean => kind === '-';

class JobClient {
  protected readonly scenario: Scenario;
  protected readonly stream: Stream;
  readonly #database: number;
  #names = 0;

  constructor(scenario: Scenario, stream: Stream, database: number) {
    this.scenario = scenario;
    this.stream = stream;
    this.#database = database;
  }

  /** Each connection names another library, so that no node learns to ignore its reset. */
  protected open(node: NodeId, address: string, then: (caller: Caller) => void): Caller {
    const caller = new Caller(this.scenario, node, address, () => {
      caller.send(['CLIENT', 'SETINFO', 'LIB-NAME', `${address}-${++this.#names}`]);
      caller.send(['SELECT', `${this.#database}`], (reply) =>
        isError(reply) ? caller.disconnect() : then(caller),
      );
    });
    return caller;
  }

  protected isPast(sinceUs: number, share: number): boolean {
    return this.scenario.nowUs() - sinceUs >= 1000 * share * this.scenario.knobs.redeliverMs;
  }
}

export class Scheduler extends JobClient {
  readonly check = new ElementCheck();
  #caller: Caller | null = null;
  #hasQueues = false;
  #isSameProcess = (): boolean => true;
  /** The job whose push has no outcome yet, and when its script was sent. */
  #taken: { readonly id: number; readonly sentUs: number } | null = null;

  step(): void {
    const caller = this.#caller;
    if (caller === null || caller.isOver) {
      // A node that still runs may learn only much later that the connection has ended.
      this.#endPush(this.#isSameProcess());
      const { cluster, reachable } = this.scenario;
      const node = this.stream.pick(reachable);
      this.#caller = this.open(node, 'scheduler', () => {
        const state = cluster.node(node)?.state;
        this.#isSameProcess = () => cluster.node(node)?.state === state;
      });
    } else if (caller.isOverdue) caller.connection.close(true);
    else if (caller.isIdle && this.check.pushed < JOBS_MAX) this.#schedule(caller);
  }

  end(): void {
    this.#caller?.connection.close(true);
    this.#endPush(true);
  }

  #schedule(caller: Caller): void {
    if (!this.#hasQueues) {
      caller.send(['SADD', QUEUES, QUEUE], (reply) => {
        this.#hasQueues = !isError(reply);
      });
      return;
    }
    const id = this.check.push();
    // A job that returns may be pushed twice.
    this.check.allowRepeats(id, Number.POSITIVE_INFINITY);
    caller.send(['ZADD', SCHEDULE, `${id}`, `e${id}`], (reply) => {
      if (!isError(reply)) this.check.settle(id, 'acknowledged');
      const sentUs = this.scenario.nowUs();
      caller.send(['EVAL', TAKE_DUE.source, '1', SCHEDULE, '+inf'], (job) => {
        if (job.kind !== '$' || textOf(job) === null) return;
        this.#taken = { id: Number(textOf(job)!.slice(1)), sentUs };
        this.#push(caller, textOf(job)!);
      });
    });
  }

  #push(caller: Caller, job: string): void {
    const push = ['LPUSH', this.stream.permille(200) ? QUEUES : QUEUE, job];
    const commands = [['SADD', QUEUES, QUEUE], push];
    if (push[1] === QUEUE && this.stream.permille(500)) {
      commands.unshift(['MULTI']);
      commands.push(['EXEC']);
    }
    for (const words of commands) {
      caller.send(words, words === commands.at(-1) ? () => this.#endPush(false) : undefined);
    }
  }

  /** A push that was slow may have reached its node only after the job had counted as delivered. */
  #endPush(mayBeSlow: boolean): void {
    const taken = this.#taken;
    if (taken !== null && (mayBeSlow || this.isPast(taken.sentUs, PUSH_SHARE)))
      this.check.excuse(taken.id);
    this.#taken = null;
  }
}

export class ProxiedWorker extends JobClient {
  #jobs = 0;
  #caller: Caller | null = null;
  /** What it does next, and whether it is time for that. */
  #next: { readonly isDue: () => boolean; readonly run: () => void } | null = null;

  step(): void {
    const next = this.#next;
    if (next !== null) {
      if (!next.isDue()) return;
      this.#next = null;
      next.run();
    } else if (this.#caller === null || this.#caller.isOver) this.#takeJob();
    else if (this.#caller.isOverdue) this.#caller.connection.close(true);
  }

  /** Most runs are shorter than the proxy's timeout. So it ends its last round, unless that takes too long. */
  end(isLive: boolean): void {
    const { scenario } = this;
    const isOver = (): boolean => {
      if (this.#next !== null) this.step();
      return this.#next === null && this.#caller?.isOver !== false;
    };
    if (isLive && IDLE_SHARE * scenario.knobs.redeliverMs < LAST_ROUND.ms)
      scenario.wait(isOver, LAST_ROUND);
    this.#caller?.connection.close(true);
  }

  #takeJob(): void {
    const { scenario } = this;
    const [node, key] = [this.stream.pick(scenario.reachable), `{qp}${++this.#jobs}`];
    this.#caller = this.open(node, 'proxy', (worker) => {
      worker.send(['RPUSH', key, 'job']);
      worker.send(['BLPOP', key, '1'], (reply) => {
        if (reply.items.length === 0) return worker.disconnect();
        const [readUs, state] = [scenario.nowUs(), scenario.cluster.node(node)?.state];
        // A fault can keep a pop from being settled, and then it may return.
        const isSettled = (): boolean =>
          state?.phase === 'serving' &&
          scenario.cluster.node(node)?.state === state &&
          !state.redelivery.isSettling &&
          [...state.connections.all()].every(
            ({ address, receipts }) => address !== 'proxy' || receipts?.isWaiting !== true,
          );
        // The clock of a suspended machine stands still, so its node may take the reply for young.
        const youngUntil = (state?.now ?? 0) + YOUNG_SHARE * scenario.knobs.redeliverMs;
        const seemsYoung = (): boolean => state!.now < youngUntil;
        this.#next = {
          isDue: () => this.isPast(readUs, IDLE_SHARE),
          run: () =>
            isSettled() ? this.#reset(worker, node, key, seemsYoung) : worker.disconnect(),
        };
      });
    });
  }

  #reset(worker: Caller, node: NodeId, key: string, seemsYoung: () => boolean): void {
    const { scenario } = this;
    this.#caller = this.open(node, 'watcher', (watcher) => {
      watcher.send(['LLEN', key], (before) => {
        worker.connection.close(true);
        if (textOf(before) !== '0') return watcher.disconnect();
        const [resetUs, mayReturn] = [scenario.nowUs(), seemsYoung()];
        const judge = (after: RespReply): void => {
          const isRight = mayReturn || textOf(after) !== '1';
          scenario.check(isRight, "a proxy's reset has returned a job", 'delivery');
          watcher.disconnect();
        };
        this.#next = {
          isDue: () => scenario.nowUs() - resetUs >= RETURN_US,
          run: () => watcher.send(['LLEN', key], judge),
        };
      });
    });
  }
}
