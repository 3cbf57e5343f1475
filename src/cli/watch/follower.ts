/** Keeps a watch running: when its node fails, it goes on at the next one from its cursor. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Access, AccessError } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { allEndpointsOf, type Endpoint } from '../../client/endpoints.ts';
import { ConnectionLost } from '../../client/resp-connection.ts';
import { openResp } from '../../client/resp-login.ts';
import { isResumable, type WatchEnd, type WatchStep, watchOn } from '../../client/watch.ts';
import type { Change, WatchOptions } from '../../core/protocol/resp/watch-pushes.ts';

const CONNECT_MS_MAX = 3000;
const PAUSE_MS = 200;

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
const isOwnFault = ({ code }: WatchEnd): boolean =>
  ['COMPACTED', 'WATCH_DISABLED', 'UNKNOWN_COMMAND', 'TLS_FAILED'].includes(code);

export class Follower {
  /** All changes through it have been printed. */
  cursor: string | null;
  /** When a node last served the watch, and whether the current one has. */
  #servedAt = performance.now();
  #hasStarted = false;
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
  async run(): Promise<WatchEnd | null> {
    const { signal, note } = this.#audience;
    const faults = new Map<string, WatchEnd>();
    for (let hasWarned = false; !signal.aborted; ) {
      const endpoints = await allEndpointsOf(this.#cluster.nodes);
      for (const endpoint of endpoints) {
        const name = addressText(endpoint);
        const end = await this.#watchAt(endpoint);
        if (signal.aborted) return null;
        if (!isResumable(end) && !isOwnFault(end)) return end;
        if (this.#hasStarted) {
          note(`${name}: ${end.detail}`);
          faults.clear();
          hasWarned = false;
        }
        faults.set(name, end);
      }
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

  async #watchAt(endpoint: Endpoint): Promise<WatchEnd> {
    const { access, timeoutMs } = this.#cluster;
    const { signal } = this.#audience;
    this.#hasStarted = false;
    const connection = await openResp(endpoint, access, Math.min(timeoutMs, CONNECT_MS_MAX)).catch(
      (error: unknown): WatchEnd => {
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
    const end = await watchOn(connection, options, (steps) => this.#take(steps, endpoint));
    if (this.#hasStarted) this.#servedAt = performance.now();
    signal.removeEventListener('abort', close);
    close();
    return end;
  }

  async #take(steps: readonly WatchStep[], endpoint: Endpoint): Promise<void> {
    const { signal, note, print } = this.#audience;
    if (signal.aborted) return;
    if (!this.#hasStarted) note(`watching at ${addressText(endpoint)} after ${steps[0]!.cursor}`);
    this.#hasStarted = true;
    this.cursor = steps.at(-1)!.cursor;
    const changes = steps.filter((step) => step.kind === 'change');
    if (changes.length > 0) await print(changes);
  }
}
