/**
 * Passes a long string between an HTTP body and a connection to this node, so that neither side holds it.
 *
 * The JavaScript client takes and returns whole values, so this file writes the frames itself. A body can be read
 * only once, so a write has one attempt and needs no session.
 */
import { type Duplex, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { getU32BE, getU64BE, putU32BE } from '../../base/bytes.ts';
import { newRequestView, writeHello, writeRequest } from '../../core/protocol/client.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import {
  DATABASE_SHIFT,
  FEATURE,
  FRAME_HEADER_BYTES,
  REPLY,
  REQUEST,
  ROLE,
  WIRE_VERSION,
} from '../../core/protocol/wire.ts';
import { RESULT_BYTES } from '../../core/protocol/writer.ts';
import { TX } from '../../core/transaction.ts';
import { encodeTransaction, type TxCommand } from '../../core/transaction-objects.ts';

const HELLO = {
  role: ROLE.CLIENT,
  versionMin: WIRE_VERSION,
  versionMax: WIRE_VERSION,
  features: FEATURE.TYPED | FEATURE.LONG_FRAMES,
  name: Buffer.from('http'),
} as const;
/** A step ends with the length of its expected value. */
const STEP_END_BYTES = 4;

/** A RESULT, whose value of `bytes` bytes is still to be read, or a FAILURE. */
export type Outcome =
  | { readonly status: number; readonly revision: number; readonly bytes: number }
  | { readonly code: string; readonly detail: string };

/** It carries one request. Its owner destroys `stream`. */
export class LongLink {
  readonly stream: Duplex;
  readonly #database: number;
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(stream: Duplex, database: number) {
    this.stream = stream;
    this.#database = database;
    this.#chunks = stream[Symbol.asyncIterator]();
  }

  get(key: Uint8Array): Promise<Outcome> {
    this.stream.write(this.#frames({ command: REQUEST.GET, key }));
    return this.#outcome('UNAVAILABLE');
  }

  /** The bytes of the value must follow on `stream`. Nothing is stored before `commit`. */
  beginPut(conditions: readonly TxCommand[], set: Omit<TxCommand, 'operation'>, bytes: number) {
    const value = encodeTransaction([{ operation: TX.SET, ...set }], conditions);
    const frames = this.#frames({ command: REQUEST.TRANSACTION, value });
    const head = frames.subarray(0, -STEP_END_BYTES);
    putU32BE(head, frames.length - value.length - 8, value.length + bytes);
    putU32BE(head, head.length - 4, bytes);
    this.stream.write(head);
    const commit = () => void this.stream.write(frames.subarray(head.length));
    return { outcome: this.#outcome('UNCERTAIN'), commit };
  }

  /** The next bytes. The connection closes with the returned stream. */
  body(bytes: number): Readable {
    const body = Readable.from(this.#read(bytes), { objectMode: false });
    return body.once('close', () => this.stream.destroy());
  }

  #frames(request: { command: number; key?: Uint8Array; value?: Uint8Array }): Uint8Array {
    const writer = new FrameWriter(0);
    writeHello(writer, 0, HELLO);
    const flags = this.#database << DATABASE_SHIFT;
    writeRequest(writer, { ...newRequestView(), ...request, flags });
    return writer.take();
  }

  /** `lost` is the code if the connection closes first. */
  async #outcome(lost: string): Promise<Outcome> {
    const take = (bytes: number) => buffer(this.#read(bytes));
    try {
      await take(getU32BE(await take(FRAME_HEADER_BYTES), 8));
      const header = await take(FRAME_HEADER_BYTES);
      const isResult = header[4] === REPLY.RESULT;
      const head = await take(isResult ? RESULT_BYTES : getU32BE(header, 8));
      if (isResult)
        return { status: head[0]!, revision: getU64BE(head, 8), bytes: getU32BE(head, 16) };
      const codeEnd = 12 + getU32BE(head, 8);
      return { code: `${head.subarray(12, codeEnd)}`, detail: `${head.subarray(codeEnd + 4)}` };
    } catch (error) {
      return { code: lost, detail: (error as Error).message };
    }
  }

  async *#read(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0;) {
      if (this.#rest.length === 0) {
        const { done, value } = await this.#chunks.next();
        if (done === true) throw new Error('the node has closed the connection');
        this.#rest = value;
      }
      const part = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(part.length);
      left -= part.length;
      yield part;
    }
  }
}
