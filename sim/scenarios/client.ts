/** A scripted client: one connection to one node. It keeps every reply. */

import type { Outcome } from '../../src/base/error-rows/row.ts';
import { asciiBytes, decodeUtf8 } from '../../src/base/text.ts';
import type { NodeId } from '../../src/base/units.ts';
import { newRequestView, type RequestView, writeRequest } from '../../src/core/protocol/client.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import { NO_STATUS, ReplyReader, readRefusal } from '../../src/core/protocol/replies.ts';
import { FLAG, REQUEST } from '../../src/core/protocol/wire.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Limit, Scenario } from './scenario.ts';

export interface Reply {
  /** One of STATUS, or NO_STATUS for a refusal. */
  readonly status: number;
  readonly revision: number;
  readonly value: string;
  /** The error code of a refusal. Null: the node served the request. */
  readonly code: string | null;
  readonly outcome: Outcome | null;
  readonly staleMs: number;
}

/** A node may refuse for this long: its log waits for a snapshot, or its state for a hash check. */
const RETRY_LIMIT = { ms: 20_000, stepUs: 1_000 };
const RETRY_MS = 50;
/** Refusals that are correct even in a healthy cluster. */
const FINAL_CODES = ['QUOTA_EXCEEDED', 'SESSION_EXPIRED'];

export class Client {
  readonly connection: ClientConnection;
  readonly replies: Reply[] = [];
  /** The reply to the last request. Null until it arrives. */
  reply: Reply | null = null;
  sentBytes = 0;
  /** Gets each reply's bytes, which need not be text. */
  onValue: (value: Uint8Array) => void = () => {};
  readonly #scenario: Scenario;
  readonly #writer = new FrameWriter(7);
  readonly #reader = new ReplyReader();
  #seq = 0;

  constructor(scenario: Scenario, node: NodeId, name: string) {
    this.#scenario = scenario;
    this.connection = scenario.world.net.connect(node, name, {
      connected: () => {
        if (this.#seq > 0) this.#flush();
      },
      received: (bytes) => this.#receive(bytes),
    });
  }

  get isConnected(): boolean {
    return this.connection.isConnected;
  }

  get isClosed(): boolean {
    return this.connection.isClosed;
  }

  put(key: string, value: string): void {
    this.send(REQUEST.PUT, key, value);
  }

  get(key: string): void {
    this.send(REQUEST.GET, key, '');
  }

  getStale(key: string): void {
    this.send(REQUEST.GET, key, '', { flags: FLAG.TYPED | FLAG.STALE });
  }

  remove(key: string): void {
    this.send(REQUEST.DEL, key, '');
  }

  /** The reply's revision is the session id. */
  openSession(): void {
    this.send(REQUEST.OPEN_SESSION, '', '');
  }

  closeSession(session: number, sequence: number): void {
    this.send(REQUEST.CLOSE_SESSION, '', '', within(session, sequence));
  }

  putWithin(session: number, sequence: number, key: string, value: string): void {
    this.send(REQUEST.PUT, key, value, within(session, sequence));
  }

  send(command: number, key: string, value: string, fields: Partial<RequestView> = {}): void {
    writeRequest(this.#writer, {
      ...newRequestView(),
      command,
      flags: FLAG.TYPED,
      seq: ++this.#seq,
      key: asciiBytes(key),
      value: asciiBytes(value),
      ...fields,
    });
    this.reply = null;
    if (this.isConnected) this.#flush();
  }

  /** Waits for the reply to the last request. Null: the connection closed, or time ran out. */
  answer(limit: Limit = { ms: 10_000 }): Reply | null {
    this.#scenario.wait(() => this.reply !== null || this.isClosed, limit);
    return this.reply;
  }

  /** The key's value, if the node serves a read within 20 ms. */
  readSoon(key: string): string | null {
    this.get(key);
    const reply = this.answer({ ms: 20 });
    return reply?.code === null ? reply.value : null;
  }

  /** Repeats a request until the node serves it or closes the connection. Fails at the limit. */
  retry(send: () => void, message: string): void {
    for (let ms = RETRY_MS; ; ms += RETRY_MS) {
      send();
      const reply = this.answer(RETRY_LIMIT);
      this.#scenario.check(reply !== null || this.isClosed, `${message}: no reply`);
      if (reply === null || reply.code === null || FINAL_CODES.includes(reply.code)) return;
      this.#scenario.check(ms < RETRY_LIMIT.ms, `${message}: ${reply.code}`);
      this.#scenario.pass(RETRY_MS);
    }
  }

  close(): void {
    this.connection.close(false);
  }

  #flush(): void {
    const bytes = this.#writer.take();
    this.sentBytes += bytes.length;
    this.connection.send(bytes);
  }

  #receive(bytes: Uint8Array): void {
    const reader = this.#reader;
    reader.clear();
    reader.receive(bytes);
    for (let row = 0; row < reader.count; row++) {
      const status = reader.status[row]!;
      const refusal = status === NO_STATUS ? readRefusal(reader, row) : null;
      const reply = {
        status,
        revision: reader.revision[row]!,
        value: refusal === null ? decodeUtf8(reader.value(row)) : '',
        code: refusal?.code ?? null,
        outcome: refusal?.outcome ?? null,
        staleMs: reader.staleMs[row]!,
      };
      this.onValue(reader.value(row));
      this.replies.push(reply);
      if (reader.seq[row] === this.#seq) this.reply = reply;
    }
  }
}

/** The fields of a session's only request in flight. */
export function within(session: number, sequence: number): Partial<RequestView> {
  return { flags: FLAG.TYPED | FLAG.SESSION, session, sequence, lowestUnacknowledged: sequence };
}
