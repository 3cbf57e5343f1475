/**
 * The protocol state and events of one connection.
 *
 *   unknown ──first byte 0xA9──► frames ──HELLO of role peer──► peer
 *      │                           │ broken header               │
 *      │                           ▼                             │
 *      ├──any other──► resp ───► closed ◄────────────────────────┘
 *      │                           ▲
 *      └──a line of HTTP──► http ──┘
 *
 * A connection never returns to an earlier mode. `closed` ignores all input.
 */
import type { ErrorCode } from '../../base/errors.ts';
import { emptyGather, type Gather, newGather } from './gather.ts';
import type { HttpState } from './http/state.ts';
import { type Login, newLogin } from './logins.ts';
import type { ProtocolOut } from './requests.ts';
import type { RespState } from './resp/state.ts';
import type { Upload, Uploads } from './upload.ts';

export const NO_BYTES = new Uint8Array(0);

export interface ProtocolConfig {
  /** The connection's number in the net port. Outbox rows carry it. */
  readonly connection: number;
  /** `unknown` for a connection that was accepted; `peer` for one that this node dialled. */
  readonly mode: 'unknown' | 'peer';
}

/** long-frame.ts describes it. */
export interface ArrivingFrame {
  readonly upload: Upload | null;
  readonly heldBytes: number;
  receive(bytes: Uint8Array, at: number, push: (frame: Uint8Array) => void): number;
  refuse(refusal: { readonly code: ErrorCode }): void;
}

export type Mode = 'unknown' | 'frames' | 'resp' | 'http' | 'peer' | 'closed';

/** `initProtocol` describes the fields. These never change. */
export interface ProtocolState extends ReturnType<typeof initProtocol> {
  readonly connection: number;
  readonly tail: Gather;
  readonly login: Login;
}

export type ProtocolEvent =
  /** Bytes of the connection's incoming stream, cut anywhere. */
  | { readonly kind: 'received'; readonly bytes: Uint8Array }
  /** The node cannot buffer the partial request. A frame's header must have arrived. */
  | { readonly kind: 'buffer-full' }
  /** There is credit again, a blocking RESP request has its reply, or a password its answer. */
  | { readonly kind: 'resume' };

export function initProtocol(config: ProtocolConfig) {
  return {
    connection: config.connection,
    mode: config.mode as Mode,
    /** Whether a client frame has been consumed. HELLO is valid only before that. */
    greeted: false,
    /** FEATURE bits granted by HELLO. */
    features: 0,
    /** With several groups: the one whose leader the client wants. 0: it knows no ring. */
    home: 0,
    /** FLAG bits that those features add to each request. */
    flags: 0,
    /** Bytes of a refused payload that are still to be skipped. */
    skipBytes: 0,
    /** The start of a request that is not complete yet. */
    tail: newGather(),
    /** The frame that is arriving, if it is too long for `tail`, and the uploads of such frames. */
    long: null as ArrivingFrame | null,
    uploads: null as Uploads | null,
    /** Later input, which waits for a `resume` event. */
    backlog: NO_BYTES as Uint8Array,
    login: newLogin(config.connection),
    /** Not null: the client speaks Redis' protocol. */
    resp: null as RespState | null,
    /** Not null: the client speaks etcd's API, as gRPC or JSON. */
    http: null as HttpState | null,
  };
}

export const mayParse = ({ mode, resp, login }: ProtocolState, out: ProtocolOut): boolean =>
  out.credit > 0 &&
  mode !== 'closed' &&
  login.wait === null &&
  (resp === null || resp.flow === 'open');

/** Whether a `resume` event with credit would go on. */
export function isResumable({ backlog, resp, http, mode, login }: ProtocolState): boolean {
  if (mode === 'closed' || http?.isWaiting === true) return false;
  if (login.wait !== null) return login.wait.isAnswered;
  return resp?.flow === 'answered' || (backlog.length > 0 && resp?.flow !== 'blocked');
}

export function closeProtocol(
  state: ProtocolState,
  reason: ErrorCode,
  out: ProtocolOut,
  isAsked = false,
): void {
  state.mode = 'closed';
  state.skipBytes = 0;
  state.long = null;
  emptyGather(state.tail);
  state.backlog = NO_BYTES;
  out.closes.push({ connection: state.connection, reason, isAsked });
}
