/**
 * liveness: a leader that hears from no quorum steps down (§6.2).
 *
 * Once per election timeout, a leader checks which members it heard during the last one. So it must
 * always have heard a quorum within two timeouts. Any frame counts as contact here, so this check
 * is less strict than the machine.
 */
import { getU16 } from '../../../src/base/bytes.ts';
import {
  configurationIndex,
  currentConfiguration,
  type LeaderState,
  type RaftState,
} from '../../../src/core/raft/state.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { hasVote, isQuorum } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';

const FROM_AT = 16;

interface Leadership {
  readonly leading: LeaderState;
  /** A new configuration restarts the interval: new members count as heard when they join. */
  readonly configurationIndex: number;
  /** A new election timeout restarts it too. */
  readonly spanMs: number;
  readonly sinceMs: number;
  /** No check is needed before this time. */
  nextCheckMs: number;
}

export class QuorumContactCheck {
  readonly #heardAtMs = new Map<number, number>();
  readonly #leaderships = new WeakMap<RaftState, Leadership>();
  #arrived = new Set<number>();

  /** Records an incoming frame. The node's turn follows at once. */
  heard(frame: Uint8Array): void {
    this.#arrived.add(getU16(frame, FROM_AT));
  }

  restarted(): void {
    this.#arrived.clear();
    this.#heardAtMs.clear();
  }

  afterTurn({ phase, now, groups }: NodeState): void {
    if (this.#arrived.size > 0) {
      for (const id of this.#arrived) this.#heardAtMs.set(id, now);
      this.#arrived.clear();
    }
    if (phase !== 'serving') return;
    for (const { raft } of groups) if (raft.leading !== null) this.#checkLeader(raft, now);
  }

  #checkLeader(raft: RaftState, now: number): void {
    const leadership = this.#leadershipOf(raft, now);
    if (now <= leadership.nextCheckMs) return;
    const configuration = currentConfiguration(raft);
    const { self, electionTimeoutMs } = raft.config;
    const spanMs = 2 * electionTimeoutMs;
    const isHeard = ({ id }: { readonly id: number }): boolean =>
      id === self.id || now - Math.max(leadership.sinceMs, this.#heardAtMs.get(id) ?? 0) <= spanMs;
    if (!isQuorum(configuration, isHeard)) {
      const role = hasVote(configuration, self) ? 'leads' : 'leads without a vote';
      violate('liveness', `node ${self.id} ${role}, and has heard no quorum for ${spanMs} ms`);
    }
    leadership.nextCheckMs = now + electionTimeoutMs / 4;
  }

  #leadershipOf(raft: RaftState, now: number): Leadership {
    const known = this.#leaderships.get(raft);
    const index = configurationIndex(raft);
    const leading = raft.leading!;
    const spanMs = 2 * raft.config.electionTimeoutMs;
    if (known?.leading === leading && known.spanMs === spanMs && known.configurationIndex === index)
      return known;
    const leadership = {
      leading,
      configurationIndex: index,
      spanMs,
      sinceMs: now,
      nextCheckMs: now + spanMs,
    };
    this.#leaderships.set(raft, leadership);
    return leadership;
  }
}
