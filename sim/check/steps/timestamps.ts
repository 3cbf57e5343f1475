/**
 * Log time advances with the voters' clocks (docs/internals/architecture.md, "Time").
 *
 * ../invariants/log-time.ts catches timestamps that run ahead. This file catches those that lag:
 * keys would not expire, and correct clocks would look skewed. Once all other voters have replied
 * in this term, a new entry gets the lower median of the clocks, but at least the previous stamp and
 * the floor that the node sets after the clocks were set back.
 */

import { entryStamp } from '../../../src/core/entry.ts';
import { sameMember } from '../../../src/core/members.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import type { AppendReply } from '../../../src/core/raft/message.ts';
import type { Progress } from '../../../src/core/raft/state.ts';
import type { Member } from '../../../src/core/types.ts';
import { hasVote } from '../online/quorum.ts';
import { violate } from '../online/violate.ts';
import { entriesOf } from '../online/whole-log.ts';
import { otherVoters, type Step } from './step.ts';

type Proposed = Extract<RaftEvent, { readonly kind: 'propose' }>;

export class TimestampCheck {
  /** Per member: its last reported wall clock minus the leader's monotonic clock. */
  readonly #offsets = new WeakMap<Progress, number>();

  answered({ raft, before, now }: Step, reply: AppendReply): void {
    if (before.role !== 'leader' || reply.term !== before.term || raft.leading === null) return;
    const row = raft.leading.progress.find(({ member }) => sameMember(member, reply.from));
    if (row !== undefined) this.#offsets.set(row, reply.wall - now);
  }

  checkStamp({ raft, before, out, now }: Step, { wall }: Proposed): void {
    if (out.proposal.kind !== 'accepted') return;
    const { self } = raft.config;
    const offsets = hasVote(before.configuration, self) ? [wall - now] : [];
    const { progress, stampFloor } = raft.leading!;
    const rowOf = (voter: Member): Progress | undefined =>
      progress.find(({ member }) => sameMember(member, voter));
    // A voter in both halves of a joint configuration counts once.
    for (const row of new Set(otherVoters(before.configuration, self).map(rowOf))) {
      const offset = row === undefined ? undefined : this.#offsets.get(row);
      if (offset === undefined) return;
      offsets.push(offset);
    }
    offsets.sort((left, right) => left - right);
    const time = now + offsets[(offsets.length - 1) >> 1]!;
    const entries = entriesOf(raft.log);
    const earlier = entries.at(-2);
    const previous = earlier === undefined ? raft.baseStamp : entryStamp(earlier);
    const stamp = entryStamp(entries.at(-1)!);
    if (stamp === Math.max(previous, time, stampFloor)) return;
    violate('liveness', `node ${self.id} stamps ${stamp} at ${time}, after ${previous}`);
  }
}
