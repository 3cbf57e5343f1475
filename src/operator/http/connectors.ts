/**
 * Connects the routes of the HTTP API to their own node, within the process.
 *
 * A route acts as its caller's user, so the node checks its rights like those of any client. One
 * client is kept for each recent user, and the least recently used one is closed first.
 */
import type { Duplex } from 'node:stream';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { remember } from '../../base/lists.ts';
import type { Connector } from '../../client/connector.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import type { NodeConfig } from '../../node/config.ts';
import { stretched } from '../../node/replicas/timeouts.ts';
import type { OpenLocal } from '../host.ts';
import { type Caller, hostOf } from './callers.ts';

/** The clients that are kept. It exceeds the number of requests that can be in progress. */
const CLIENTS_MAX = 64;
const STORE_TIMEOUT_MS = 8000;
/** A line of a console may take so many times as long, because it may have to hash passwords. */
const CONSOLE_PATIENCE = 3;

export class LocalConnectors {
  readonly #open: OpenLocal;
  readonly #config: NodeConfig;
  /** Least recently used first. */
  readonly #clients = new Map<string, ApexClient>();
  #isClosed = false;

  constructor(open: OpenLocal, config: NodeConfig) {
    this.#open = open;
    this.#config = config;
  }

  get #timeoutMs(): number {
    return stretched(STORE_TIMEOUT_MS, this.#config);
  }

  /** A console's client is one for the caller's host, so that the audit trail can name that. */
  of(caller: Caller, isConsole = false): Connector {
    const user = caller.proof === 'none' ? null : caller.user.name;
    const timeoutMs = this.#timeoutMs * (isConsole ? CONSOLE_PATIENCE : 1);
    const clientOf = (): ApexClient =>
      this.#clientOf(user, isConsole ? hostOf(caller) : null, timeoutMs);
    return {
      get client() {
        return clientOf();
      },
      openResp: async () => new RespConnection(this.stream(caller), { timeoutMs }),
    };
  }

  /** A new connection as the caller's user. */
  stream({ proof, user, address }: Caller): Duplex {
    return this.#open(proof === 'none' ? null : user.name, { address, user: null });
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#clients.values()) void client.close();
  }

  #clientOf(user: string | null, address: string | null, timeoutMs: number): ApexClient {
    const key = `${user ?? ''} ${address ?? ''} ${timeoutMs}`;
    const behalf = address === null ? null : { address, user: null };
    const open = () => this.#open(user, behalf);
    const client = this.#clients.get(key) ?? localClient(open, timeoutMs);
    if (this.#isClosed) void client.close();
    void remember(this.#clients, [key, client], CLIENTS_MAX)?.close();
    return client;
  }
}

/** A client of this node. Its session retries a write exactly once across a change of leader. */
export function localClient(openStream: () => Duplex, timeoutMs: number): ApexClient {
  return new ApexClient('this-node:1', {
    openStream,
    environment: false,
    redirects: false,
    timeoutMs,
    // The node is in this process, so it is never lost. Another attempt would only start slow work again.
    stallTimeoutMs: timeoutMs,
  });
}
