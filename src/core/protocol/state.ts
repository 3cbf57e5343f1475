/**
 * The protocol state and events of one connection.
 *
 *   unknown ──first byte 0xA9──► frames ──HELLO of role peer──► peer
 *      │                           │ broken header               │
 *      │                           ▼                             │
 *      └──any other──► resp ───► closed ◄────────────────────────┘
 *
 * A connection never returns to an earlier mode. `closed` ignores all input.
 */
import type { ErrorCode } from '../../base/errors.ts';
import { emptyGather, type Gather, newGather } from './gather.ts';
import type { ProtocolOut } from './requests.ts';
import type { RespState } from './resp/state.ts';

export interface ProtocolConfig {
  /** The connection's number in the net port. Outbox rows carry it. */
  readonly connection: number;
  /** `unknown` for a connection that was accepted; `peer` for one that this node dialled. */
  readonly mode: 'unknown' | 'peer';
}

export type Mode = 'unknown' | 'frames' | 'resp' | 'peer' | 'closed';

export interface ProtocolState {
  readonly connection: number;
  mode: Mode;
  /** Whether a client frame has been consumed. HELLO is valid only before that. */
  greeted: boolean;
  /** FEATURE bits granted by HELLO. */
  features: number;
  /** FLAG bits that those features add to each request. */
  flags: number;
  /** Bytes of a refused payload that are still to be skipped. */
  skipBytes: number;
  readonly tail: Gather;
  /** Not null: the client speaks Redis' protocol. */
  resp: RespState | null;
}

export type ProtocolEvent =
  /** Bytes of the connection's incoming stream, cut anywhere. */
  | { readonly kind: 'received'; readonly bytes: Uint8Array }
  /** The node cannot buffer the partial request. A frame's header must have arrived. */
  | { readonly kind: 'buffer-full' }
  /** The node has written the reply to a blocking RESP request. */
  | { readonly kind: 'resume' };

export function initProtocol(config: ProtocolConfig): ProtocolState {
  return {
    connection: config.connection,
    mode: config.mode,
    greeted: false,
    features: 0,
    flags: 0,
    skipBytes: 0,
    tail: newGather(),
    resp: null,
  };
}

export function closeProtocol(state: ProtocolState, reason: ErrorCode, out: ProtocolOut): void {
  state.mode = 'closed';
  state.skipBytes = 0;
  emptyGather(state.tail);
  out.closes.push({ connection: state.connection, reason });
}
