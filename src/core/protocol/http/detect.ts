/**
 * Tells HTTP from an inline command of Redis, by a connection's first line.
 *
 * Only the requests that etcd's clients send start HTTP. Any other goes to RESP, which closes the
 * connection at the word POST or the header Host.
 */
import { latin1Text } from './bytes.ts';

export const FIRST_LINE_BYTES_MAX = 2048;

/** `G` and `P`. */
export const mayBeHttp = (firstByte: number): boolean => firstByte === 0x47 || firstByte === 0x50;

/** `more`: the line has not ended. RESP would wait for its end too. */
export function detectHttp(bytes: Uint8Array): 'grpc' | 'gateway' | 'resp' | 'more' {
  const end = bytes.subarray(0, FIRST_LINE_BYTES_MAX).indexOf(0x0a);
  if (end < 0) return bytes.length < FIRST_LINE_BYTES_MAX ? 'more' : 'resp';
  const line = latin1Text(bytes, 0, end);
  if (line === 'PRI * HTTP/2.0\r') return 'grpc';
  return /^(GET \/|POST \/v3)\S* HTTP\/1\.[01]\r$/.test(line) ? 'gateway' : 'resp';
}
