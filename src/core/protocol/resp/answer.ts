/**
 * The output side of a Redis connection: writes the reply to one request, exactly once. The reply
 * to a blocking request may change the connection's state, and lets it resume.
 */
import type { ErrorCode } from '../../../base/errors.ts';
import type { ResultLane } from '../../results.ts';
import { STATUS } from '../../types.ts';
import { REQUEST } from '../wire.ts';
import { statusCode } from '../writer.ts';
import { failureText, refusalText } from './failures.ts';
import type { Reply } from './replies.ts';
import { Rows } from './rows.ts';
import { RESP_FLAG, type RespState } from './state.ts';
import { RespWriter, type ServerStatus } from './writer.ts';

export class RespAnswers {
  readonly out: RespWriter;
  readonly #rows = new Rows();
  #state: RespState | null = null;
  #flags = 0;

  constructor(status: () => ServerStatus) {
    this.out = new RespWriter(status);
  }

  /** Selects the request by its connection and its row's flags. One of the next three follows. */
  to(state: RespState, flags: number): this {
    this.#state = state;
    this.#flags = flags;
    this.out.isResp3 = (flags & RESP_FLAG.RESP3) !== 0;
    return this;
  }

  /** `command`: the request's command byte. */
  result(reply: Reply, command: number, lane: ResultLane, row: number): void {
    const status = lane.status[row]!;
    if (status > STATUS.CONDITION_FAILED) {
      this.failure(statusCode(status));
      return;
    }
    this.#rows.begin(lane, row, command === REQUEST.TRANSACTION || command === REQUEST.READ);
    reply(this.out, this.#rows);
    this.#unblock();
  }

  local(reply: Reply): void {
    this.#rows.beginEmpty();
    reply(this.out, this.#rows);
    this.#unblock();
  }

  failure(code: ErrorCode): void {
    const isFollowed = (this.#flags & RESP_FLAG.WRITES_FOLLOW) !== 0;
    this.out.error(isFollowed ? refusalText(code) : failureText(code));
    if ((this.#flags & RESP_FLAG.BLOCKS) === 0) return;
    const state = this.#state!;
    // The watch may lack a revision or a check now. A pipelined EXEC must not run unguarded.
    if (state.watch !== null) state.watch.isBroken = true;
    state.listing = null;
    this.#unblock();
  }

  #unblock(): void {
    if ((this.#flags & RESP_FLAG.BLOCKS) !== 0) this.#state!.flow = 'answered';
  }
}
