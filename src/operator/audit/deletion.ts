/**
 * /api/v1/delete-matching: counts or deletes the keys of a pattern, one page of a scan in each request.
 *
 * 1. It sends SCAN and DEL as the caller, so the node checks the rights.
 * 2. The first page that has keys to delete waits for a record in the audit trail.
 * 3. A later page needs no record if this node has just handed out its cursor for the same deletion.
 *    Any other cursor gets a new one, so no request can avoid it.
 * 4. Beside a search index, each key gets its own DEL. One for a whole page of documents would hold up
 *    other clients, and could exceed the limit on indexing.
 */

import { remember } from '../../base/lists.ts';
import { denialOf } from '../../core/access/check.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { Arguments, latin1Bytes } from '../../core/commands/arguments.ts';
import { WORD_BYTES_MAX } from '../../core/commands/audit.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Replicas } from '../../runtime/node-facts.ts';
import { type Answer, json, LOGIN_ENDED, malformed, refusal } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import { bytesParameter, encodeKey } from '../http/key-text.ts';
import type { KeyExchange } from '../keys/keys.ts';
import type { TrailWriter } from './trail.ts';
import type { MatchStep } from './types.ts';

export const VISITS_PER_STEP = 2000;
const SAMPLE_KEYS = 10;
const RUNNING_MAX = 64;
const PAUSE_MS_MAX = 60_000;
const OPEN_DELETES_MAX = 32;
const DEL = latin1Bytes('DEL');

export class Deletions {
  readonly #node: Replicas;
  readonly #trail: TrailWriter;
  readonly #clock: Clock;
  /** The next steps of recorded deletions, and until when each may come. The oldest is first. */
  readonly #expected = new Map<string, number>();

  constructor(node: Replicas, trail: TrailWriter, clock: Clock) {
    this.#node = node;
    this.#trail = trail;
    this.#clock = clock;
  }

  async step({ query, search, connector, caller }: KeyExchange, db: number): Promise<Answer> {
    const pattern = bytesParameter(search, 'pattern');
    const from = query.get('cursor') ?? '0';
    if (pattern === null || pattern.length === 0 || pattern.length > WORD_BYTES_MAX) {
      return malformed(`name a pattern of 1 to ${WORD_BYTES_MAX} bytes`);
    }
    if (!/^\d{1,20}$/.test(from)) return malformed('this is not a cursor');
    const scan = ['SCAN', from, 'MATCH', pattern, 'COUNT', VISITS_PER_STEP];
    const page = await connector.client.call(scan, { db, raw: true });
    const [next, keys] = page as unknown as [Uint8Array, Uint8Array[]];
    const to = encodeKey(next);
    const sample = keys.slice(0, SAMPLE_KEYS).map(encodeKey);
    const found = { matched: keys.length, deleted: 0, cursor: to === '0' ? null : to, sample };
    if (query.has('count')) return json(200, found satisfies MatchStep);
    const stepAt = (cursor: string): string =>
      `${caller.user.name} ${db} ${encodeKey(pattern)} ${cursor}`;
    const isRecorded = (this.#expected.get(stepAt(from)) ?? 0) > this.#clock.now();
    if (keys.length > 0) {
      if (!mayDelete(caller, db, keys)) return NO_RIGHT;
      const refused = isRecorded ? null : await this.#trail.deleting(caller, db, pattern);
      if (refused !== null) return refused;
      if (!caller.isValid()) return LOGIN_ENDED;
      const remove = (some: Uint8Array[]) => connector.client.call([DEL, ...some], { db });
      const hasIndexes =
        db === 0 && this.#node.groups.some((it) => it.store.hooks.derived !== null);
      const parts = hasIndexes ? keys.map((key) => [key]) : [keys];
      while (parts.length > 0) {
        const counts = await Promise.all(parts.splice(0, OPEN_DELETES_MAX).map(remove));
        for (const count of counts) found.deleted += Number(count);
      }
    }
    this.#expected.delete(stepAt(from));
    if (found.cursor !== null && (isRecorded || keys.length > 0)) {
      remember(this.#expected, [stepAt(to), this.#clock.now() + PAUSE_MS_MAX], RUNNING_MAX);
    }
    return json(200, found satisfies MatchStep);
  }
}

const NO_RIGHT = refusal(403, 'FORBIDDEN', 'this user may not delete all keys that match');

/** A deletion that the node will refuse must leave no record. */
function mayDelete({ user }: Caller, db: number, keys: readonly Uint8Array[]): boolean {
  const args = Arguments.of([DEL, ...keys]);
  return denialOf(user.rights, storeCommand(args)!, args, db) === null;
}
