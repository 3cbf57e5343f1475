/**
 * A link's second connection, on which small frames do not wait behind large ones (ADR 0083).
 *
 * 1. It is dialled only while the main connection's answer offers it, and uses TLS if that one does.
 *    An older node would take it for a sign that we have restarted.
 * 2. Nothing depends on it. While it is down, its frames are dropped and nothing is reported.
 * 3. The peer repeats its answer every second. Without answers the connection is replaced.
 */
import { Attempt, type AttemptEvents, type AttemptOptions } from './attempt.ts';
import type { LinkSocket } from './link.ts';

const QUEUE_BYTES_MAX = 256 * 1024;
/** Looks are counted instead of time, because this process may have been paused. */
const SILENT_LOOKS_MAX = 4;

export interface ExpressOptions {
  readonly greeting: Uint8Array;
  /** Gets the socket once the peer has answered, and null when the connection ends. */
  readonly changed: (socket: LinkSocket | null) => void;
}

export class ExpressLink {
  readonly #options: AttemptOptions & ExpressOptions;
  readonly #events: AttemptEvents = {
    ready: () => {},
    answered: (attempt, { from }) => this.#answered(attempt, from.node),
    closed: (attempt) => {
      if (attempt === this.#attempt) this.#forget();
    },
  };
  #attempt: Attempt | null = null;
  #silentLooks = 0;
  /** Null: the connection is down. */
  socket: LinkSocket | null = null;

  constructor(options: AttemptOptions & ExpressOptions) {
    const proving = options.proving && { ...options.proving, keyed: null };
    this.#options = { ...options, proving };
  }

  /** Dials, unless there is a connection or a dial is under way. */
  open(isTls: boolean): void {
    this.#attempt ??= new Attempt(this.#options, isTls ? 'tls' : 'answered-plain', this.#events);
  }

  /** Returns false if it drops the frame. */
  send(frame: Uint8Array): boolean {
    const { socket } = this;
    if (socket === null || socket.unsentBytes + frame.length > QUEUE_BYTES_MAX) return false;
    socket.write(frame);
    return true;
  }

  /** Call it once a second. */
  look(): void {
    if (this.socket !== null && ++this.#silentLooks > this.#options.stretch(SILENT_LOOKS_MAX))
      this.close();
  }

  secretChanged(): void {
    this.#attempt?.secretChanged();
  }

  close(): void {
    this.#attempt?.abandon();
    this.#forget();
  }

  #answered({ socket, isReady }: Attempt, node: number): void {
    this.#silentLooks = 0;
    if (node !== this.#options.endpoint.id) this.close();
    else if (this.socket === null && isReady) {
      this.socket = socket;
      this.#options.changed(socket);
    }
  }

  #forget(): void {
    this.#attempt = null;
    if (this.socket === null) return;
    this.socket = null;
    this.#options.changed(null);
  }
}
