/**
 * Keeps a watch running: when its node fails, it goes on at the next one from its cursor.
 *
 * It learns the members from the nodes, so it outlives the given ones.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Failure } from '../../base/errors.ts';
import { type Access, AccessError } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { allEndpointsOf } from '../../client/endpoints.ts';
import { ConnectionLost, type RespConnection } from '../../client/resp-connection.ts';
import { openResp } from '../../client/resp-login.ts';
import { isResumable, type WatchStep, watchOn } from '../../client/watch.ts';
import { encodeCommands, type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { Change, WatchOptions } from '../../core/protocol/resp/watch-pushes.ts';
import { readAddress } from '../../core/roster/record.ts';

const CONNECT_MS_MAX = 3000;
const PAUSE_MS = 200;
const LIST_EVERY_MS = 1000;
const LIST = ['MEMBER', 'LIST'];

export interface Cluster {
  readonly nodes: readonly Address[];
  readonly access: Access;
  readonly timeoutMs: number;
}

export interface Audience {
  readonly signal: AbortSignal;
  note(text: string): void;
  print(changes: readonly Change[]): Promise<void>;
}

type Options = WatchOptions & { readonly database: number };

/** These depend on the node, so the others are asked too. */
const isOwnFault = ({ code }: Failure): boolean =>
  ['COMPACTED', 'WATCH_DISABLED', 'UNKNOWN_COMMAND', 'TLS_FAILED'].includes(code);

export class Follower {
  /** All changes through it have been printed. */
  cursor: string | null;
  /** When a node last served the watch, and whether the current one has. */
  #servedAt = performance.now();
  #hasStarted = false;
  #members: readonly Address[] = [];
  #listedAt = 0;
  readonly #cluster: Cluster;
  readonly #options: Options;
  readonly #audience: Audience;

  constructor(cluster: Cluster, options: Options, audience: Audience) {
    this.cursor = options.after;
    this.#cluster = cluster;
    this.#options = options;
    this.#audience = audience;
  }

  /** Returns why it cannot go on. Null: the signal has ended it. */
  async run(): Promise<Failure | null> {
    const { signal, note } = this.#audience;
    const faults = new Map<string, Failure>();
    for (let hasWarned = false; !signal.aborted; ) {
      const given: readonly Address[] = await allEndpointsOf(this.#cluster.nodes);
      for (const endpoint of this.#candidates(given)) {
        const name = addressText(endpoint);
        const end = await this.#watchAt(endpoint);
        if (signal.aborted) return null;
        // Behind NAT, a member's address may lead to a stranger.
        const isTrusted = given.includes(endpoint) || this.#hasStarted;
        if (isTrusted && !isResumable(end) && !isOwnFault(end)) return end;
        if (this.#hasStarted) {
          note(`${name}: ${end.detail}`);
          faults.clear();
          hasWarned = false;
        }
        faults.set(name, end);
      }
      const endpoints = [...this.#candidates(given)];
      if (endpoints.some((endpoint) => !faults.has(addressText(endpoint)))) continue;
      const ends = [...faults.values()];
      const verdict = ends.find(({ code }) => code === 'COMPACTED') ?? ends.find(isOwnFault);
      const detail = [...faults].map(([name, end]) => `${name}: ${end.detail}`).join('; ');
      const isLate = performance.now() - this.#servedAt >= this.#cluster.timeoutMs;
      // A node that is down has lost its history.
      if (verdict?.code === 'COMPACTED' || (verdict && ends.every(isOwnFault))) return verdict;
      if (isLate) return verdict ?? { code: 'UNAVAILABLE', detail };
      if (!hasWarned) note(`no node serves the watch; trying on. ${detail}`);
      hasWarned = true;
      await sleep(PAUSE_MS);
    }
    return null;
  }

  /** The members come last, because the given nodes may just have named them. */
  *#candidates(given: readonly Address[]): Generator<Address> {
    yield* given;
    const names = given.map((node) => addressText(node));
    yield* this.#members.filter((member) => !names.includes(addressText(member)));
  }

  #learn({ items }: RespReply): void {
    const addresses = items.flatMap(
      ({ items: [, it] }) => (it && readAddress(`${textOf(it)}`)) ?? [],
    );
    if (addresses.length > 0) this.#members = addresses;
  }

  /** Returns whether the node has MEMBER LIST. The watch reports a lost connection. */
  async #list(connection: RespConnection): Promise<boolean> {
    const reply = await connection.call(...LIST).catch(() => null);
    if (reply?.kind !== '*') return false;
    this.#learn(reply);
    this.#listedAt = performance.now();
    return true;
  }

  async #watchAt(endpoint: Address): Promise<Failure> {
    const { access, timeoutMs } = this.#cluster;
    const { signal } = this.#audience;
    this.#hasStarted = false;
    const connection = await openResp(endpoint, access, Math.min(timeoutMs, CONNECT_MS_MAX)).catch(
      (error: unknown): Failure => {
        if (error instanceof ConnectionLost) return { code: 'UNAVAILABLE', detail: error.message };
        if (error instanceof AccessError) return error;
        throw error;
      },
    );
    if ('code' in connection) return connection;
    const close = (): void => connection.close();
    signal.addEventListener('abort', close);
    if (signal.aborted) close();
    const options = { ...this.#options, after: this.cursor };
    const canList = await this.#list(connection);
    const take = (steps: readonly WatchStep[]): Promise<void> => {
      if (canList && performance.now() - this.#listedAt >= LIST_EVERY_MS) {
        this.#listedAt = performance.now();
        connection.write(encodeCommands([LIST]));
      }
      return this.#take(steps, endpoint);
    };
    const end = await watchOn(connection, options, take, (reply) => this.#learn(reply));
    if (this.#hasStarted) this.#servedAt = performance.now();
    signal.removeEventListener('abort', close);
    close();
    return end;
  }

  async #take(steps: readonly WatchStep[], endpoint: Address): Promise<void> {
    const { signal, note, print } = this.#audience;
    if (signal.aborted) return;
    if (!this.#hasStarted) note(`watching at ${addressText(endpoint)} after ${steps[0]!.cursor}`);
    this.#hasStarted = true;
    this.cursor = steps.at(-1)!.cursor;
    const changes = steps.filter((step) => step.kind === 'change');
    if (changes.length > 0) await print(changes);
  }
}
