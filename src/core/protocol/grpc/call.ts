/**
 * What a connection and etcd's services exchange. gRPC and the JSON gateway give the same calls.
 *
 * 1. A method with one request gives one `message` event. One with a stream of requests gives
 *    `begin`, its messages in order, and perhaps `half-close`.
 * 2. Each call that an event has named is ended by the node, or gets one `cancel`. After either,
 *    sending does nothing, and the connection adds no more events for it.
 * 3. Sending never fails and never waits. A source of many messages stops while `isWritable` is
 *    false, and goes on at the `writable` event.
 */
import { type EtcdError, GRPC } from '../../etcd/errors.ts';
import type { Login } from '../logins.ts';
import type { Method } from './methods.ts';

export type CallStatus = EtcdError;

export const OK: CallStatus = { code: GRPC.OK, text: '' };

export const unimplemented = (path: string): CallStatus => ({
  code: GRPC.UNIMPLEMENTED,
  text: `apex-kv: ${path.slice(0, 200)} is not served; see docs/reference/differences.md`,
});

export type RequestKind = 'read' | 'staleRead' | 'write';

export interface Call {
  /** The connection's number in the net port. */
  readonly connection: number;
  readonly method: Method;
  /** The header `token` or `authorization`, without `Bearer `. Empty: there is none. */
  readonly token: string;
  /** The header `hasleader` is true. */
  readonly needsLeader: boolean;
  /** When the connection cancels the call, on the node's monotonic clock. Infinity: never. */
  readonly deadline: number;
  /** The connection's login: the user of its certificate, or else the default user. */
  readonly login: Login;
  /** False once it was ended or cancelled. */
  readonly isOpen: boolean;
  readonly isWritable: boolean;
  /** Whether a message can be sent before all its bytes are known. The gateway translates whole ones. */
  readonly sendsPieces: boolean;
  /** For the node's own use. It starts as null. */
  owner: unknown;
  /** For the node's metrics: when the node got the call's first event. It starts as NaN. */
  sinceMicros: number;
  /** For the node's metrics: what the call does to the keys. It starts as null. */
  countsAs: RequestKind | null;
  /** Sends one protobuf message. The bytes are copied. */
  send(bytes: Uint8Array, from?: number, to?: number): void;
  /**
   * Sends the parts as one message. They are kept without a copy, so they must never change.
   * With `sendsPieces`, the message may have `laterBytes` more, which the next calls of this method send.
   */
  sendParts(parts: readonly Uint8Array[], laterBytes?: number): void;
  /** Ends the call after the messages that were sent. */
  end(status: CallStatus): void;
}

export interface CallEvent {
  readonly kind: 'begin' | 'message' | 'half-close' | 'cancel' | 'writable';
  readonly call: Call;
  /** A message's protobuf bytes, unchecked. They are valid until the turn ends. Otherwise empty. */
  readonly bytes: Uint8Array;
}
