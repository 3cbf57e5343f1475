/** The routes of the dashboard and its API. docs/api.md describes them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import type { Clock } from '../clock.ts';
import type { RecentLines } from '../log/recent-lines.ts';
import type { HttpListener } from '../net/listeners.ts';
import { isMemberOrigin, whyForbidden } from './access.ts';
import { type Answer, type Headers, json, refusal, text, withHeaders } from './answer.ts';
import { clusterView } from './cluster.ts';
import { Consoles, type Grammar } from './consoles.ts';
import { Events, STREAMS_MAX } from './events.ts';
import { clusterHistory, type History } from './history.ts';
import { Keys } from './keys.ts';
import { clusterLogs, logPage } from './logs.ts';
import { Members } from './members.ts';
import { Page } from './page.ts';
import { type StatusSources, statusOf } from './status.ts';
import type { Transfer } from './transfer.ts';
import type { ClusterView, ErrorBody, NodeStatus } from './types.ts';

export interface ApiSources extends StatusSources {
  readonly clock: Clock;
  readonly history: History;
  readonly lines: RecentLines;
  readonly listeners: HttpListener;
  /** Undefined: there is no console. */
  readonly grammar: Grammar | undefined;
}

export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly transfer: Transfer;
  readonly query: URLSearchParams;
  /** The query as it was sent, with its `?`. */
  readonly search: string;
  /** The part of the path that follows the route's, still percent-encoded. */
  readonly rest: string;
}

export interface Route {
  /** With a `*` at its end it matches every path that begins so. */
  readonly path: string;
  readonly methods: readonly string[];
  /** access.ts explains both. */
  readonly isPrivate: boolean;
  readonly isShared: boolean;
  /** Null: the route has taken over the response. */
  readonly answer: (exchange: Exchange) => Answer | null | Promise<Answer>;
}

const READING = ['GET', 'HEAD'];
const PUBLIC = { methods: READING, isPrivate: false, isShared: true };
const LOGS = { methods: READING, isPrivate: true, isShared: true };
const DATA = { methods: READING, isPrivate: true, isShared: false };
const LOOPBACK_OF: Readonly<Record<string, string>> = { '0.0.0.0': '127.0.0.1', '::': '::1' };
const STORE_TIMEOUT_MS = 8000;

export class Api {
  readonly #sources: ApiSources;
  readonly #members: Members;
  readonly #client: ApexClient;
  readonly #events = new Events(() => this.#view());
  readonly #routes: readonly Route[];

