/**
 * An admin changes a user under faults, and clients use it at every node.
 *
 * Version n of the user has the password `pn` and the key `user:n:k`, by name or by prefix. Versions
 * only rise, and an admin's change may be lost or refused. So a node that had applied version n when a
 * request was sent must refuse everything older, and must accept n if nothing newer has been sent.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { USERS_RECORD } from '../../../src/core/access/record.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { readCatalog } from '../../../src/core/engine/catalog.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { CATALOG_GROUP } from '../../../src/core/types.ts';
import { findGroup } from '../../../src/node/common.ts';
import { violate } from '../../check/online/violate.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const USER_EVENT = eventKind('user');
/** Mean intervals. 0: the run has no users. */
const INTERVALS_MS = [0, 0, 60, 200];
const REQUESTS_MAX = 300;
const DENIED = /^(NOPERM|WRONGPASS) /;
const NO_VERDICT =
  /^(LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED|UNCERTAIN|NOAUTH|OOM|MISCONF|ERR FEATURE_LEVEL)/;

/** A client on one connection, with one request at a time. */
interface Client {
  readonly caller: Caller;
  readonly node: NodeId;
  isLoggedIn: boolean;
  activeAtMs: number;
}

export class UserClients {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  /** The first is the admin's. */
  readonly #clients: (Client | null)[] = [null, null, null];
  /** The newest version that was sent, and whether it is known to be the last in the log. */
  #version = 0;
  #isCertain = true;
  #requestsLeft = REQUESTS_MAX;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('users');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const { scheduler } = this.#scenario.world;
    const stream = this.#stream;
    recur({ scheduler, kind: USER_EVENT, stream, meanMs }, () => {
      if (this.#requestsLeft <= 0) return 'over';
      this.#act(stream.below(this.#clients.length));
      return 'again';
    });
  }

  end(): void {
    this.#requestsLeft = 0;
    for (const at of this.#clients.keys()) this.#drop(at);
  }

  #act(at: number): void {
    const { world, config } = this.#scenario.cluster;
    const client = this.#clients[at]!;
    if (client === null || client.caller.isOver) this.#connect(at);
    else if (client.caller.isIdle) {
      this.#requestsLeft--;
      if (this.#stream.permille(50)) this.#drop(at);
      else if (at === 0) this.#change(client);
      else this.#use(client);
    } else if (world.elapsedMs() - client.activeAtMs > config.workload.patienceMs) this.#drop(at);
  }

  #change(client: Client): void {
    const version = ++this.#version;
    const removes = this.#stream.permille(100);
    const keys = `~user:${version}:${this.#stream.pick(['k', '*'])}`;
    const rules = ['reset', 'on', `>p${version}`, keys, '+@all', '-@admin'];
    const words = removes ? ['ACL', 'DELUSER', 'u'] : ['ACL', 'SETUSER', 'u', ...rules];
    const wasCertain = this.#isCertain;
    this.#isCertain = false;
    this.#ask(client, words, (error) => {
      if (error !== null && !NO_VERDICT.test(error)) violate('access', `an admin gets ${error}`);
      // A change with an unknown outcome may still come after any later one.
      this.#isCertain = wasCertain && !error?.startsWith('UNCERTAIN ');
    });
  }

  #use(client: Client): void {
    const { node } = client;
    const applied = this.#appliedAt(node);
    const version = Math.max(1, (applied || this.#version) - this.#stream.below(2));
    const key = `user:${version}:k`;
    const isLogin = !client.isLoggedIn || this.#stream.permille(100);
    const command = this.#stream.pick([
      ['GET', key],
      ['GET', key],
      ['MGET', key, key],
      ['EXISTS', key],
      ['DEL', key],
    ]);
    const words = isLogin ? ['AUTH', 'u', `p${version}`] : command;
    this.#ask(client, words, (error) => {
      const what = `node ${node} with version ${applied} of a user`;
      if (error?.startsWith('NOAUTH ') === true) client.isLoggedIn = false;
      if (error !== null && NO_VERDICT.test(error)) return;
      if (error !== null && !DENIED.test(error)) violate('access', `${what} answers ${error}`);
      client.isLoggedIn ||= isLogin && error === null;
      if (!this.#isCertain) return;
      if (error === null && version < applied) violate('access', `${what} accepts ${words}`);
      const isCurrent = version === applied && applied === this.#version;
      if (error !== null && isCurrent) violate('access', `${what} refuses ${words}`);
    });
  }

  /** The version in the node's store. 0: there is none. */
  #appliedAt(node: NodeId): number {
    const state = this.#scenario.cluster.node(node)?.state;
    const store = state === undefined ? undefined : findGroup(state, CATALOG_GROUP)?.store;
    const record = store === undefined ? null : readCatalog(store, USERS_RECORD);
    return Number(/~user:(\d+)/.exec(record === null ? '' : latin1(record.value))?.[1] ?? 0);
  }

  /** `judge` takes the reply's error, or null. */
  #ask(client: Client, words: readonly string[], judge: (error: string | null) => void): void {
    client.activeAtMs = this.#scenario.world.elapsedMs();
    client.caller.send(words, (reply) => judge(reply.kind === '-' ? textOf(reply) : null));
  }

  #connect(at: number): void {
    const { world, reachable } = this.#scenario;
    const node = this.#stream.pick(reachable);
    const caller = new Caller(this.#scenario, node, `u${at}`);
    this.#clients[at] = { caller, node, isLoggedIn: false, activeAtMs: world.elapsedMs() };
  }

  #drop(at: number): void {
    const connection = this.#clients[at]?.caller.connection;
    if (connection?.isClosed === false) connection.close(this.#stream.permille(500));
  }
}
