/**
 * Wraps a daemon's disk and sockets as supervised helpers.
 *
 * | helper | when it is down for good |
 * |---|---|
 * | disk | the node stops, at the first failure that the machines report or when a thread dies |
 * | clients, peers | the node is unreachable, so it transfers leadership, drains and stops |
 * | gossip | the node continues: correctness does not depend on gossip |
 * | http | the node continues: health probes fail, which shows the problem |
 *
 * Peer links are not helpers: each redials for as long as the node runs (peers/link.ts).
 */
import type { Server } from 'node:net';
import { NO_RESTART, RESTARTS } from '../../node/lifecycle/supervision.ts';
import type { DaemonDisk } from '../disk/contract.ts';
import type { Helper, HelperName } from '../supervision/contract.ts';
import type { DaemonNet } from './contract.ts';
import type { Gossip } from './gossip.ts';
import { type HttpListener, type Listeners, listen, reopenGossip } from './listeners.ts';

export type Failed = (name: HelperName, error: unknown) => void;

export interface HelperParts {
  readonly listeners: HttpListener;
  readonly net: DaemonNet;
  readonly disk: DaemonDisk;
}

/** `failed` is never called before this returns. */
export function helpersOf({ listeners, net, disk }: HelperParts, failed: Failed): Helper[] {
  const { host, ports, http } = listeners;
  const httpHelper = serverHelper('http', { server: http, host, port: ports.httpPort }, failed);
  return [threadHelper('disk', () => disk.isUp()), ...net.helpers(failed), httpHelper];
}

/** The helpers of the plain net. */
export function plainNetHelpers(listeners: Listeners, gossip: Gossip, failed: Failed): Helper[] {
  const { host, ports, clients, peers } = listeners;
  const helpers = [serverHelper('clients', { server: clients, host, port: ports.port }, failed)];
  if (peers !== null) {
    helpers.push(serverHelper('peers', { server: peers, host, port: ports.peerPort! }, failed));
  }
  const reopen = async () => gossip.adopt(await reopenGossip(listeners));
  gossip.failed = (error) => failed('gossip', error);
  return [...helpers, gossipHelper(gossip, reopen)];
}

function serverHelper(
  name: HelperName,
  { server, host, port }: { server: Server; host: string; port: number },
  failed: Failed,
): Helper {
  server.on('error', (error) => failed(name, error));
  server.on('close', () => failed(name, 'closed'));
  return {
    name,
    policy: RESTARTS,
    isVital: name !== 'http',
    isUp: () => server.listening,
    reopen: async () => void (await listen(server, host, port)),
    close: () => server.close(),
  };
}

/** This detects only dead threads. They are never restarted: it is unknown what they had written. */
export function threadHelper(name: HelperName, isUp: () => boolean): Helper {
  return { name, policy: NO_RESTART, isVital: true, isUp, reopen: null, close: () => {} };
}

export function gossipHelper(
  gossip: Pick<Gossip, 'isUp' | 'close'>,
  reopen: Helper['reopen'],
): Helper {
  return {
    name: 'gossip',
    policy: RESTARTS,
    isVital: false,
    isUp: () => gossip.isUp,
    reopen,
    close: () => gossip.close(),
  };
}
