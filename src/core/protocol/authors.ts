/**
 * Names the author of each request that may leave a record in the audit trail (ADR 0028).
 *
 * Only apply can tell whether a script flushes, so every script that may write has an author. That
 * one has no id, and is encoded once for each login.
 */

import { encodeAuthor, NO_ID } from '../access/audit-record.ts';
import { COMMAND_FLAG } from '../command.ts';
import type { Login } from './logins.ts';

const NONE = new Uint8Array(0);

/** What the node knows about authors. */
export interface AuthorHost {
  readonly node: number;
  /** In milliseconds. It keeps the ids of a node apart across restarts. */
  wall(): number;
  addressOf(connection: number): string;
}

/** Whom a connection from inside the process acts for. */
export interface Behalf {
  readonly address: string;
  /** Null: the connection's own user. */
  readonly user: string | null;
}

export class Authors {
  /** Null: the node's host keeps no trail, and every author is empty. */
  host: AuthorHost | null = null;
  #requests = 0;

  /** For one request. */
  unique(login: Login): Uint8Array {
    const id = `${Math.floor(this.host?.wall() ?? 0)}.${++this.#requests}`;
    return this.#encode(login, id);
  }

  /** For the scripts of a login, until its user changes. */
  renew(login: Login): void {
    login.scriptUser = login.user;
    login.scriptAuthor = this.#encode(login, NO_ID);
  }

  /** For a change that a leader makes for somebody who has no connection. */
  of(user: string, address: string): Uint8Array {
    return this.host === null
      ? NONE
      : encodeAuthor({ node: this.host.node, id: NO_ID, address, user });
  }

  #encode({ behalf, connection, user }: Login, id: string): Uint8Array {
    const { host } = this;
    if (host === null) return NONE;
    const address = host.addressOf(connection);
    return encodeAuthor({ node: host.node, id, address, user: behalf?.user ?? user!.name });
  }
}

/** The fields of `encodeCommand` for a command with this author. */
export const signed = (author: Uint8Array) => ({
  key: author,
  flags: author.length === 0 ? 0 : COMMAND_FLAG.AUTHOR,
});
