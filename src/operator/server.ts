/**
 * The HTTP endpoints: health, metrics and settings.
 *
 *   /livez            200 while the process answers and has not failed
 *   /readyz           200 when the node makes progress, else 503; ?verbose lists all checks
 *   /health           the same as one JSON object, with roles and indices
 *   /metrics          Prometheus' text format
 *   /api/v1/config    the cluster's settings (config-endpoint.ts)
 *
 * api.ts has the dashboard and the rest of /api/v1. Under `--tls require` only the first three
 * answer without TLS, and only they answer without a user.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { hashToHex } from '../base/hash.ts';
import { currentConfiguration } from '../core/raft/state.ts';
import type { Group } from '../node/group.ts';
import type { NodeFacts } from '../runtime/node-facts.ts';
import { acceptTls, tlsRefusal } from '../runtime/tls/http.ts';
import { Api, type ApiOptions } from './api.ts';
import type { History } from './dashboard/history.ts';
import { positionOf } from './groups/view.ts';
import { type Check, checksOf, isReady } from './health/health.ts';
import { phaseNames } from './health/phase-names.ts';
import { refusalReasons } from './health/refusals.ts';
import type { Host } from './host.ts';
import { type Answer, json, refusal, text, withHeaders } from './http/answer.ts';
import { Transfer } from './http/transfer.ts';
import { Metrics } from './metrics/registry.ts';
import { answerConfig } from './settings/config-endpoint.ts';

const CONFIG_PATH = '/api/v1/config';
/** A socket that moves no byte for this long is closed, such as that of a stalled download. */
const IDLE_MS_MAX = 60_000;

/** What a host tells the operator's side. */
export interface OperatorSide {
  /** The disk has synced a file's data, which took this long. */
  synced(seconds: number): void;
  elected: History['elected'];
  /** Closes the API's own connections, to this node and to its peers. */
  disconnect(): void;
  /** Stops the timers that sample the node. The routes still answer. */
  end(): void;
}

export function serveHttp(server: Server, sources: Host, options: ApiOptions): OperatorSide {
  const metrics = new Metrics(sources);
  const api = new Api(sources, options);
  const { tls } = sources;
  const closeHandshakes = tls === null ? null : acceptTls(server, tls);
  const serve = (response: ServerResponse, awaitsContinue: boolean): void => {
    const request = response.req;
    const transfer = new Transfer(response, sources.clock, awaitsContinue);
    const [, path = '', search = ''] = /^([^?]*)(.*)$/s.exec(request.url ?? '/')!;
    const refused = tls === null ? null : tlsRefusal(tls, request, path);
    if (refused !== null) {
      const answer = refusal(403, refused.code, refused.detail);
      transfer.send(withHeaders(answer, { connection: 'close' }));
      return;
    }
    const route = api.find(path, request.method ?? '');
    const query = new URLSearchParams(search);
    const rest = route?.path.endsWith('*') ? path.slice(route.path.length - 1) : '';
    const answering =
      route === null
        ? respond({ ...sources, metrics }, api, request, transfer)
        : api.answer(route, { request, response, transfer, query, search, rest });
    answering.then(
      (answer) => answer !== null && transfer.send(answer),
      (error: unknown) => transfer.send(text(500, `error: ${String(error)}\n`)),
    );
  };
  server.on('request', (_, response) => serve(response, false));
  // Without this listener Node invites every body, before a route has seen the request.
  server.on('checkContinue', (_, response) => serve(response, true));
  server.timeout = IDLE_MS_MAX;
  return {
    synced(seconds) {
      metrics.synced(seconds);
      api.syncs.note(seconds);
    },
    elected: (election) => api.history.elected(election),
    disconnect() {
      closeHandshakes?.();
      api.close();
    },
    end() {
      metrics.end();
      api.history.close();
    },
  };
}

async function respond(
  sources: Host & { readonly metrics: Metrics },
  { authorizer, groups }: Api,
  request: IncomingMessage,
  transfer: Transfer,
): Promise<Answer> {
  const target = URL.parse(request.url ?? '/', 'http://localhost');
  if (target === null) return text(400, 'invalid URL\n');
  const { pathname, searchParams } = target;
  const isReading = request.method === 'GET' || request.method === 'HEAD';
  const mayChange = request.method === 'POST' && pathname === CONFIG_PATH;
  if (!isReading && !mayChange) return text(405, 'only GET\n');
  switch (pathname) {
    case '/livez':
      return live(sources.node);
    case '/readyz':
      return ready(sources, searchParams.has('verbose'));
    case '/health':
      return health(sources);
    case CONFIG_PATH: {
      const caller = await authorizer.admitUser(request, {
        needs: mayChange ? 'settings' : 'user',
      });
      if ('status' in caller) return caller;
      const { node, log, ask } = sources;
      return answerConfig({ node, log, ask, groups }, request, transfer, caller);
    }
    case '/metrics': {
      const caller = await authorizer.admitUser(request, { needs: 'user' });
      if ('status' in caller) return caller;
      const registry = sources.metrics.currentRegistry();
      sources.node.connections.loans.count();
      return { status: 200, type: registry.contentType, body: await registry.metrics() };
    }
    default:
      return text(404, `not found; try /ui/ /livez /readyz /health /metrics ${CONFIG_PATH}\n`);
  }
}

function live({ failure }: NodeFacts<'failure'>): Answer {
  return failure === null ? text(200, 'ok\n') : text(503, `${failure.code}: ${failure.detail}\n`);
}

function ready({ node, surroundings, warnings }: Host, isVerbose: boolean): Answer {
  const checks = checksOf(node, surroundings());
  const isGood = isReady(checks);
  const lines = checks.filter((check) => isVerbose || !check.isGood).map(lineOf);
  if (isVerbose) for (const warning of warnings()) lines.push(`[!] ${warning}`);
  lines.push(isGood ? 'ready' : 'not ready');
  return text(isGood ? 200 : 503, `${lines.join('\n')}\n`);
}

const lineOf = ({ name, isGood, detail }: Check): string =>
  `[${isGood ? '+' : '-'}] ${name}: ${detail}`;

function health({ node, version, surroundings, warnings }: Host): Answer {
  const around = surroundings();
  const checks = checksOf(node, around);
  const isGood = isReady(checks);
  const body = {
    status: isGood ? 'ready' : 'unready',
    node: node.config.id,
    version,
    cluster: node.cluster,
    store: node.self?.store ?? null,
    membership: node.roster.standing,
    ...phaseNames(node.phase),
    failure: node.failure,
    writesRefused: refusalReasons(node),
    groups: node.groups.map(groupHealth),
    helpers: around.helpers.map(({ name, state, restarts, lastFailure }) => {
      return { name, state, restarts, lastFailure };
    }),
    checks: checks.map(({ name, isGood: ok, detail }) => ({ name, ok, detail })),
    warnings: warnings(),
  };
  return json(isGood ? 200 : 503, body);
}

/** `stateHash` is that of the state at `appliedIndex`: replicas agree on the pair. */
function groupHealth(group: Group): object {
  const { raft, store } = group;
  const { voters, outgoing, learners } = currentConfiguration(raft);
  return {
    ...positionOf(group),
    stateHash: hashToHex(store.chainHigh, store.chainLow),
    configuration: { voters, outgoing, learners },
  };
}
