/**
 * The output side of a Redis connection: writes the reply to one request, exactly once. The reply
 * to a blocking request may change the connection's state, and lets it resume.
 */

import type { ErrorCode } from '../../../base/errors.ts';
import { decodeUtf8 } from '../../../base/text.ts';
import {
  failureText,
  loadingText,
  refusalText,
  statusCode,
  withDetail,
} from '../../commands/failures.ts';
import { OK, REPLIES, type Reply } from '../../commands/replies.ts';
import { RESULT_HEAD_BYTES, Rows } from '../../commands/result-reader.ts';
import { RespWriter } from '../../commands/writer.ts';
import type { ResultLane } from '../../results.ts';
import { STATUS } from '../../types.ts';
import { isCall, REQUEST } from '../wire.ts';
import { KEYS_LEFT } from './commands/drop-in-steps.ts';
import { RESP_FLAG, type RespState } from './state.ts';

const NOTHING_TO_EVICT =
  'eviction cannot make room: too few keys are left that the policy and the scope allow to evict';

export class RespAnswers {
  readonly out = new RespWriter();
  readonly #rows = new Rows();
  #state: RespState | null = null;
  #flags = 0;
  readonly #isEvicting: () => boolean;

  constructor(isEvicting = (): boolean => false) {
    this.#isEvicting = isEvicting;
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
      const isStuck = status === STATUS.QUOTA_EXCEEDED && this.#isEvicting();
      const hasDetail = status === STATUS.VALUE_DAMAGED || status === STATUS.TRANSACTION_TOO_LARGE;
      const named = hasDetail ? decodeUtf8(lane.value(row)) : '';
      this.failure(statusCode(status), isStuck ? NOTHING_TO_EVICT : named || null);
      return;
    }
    // The two most frequent replies need no reader of rows.
    if (reply === OK) OK(this.out, this.#rows);
    else if (reply === REPLIES && status === STATUS.VALUE && isCall(command)) {
      const from = lane.valueAt[row]! + RESULT_HEAD_BYTES;
      this.out.copy(lane.values, from, lane.valueBytes[row]! - RESULT_HEAD_BYTES);
    } else {
      if (isCall(command)) this.#rows.beginReplies(lane, row);
      else this.#rows.begin(lane, row, command === REQUEST.TRANSACTION || command === REQUEST.READ);
      reply(this.out, this.#rows);
    }
    this.#unblock();
  }

  local(reply: Reply): void {
    this.#rows.beginEmpty();
    reply(this.out, this.#rows);
    this.#unblock();
  }

  /** The reply to a native client's CALL that the node answers. It is valid until the next one. */
  localCall(reply: Reply): Uint8Array {
    this.out.isResp3 = true;
    this.#rows.beginEmpty();
    reply(this.out, this.#rows);
    return this.out.arena.take();
  }

  /** The same for a CALL whose replies the node amends. */
  amendedCall(reply: Reply, lane: ResultLane, row: number): Uint8Array {
    this.#rows.beginReplies(lane, row);
    reply(this.out, this.#rows);
    return this.out.arena.take();
  }

  /** `isLoading`: the node has chosen the word LOADING (node/clients/retry-words.ts). */
  failure(code: ErrorCode, detail: string | null = null, isLoading = false): void {
    const isFollowed = (this.#flags & RESP_FLAG.WRITES_FOLLOW) !== 0;
    const text = isFollowed ? refusalText(code) : isLoading ? loadingText(code) : failureText(code);
    const isBlocking = (this.#flags & RESP_FLAG.BLOCKS) !== 0;
    if (isBlocking && this.#state!.dropping !== null) this.out.error(`${KEYS_LEFT} (${code})`);
    else this.out.error(withDetail(text, detail));
    if (!isBlocking) return;
    const state = this.#state!;
    // The watch may lack a revision or a check now. A pipelined EXEC must not run unguarded.
    if (state.watch !== null) state.watch.isBroken = true;
    state.dropping = null;
    state.listing = null;
    this.#unblock();
  }

  #unblock(): void {
    if ((this.#flags & RESP_FLAG.BLOCKS) === 0 || this.#state!.longExec !== null) return;
    this.#state!.flow = 'answered';
  }
}
