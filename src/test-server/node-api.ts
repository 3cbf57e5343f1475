/**
 * The daemon's HTTP routes, on simulated nodes: keys, health, metrics, settings and the dashboard.
 *
 * Each run of a node gets them at its first request. Figures about sockets and files stay at 0.
 */
import http, { type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import type { NodeId } from '../base/units.ts';
import { Console } from '../cli/client/console.ts';
import { COMMANDS, complete } from '../cli/client/help.ts';
import { VERSION } from '../cli/version.ts';
import { HTTP_ADDRESS } from '../node/config.ts';
import type { NodeState } from '../node/state.ts';
import { refusalsOf } from '../operator/health/refusals.ts';
import type { Host, Surroundings } from '../operator/host.ts';
import { type Answer, refusal, unavailable } from '../operator/http/answer.ts';
import { serveHttp } from '../operator/server.ts';
import { AccessHost } from '../runtime/access/host.ts';
import { SYSTEM_CLOCK } from '../runtime/clock.ts';
import { DaemonLog } from '../runtime/log/log.ts';
import { NO_PROBLEMS } from '../runtime/peers/diagnosis.ts';
import type { Cluster } from './cluster.ts';
import { hashOf } from './passwords.ts';

/** These routes read or describe a node's files. */
const NEEDS_FILES = /^\/api\/v1\/(backup|(peer\/)?doctor)/;
const NO_SOCKETS = {
  socketsRefused: 0,
  isThreaded: false,
  gossip: { isUp: true, port: null, datagramsDropped: 0 },
};

interface NodeApi {
  readonly state: NodeState;
  readonly server: http.Server;
  readonly close: () => void;
}

export class NodeApis {
  readonly #cluster: Cluster;
  readonly #apis = new Map<NodeId, NodeApi>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** `wanted` null: the leader. Returns null if the node has taken the request. */
  serve(response: ServerResponse, wanted: NodeId | null): Answer | null {
    if (NEEDS_FILES.test(response.req.url ?? '')) {
      return refusal(501, 'UNKNOWN_COMMAND', 'the nodes of a test server have no files');
    }
    this.#cluster.step(() => {});
    const { nodes } = this.#cluster.run;
    const id = wanted ?? nodes.servingNode(0);
    const state = id === null ? null : nodes.state(id);
    if (id === null || state === null) return unavailable('the node is stopped');
    if (this.#apis.get(id)?.state !== state) {
      this.#apis.get(id)?.close();
      this.#apis.set(id, openApi(this.#cluster, state));
    }
    this.#apis.get(id)!.server.emit('request', response.req, response);
    return null;
  }

  close(): void {
    for (const api of this.#apis.values()) api.close();
  }
}

function openApi(cluster: Cluster, node: NodeState): NodeApi {
  const { id } = node.config;
  const { nodes } = cluster.run;
  const [log, clock, server] = [DaemonLog.silent(), SYSTEM_CLOCK, http.createServer()];
  const httpPortOf = (member: number) =>
    Number(cluster.addresses.own[member - 1]?.split(':').at(-1));
  const surroundings = (): Surroundings => ({
    now: nodes.world.clock(id).monotonicMs(),
    lastSyncedAt: node.now,
    lastAppliedAt: node.now,
    linksDown: nodes.ids.filter((peer) => peer !== id && !nodes.areLinked(id, peer)),
    diagnosis: NO_PROBLEMS,
    helpers: [],
  });
  const host: Host = {
    ...{ node, version: VERSION, directory: tmpdir(), log, clock, tls: null, surroundings },
    freeBytes: () => nodes.world.disk(id).freeBytes(),
    links: () => [],
    moving: () => [],
    isProven: () => true,
    net: NO_SOCKETS,
    turns: () => 0,
    commits: () => 0,
    syncs: {},
    implementations: { disk: 'simulated', net: 'simulated' },
    warnings: () => refusalsOf(node).map(({ text }) => text),
    access: new AccessHost({
      directory: null,
      log,
      clock,
      derive: async (digest) => hashOf(digest),
      deliver: () => {},
      accessControl: () => node.connections.logins.accessControl,
      arePeersProtected: () => true,
      membersWithKey: () => [],
    }),
    openLocal: (user) => cluster.openLocal({ node: id, address: HTTP_ADDRESS, user }),
    ask: (request) =>
      cluster.step(() => nodes.world.process(id).accept({ kind: 'admin', request })),
  };
  const routes = serveHttp(server, host, {
    httpPort: httpPortOf(id),
    httpPortOf,
    grammar: { commands: COMMANDS, complete, open: (connector) => new Console(connector) },
    browsers: {
      urlPattern: null,
      anonymousFrom: cluster.addresses.isExposed ? 'anywhere' : 'loopback',
    },
  });
  const close = (): void => {
    routes.disconnect();
    routes.end();
  };
  return { state: node, server, close };
}
