/**
 * A client's connection to any node, with a few requests in flight. It reconnects after a timeout,
 * and sometimes after a refusal.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { type RequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../../src/core/protocol/replies.ts';
import { STATUS } from '../../../src/core/types.ts';
import type { Answer } from '../../check/reference/answer.ts';
import { textIn } from '../../check/reference/commands.ts';
import type { Cluster } from '../../run/cluster.ts';
import { recur } from '../../run/recur.ts';
import type { ClientConnection } from '../../world/net-clients.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { readReplies } from '../replies/reply-checks.ts';

const PIPELINE_EVENT = eventKind('transaction');
const REQUESTS_MAX = 300;
const IN_FLIGHT_MAX = 3;
const TIMEOUT_US = 2_000_000;
/** The refusals that come from the store, and so stand in the reference too. */
const STATUS_OF: Readonly<Record<string, number>> = {
  QUOTA_EXCEEDED: STATUS.QUOTA_EXCEEDED,
  DOCUMENT_TOO_LARGE: STATUS.DOCUMENT_TOO_LARGE,
  SCRIPT_WORK_LIMIT: STATUS.SCRIPT_WORK_LIMIT,
  SCRIPT_MEMORY_LIMIT: STATUS.SCRIPT_MEMORY_LIMIT,
  LIBRARY_STATE_CHANGED: STATUS.LIBRARY_STATE_CHANGED,
  APPLIED_RESULT_DROPPED: STATUS.APPLIED_RESULT_DROPPED,
  CONDITION_FAILED_VALUE_DROPPED: STATUS.CONDITION_FAILED_VALUE_DROPPED,
};

export type Refusal = ReturnType<typeof readRefusal>;

/** One attempt. Exactly one of its functions is called. */
export interface Attempt {
  readonly view: RequestView;
  readonly answered: (answer: Answer) => void;
  /** `answer`: the store's, if the refusal is one. */
  readonly refused: (refusal: Refusal, answer: Answer | null) => void;
  readonly lost: () => void;
}

export interface ClientOptions {
  readonly name: string;
  readonly cluster: Cluster;
  /** The nodes it may connect to. */
  readonly nodes: readonly NodeId[];
  /** Whether it may flush database 0. Only where no other kind of client runs. */
  readonly mayFlush: boolean;
}

export class Pipeline {
  readonly #options: ClientOptions;
  readonly #stream: Stream;
  readonly #next: () => Attempt;
  readonly #writer = new FrameWriter(7);
  #connection: ClientConnection | null = null;
  #connectedUs = 0;
  #sent: { readonly attempt: Attempt; readonly sentUs: number }[] = [];
  #count = 0;
  #isOver = false;

  constructor(options: ClientOptions, stream: Stream, next: () => Attempt) {
    this.#options = options;
    this.#stream = stream;
    this.#next = next;
  }

  /** Sends about every `meanMs`. 0: never. */
  start(meanMs: number): void {
    const { scheduler } = this.#options.cluster.world;
    recur({ scheduler, kind: PIPELINE_EVENT, stream: this.#stream, meanMs }, () => {
      if (this.#count >= REQUESTS_MAX) this.end();
      if (!this.#isOver) this.#act(scheduler.nowUs());
      return this.#isOver ? 'over' : 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    this.#disconnect();
  }

  #act(nowUs: number): void {
    const isConnected = this.#connection?.isConnected === true;
    const waitingUs = isConnected ? this.#sent[0]?.sentUs : this.#connectedUs;
    if (this.#connection === null) this.#connect(nowUs);
    else if (nowUs - (waitingUs ?? nowUs) > TIMEOUT_US) this.#disconnect();
    else if (isConnected && this.#sent.length < IN_FLIGHT_MAX) {
      const count = this.#stream.between(1, IN_FLIGHT_MAX - this.#sent.length);
      for (let n = 0; n < count; n++) {
        const attempt = this.#next();
        this.#sent.push({ attempt, sentUs: nowUs });
        writeRequest(this.#writer, { ...attempt.view, seq: ++this.#count });
      }
      this.#connection.send(this.#writer.take());
    }
  }

  #connect(nowUs: number): void {
    const { cluster, nodes, name } = this.#options;
    const reader = new ReplyReader();
    this.#connection = cluster.world.net.connect(this.#stream.pick(nodes), name, {
      received: (bytes) => this.#receive(reader, bytes),
      closed: () => this.#forget(),
    });
    this.#connectedUs = nowUs;
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#forget();
    connection?.close(true);
  }

  #forget(): void {
    for (const { attempt } of this.#sent.splice(0)) attempt.lost();
    this.#connection = null;
  }

  #receive(reader: ReplyReader, bytes: Uint8Array): void {
    let isRefused = false;
    readReplies(reader, bytes, (row) => {
      const { attempt } = this.#sent.shift()!;
      if (reader.status[row] === NO_STATUS) {
        const refusal = readRefusal(reader, row);
        const status = STATUS_OF[refusal.code];
        attempt.refused(refusal, status === undefined ? null : { status, revision: 0, value: '' });
        isRefused = true;
      } else {
        const value = textIn(reader.values, reader.valueAt[row]!, reader.valueBytes[row]!);
        attempt.answered({ status: reader.status[row]!, revision: reader.revision[row]!, value });
      }
    });
    if (isRefused && this.#sent.length === 0 && this.#stream.permille(300)) this.#disconnect();
  }
}
