/**
 * One TCP connection to a node. Answers arrive in request order.
 *
 * 1. Any number of requests may be in flight. Those of one event loop turn share one write.
 * 2. A closed connection never reopens. Requests in flight end as `lost`: the node may or may not
 *    have received them.
 * 3. The connection closes if the node is silent for too long while a request is in flight. It
 *    cannot skip that request, because each answer belongs to the oldest one. Received bytes and
 *    progress on queued writes reset the timeout, so a slow link does not trigger it.
 *
 * It never retries; see client.ts.
 */
import net from 'node:net';
import { WriteQueue } from '../base/write-queue.ts';
import { type RequestView, writeRequest } from '../core/protocol/client.ts';
import { FrameWriter } from '../core/protocol/frame-writer.ts';
import { ReplyReader } from '../core/protocol/replies.ts';
import { type Address, addressText } from './address.ts';
import { type Answer, readAnswer } from './answer.ts';

/** The request was sent, and no answer will come. */
export interface Lost {
  readonly kind: 'lost';
  readonly reason: string;
}

interface Waiting {
  readonly seq: number;
  readonly resolve: (answer: Answer | Lost) => void;
}

const SEQ_MAX = 0xffff_ffff;

export class Connection {
  readonly address: Address;
  readonly #socket: net.Socket;
  readonly #timeoutMs: number;
  readonly #queue: WriteQueue;
  readonly #writer = new FrameWriter(0);
  readonly #reader = new ReplyReader();
  readonly #waiting: Waiting[] = [];
  #seq = 0;
  #silentSince = 0;
  /** The socket buffer was full at the last write. */
  #isBackedUp = false;
  #timer: NodeJS.Timeout | null = null;
  #isFlushDue = false;
  /** Why the connection closed; null while it is open. */
  #end: string | null = null;

  private constructor(socket: net.Socket, address: Address, timeoutMs: number) {
    this.#socket = socket;
    this.address = address;
    this.#timeoutMs = timeoutMs;
    this.#queue = new WriteQueue(socket, () => this.#taken());
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', (error) => this.#finish(error.message));
    socket.on('close', () => this.#finish('the node closed the connection'));
  }

  /** Returns a connection or an error message. */
  static open(address: Address, timeoutMs: number): Promise<Connection | string> {
    const socket = net.connect({ host: address.host, port: address.port });
    return new Promise<Connection | string>((resolve) => {
      const fail = (reason: string) => {
        clearTimeout(timer);
        socket.destroy();
        resolve(reason);
      };
      const timer = setTimeout(() => fail(`no connection within ${timeoutMs} ms`), timeoutMs);
      // This listener stays after the connect, because an unhandled socket error ends the process.
      socket.on('error', (error) => fail(reasonOf(error)));
      socket.once('connect', () => {
        clearTimeout(timer);
        resolve(new Connection(socket, address, timeoutMs));
      });
    });
  }

  get isOpen(): boolean {
    return this.#end === null;
  }

  /** Copies `view` at once; it may be reused. */
  request(view: RequestView): Promise<Answer | Lost> {
    if (this.#end !== null) return Promise.resolve({ kind: 'lost', reason: this.#end });
    this.#seq = this.#seq === SEQ_MAX ? 1 : this.#seq + 1;
    view.seq = this.#seq;
    writeRequest(this.#writer, view);
    this.#flushSoon();
    return new Promise((resolve) => {
      if (this.#waiting.length === 0) this.#silentSince = performance.now();
      this.#waiting.push({ seq: view.seq, resolve });
      this.#timer ??= setTimeout(() => this.#expire(), this.#timeoutMs);
    });
  }

  close(): void {
    this.#finish('the client closed the connection');
  }

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    setImmediate(() => {
      this.#isFlushDue = false;
      if (this.#end !== null) return;
      this.#queue.send(this.#writer.take());
      this.#isBackedUp = this.#queue.unsentBytes > 0;
    });
  }

  /**
   * Only a full buffer that drains proves that the node reads. Other writes may sit in the kernel.
   */
  #taken(): void {
    if (this.#isBackedUp) this.#silentSince = performance.now();
    this.#isBackedUp = this.#queue.unsentBytes > 0;
  }

  #receive(chunk: Buffer): void {
    this.#silentSince = performance.now();
    const reader = this.#reader;
    reader.clear();
    reader.receive(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    for (let row = 0; row < reader.count && this.#end === null; row++) this.#answer(row);
    if (reader.broken) this.#finish(`${addressText(this.address)} does not speak this protocol`);
  }

  #answer(row: number): void {
    const answer = readAnswer(this.#reader, row);
    const seq = this.#reader.seq[row]!;
    if (seq !== this.#waiting[0]?.seq) {
      // The node sends seq 0 before it closes a stream that it cannot parse.
      const detail =
        answer.kind === 'refused' ? `${answer.code} ${answer.message}` : 'out of order';
      this.#finish(`the node answered ${detail}`);
      return;
    }
    this.#waiting.shift()!.resolve(answer);
    if (this.#waiting.length === 0) this.#stopTimer();
  }

  /** The node may have made progress since the timer was set. */
  #expire(): void {
    this.#timer = null;
    const leftMs = this.#leftMs();
    if (leftMs > 0) this.#timer = setTimeout(() => this.#expire(), Math.ceil(leftMs));
    // If this process was busy, unread data may be waiting.
    else this.#timer = setTimeout(() => this.#timeOut(), 1);
  }

  #timeOut(): void {
    if (this.#leftMs() > 0) this.#expire();
    else this.#finish(`no answer within ${this.#timeoutMs} ms`);
  }

  #leftMs(): number {
    return this.#silentSince + this.#timeoutMs - performance.now();
  }

  #stopTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #finish(reason: string): void {
    if (this.#end !== null) return;
    this.#end = reason;
    this.#stopTimer();
    this.#socket.destroy();
    for (const { resolve } of this.#waiting.splice(0)) resolve({ kind: 'lost', reason });
  }
}

/** With several addresses behind one name Node reports a list, which has no message of its own. */
export function reasonOf(error: Error): string {
  const [first] = error instanceof AggregateError ? error.errors : [];
  return first instanceof Error ? first.message : error.message;
}
