/** The API's clients of its own node, one for each recent user. */
import type { Duplex } from 'node:stream';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import type { Link } from '../../client/link.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import type { Caller } from './callers.ts';

/** More than can have requests in progress. */
const CLIENTS_MAX = 64;
const STORE_TIMEOUT_MS = 8000;

/** Opens a connection to this node. `user` null: anonymous. */
export type OpenLocal = (user: string | null) => Duplex;

export class Links {
  readonly #open: OpenLocal;
  /** Least recently used first. */
  readonly #clients = new Map<string | null, ApexClient>();
  #isClosed = false;

  constructor(open: OpenLocal) {
    this.#open = open;
  }

  of({ proof, user: { name } }: Caller): Link {
    const user = proof === 'none' ? null : name;
    const clientOf = (): ApexClient => this.#clientOf(user);
    return {
      get client() {
        return clientOf();
      },
      openResp: async () => new RespConnection(this.#open(user), { timeoutMs: STORE_TIMEOUT_MS }),
    };
  }

  /** A new connection as the caller's user. */
  stream({ proof, user }: Caller): Duplex {
    return this.#open(proof === 'none' ? null : user.name);
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#clients.values()) void client.close();
  }

  #clientOf(user: string | null): ApexClient {
    const client = this.#clients.get(user) ?? this.#newClient(user);
    this.#clients.delete(user);
    this.#clients.set(user, client);
    if (this.#isClosed) void client.close();
    if (this.#clients.size > CLIENTS_MAX) {
      const [name, oldest] = this.#clients.entries().next().value!;
      this.#clients.delete(name);
      void oldest.close();
    }
    return client;
  }

  /** Its session retries a write exactly once across a change of leader. */
  #newClient(user: string | null): ApexClient {
    return new ApexClient('this-node:1', {
      openStream: () => this.#open(user),
      environment: false,
      redirects: false,
      timeoutMs: STORE_TIMEOUT_MS,
    });
  }
}
