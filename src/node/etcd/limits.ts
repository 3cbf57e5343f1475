/**
 * The memory of long-lived calls. Some clients open a stream for each watch, so the node limits the
 * memory of all streams, and not the number on a connection. Short calls never wait for it.
 */
import { ETCD_ERROR, type EtcdError } from '../../core/etcd/errors.ts';
import type { Call } from '../../core/protocol/grpc/call.ts';
import type { ClientLimit } from '../../ports/access.ts';
import type { EtcdNode } from './state.ts';
import type { EtcdView } from './view.ts';

/** The memory of a stream without its token, its request and its watchers. */
const STREAM_BYTES = 1024;

/**
 * These are multiples of the memory for watchers. Renewals may exceed the limit of the other streams,
 * so that watches cannot make leases expire. Health watches need no login, and are counted apart.
 */
export const MEMORY_SHARE = { STREAMS: 2, WITH_RENEWALS: 2.25, HEALTH_WATCHES: 0.25 } as const;

export const streamBytesOf = ({ token }: Call): number => STREAM_BYTES + token.length;

export function hasRoomFor({ etcd, config }: EtcdNode, { method }: Call): boolean {
  const share =
    method.name === 'LeaseKeepAlive' ? MEMORY_SHARE.WITH_RENEWALS : MEMORY_SHARE.STREAMS;
  return etcd.streamBytes < share * config.watcherBytesMax;
}

/** Logs that the call has met the limit, and returns its error. */
export function refuseAtLimit(
  { ports, connections }: EtcdView,
  call: Call,
  limit: ClientLimit,
): EtcdError {
  ports.access.limited(limit, connections.find(call.connection)?.address ?? '');
  return ETCD_ERROR.TOO_MANY_REQUESTS;
}
