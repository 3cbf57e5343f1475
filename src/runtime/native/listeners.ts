/**
 * Binds a node's ports in the native helper. HTTP stays with Node. As in net/listeners.ts, all are
 * bound first. Connections wait in the kernel's backlog until the net starts.
 */
import dns from 'node:dns';
import { isIP } from 'node:net';
import { type Failure, failure } from '../../base/errors.ts';
import { LINGER_MS } from '../net/client-sockets.ts';
import {
  failureOf,
  type HttpListener,
  type ListenerPorts,
  listen,
  newHttpServer,
} from '../net/listeners.ts';
import { SILENT_MS } from '../net/plain-net.ts';
import { LISTENER, type NetBinding } from './net-binding.ts';
import { NativePoller } from './poller.ts';

export interface NativeNetBinding {
  readonly binding: NetBinding;
  /** The poller has a thread of its own. */
  readonly isThreaded: boolean;
}

export interface NativeListeners extends HttpListener {
  readonly poller: NativePoller;
  /** The resolved `host`. Listeners are reopened on it. */
  readonly ip: string;
}

export async function openNativeListeners(
  { binding, isThreaded }: NativeNetBinding,
  host: string,
  wanted: ListenerPorts,
): Promise<NativeListeners | Failure> {
  const poller = openPoller(binding, isThreaded);
  if ('code' in poller) return poller;
  const http = newHttpServer();
  try {
    const ip = isIP(host) > 0 ? host : (await dns.promises.lookup(host)).address;
    const bound = bindPorts(poller, ip, wanted);
    const httpPort = await listen(http, host, wanted.httpPort);
    return { host, ip, ports: { ...bound, httpPort }, poller, http };
  } catch (error) {
    void poller.end(false);
    http.close();
    return failureOf(error as NodeJS.ErrnoException & { port?: number }, host);
  }
}

function openPoller(binding: NetBinding, isThreaded: boolean): NativePoller | Failure {
  const options = { silentMs: SILENT_MS, lingerMs: LINGER_MS, isThreaded };
  try {
    return new NativePoller(binding, options);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return failure('HELPER_DOWN', `cannot start the socket poller: ${reason}`);
  }
}

function bindPorts(poller: NativePoller, ip: string, wanted: ListenerPorts) {
  const isShared = wanted.peerPort === null;
  const port = poller.openListener(LISTENER.CLIENTS, {
    ip,
    port: wanted.port,
    mayBePeer: isShared,
  });
  const peerPort = isShared
    ? null
    : poller.openListener(LISTENER.PEERS, { ip, port: wanted.peerPort!, mayBePeer: true });
  const gossipPort = poller.openGossip(ip, wanted.gossipPort);
  return { port, peerPort, gossipPort };
}
