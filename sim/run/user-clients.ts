/**
 * An admin changes a user under faults, and clients use it at every node.
 *
 * Version n of the user has the password `pn` and the key `user:n:k`, by name or by prefix. Versions
 * only rise, and an admin's change may be lost or refused. So a node that had applied version n when a
 * request was sent must refuse everything older, and must accept n if nothing newer has been sent.
 */
import type { NodeId } from '../../src/base/units.ts';
import { USERS_RECORD } from '../../src/core/access/record.ts';
import { latin1 } from '../../src/core/commands/arguments.ts';
import { encodeCommands, RespReader, textOf } from '../../src/core/protocol/resp/client.ts';
import { readCatalog } from '../../src/core/store/catalog.ts';
import { CATALOG_GROUP } from '../../src/core/types.ts';
import { findGroup } from '../../src/node/state.ts';
import { violate } from '../check/online/violate.ts';
import type { ClientConnection } from '../world/net-clients.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import type { Cluster } from './cluster.ts';
import { recur } from './recur.ts';

const USER_EVENT = eventKind('user');
/** Mean intervals. 0: the run has no users. */
const INTERVALS_MS = [0, 0, 60, 200];
const REQUESTS_MAX = 300;
const DENIED = /^(NOPERM|WRONGPASS) /;
const NO_VERDICT = /^(CLUSTERDOWN|TRYAGAIN|REFUSED|UNCERTAIN|NOAUTH|OOM|MISCONF|ERR FEATURE_LEVEL)/;

/** One connection with one request at a time. */
interface Link {
  readonly node: NodeId;
  connection: ClientConnection | null;
  isConnected: boolean;
  isLoggedIn: boolean;
  activeAtMs: number;
  /** Takes the open request's error, or null. */
  judge: ((error: string | null) => void) | null;
}

export class UserClients {
  readonly #cluster: Cluster;
  readonly #nodes: readonly NodeId[];
  readonly #stream: Stream;
  /** The first is the admin's. */
  readonly #links: (Link | null)[] = [null, null, null];
  /** The newest version that was sent, and whether it is known to be the last in the log. */
  #version = 0;
  #isCertain = true;
  #requestsLeft = REQUESTS_MAX;

  constructor(cluster: Cluster, nodes: readonly NodeId[]) {
    this.#cluster = cluster;
    this.#nodes = nodes;
    this.#stream = cluster.world.streams.stream('users');
  }

  start(): void {
    const { scheduler } = this.#cluster.world;
    const stream = this.#stream;
    recur({ scheduler, kind: USER_EVENT, stream, meanMs: stream.pick(INTERVALS_MS) }, () => {
      if (this.#requestsLeft <= 0) return 'over';
      this.#act(stream.below(this.#links.length));
      return 'again';
    });
  }

  end(): void {
    this.#requestsLeft = 0;
    for (const at of this.#links.keys()) this.#drop(at);
  }

  #act(at: number): void {
    const { world, config } = this.#cluster;
    const link = this.#links[at]!;
    if (link === null) this.#connect(at);
    else if (link.isConnected && link.judge === null) {
      this.#requestsLeft--;
      if (this.#stream.permille(50)) this.#drop(at);
      else if (at === 0) this.#change(link);
      else this.#use(link);
    } else if (world.elapsedMs() - link.activeAtMs > config.workload.patienceMs) this.#drop(at);
  }

  #change(link: Link): void {
    const version = ++this.#version;
    const removes = this.#stream.permille(100);
    const keys = `~user:${version}:${this.#stream.pick(['k', '*'])}`;
    const rules = ['reset', 'on', `>p${version}`, keys, '+@all', '-@admin'];
    const words = removes ? ['ACL', 'DELUSER', 'u'] : ['ACL', 'SETUSER', 'u', ...rules];
    const wasCertain = this.#isCertain;
    this.#isCertain = false;
    this.#ask(link, words, (error) => {
      if (error !== null && !NO_VERDICT.test(error)) violate('access', `an admin gets ${error}`);
      // A change with an unknown outcome may still come after any later one.
      this.#isCertain = wasCertain && !error?.startsWith('UNCERTAIN ');
    });
  }

  #use(link: Link): void {
    const { node } = link;
    const applied = this.#appliedAt(node);
    const version = Math.max(1, (applied || this.#version) - this.#stream.below(2));
    const key = `user:${version}:k`;
    const isLogin = !link.isLoggedIn || this.#stream.permille(100);
    const command = this.#stream.pick([
      ['GET', key],
      ['GET', key],
      ['MGET', key, key],
      ['EXISTS', key],
      ['DEL', key],
    ]);
    const words = isLogin ? ['AUTH', 'u', `p${version}`] : command;
    this.#ask(link, words, (error) => {
      const what = `node ${node} with version ${applied} of a user`;
      if (error?.startsWith('NOAUTH ') === true) link.isLoggedIn = false;
      if (error !== null && NO_VERDICT.test(error)) return;
      if (error !== null && !DENIED.test(error)) violate('access', `${what} answers ${error}`);
      link.isLoggedIn ||= isLogin && error === null;
      if (!this.#isCertain) return;
      if (error === null && version < applied) violate('access', `${what} accepts ${words}`);
      const isCurrent = version === applied && applied === this.#version;
      if (error !== null && isCurrent) violate('access', `${what} refuses ${words}`);
    });
  }

  /** The version in the node's store. 0: there is none. */
  #appliedAt(node: NodeId): number {
    const state = this.#cluster.node(node)?.state;
    const store = state === undefined ? undefined : findGroup(state, CATALOG_GROUP)?.store;
    const record = store === undefined ? null : readCatalog(store, USERS_RECORD);
    return Number(/~user:(\d+)/.exec(record === null ? '' : latin1(record.value))?.[1] ?? 0);
  }

  #ask(link: Link, words: readonly string[], judge: NonNullable<Link['judge']>): void {
    link.judge = judge;
    link.activeAtMs = this.#cluster.world.elapsedMs();
    link.connection?.send(encodeCommands([words]));
  }

  #connect(at: number): void {
    const { world } = this.#cluster;
    const node = this.#stream.pick(this.#nodes);
    const reader = new RespReader();
    const link: Link = {
      node,
      connection: null,
      isConnected: false,
      isLoggedIn: false,
      activeAtMs: world.elapsedMs(),
      judge: null,
    };
    this.#links[at] = link;
    link.connection = world.net.connect(node, `u${at}`, {
      connected: () => {
        link.isConnected = true;
      },
      received: (bytes) => {
        for (const reply of link === this.#links[at] ? reader.receive(bytes) : []) {
          const { judge } = link;
          link.judge = null;
          if (judge === null) violate('access', 'a reply without a request');
          judge(reply.kind === '-' ? textOf(reply) : null);
        }
      },
      closed: () => {
        link.connection = null;
        if (link === this.#links[at]) this.#drop(at);
      },
    });
  }

  #drop(at: number): void {
    this.#links[at]?.connection?.close(this.#stream.permille(500));
    this.#links[at] = null;
  }
}
