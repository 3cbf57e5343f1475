/**
 * Records the actions of HTTP routes that have no log entry of their own. A route waits for the record
 * before it acts, so that no failure leaves an action without one.
 */

import { ApexError, type Word } from '../../../clients/js/apex_kv.mjs';
import type { Kind } from '../../core/commands/audit.ts';
import { stretched } from '../../node/replicas/timeouts.ts';
import type { NodeFacts } from '../../runtime/node-facts.ts';
import type { OpenLocal, Sources } from '../host.ts';
import { type Answer, unavailable } from '../http/answer.ts';
import type { Actor } from '../http/callers.ts';
import { localClient } from '../http/connectors.ts';

type Facts = NodeFacts<'config' | 'groups'>;

/** How long a route waits for its record. It is enough for an election. */
const TIMEOUT_MS = 8000;

export class TrailWriter {
  readonly #node: Facts;
  readonly #open: OpenLocal;

  constructor({ node, openLocal }: Sources<Facts, 'openLocal'>) {
    this.#node = node;
    this.#open = openLocal;
  }

  /** The route has checked the caller's rights. Null: it may act. */
  note(caller: Actor, kind: Kind, words: readonly Word[]): Promise<Answer | null> {
    return this.#send(caller, ['AUDIT', 'NOTE', kind, ...words], 0);
  }

  /** The same before a delete by pattern. Each group's record marks the state that undoes it. */
  deleting(caller: Actor, db: number, pattern: Uint8Array): Promise<Answer | null> {
    return this.#send(caller, ['AUDIT', 'DELETING', pattern], db);
  }

  async #send({ user, address }: Actor, words: readonly Word[], db: number) {
    const open = () => this.#open(null, { address, user: user.name });
    const client = localClient(open, stretched(TIMEOUT_MS, this.#node.config));
    try {
      await client.call(words, { db });
      return null;
    } catch (error) {
      if (!(error instanceof ApexError)) throw error;
      return unavailable(`the audit trail cannot record this now: ${error.detail}`);
    } finally {
      void client.close();
    }
  }
}
