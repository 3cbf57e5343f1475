/**
 * Tells where a slow request spent the most time. Beside the stages of stages.ts there are:
 *
 *   forward   from forwarding it until the leader's answer
 *   read      a read on the leader, until a quorum has confirmed the leadership
 *
 * `replicate` here leaves out the time of `fsync`. `apply` includes all turns of a job that has paused, and all
 * slices of a search. All times are microseconds.
 */
import type { Trace } from '../../core/protocol/resp/activity/slow-log.ts';

/** More appends than this rarely become durable between an entry's own append and its commit. */
const APPENDS_KEPT = 64;

export class SlowStages {
  /** The turn's time. */
  turnAt = 0;
  /** The last reading of the stopwatch in this turn. */
  now = 0;
  /** The last turn in which the stores began jobs, and the last in which they resumed one of those. */
  begunAt = -1;
  resumedAt = -1;
  /** The last turn that applied an entry which this node had proposed. */
  committedAt = -1;
  readonly #appendedAt = new Float64Array(APPENDS_KEPT);
  readonly #fsyncMicros = new Float64Array(APPENDS_KEPT);
  #next = 0;

  /** The records of the turn at `appendedAt` took `micros` to become durable. */
  noteDurable(appendedAt: number, micros: number): void {
    this.#appendedAt[this.#next] = appendedAt;
    this.#fsyncMicros[this.#next] = micros;
    this.#next = (this.#next + 1) % APPENDS_KEPT;
  }

  /** Names the slowest stage of a request that is answered in this turn. */
  slowest({ arrivedAt, sentAt, postponedAt }: Trace, isAnsweredRead: boolean): string {
    const jobAt = this.resumedAt === this.turnAt ? this.begunAt : this.turnAt;
    const appliedAt = postponedAt < 0 ? Math.max(jobAt, arrivedAt) : postponedAt;
    const stages: [stage: string, micros: number][] = [['apply', this.now - appliedAt]];
    if (sentAt < 0) stages.push([isAnsweredRead ? 'read' : 'queue', appliedAt - arrivedAt]);
    else {
      const append = this.#appendedAt.indexOf(sentAt);
      const isOurs = this.committedAt === appliedAt;
      const fsync = isOurs && append >= 0 ? this.#fsyncMicros[append]! : 0;
      stages.push(['queue', Math.min(sentAt, appliedAt) - arrivedAt], ['fsync', fsync]);
      stages.push([isOurs ? 'replicate' : 'forward', appliedAt - sentAt - fsync]);
    }
    return stages.reduce((worst, stage) => (stage[1] > worst[1] ? stage : worst))[0];
  }
}
