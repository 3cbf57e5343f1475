/** Calls a cluster in Redis' protocol at whichever node can answer. failover.ts has the rules. */
import { type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { type Access, AccessError } from './access.ts';
import type { Address } from './address.ts';
import { allEndpointsOf } from './endpoints.ts';
import { type CallRules, failOver, inRounds, NodeFault, Unserved } from './failover.ts';
import { type KnownNode, KnownNodes } from './known-nodes.ts';
import { codeOf } from './refusals.ts';
import { ConnectionLost, type RespConnection } from './resp-connection.ts';
import { HandshakeFailed, LoginDeferred, openResp } from './resp-login.ts';

export type Commands = readonly (readonly Word[])[];

export interface ConnectedNode extends Address {
  readonly connection: RespConnection;
}

export class RespCaller {
  /** The database of the following calls. */
  database = 0;
  readonly nodes: KnownNodes;
  readonly #given: readonly Address[];
  readonly #access: Access;
  readonly #timeoutMs: number;
  /** The connection that `call` keeps, with the database that it has selected. */
  #kept: { readonly connection: RespConnection; database: number } | null = null;

  /** `timeoutMs`: how long one node may be silent. */
  constructor(given: readonly Address[], access: Access, timeoutMs: number) {
    this.nodes = new KnownNodes(given);
    this.#given = given;
    this.#access = access;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Sends a pipeline. An error that another node would give too is returned as its reply.
   * Throws CommandError. Wait for one call before the next.
   */
  call(commands: Commands, rules: CallRules): Promise<RespReply[]> {
    return failOver(
      () => this.nodes.round(),
      rules,
      (node) =>
        this.#send(node, commands).catch((error) => {
          this.close();
          throw error;
        }),
    );
  }

  /** Gives `use` a connection of its own, which it must close. It throws NodeFault to get another. */
  withConnection<Result>(
    rules: CallRules,
    use: (connection: RespConnection, node: KnownNode) => Promise<Result>,
  ): Promise<Result> {
    return failOver(
      () => this.nodes.round(),
      rules,
      async (node) => use(await this.#open(node, node.isGiven), node),
    );
  }

  /**
   * Connects to all given nodes at once, and succeeds if one admits the user. A node that has just
   * started admits nobody for a moment, so it tries until the timeout.
   */
  async connectAll(): Promise<{ connected: ConnectedNode[]; faults: NodeFault[] }> {
    const endpoints = await allEndpointsOf(this.#given);
    const tryNode = (node: Address): Promise<ConnectedNode | NodeFault> =>
      this.#open(node, false).then(
        (connection) => ({ ...node, connection }),
        (error) => (error instanceof NodeFault ? error.at(node) : Promise.reject(error)),
      );
    const mayPass = ({ code, wasRefused }: Unserved) => wasRefused && code === 'UNAVAILABLE';
    return await inRounds({ retryForMs: this.#timeoutMs, mayPass }, async () => {
      const results = await Promise.all(endpoints.map(tryNode));
      const connected = results.filter((result) => 'connection' in result);
      const faults = results.filter((result) => result instanceof NodeFault);
      if (connected.length === 0) throw new Unserved(faults);
      return { connected, faults };
    });
  }

  close(): void {
    this.#kept?.connection.close();
    this.#kept = null;
  }

  async #send(node: KnownNode, commands: Commands): Promise<RespReply[]> {
    if (this.#kept === null || this.#kept.connection.lostBecause !== null) {
      this.#kept = { connection: await this.#open(node, node.isGiven), database: 0 };
      this.nodes.askFirst(node);
    }
    const [kept, database] = [this.#kept, this.database];
    if (kept.database !== database) {
      // It waits for SELECT: if that fails, the commands would use another database.
      const [reply] = await exchange(kept.connection, [['SELECT', `${database}`]]);
      if (reply!.kind === '-') return commands.map(() => reply!);
      kept.database = database;
    }
    return await exchange(kept.connection, commands);
  }

  /** A failure of TLS is never final, because another node may have a better certificate. */
  async #open(node: Address, isDenialFinal: boolean): Promise<RespConnection> {
    try {
      return await openResp(node, this.#access, this.#timeoutMs);
    } catch (error) {
      if (error instanceof ConnectionLost) {
        const stage = error instanceof LoginDeferred ? 'refused' : 'unsent';
        throw new NodeFault(stage, 'UNAVAILABLE', error.message);
      }
      if (!(error instanceof AccessError)) throw error;
      if (isDenialFinal && error.code !== 'TLS_FAILED') throw error;
      const detail = error instanceof HandshakeFailed ? error.reason : error.detail;
      throw new NodeFault('refused', error.code, detail);
    }
  }
}

/** Like RespCaller's `call`, but over connections from `connectAll`. It opens no new one. */
export const callOver = (
  connected: readonly ConnectedNode[],
  commands: Commands,
  rules: CallRules,
) =>
  failOver(
    () => connected,
    rules,
    ({ connection }) => exchange(connection, commands),
  );

/** Throws NodeFault if another node may do better. */
async function exchange(connection: RespConnection, commands: Commands): Promise<RespReply[]> {
  const stage = connection.lostBecause === null ? 'unanswered' : 'unsent';
  const replies = await connection.pipeline(commands).catch((error) => {
    throw error instanceof ConnectionLost
      ? new NodeFault(stage, 'UNAVAILABLE', error.message)
      : error;
  });
  const codes = replies.map(codeOf);
  const at = codes.findIndex((code) => code === 'UNAVAILABLE' || code === 'UNCERTAIN');
  if (at < 0) return replies;
  // The other commands of a pipeline may have run.
  const hasNoneRun = codes.every((code) => code === 'UNAVAILABLE');
  throw new NodeFault('refused', hasNoneRun ? 'UNAVAILABLE' : 'UNCERTAIN', textOf(replies[at]!)!);
}
