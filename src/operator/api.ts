/** The routes of the dashboard and its API. docs/reference/api.md describes them. */

import type { IncomingMessage } from 'node:http';
import { securityOf } from '../runtime/tls/http.ts';
import { activityRoutes } from './activity/routes.ts';
import { BackupNotes } from './audit/backups.ts';
import { auditRoutes } from './audit/routes.ts';
import { TrailWriter } from './audit/trail.ts';
import { BackupRoutes } from './backup/routes.ts';
import { copying } from './collections/copies.ts';
import { document } from './collections/document.ts';
import { describeKeys, elements } from './collections/routes.ts';
import { Consoles, type Grammar } from './console/consoles.ts';
import { Events, STREAMS_MAX } from './dashboard/events.ts';
import { clusterHistory, History } from './dashboard/history.ts';
import { clusterLogs, logPage } from './dashboard/logs.ts';
import { Page } from './dashboard/page.ts';
import { RecentSyncs } from './doctor/machine.ts';
import { doctorRoutes } from './doctor/routes.ts';
import { etcdHistory, etcdKeys } from './etcd/keys.ts';
import { groupsView } from './groups/view.ts';
import type { Host } from './host.ts';
import { Authorizer, CHANGE_HEADER, denial } from './http/access.ts';
import { type Answer, type Headers, json, refusal, text, withHeaders } from './http/answer.ts';
import { type Caller, Callers } from './http/callers.ts';
import { LocalConnectors } from './http/connectors.ts';
import { Logins } from './http/logins.ts';
import { Members } from './http/members.ts';
import { type AnonymousFrom, isMemberOrigin } from './http/origins.ts';
import { type Exchange, FIGURES, READING, type Route } from './http/route.ts';
import { countKeys, type InDatabase, Keys, listKeys, oneKey } from './keys/keys.ts';
import { branches, indexes, range } from './keys/ranges.ts';
import { Watches } from './keys/watches.ts';
import { MemberRoutes } from './membership/routes.ts';
import { search } from './search/routes.ts';
import { GroupRoutes } from './settings/group-routes.ts';
import { settingRoute } from './settings/setting-route.ts';
import { clusterView } from './status/cluster.ts';
import { latencyOf, statusOf } from './status/status.ts';
import {
  type ClusterView,
  type ErrorBody,
  type NodeAddress,
  type NodeStatus,
  TOKEN_HEADER,
} from './status/types.ts';
import { UsageRoutes } from './usage/routes.ts';
import { loginRoutes } from './users/login-routes.ts';
import { userRoutes } from './users/routes.ts';

/** How browsers reach the nodes. */
export interface BrowserOptions {
  /** Null: at their names in the list of peers. */
  readonly urlPattern: string | null;
  readonly anonymousFrom: AnonymousFrom;
}

/** How the HTTP API is set up. */
export interface ApiOptions {
  readonly httpPort: number;
  /** The members' HTTP ports, if they do not follow from their client ports. */
  readonly httpPortOf?: (node: number) => number;
  /** Undefined: there is no console. */
  readonly grammar: Grammar | undefined;
  readonly browsers: BrowserOptions | undefined;
}

const OPEN = { methods: READING, needs: 'nothing' } as const;
const LOGS = { methods: READING, needs: 'logs', isShared: true } as const;
const DATA = { methods: READING, needs: 'keys' } as const;

export class Api {
  readonly authorizer: Authorizer;
  readonly groups: GroupRoutes;
  readonly history: History;
  readonly syncs = new RecentSyncs();
  readonly #sources: Host;
  readonly #members: Members;
  readonly #connectors: LocalConnectors;
  readonly #logins: Logins;
  readonly #consoles: Consoles | undefined;
  readonly #events: Events;
  readonly #watches = new Watches();
  readonly #routes: readonly Route[];

