/**
 * Tells where a slow request spent the most time. Beside the stages of stages.ts there are:
 *
 *   forward   from forwarding it until the leader's answer
 *   read      a read on the leader, until a quorum has confirmed the leadership
 *
 * `replicate` here leaves out the time of `fsync`. All times are microseconds.
 */
import type { Trace } from '../../core/protocol/resp/activity/slow-log.ts';

/** More appends than this rarely become durable between an entry's own append and its commit. */
const APPENDS_KEPT = 64;

export class SlowStages {
  /** The turn's time. */
  turnAt = 0;
  /** The last reading of the stopwatch in this turn. */
  now = 0;
  /** The last turn that applied an entry which this node had proposed. */
  committedAt = -1;
  readonly #appendedAt = new Float64Array(APPENDS_KEPT);
  readonly #fsyncMicros = new Float64Array(APPENDS_KEPT);
  #next = 0;

  /** The records of the turn at `appendedAt` became durable in this turn. */
  noteDurable(appendedAt: number): void {
    this.#appendedAt[this.#next] = appendedAt;
    this.#fsyncMicros[this.#next] = this.turnAt - appendedAt;
    this.#next = (this.#next + 1) % APPENDS_KEPT;
  }

  /** Names the slowest stage of a request that is answered in this turn. */
  slowest({ arrivedAt, sentAt }: Trace, isAnsweredRead: boolean): string {
    const { turnAt } = this;
    const stages: [stage: string, micros: number][] = [['apply', this.now - turnAt]];
    if (sentAt < 0) stages.push([isAnsweredRead ? 'read' : 'queue', turnAt - arrivedAt]);
    else {
      const append = this.#appendedAt.indexOf(sentAt);
      const isOurs = this.committedAt === turnAt;
      const fsync = isOurs && append >= 0 ? this.#fsyncMicros[append]! : 0;
      stages.push(['queue', sentAt - arrivedAt], ['fsync', fsync]);
      stages.push([isOurs ? 'replicate' : 'forward', turnAt - sentAt - fsync]);
    }
    return stages.reduce((worst, stage) => (stage[1] > worst[1] ? stage : worst))[0];
  }
}
