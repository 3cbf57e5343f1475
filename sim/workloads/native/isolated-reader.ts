/**
 * A client that reads from one node while that node is isolated and perhaps paused. The replies
 * must include what the other nodes commit meanwhile.
 *
 * It connects before the node is isolated, and reads the workload's keys repeatedly. The history
 * ignores refused and unanswered reads.
 */
import { asciiBytes } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import { newRequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../../src/core/protocol/replies.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { violate } from '../../check/online/violate.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import type { World } from '../../world/world.ts';
import type { History, Pending } from '../replies/history.ts';
import { checkRefusal, readReplies } from '../replies/reply-checks.ts';
import { resultOf } from './actions.ts';

const WATCH_EVENT = eventKind('watch');
const ROUNDS_MAX = 8;
const KEYS_MAX = 6;

const GET = { name: 'get' } as const;

export interface IsolatedReaderOptions {
  readonly world: World;
  readonly history: History;
  readonly stream: Stream;
  readonly name: string;
  /** The number of keys in the workload. */
  readonly keys: number;
  /** The connection's unique number. */
  readonly order: number;
}

export class IsolatedReader {
  readonly #options: IsolatedReaderOptions;
  readonly #reader = new ReplyReader();
  readonly #writer = new FrameWriter(7);
  /** In the order of their requests. */
  readonly #asked: Pending[] = [];
  #connection: ClientConnection | null = null;
  #nextSeq = 1;
  #lastAnswered = 0;

  constructor(options: IsolatedReaderOptions) {
    this.#options = options;
  }

  /** Reads from `node` at random times within `spanMs`, and disconnects later. */
  watch(node: NodeId, spanMs: number): void {
    const { world, stream, name } = this.#options;
    this.#connection = world.net.connect(node, name, {
      // After these reads the node lends the connection to its reader.
      connected: () => this.#ask(),
      received: (bytes) => readReplies(this.#reader, bytes, (row) => this.#take(row)),
      closed: () => this.#disconnect(),
    });
    for (let round = 0; round < ROUNDS_MAX; round++) {
      this.#after(stream.between(1, spanMs), () => this.#ask());
    }
    this.#after(2 * spanMs + stream.between(1, spanMs), () => this.#disconnect());
  }

  #after(delayMs: number, act: () => void): void {
    this.#options.world.scheduler.after(delayMs * 1_000, WATCH_EVENT, 0, act);
  }

  #ask(): void {
    const { history, name, keys, stream, order } = this.#options;
    if (this.#connection?.isOpen !== true) return;
    for (let count = Math.min(keys, KEYS_MAX); count > 0; count--) {
      const key = `k${stream.below(keys)}`;
      const view = newRequestView();
      view.command = REQUEST.GET;
      view.key = asciiBytes(key);
      view.seq = this.#nextSeq++;
      writeRequest(this.#writer, view);
      this.#asked.push(history.call(name, key, GET, order));
    }
    this.#connection.send(this.#writer.take());
  }

  #take(row: number): void {
    const { history } = this.#options;
    const pending = this.#asked.shift();
    const isNext = this.#reader.seq[row] === ++this.#lastAnswered;
    if (pending === undefined || !isNext) violate('program-order', 'a reply out of order');
    const status = this.#reader.status[row]!;
    if (status === NO_STATUS) {
      checkRefusal(readRefusal(this.#reader, row).code);
      history.lost(pending);
    } else history.answered(pending, resultOf(GET, status, this.#reader.value(row)));
  }

  #disconnect(): void {
    const { history, stream } = this.#options;
    if (this.#connection?.isClosed === false) this.#connection.close(stream.permille(300));
    for (const pending of this.#asked.splice(0)) history.lost(pending);
  }
}
