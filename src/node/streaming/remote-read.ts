/**
 * A streamed read that another node serves for a client of this one.
 *
 * 1. It asks for one piece at a time, and only when its client has room. That is all its flow control.
 * 2. Few reads ask at once, because a link drops what its queue cannot hold.
 * 3. A question without an answer is repeated. A read that needs nothing now asks to be kept.
 */
import { NEVER } from '../../base/units.ts';
import { FORWARD_TYPE } from '../../core/forward/codec.ts';
import type { ReplySource } from '../clients/outlets.ts';
import { type Handle, sendFields, WISH } from './messages.ts';
import type { StreamingView } from './view.ts';

const QUESTIONS_MAX = 8;
const REPEAT_HEARTBEATS = 2;
/** A read asks to be kept so many times within the timeout of requests. */
const KEEPS_PER_TIMEOUT = 4;

export class RemoteRead implements ReplySource {
  readonly handle: Handle;
  state: ReplySource['state'] = 'open';
  /** Until then its question may still be answered. */
  answerDueAt = 0;
  readonly #node: StreamingView;
  #sentAt: number;
  /** The length of the pieces so far. */
  #offset = 0;
  #answer: { readonly bytes: Uint8Array; readonly state: ReplySource['state'] } | null = null;

  constructor(node: StreamingView, handle: Handle) {
    this.#node = node;
    this.handle = handle;
    this.#sentAt = node.now;
    node.streamed.remote.add(this);
    node.streamed.dueAt = 0;
  }

  take(): Uint8Array | null {
    const answer = this.#answer;
    this.#answer = null;
    if (answer !== null) this.state = answer.state;
    else if (this.#mayAsk()) {
      this.answerDueAt = this.#node.now + REPEAT_HEARTBEATS * this.#node.config.heartbeatMs;
      this.#send(WISH.PIECE);
    }
    return answer?.bytes ?? null;
  }

  close(): void {
    this.#send(WISH.CLOSE);
    this.#node.streamed.remote.delete(this);
  }

  receive(offset: number, state: ReplySource['state'], bytes: Uint8Array): void {
    if (offset !== this.#offset || this.#answer !== null) return;
    this.#answer = { bytes: bytes.slice(), state };
    this.#offset += bytes.length;
    this.answerDueAt = 0;
  }

  /** Rule 3. Returns when it is next due. */
  keep(): number {
    const intervalMs = this.#node.config.requestTimeoutMs / KEEPS_PER_TIMEOUT;
    if (this.state !== 'open') return NEVER;
    if (this.#node.now >= this.#sentAt + intervalMs) this.#send(WISH.KEEP);
    return Math.ceil(this.#sentAt + intervalMs);
  }

  #mayAsk(): boolean {
    const { now, streamed } = this.#node;
    if (now < this.answerDueAt) return false;
    const asking = streamed.remote.values().filter(({ answerDueAt }) => now < answerDueAt);
    return asking.drop(QUESTIONS_MAX - 1).next().done === true;
  }

  #send(wish: number): void {
    const { member, nonce, number } = this.handle;
    this.#sentAt = this.#node.now;
    sendFields(this.#node, member, FORWARD_TYPE.PIECE_QUESTION, [
      nonce,
      number,
      this.#offset,
      wish,
    ]);
  }
}