  constructor(sources: ApiSources) {
    this.#sources = sources;
    const members = new Members(sources.node.config, sources.listeners.ports.httpPort);
    this.#members = members;
    this.#client = openClient(sources.listeners);
    const { grammar, history } = sources;
    const page = new Page(members.all);
    const logs = { self: sources.node.config.id, lines: sources.lines };
    const featureLevel = (): number => sources.node.groups[0]?.store.settings?.featureLevel ?? 0;
    const toPage = (): Answer => withHeaders(text(302, 'see /ui/\n'), { location: 'ui/' });
    this.#routes = [
      { ...PUBLIC, path: '/', answer: toPage },
      { ...PUBLIC, path: '/ui', answer: toPage },
      {
        ...PUBLIC,
        path: '/ui/*',
        answer: ({ rest, request }) => page.answer(rest, request.headers),
      },
      { ...PUBLIC, path: '/api/v1/status', answer: () => json(200, statusOf(sources)) },
      { ...PUBLIC, path: '/api/v1/cluster', answer: async () => json(200, await this.#view()) },
      { ...PUBLIC, path: '/api/v1/events', methods: ['GET'], answer: (each) => this.#stream(each) },
      ...historyRoutes(history, members),
      { ...LOGS, path: '/api/v1/logs', answer: ({ query }) => json(200, logPage(logs, query)) },
      {
        ...LOGS,
        path: '/api/v1/cluster/logs',
        answer: async ({ query }) => json(200, await clusterLogs(logs, members, query)),
      },
      ...keyRoutes(new Keys(this.#client, featureLevel)),
      consoleRoute(grammar && new Consoles(grammar, this.#client)),
    ];
  }

  /** Not a URL's `pathname`: that resolves dots and backslashes, which a key may contain. */
  find(path: string): Route | null {
    const matches = ({ path: own }: Route): boolean =>
      own.endsWith('*') ? path.startsWith(own.slice(0, -1)) : path === own;
    return this.#routes.find(matches) ?? null;
  }

  async answer(route: Route, exchange: Exchange): Promise<Answer | null> {
    const { request } = exchange;
    const answer = this.#refusal(route, request) ?? (await route.answer(exchange));
    if (answer === null) return null;
    const shared = route.isShared ? withHeaders(answer, this.#sharing(request)) : answer;
    return exchange.query.has('quiet') ? quiet(shared) : shared;
  }

  close(): void {
    this.#members.close();
    void this.#client.close();
  }

  #refusal({ methods, isPrivate, isShared }: Route, request: IncomingMessage): Answer | null {
    const { method = '', headers, socket } = request;
    if (!methods.includes(method)) {
      return withHeaders(text(405, `only ${methods.join(', ')}\n`), { allow: methods.join(', ') });
    }
    const address = socket.remoteAddress ?? '';
    const caller = { address, headers, isReading: READING.includes(method) };
    const reason = isPrivate ? whyForbidden(caller, this.#members.all, isShared) : null;
    return reason === null ? null : refusal(403, 'HTTP_FORBIDDEN', reason);
  }

  #sharing({ headers: { origin } }: IncomingMessage): Headers {
    if (!isMemberOrigin(origin, this.#members.all)) return {};
    return { 'access-control-allow-origin': origin, 'access-control-expose-headers': '*' };
  }

  #stream({ request, response }: Exchange): Answer | null {
    if (this.#events.open(response, this.#sharing(request))) return null;
    return refusal(503, 'OVERLOADED', `this node already sends ${STREAMS_MAX} event streams`);
  }

  async #view(): Promise<ClusterView> {
    const members = this.#members;
    const peers = members.all.filter(({ node }) => node !== this.#sources.node.config.id);
    const answers = await Promise.all(peers.map((peer) => members.get(peer, '/api/v1/status')));
    const others = (answers as (NodeStatus | null)[]).filter(
      (status, at): status is NodeStatus => status?.node === peers[at]!.node,
    );
    return clusterView(members.all, statusOf(this.#sources), others);
  }
}

/** A client of this node. Its session retries a write exactly once across a change of leader. */
function openClient({ host, ports }: HttpListener): ApexClient {
  const options = { redirects: false, timeoutMs: STORE_TIMEOUT_MS };
  return new ApexClient(LOOPBACK_OF[host] ?? host, ports.port, options);
}

function historyRoutes(history: History, members: Members): Route[] {
  const ofAll = async (): Promise<Answer> =>
    json(200, await clusterHistory(history.recent(), members));
  return [
    { ...PUBLIC, path: '/api/v1/history', answer: () => json(200, history.recent()) },
    { ...PUBLIC, path: '/api/v1/cluster/history', answer: ofAll },
  ];
}

function keyRoutes(keys: Keys): Route[] {
  const methods = [...READING, 'PUT', 'DELETE'];
  return [
    { ...DATA, path: '/api/v1/databases', answer: () => keys.count() },
    { ...DATA, path: '/api/v1/keys', answer: (each) => keys.list(each) },
    { ...DATA, path: '/api/v1/kv/*', methods, answer: (each) => keys.one(each) },
  ];
}

const NO_CONSOLE: ErrorBody = {
  code: 'UNKNOWN_COMMAND',
  detail: 'a node that runs inside another program has no console',
  remedy: 'Use `kv client`.',
};

function consoleRoute(consoles: Consoles | undefined): Route {
  const answer = (each: Exchange): Answer | Promise<Answer> => {
    if (consoles === undefined) return json(404, NO_CONSOLE);
    return each.request.method === 'POST' ? consoles.run(each) : consoles.help(each);
  };
  return { ...DATA, path: '/api/v1/console', methods: [...READING, 'POST'], answer };
}

/** Browsers log every status from 400 on as an error, also the expected ones such as a conflict. */
function quiet(answer: Answer): Answer {
  return withHeaders({ ...answer, status: 200 }, { 'x-apex-status': `${answer.status}` });
}