  constructor(sources: Host, { httpPort, httpPortOf, grammar, browsers }: ApiOptions) {
    const { node, tls } = sources;
    this.history = new History(node.config.id, sources.clock, () => latencyOf(node));
    const urlPattern = browsers?.urlPattern ?? null;
    const members = new Members({
      self: node.config.id,
      addresses: () => node.roster.addresses,
      ownPort: httpPort,
      peerPortOf: httpPortOf,
      urlPattern,
      tls,
      isProven: sources.isProven,
    });
    const logins = new Logins(node.connections.logins.users, members);
    const callers = new Callers(sources, logins);
    this.authorizer = new Authorizer(callers, members, browsers?.anonymousFrom ?? 'loopback');
    this.#sources = sources;
    this.#members = members;
    this.#logins = logins;
    this.#connectors = new LocalConnectors(sources.openLocal, sources.node.config);
    this.#consoles = grammar && new Consoles(grammar, this.#connectors);
    this.#events = new Events(() => this.#view(members.addresses(tls !== null)));
    this.groups = new GroupRoutes(node, members, this.#connectors);
    const keys = new Keys(this.#connectors);
    const trail = new TrailWriter(sources);
    this.#routes = [
      ...this.#pageRoutes(callers),
      ...this.#clusterRoutes(),
      ...loginRoutes({ log: sources.log, callers, logins, members }),
      ...new MemberRoutes(sources, members, this.#connectors).routes(),
      ...this.groups.routes(),
      settingRoute(this.#connectors),
      ...doctorRoutes(sources, members, this.syncs),
      ...new BackupRoutes(sources, members, new BackupNotes(trail, sources)).routes(),
      ...userRoutes(node, members),
      ...keyRoutes(keys, this.#connectors),
      ...etcdRoutes(keys, this.#connectors),
      ...auditRoutes({ node, clock: sources.clock, keys, connectors: this.#connectors, trail }),
      ...new UsageRoutes(node, members).routes(keys, this.#connectors),
      ...activityRoutes(node, members),
      watchRoute(this.#watches, this.#connectors),
      consoleRoute(this.#consoles),
    ];
  }

  /** Not a URL's `pathname`: that resolves dots and backslashes, which a key may contain. */
  find(path: string, method: string): Route | null {
    const matches = ({ path: own }: Route): boolean =>
      own.endsWith('*') ? path.startsWith(own.slice(0, -1)) : path === own;
    const routes = this.#routes.filter(matches);
    return routes.find(({ methods }) => methods.includes(method)) ?? routes[0] ?? null;
  }

  async answer(route: Route, exchange: Exchange): Promise<Answer | null> {
    const answer = await this.#answer(route, exchange);
    if (answer === null) return null;
    const shared = route.isShared ? withHeaders(answer, this.#sharing(exchange.request)) : answer;
    return exchange.query.has('quiet') ? quiet(shared) : shared;
  }

  close(): void {
    this.#consoles?.close();
    this.#watches.close();
    this.#logins.close();
    this.#members.close();
    this.#connectors.close();
  }

  async #answer(route: Route, exchange: Exchange): Promise<Answer | null> {
    const { request } = exchange;
    const allow = route.methods.join(', ');
    if (request.method === 'OPTIONS' && route.isShared) return preflight(allow);
    if (!route.methods.includes(request.method ?? '')) {
      return withHeaders(text(405, `only ${allow}\n`), { allow });
    }
    const verdict = await this.authorizer.admit(request, route);
    if (verdict !== null && 'status' in verdict) return verdict;
    // The caller may have left during the check of its password. No route would notice that.
    return exchange.response.destroyed ? null : route.answer(exchange, verdict);
  }

  #pageRoutes(callers: Callers): Route[] {
    const page = new Page();
    const toPage = (): Answer => withHeaders(text(302, 'see /ui/\n'), { location: 'ui/' });
    const file = async ({ rest, request }: Exchange): Promise<Answer> => {
      // With users, the page is the way to log in.
      const refused = callers.hasUsers ? null : callers.whyKeptOut(request);
      if (refused !== null) return denial(refused, request);
      return await page.answer(rest, request.headers, this.#addressesFor(request));
    };
    return [
      { ...OPEN, path: '/', answer: toPage },
      { ...OPEN, path: '/ui', answer: toPage },
      { ...OPEN, path: '/ui/*', answer: file },
    ];
  }

  #clusterRoutes(): Route[] {
    const sources = this.#sources;
    const members = this.#members;
    const { history } = this;
    const logs = { self: sources.node.config.id, lines: sources.log.recent };
    const giving =
      (body: (exchange: Exchange) => object | Promise<object>) => async (exchange: Exchange) =>
        json(200, await body(exchange));
    const view = giving(({ request }) => this.#view(this.#addressesFor(request)));
    const histories = giving(() => clusterHistory(history.recent(), members));
    const allLogs = giving(({ query }) => clusterLogs(logs, members, query));
    const stream: Route['answer'] = (exchange, caller) => this.#stream(exchange, caller);
    return [
      { ...FIGURES, path: '/api/v1/status', answer: giving(() => statusOf(sources)) },
      { ...FIGURES, path: '/api/v1/cluster', answer: view },
      { ...FIGURES, path: '/api/v1/events', methods: ['GET'], answer: stream },
      { ...FIGURES, path: '/api/v1/history', answer: giving(() => history.recent()) },
      { ...FIGURES, path: '/api/v1/cluster/history', answer: histories },
      { ...LOGS, path: '/api/v1/logs', answer: giving(({ query }) => logPage(logs, query)) },
      { ...LOGS, path: '/api/v1/cluster/logs', answer: allLogs },
    ];
  }

  #addressesFor(request: IncomingMessage): NodeAddress[] {
    return this.#members.addresses(securityOf(request).isEncrypted);
  }

  #sharing(request: IncomingMessage): Headers {
    const { origin } = request.headers;
    if (!isMemberOrigin(origin, this.#addressesFor(request))) return {};
    return { 'access-control-allow-origin': origin, 'access-control-expose-headers': '*' };
  }

  #stream({ request, response }: Exchange, caller: Caller | null): Answer | null {
    const isAllowed = (): boolean => caller?.isValid() ?? true;
    if (this.#events.open(response, this.#sharing(request), isAllowed)) return null;
    return refusal(503, 'OVERLOADED', `this node already sends ${STREAMS_MAX} event streams`);
  }

  async #view(addresses: readonly NodeAddress[]): Promise<ClusterView> {
    const { peers } = this.#members;
    const answers = await this.#members.askPeers('/api/v1/status');
    const others = (answers as (NodeStatus | null)[]).filter(
      (status, at): status is NodeStatus => status?.node === peers[at]!.node,
    );
    const placement = groupsView(this.#sources.node);
    return clusterView(addresses, statusOf(this.#sources), others, placement);
  }
}

/** A browser asks before it sends a token to another node. It heeds this only for a member's page. */
const preflight = (methods: string): Answer =>
  withHeaders(text(200, ''), {
    'access-control-allow-methods': methods,
    'access-control-allow-headers': `${TOKEN_HEADER}, ${CHANGE_HEADER}`,
    'access-control-max-age': '600',
  });

function keyRoutes(keys: Keys, connectors: LocalConnectors): Route[] {
  const methods = [...READING, 'PUT', 'DELETE'];
  const by = (work: InDatabase) => keys.inDatabase(work);
  const count: Route['answer'] = (_, caller) =>
    keys.guarded(() => countKeys(connectors.of(caller!)));
  return [
    { ...DATA, path: '/api/v1/databases', answer: count },
    { ...DATA, path: '/api/v1/keys', answer: by(listKeys) },
    { ...DATA, path: '/api/v1/describe', methods: ['POST'], answer: by(describeKeys) },
    { ...DATA, path: '/api/v1/elements', methods: [...READING, 'POST'], answer: by(elements) },
    {
      ...DATA,
      path: '/api/v1/document',
      methods: [...READING, 'PUT', 'POST'],
      answer: by(document),
    },
    { ...DATA, path: '/api/v1/search', answer: by(search) },
    { ...DATA, path: '/api/v1/rename', methods: ['POST'], answer: by(copying('rename')) },
    { ...DATA, path: '/api/v1/copy', methods: ['POST'], answer: by(copying('copy')) },
    { ...DATA, path: '/api/v1/range', answer: by(range) },
    { ...DATA, path: '/api/v1/branches', answer: by(branches) },
    { ...DATA, path: '/api/v1/indexes', methods, answer: by(indexes) },
    { ...DATA, path: '/api/v1/kv/*', methods, answer: by(oneKey) },
  ];
}

function etcdRoutes(keys: Keys, connectors: LocalConnectors): Route[] {
  const by =
    (work: typeof etcdKeys): Route['answer'] =>
    (exchange, caller) =>
      keys.guarded(() => work(exchange, () => connectors.stream(caller!)));
  return [
    { ...DATA, path: '/api/v1/etcd/keys', answer: by(etcdKeys) },
    { ...DATA, path: '/api/v1/etcd/history', answer: by(etcdHistory) },
  ];
}

const watchRoute = (watches: Watches, connectors: LocalConnectors): Route => ({
  ...DATA,
  path: '/api/v1/watch',
  methods: ['GET'],
  answer: (exchange, caller) =>
    watches.open(exchange, () => connectors.stream(caller!), caller!.isValid),
});

const NO_CONSOLE: ErrorBody = {
  code: 'UNKNOWN_COMMAND',
  detail: 'a node that runs inside another program has no console',
  remedy: 'Use `kv client`.',
};

function consoleRoute(consoles: Consoles | undefined): Route {
  const answer: Route['answer'] = (each, caller) => {
    if (consoles === undefined) return json(404, NO_CONSOLE);
    return each.request.method === 'POST' ? consoles.run(each, caller!) : consoles.help(each);
  };
  return { ...DATA, path: '/api/v1/console', methods: [...READING, 'POST'], answer };
}

/** Browsers log every status from 400 on as an error, also the expected ones such as a conflict. */
function quiet(answer: Answer): Answer {
  return withHeaders({ ...answer, status: 200 }, { 'x-apex-status': `${answer.status}` });
}
