/** Requests of the path bench as bytes, and how many of them are answered. */
import { asciiBytes } from '../../src/base/text.ts';
import { newRequestView, type RequestView, writeRequest } from '../../src/core/protocol/client.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader } from '../../src/core/protocol/replies.ts';
import { FLAG, REQUEST } from '../../src/core/protocol/wire.ts';
import { CONDITION, EXPIRY, isWriting, TX } from '../../src/core/transaction.ts';
import { encodeTransaction, type TxCommand } from '../../src/core/transaction-objects.ts';
import type { ConnectionId } from '../../src/ports/net.ts';

const HOUR = { expiry: EXPIRY.AFTER, number: 3_600_000 };
const tenOf = (command: () => TxCommand): TxCommand[] => Array.from({ length: 10 }, command);

/** The commands of each kind of transaction. `key` draws a key that exists. */
export const PATH_TRANSACTIONS = {
  'set ex': (key, value) => [{ operation: TX.SET, key: key(), value, ...HOUR }],
  'set xx': (key, value) => [
    { operation: TX.SET, key: key(), value, condition: CONDITION.PRESENT },
  ],
  expire: (key) => [{ operation: TX.EXPIRE, key: key(), ...HOUR }],
  incrbyfloat: () => [{ operation: TX.INCREMENT_FLOAT, value: asciiBytes('0.1') }],
  'mset of 10': (key, value) => tenOf(() => ({ operation: TX.SET, key: key(), value })),
  ttl: (key) => [{ operation: TX.TTL, key: key() }],
  'mget of 10': (key) => tenOf(() => ({ operation: TX.GET, key: key() })),
  'scan of 10': () => [{ operation: TX.SCAN, second: 10, value: asciiBytes('*') }],
} satisfies Record<string, (key: () => Uint8Array, value: Uint8Array) => TxCommand[]>;

export type TransactionKind = keyof typeof PATH_TRANSACTIONS;

export interface PathShape {
  readonly kind: 'get' | 'put' | 'stale' | TransactionKind;
  readonly connections: number;
  readonly pipeline: number;
  readonly keys: number;
  readonly valueBytes: number;
  /** Sequential or random keys. */
  readonly isSequential: boolean;
}

export class PathRequests {
  readonly connections: readonly ConnectionId[];
  readonly #shape: PathShape;
  readonly #writer = new FrameWriter(0);
  readonly #view = newRequestView();
  readonly #reader = new ReplyReader();
  #random = 1;
  #key = 0;
  #asked = 0;
  #answered = 0;

  constructor(shape: PathShape, firstConnection: ConnectionId) {
    this.#shape = shape;
    this.connections = Array.from({ length: shape.connections }, (_, at) => firstConnection + at);
    this.#view.command = shape.kind === 'put' ? REQUEST.PUT : REQUEST.GET;
    this.#view.flags = shape.kind === 'stale' ? FLAG.STALE : 0;
    this.#view.value = new Uint8Array(shape.valueBytes).fill(0x76);
  }

  get batchSize(): number {
    return this.#shape.connections * this.#shape.pipeline;
  }

  get isAnswered(): boolean {
    return this.#answered === this.#asked;
  }

  /** A full pipeline of requests for each connection. */
  next(): { readonly connection: ConnectionId; readonly bytes: Uint8Array }[] {
    return this.connections.map((connection) => {
      for (let seq = 0; seq < this.#shape.pipeline; seq++) {
        this.#view.seq = seq;
        writeRequest(this.#writer, this.#nextRequest());
      }
      this.#asked += this.#shape.pipeline;
      return { connection, bytes: this.#writer.take() };
    });
  }

  answer(bytes: Uint8Array): void {
    const reader = this.#reader;
    reader.clear();
    reader.receive(bytes);
    const isFailed = reader.status.subarray(0, reader.count).includes(NO_STATUS);
    if (isFailed || reader.broken) throw new Error('a request of the bench was refused');
    this.#answered += reader.count;
  }

  #nextRequest(): RequestView {
    const { kind } = this.#shape;
    const key = () => asciiBytes(`key:${`${this.#nextKey()}`.padStart(16, '0')}`);
    if (kind === 'get' || kind === 'put' || kind === 'stale') {
      this.#view.key = key();
      return this.#view;
    }
    const commands: TxCommand[] = PATH_TRANSACTIONS[kind](key, this.#view.value);
    const command = isWriting(commands[0]!.operation) ? REQUEST.TRANSACTION : REQUEST.READ;
    return { ...this.#view, command, value: encodeTransaction(commands) };
  }

  #nextKey(): number {
    const { keys, isSequential } = this.#shape;
    if (isSequential) return this.#key++ % keys;
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#random / 2 ** 32) * keys);
  }
}
