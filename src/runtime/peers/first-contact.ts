/**
 * Tracks which peers a node that has just started is not yet connected with in both directions.
 *
 * A restarted node may have a new address, while a peer's resolver still has the old one. The node
 * then follows the leader, but cannot elect the next one together with that peer.
 *
 * 1. The evidence is the two connections. It needs no answer, which the first release never sends.
 * 2. A peer that neither accepts a connection nor calls is taken for dead, and is not awaited.
 * 3. A peer is awaited only once. One that starts later must check its own connections. Otherwise
 *    a single misconfigured node would make all the others unready.
 */
import type { NodeId } from '../../base/units.ts';
import type { PeerLink } from './link.ts';

/** A running peer whose dials are refused dials again within this time. */
const REDIALS_WITHIN_MS = 1500;

type Link = Pick<PeerLink, 'endpoint' | 'reachesPeer' | 'isUp' | 'hasFailed'>;

export class FirstContact {
  readonly #startedAt: number;
  readonly #isCalledBy: (peer: NodeId) => boolean;
  #awaited: readonly Link[];

  /** `isCalledBy`: a connection from that peer is open. */
  constructor(links: readonly Link[], isCalledBy: (peer: NodeId) => boolean, now: number) {
    this.#awaited = links;
    this.#isCalledBy = isCalledBy;
    this.#startedAt = now;
  }

  /** Call this whenever a connection opens: it may be gone again before anyone asks. */
  update(now: number): void {
    const hadTime = now - this.#startedAt >= REDIALS_WITHIN_MS;
    this.#awaited = this.#awaited.filter((link) => {
      if (this.#isCalledBy(link.endpoint.id)) return !link.reachesPeer;
      // A link that is up may lead to another node, which has taken over the address.
      const isAbsent = !link.reachesPeer && (link.hasFailed || link.isUp);
      return !(isAbsent && hadTime);
    });
  }

  awaited(now: number): NodeId[] {
    this.update(now);
    return this.#awaited.map(({ endpoint }) => endpoint.id);
  }
}
