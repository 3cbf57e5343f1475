/**
 * With several groups a session exists in each of them, under one id. So a client needs no ring.
 *
 * 1. The client's node draws the id, and sends it to each group once. No group can get it again
 *    after the session has ended there.
 * 2. Opening does not wait for a group without a leader. If that group misses the id, it answers
 *    SESSION_EXPIRED, and the client opens another session.
 * 3. A node that sees a session in use renews it in all groups, several times in its idle time.
 */

import { getU64, putU64 } from '../../base/bytes.ts';
import { COMMAND_FLAG, encodeCommand, FLAGS_AT } from '../../core/command.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import { type CommonView, findGroup } from '../common.ts';
import { commandOf, type RoutedRequest, requestOf } from '../group-state/batch.ts';
import { leaderOf } from '../route.ts';
import type { Part, Spread } from './spread.ts';
import type { SpreadingView } from './view.ts';

/** A renewal counts for one or two periods. */
const PERIODS_PER_IDLE_TIME = 8;
const RENEWED_MAX = 65_536;
const ID_HIGH_BITS = 0x1f_ffff;
const SESSION_AT = 8;
const FLOOR_AT = 24;
const NO_PARTS: readonly Part[] = [];

/** The request's session, or 0 if it has none. */
export const sessionOf = ({ source, at }: RoutedRequest): number =>
  (source[at + FLAGS_AT]! & COMMAND_FLAG.SESSION) === 0 ? 0 : getU64(source, at + SESSION_AT);

const toAll = ({ routes }: CommonView, command: Uint8Array): Part[] =>
  routes.map(({ id }) => ({ group: id, command }));

/** Waits for the groups that have a leader, or else for the catalog's. */
function toLedGroups(node: SpreadingView, command: Uint8Array): Spread {
  const all = toAll(node, command);
  const led = all.filter(({ group }) => leaderOf(node, node.routes[group]!) !== null);
  const parts = led.length > 0 ? led : all.slice(0, 1);
  const errands = all.filter((part) => !parts.includes(part));
  return { parts, errands, merge: (results) => results[0]! };
}

/** An id is a bearer secret, so nothing in the store may tell it. */
const drawId = ({ ports: { entropy } }: SpreadingView): number =>
  Math.max(1, (entropy.word() & ID_HIGH_BITS) * 2 ** 32 + entropy.word());

function commandToOpen(id: number): Uint8Array {
  const value = new Uint8Array(8);
  putU64(value, 0, id);
  return encodeCommand({ operation: OPERATION.OPEN_SESSION, value });
}

/** An OPEN_SESSION for a cluster of one group. */
export function withDrawnId(node: SpreadingView, request: RoutedRequest): RoutedRequest {
  return requestOf(request.requester, request.slot, commandToOpen(drawId(node)));
}

export class SessionSpread {
  /** The sessions that were renewed in this period and in the one before. */
  #renewed = new Set<number>();
  #renewedBefore = new Set<number>();
  #periodEnd = 0;
  #last = 0;
  readonly #ending = new Set<number>();

  open(node: SpreadingView): Spread {
    const id = drawId(node);
    this.#isNew(node, id);
    return toLedGroups(node, commandToOpen(id));
  }

  close(node: SpreadingView, request: RoutedRequest): Spread {
    const [first, ...errands] = toAll(node, commandOf(request));
    return { parts: [first!], errands, merge: (results) => results[0]! };
  }

  /** Some group has lost the session. Its next request at this node closes it in the others. */
  end(session: number): void {
    if (this.#ending.size >= RENEWED_MAX) this.#ending.clear();
    this.#ending.add(session);
    this.#last = 0;
  }

  /** What must be sent ahead of the request. */
  errandsFor(node: CommonView, { source, at, operation }: RoutedRequest): readonly Part[] {
    if ((source[at + FLAGS_AT]! & COMMAND_FLAG.SESSION) === 0) return NO_PARTS;
    const session = getU64(source, at + SESSION_AT);
    if (session === this.#last && node.now < this.#periodEnd) return NO_PARTS;
    this.#last = session;
    if (this.#ending.delete(session)) {
      return toAll(node, encodeCommand({ operation: OPERATION.CLOSE_SESSION, session }));
    }
    if (operation === OPERATION.CLOSE_SESSION || !this.#isNew(node, session)) return NO_PARTS;
    // Its sequence is beyond every window, so it only counts as a use.
    const head = { session, sequence: Number.MAX_SAFE_INTEGER };
    const lowestUnacknowledged = Math.min(getU64(source, at + FLOOR_AT), 2 ** 52);
    return toAll(
      node,
      encodeCommand({ operation: OPERATION.DELETE, ...head, lowestUnacknowledged }),
    );
  }

  #isNew(node: CommonView, session: number): boolean {
    if (node.now >= this.#periodEnd || this.#renewed.size >= RENEWED_MAX) {
      const idleMs = findGroup(node, CATALOG_GROUP)?.store.settings?.sessionIdleMs ?? 0;
      const periodMs = Math.ceil(idleMs / PERIODS_PER_IDLE_TIME);
      this.#renewedBefore = node.now < this.#periodEnd + periodMs ? this.#renewed : new Set();
      this.#renewed = new Set();
      this.#periodEnd = node.now + periodMs;
    }
    if (this.#renewed.has(session) || this.#renewedBefore.has(session)) return false;
    this.#renewed.add(session);
    return true;
  }
}
