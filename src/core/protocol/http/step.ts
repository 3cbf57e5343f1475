/** The protocol machine's mode `http`. */
import type { Millis } from '../../../base/units.ts';
import type { ProtocolOut } from '../requests.ts';
import { closeProtocol, NO_BYTES, type ProtocolState } from '../state.ts';
import { Gateway } from './gateway.ts';
import { Http2 } from './http2.ts';
import { HttpState } from './state.ts';

/** As in the other modes, small requests do not count towards the node's limit. */
const SMALL_BYTES_MAX = 64 * 1024;

export function beginHttp(state: ProtocolState, kind: 'grpc' | 'gateway', out: ProtocolOut): void {
  state.mode = 'http';
  state.http = new HttpState(state.login, out, (http) =>
    kind === 'grpc' ? new Http2(http) : new Gateway(http),
  );
}

/** Returns the bytes that must wait. */
export function receiveHttp(
  state: ProtocolState,
  bytes: Uint8Array,
  now: Millis,
  out: ProtocolOut,
): Uint8Array {
  const consumed = state.http!.dialect.receive(bytes, now);
  settle(state, out);
  return consumed === bytes.length || state.http!.ending !== null
    ? NO_BYTES
    : bytes.subarray(consumed);
}

export function refusePartialHttp(state: ProtocolState, out: ProtocolOut): void {
  state.http!.dialect.refusePartial();
  settle(state, out);
}

function settle(state: ProtocolState, out: ProtocolOut): void {
  const http = state.http!;
  const { partialBytes } = http.dialect;
  http.heldBytes = partialBytes > SMALL_BYTES_MAX ? partialBytes : 0;
  if (http.ending === 'broken' && state.mode !== 'closed') closeProtocol(state, 'BAD_FRAME', out);
}
