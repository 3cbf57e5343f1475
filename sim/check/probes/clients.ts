/**
 * Probes on client responses. A session retry counts only if its first attempt took effect before
 * the current leader was elected or restored its store. The revision in the response shows this.
 */

import { keyRing, type Ring } from '../../../src/core/router/ring.ts';
import type { ClusterProbe } from './catalogue.ts';
import type { ProbeLedger } from './ledger.ts';

/** A group's latest leadership. */
export interface Leadership {
  leader: number;
  /** The store's revision when the leader was elected. */
  revision: number;
  /** By node: the revision of the last snapshot that it restored. */
  readonly restored: Map<number, number>;
}

/** The leader's revisions at its election and its last restore, as of a retry. */
export interface Retry {
  readonly electionRevision: number;
  readonly restoredRevision: number;
}

const REFUSALS: Readonly<Record<string, ClusterProbe>> = {
  DISK_FULL: 'disk-full-refused',
  MEMORY_FULL: 'memory-full-refused',
  SESSION_EXPIRED: 'session-lost',
  QUOTA_EXCEEDED: 'quota-refused',
};

export class ClientProbes {
  readonly #probes: ProbeLedger;
  readonly #ring: Ring;
  readonly #leadershipOf: (group: number) => Leadership;
  /** Groups whose quota has refused a write since one was accepted. */
  readonly #isOver = new Set<number>();

  constructor(
    probes: ProbeLedger,
    groupCount: number,
    leadershipOf: (group: number) => Leadership,
  ) {
    this.#probes = probes;
    this.#ring = keyRing(groupCount);
    this.#leadershipOf = leadershipOf;
  }

  /** Called when a client retries a session request. */
  retried(key: Uint8Array): Retry {
    const { leader, revision, restored } = this.#leadershipOf(this.#groupOf(key));
    return { electionRevision: revision, restoredRevision: restored.get(leader) ?? 0 };
  }

  /** A request was executed, and its effect has this revision. */
  answered(revision: number, retry: Retry | null): void {
    if (retry === null || revision === 0) return;
    const { electionRevision, restoredRevision } = retry;
    this.#probes.sometimes('session-retry-over-failover', revision <= electionRevision);
    this.#probes.sometimes('session-retry-over-restore', revision <= restoredRevision);
  }

  /** Called after a write stored a value. */
  grew(key: Uint8Array): void {
    if (this.#isOver.size === 0) return;
    this.#probes.sometimes('quota-recovered', this.#isOver.delete(this.#groupOf(key)));
  }

  refused(code: string, key: Uint8Array): void {
    const probe = REFUSALS[code];
    if (probe !== undefined) this.#probes.sometimes(probe, true);
    if (probe === 'quota-refused') this.#isOver.add(this.#groupOf(key));
  }

  #groupOf(key: Uint8Array): number {
    return this.#ring.ownerOf(key, 0, key.length);
  }
}
