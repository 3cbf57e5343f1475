/**
 * /api/v1/memory: what fills the store, one range of hashes at a time (ADR 0020).
 *
 * 1. A node keeps nothing between two pages, so the work ends when the caller stops asking.
 * 2. One replica of each group walks the range: a follower, if one answers. It may lag a little.
 * 3. A node does one walk at a time, so more callers only wait longer.
 */
import { ACCESS, EVERY_DATABASE } from '../../core/access/rights.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { searchOf } from '../../core/features/search/public.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
import { DATABASES } from '../../core/types.ts';
import type { HostsView } from '../../node/membership/view.ts';
import { servingReplica } from '../../node/route.ts';
import { catalogOf } from '../../runtime/catalog.ts';
import type { GroupPlace } from '../groups/types.ts';
import { groupsView } from '../groups/view.ts';
import { type Answer, json, malformed, refusal, unavailable } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import type { LocalConnectors } from '../http/connectors.ts';
import { bytesParameter, encodeKey } from '../http/key-text.ts';
import type { Members } from '../http/members.ts';
import type { Exchange, Route } from '../http/route.ts';
import { databaseIn, type Keys } from '../keys/keys.ts';
import { indexesAddedUp, indexUsageOf } from './indexes.ts';
import { addedUp } from './sums.ts';
import { queryOf } from './survey.ts';
import { ROWS_MAX } from './tally.ts';
import { MEMORY_PATH, NAME_BYTES_MAX, type Usage, type UsagePage } from './types.ts';
import { HASHES, type Scope, walk } from './walk.ts';

const PEER_PATH = '/api/v1/peer/memory';
/** About a third of a second. */
const PAGE_KEYS = 200_000;
const WALKS_MAX = 8;
const PEER_WITHIN_MS = 5000;

export class UsageRoutes {
  readonly #node: HostsView;
  readonly #members: Members;
  #walks = 0;
  #lastWalk: Promise<unknown> = Promise.resolve();

  constructor(node: HostsView, members: Members) {
    this.#node = node;
    this.#members = members;
  }

