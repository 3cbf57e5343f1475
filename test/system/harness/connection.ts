/**
 * The JavaScript client's connection, without the retries above it. A scenario chooses the node,
 * sees every attempt, and may send what the client library would refuse.
 */
import { Connection as Transport } from '../../../clients/js/src/connection.js';
import { checkOptions } from '../../../clients/js/src/options.js';
import type { Reply } from '../../../clients/js/src/replies.js';
import type { Frame } from '../../../clients/js/src/requests.js';
import { type Address, addressText } from '../../../src/client/address.ts';
import { type RequestView, writeRequest } from '../../../src/core/protocol/client.ts';
import { FrameWriter } from '../../../src/core/protocol/frame-writer.ts';
import { FLAG, FRAME_HEADER_BYTES } from '../../../src/core/protocol/wire.ts';

/** `lost`: the request was sent, and no reply will come. */
export type Answer = Reply | { readonly kind: 'lost'; readonly reason: string };

type Attempt = Frame & { readonly resolve: (answer: Answer) => void };

export class Connection {
  readonly #transport: InstanceType<typeof Transport<Attempt>>;
  readonly #writer = new FrameWriter(0);
  /** The client's sockets do not keep a process alive. */
  readonly #keepAlive = setInterval(() => {}, 60_000);

  private constructor(address: Address, timeoutMs: number, done: (failure: string | null) => void) {
    const options = checkOptions({ connectTimeoutMs: timeoutMs, stallTimeoutMs: timeoutMs });
    this.#transport = new Transport<Attempt>(addressText(address), options, {
      home: 0,
      opened: () => done(null),
      replied: ({ resolve }, reply) => resolve(reply),
      idled: () => {},
      lost: (reason) => {
        this.#end(reason);
        done(reason);
      },
    });
  }

  /** Returns a connection or an error message. */
  static open(address: Address, timeoutMs: number): Promise<Connection | string> {
    return new Promise((resolve) => {
      const connection: Connection = new Connection(address, timeoutMs, (failure) =>
        resolve(failure ?? connection),
      );
    });
  }

  get isOpen(): boolean {
    return this.#transport.isOpen;
  }

  request(view: RequestView): Promise<Answer> {
    if (!this.isOpen) return Promise.resolve({ kind: 'lost', reason: 'the connection is closed' });
    // The transport adds the header and the session prefix.
    writeRequest(this.#writer, { ...view, flags: view.flags & ~FLAG.SESSION });
    const payload = Buffer.from(this.#writer.take().subarray(FRAME_HEADER_BYTES));
    return new Promise((resolve) => {
      this.#transport.send({ ...view, floor: view.lowestUnacknowledged, payload, resolve });
      queueMicrotask(() => this.#transport.flush());
    });
  }

  close(): void {
    this.#transport.close();
    this.#end('the client closed the connection');
  }

  #end(reason: string): void {
    clearInterval(this.#keepAlive);
    for (const { resolve } of this.#transport.inFlight.toArray()) resolve({ kind: 'lost', reason });
  }
}
