/**
 * What the node knows of an HTTP connection, whether it speaks gRPC or JSON.
 *
 * Unlike the other modes, this one writes its own output: HTTP/2 answers frames by itself, and
 * decides by its windows what may be sent. A connection with output puts itself into the outbox.
 * The node then calls `pump`, and sends what is in `output`.
 */
import { type Millis, NEVER } from '../../../base/units.ts';
import { Arena } from '../../arena.ts';
import { WORK } from '../../budget/budget.ts';
import type { Call, CallEvent } from '../grpc/call.ts';
import type { Method } from '../grpc/methods.ts';
import type { Login } from '../logins.ts';
import type { Deadlines } from './deadlines.ts';
import type { MessageLimit } from './limits.ts';

/** The part of the protocol's outbox that HTTP uses. */
export interface HttpOut extends MessageLimit {
  credit: number;
  /** The bytes of all protobuf messages that calls have sent, for the metrics. */
  callBytesSent: number;
  readonly calls: CallEvent[];
  readonly ready: HttpState[];
  readonly deadlines: Deadlines;
  /** Whether a balancer should send clients to this node. */
  takesClients(): boolean;
}

export interface Dialect {
  readonly name: 'grpc' | 'http';
  /** Bytes of partly received requests. */
  readonly partialBytes: number;
  /** `pump` would write more. */
  readonly hasOutput: boolean;
  readonly openCalls: number;
  /** Returns how many bytes it has consumed. It stops without credit, and at `isWaiting`. */
  receive(bytes: Uint8Array, now: Millis): number;
  /** Moves about `room` queued bytes to the output. */
  pump(room: number): void;
  /** Ends the calls whose deadline has passed. Returns the earliest deadline of the others. */
  expire(now: Millis): number;
  /** Accepts no more calls, and ends the connection after the open ones. */
  drain(): void;
  /** Cancels all calls, and drops what is queued. */
  abandon(): void;
  /** The node has no memory for the partly received requests. */
  refusePartial(): void;
  check(): void;
}

const NO_BYTES = new Uint8Array(0);

/** What routing and answering a request costs, besides its bytes. */
export const CALL_WORK = 2 * WORK.KEY;

export class HttpState {
  readonly connection: number;
  readonly login: Login;
  readonly out: HttpOut;
  readonly dialect: Dialect;
  output = new Arena();
  /** A message goes straight to the output while that stays below this size. The node sets it. */
  directBytesMax = 0;
  /** It is in the outbox. */
  isReady = false;
  /** The node has not sent HTTP/2's first frames yet, and the client has begun no stream. */
  isGreeting = false;
  /** Further input must wait until the present request is answered. */
  isWaiting = false;
  /** Not null: the node closes the connection once the output is sent. */
  ending: 'done' | 'broken' | null = null;
  /** Estimated work of the unanswered calls that wait only for the node. */
  openWork = 0;
  /** Bytes of messages that are not in the output yet. */
  queuedBytes = 0;
  /** The partial requests that count towards the node's limit, as of the last step. */
  heldBytes = 0;
  /** No open call has an earlier deadline. */
  deadline: number = NEVER;
  requests = 0;
  lastMethod: Method | null = null;

  constructor(login: Login, out: HttpOut, dialectOf: (http: HttpState) => Dialect) {
    this.connection = login.connection;
    this.login = login;
    this.out = out;
    this.dialect = dialectOf(this);
  }

  /** Closing now would lose a reply that needs nothing more from the client. */
  get isBusy(): boolean {
    return this.openWork > 0 || this.dialect.hasOutput;
  }

  markReady(): void {
    if (this.isReady) return;
    this.isReady = true;
    this.out.ready.push(this);
  }

  emit(kind: CallEvent['kind'], call: Call, bytes: Uint8Array = NO_BYTES): void {
    this.out.calls.push({ kind, call, bytes });
  }

  /** Passes a request on. Returns the open work that the call must give back at its end. */
  deliver(call: Call, message: Uint8Array): number {
    const work = CALL_WORK + message.length;
    const open = call.method.shape === 'unary' ? work : 0;
    this.out.credit -= work;
    this.openWork += open;
    this.requests++;
    this.lastMethod = call.method;
    this.emit('message', call, message);
    return open;
  }
}