  routes(keys: Keys, connectors: LocalConnectors): Route[] {
    const page: Route['answer'] = (exchange, caller) =>
      keys.guarded(() => this.#page(exchange, caller!, connectors));
    return [
      { path: MEMORY_PATH, methods: ['GET'], needs: 'keys', answer: page },
      { path: PEER_PATH, methods: ['GET'], needs: 'peer', answer: (it) => this.#forPeer(it) },
    ];
  }

  async #page(exchange: Exchange, caller: Caller, connectors: LocalConnectors): Promise<Answer> {
    const start = scopeIn(exchange);
    if ('status' in start) return start;
    const { db, prefix, by, from } = start;
    // The answer names keys. So the node first judges a listing of the same keys.
    await connectors.of(caller).client.scanPage(0n, { prefix, count: 1, db: db ?? 0, stale: true });
    const { name, rights } = caller.user;
    if (db === null && !rights.allowsKeys(ACCESS.READ, EVERY_DATABASE, latin1(prefix))) {
      return refusal(403, 'FORBIDDEN', `${name} may not read these keys in every database`);
    }
    if (!mayRun(rights, 'memory|usage')) {
      return refusal(403, 'FORBIDDEN', `this needs the command memory|usage, which ${name} lacks`);
    }
    const groups = groupsView(this.#node)?.groups;
    if (groups === undefined) return unavailable('this node knows no groups');
    const keys = groups.reduce((sum, group) => sum + group.keys, 1);
    const to = Math.min(HASHES, from + Math.ceil((HASHES * PAGE_KEYS) / keys));
    const usages = await this.#gather(groups, { ...start, to }, []);
    if (typeof usages === 'string') return unavailable(usages);
    const { store } = catalogOf(this.#node)!;
    const hidden = store.tables.filter((it) => it.database >= DATABASES);
    // The table of pages counts the search indexes too.
    const otherBytes = hidden.reduce((sum, it) => sum + it.logicalBytes, 0 - searchOf(store).bytes);
    return json(200, {
      ...addedUp(usages, ROWS_MAX, by),
      covered: to / HASHES,
      cursor: to === HASHES ? null : `${to}`,
      indexes: indexesAddedUp(usages.flatMap(({ indexes }) => indexes ?? [])),
      otherBytes: db === null && prefix.length === 0 ? otherBytes : 0,
    } satisfies UsagePage);
  }

  /** `failed`: the nodes that gave no answer for these groups. A string says why there is none. */
  async #gather(
    groups: readonly GroupPlace[],
    scope: Scope,
    failed: readonly number[],
  ): Promise<Usage[] | string> {
    const byNode = Map.groupBy(groups, (group) => this.#walkerOf(group, failed));
    const lost = byNode.get(undefined)?.[0];
    if (lost !== undefined) return `no replica of group ${lost.id} can count its keys now`;
    const answers = [...byNode].map(async ([node, own]) => {
      const ids = own.map(({ id }) => id);
      const usage = await this.#walkAt(node!, ids, scope);
      return usage === null ? await this.#gather(own, scope, [...failed, node!]) : [usage];
    });
    const parts = await Promise.all(answers);
    return parts.find((part) => typeof part === 'string') ?? (parts as Usage[][]).flat();
  }

  #walkerOf({ voters, able, leader }: GroupPlace, failed: readonly number[]): number | undefined {
    const rank = (node: number): number =>
      4 * Number(!able.includes(node)) +
      2 * Number(node === leader) +
      Number(node !== this.#node.config.id);
    return voters.filter((node) => !failed.includes(node)).sort((a, b) => rank(a) - rank(b))[0];
  }

  async #walkAt(node: number, groups: readonly number[], scope: Scope): Promise<Usage | null> {
    const peer = this.#members.peers.find((member) => member.node === node);
    if (peer === undefined) return node === this.#node.config.id ? this.#walk(groups, scope) : null;
    const query = queryOf({ ...scope, prefix: encodeKey(scope.prefix) }, `${scope.from}`);
    const path = `${PEER_PATH}?${query}&to=${scope.to}&groups=${groups}`;
    const answer = await this.#members.get(peer, path, PEER_WITHIN_MS);
    return answer !== null && 'prefixes' in answer ? (answer as Usage) : null;
  }

  async #forPeer(exchange: Exchange): Promise<Answer> {
    const scope = scopeIn(exchange);
    if ('status' in scope) return scope;
    const { query } = exchange;
    const groups = `${query.get('groups')}`.split(',').map(Number);
    const to = Math.min(HASHES, Number(query.get('to')));
    const usage = await this.#walk(groups, { ...scope, to });
    return usage === null ? unavailable('this node cannot count these keys') : json(200, usage);
  }

  /** Null: this node is too busy, or lacks a replica. */
  async #walk(groups: readonly number[], scope: Scope): Promise<Usage | null> {
    if (this.#walks >= WALKS_MAX) return null;
    const stores = groups.map((id) => () => {
      const { routes, phase } = this.#node;
      const replica = routes[id] === undefined ? null : servingReplica(routes[id]);
      return phase === 'serving' && replica?.rebuild === null ? replica.store : null;
    });
    const start = async (): Promise<Usage | null> => {
      const usage = await walk(stores, scope);
      if (usage === null || scope.prefix.length > 0 || (scope.db ?? 0) !== 0) return usage;
      const indexes = stores.flatMap((storeOf) => storeOf() ?? []).map(indexUsageOf);
      return { ...usage, indexes: indexesAddedUp(indexes) };
    };
    const usage = this.#lastWalk.then(start, start);
    this.#lastWalk = usage;
    this.#walks++;
    return await usage.finally(() => this.#walks--);
  }
}

function scopeIn({ query, search }: Exchange): Omit<Scope, 'to'> | Answer {
  const db = query.has('db') ? databaseIn(query) : null;
  if (db !== null && typeof db !== 'number') return db;
  const prefix = bytesParameter(search, 'prefix') ?? new Uint8Array(0);
  if (prefix.length > NAME_BYTES_MAX) {
    return malformed(`a prefix has at most ${NAME_BYTES_MAX} bytes here`);
  }
  const cursor = query.get('cursor') ?? '0';
  const isCursor = /^\d{1,10}$/.test(cursor) && Number(cursor) < HASHES;
  if (!isCursor) return malformed('this is not a cursor');
  const by = query.get('by') ?? 'bytes';
  if (by !== 'bytes' && by !== 'memoryBytes') return malformed('by is bytes or memoryBytes');
  return { db, prefix, by, from: Number(cursor) };
}
