/**
 * Keeps a watch running: when its node fails, it goes on at the next one from its cursor.
 *
 * It learns the members from the nodes, so it outlives the given ones.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ErrorCode, Failure } from '../../base/errors.ts';
import { type Access, asFailure, CommandError } from '../../client/access.ts';
import { type Address, addressText } from '../../client/address.ts';
import { NodeFault, RETRY_PAUSE_MS, Unserved } from '../../client/failover.ts';
import type { KnownNode } from '../../client/known-nodes.ts';
import { RespCaller } from '../../client/resp-caller.ts';
import type { RespConnection } from '../../client/resp-connection.ts';
import { isResumable, type WatchStep, watchOn } from '../../client/watch.ts';
import { encodeCommands, type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import type { Change, WatchOptions } from '../../core/protocol/resp/watch-pushes.ts';
import { readAddress } from '../../core/roster/record.ts';

const CONNECT_MS_MAX = 3000;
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
const isOwnFault = ({ code }: Pick<Failure, 'code'>): boolean =>
  ['COMPACTED', 'WATCH_DISABLED', 'UNKNOWN_COMMAND', 'TLS_FAILED'].includes(code);

const rankOf = (code: ErrorCode): number =>
  code === 'COMPACTED' ? 2 : Number(isOwnFault({ code }));

export class Watcher {
  /** All changes through it have been printed. */
  cursor: string | null;
  /** Whether the current node has served the watch. */
  #hasStarted = false;
  #hasWarned = false;
  #listedAt = 0;
  readonly #caller: RespCaller;
  readonly #timeoutMs: number;
  readonly #options: Options;
  readonly #audience: Audience;

  constructor({ nodes, access, timeoutMs }: Cluster, options: Options, audience: Audience) {
    this.cursor = options.after;
    this.#caller = new RespCaller(nodes, access, Math.min(timeoutMs, CONNECT_MS_MAX));
    this.#timeoutMs = timeoutMs;
    this.#options = options;
    this.#audience = audience;
  }

  /** Returns why it cannot go on. Null: the signal has ended it. */
  async run(): Promise<Failure | null> {
    const { signal } = this.#audience;
    const mayPass = (round: Unserved): boolean => this.#mayPass(round);
    const rules = { isRepeatable: true, retryForMs: this.#timeoutMs, rankOf, mayPass, signal };
    try {
      for (;;) {
        await this.#caller.withConnection(rules, (connection, node) =>
          this.#follow(connection, node),
        );
        await sleep(RETRY_PAUSE_MS, null, { signal });
      }
    } catch (error) {
      if (signal.aborted) return null;
      const isOutage = error instanceof Unserved && !isOwnFault(error);
      return isOutage ? { code: 'UNAVAILABLE', detail: error.reasons } : asFailure(error);
    }
  }

  #mayPass({ code, faults, reasons }: Unserved): boolean {
    // A node that is down has lost its history.
    if (code === 'COMPACTED' || faults.every(isOwnFault)) return false;
    if (!this.#hasWarned) this.#audience.note(`no node serves the watch; trying on. ${reasons}`);
    this.#hasWarned = true;
    return true;
  }

  /** It returns if the node has served the watch for a while, so that the timeout begins again. */
  async #follow(connection: RespConnection, node: KnownNode): Promise<void> {
    const end = await this.#watchAt(connection, node);
    this.#audience.signal.throwIfAborted();
    const isTrusted = node.isGiven || this.#hasStarted;
    const isFinal = isTrusted && !isResumable(end) && !isOwnFault(end);
    if (isFinal) throw new CommandError(end.code, end.detail);
    if (!this.#hasStarted) throw new NodeFault('refused', end.code, end.detail);
    this.#audience.note(`${addressText(node)}: ${end.detail}`);
    this.#hasWarned = false;
    this.#caller.nodes.askLast(node);
  }

  #learn({ items }: RespReply): void {
    const addresses = items.flatMap(
      ({ items: [, it] }) => (it && readAddress(`${textOf(it)}`)) ?? [],
    );
    this.#caller.nodes.learn(addresses);
  }

  /** Returns whether the node has MEMBER LIST. The watch reports a lost connection. */
  async #list(connection: RespConnection): Promise<boolean> {
    const reply = await connection.call(...LIST).catch(() => null);
    if (reply?.kind !== '*') return false;
    this.#learn(reply);
    this.#listedAt = performance.now();
    return true;
  }

  async #watchAt(connection: RespConnection, endpoint: Address): Promise<Failure> {
    const { signal } = this.#audience;
    this.#hasStarted = false;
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
