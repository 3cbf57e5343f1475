/**
 * linearizable: a confirmed read sees everything that was committed before it arrived (§6.4). This
 * is stricter than linearizability, which lets a read miss writes that no client knows of yet.
 *
 * 1. The read index is at least the highest index committed anywhere before the read arrived.
 * 2. A quorum of voters has replied since then. Replies count when they are sent, because a reply
 *    that was already in flight proves nothing.
 *
 * A lease replaces rule 2 (read-lease.ts). A read that leaves the queue of a continuing leader counts as confirmed if its index is
 * committed. ../steps/leader.ts checks that no other read is confirmed.
 */
import type { GroupId } from '../../../src/base/units.ts';
import type { AppendReply } from '../../../src/core/raft/message.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import { isQuorum } from '../online/quorum.ts';
import { configurationInForce, nameOf, type Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';

interface PendingRead {
  readonly index: number;
  readonly round: number;
  /** The highest index committed anywhere before the turn in which the read arrived. */
  readonly floor: number;
  /** How many append replies all nodes had sent by then. */
  readonly answers: number;
}

interface Leadership {
  readonly term: number;
  readonly pending: ReadonlyMap<number, PendingRead>;
  readonly configuration: Configuration | null;
}

export class ReadCheck {
  readonly #leaderships = new WeakMap<RaftState, Leadership>();
  /**
   * The number of the latest reply per sender, receiver and term. The term matters because a reply
   * of a later term may be sent while one of this term is still in flight.
   */
  readonly #answers = new Map<string, number>();
  #count = 0;

  /** Records an append reply when it is sent. */
  answered(group: GroupId, { from, to, term }: AppendReply): void {
    this.#answers.set(pathOf(group, from, to, term), ++this.#count);
  }

  /** `floor`: the highest index that was committed anywhere before this turn. */
  afterTurn({ raft, store }: Replica, floor: number): void {
    const { leading, currentTerm } = raft;
    const before = this.#leaderships.get(raft);
    if (leading === null || (leading.reads.length === 0 && (before?.pending.size ?? 0) === 0))
      return;
    const known = before?.term === currentTerm ? before.pending : new Map<number, PendingRead>();
    const pending = new Map<number, PendingRead>();
    for (const { id, index, round } of leading.reads) {
      pending.set(id, known.get(id) ?? { index, round, floor, answers: this.#count });
    }
    const configuration = configurationInForce(store);
    for (const [id, read] of known) {
      if (pending.has(id) || read.index > raft.commitIndex) continue;
      checkFloor(read);
      if (read.round <= leading.leasedRound) continue;
      // Membership may have changed in this turn.
      const isHeard = [configuration, before!.configuration].some(
        (members) => members === null || this.#isHeard(raft, members, read),
      );
      if (!isHeard) violate('linearizable', 'a read is confirmed by replies sent before it');
    }
    this.#leaderships.set(raft, { term: currentTerm, pending, configuration });
  }

  #isHeard({ config, currentTerm }: RaftState, members: Configuration, read: PendingRead): boolean {
    const { self, group } = config;
    return isQuorum(members, (member) => {
      if (nameOf(member) === nameOf(self)) return true;
      return (this.#answers.get(pathOf(group, member, self, currentTerm)) ?? 0) > read.answers;
    });
  }
}

const pathOf = (group: GroupId, from: Member, to: Member, term: number): string =>
  `${group} ${nameOf(from)} ${nameOf(to)} ${term}`;

function checkFloor({ index, floor }: PendingRead): void {
  if (index >= floor) return;
  violate('linearizable', `a read of ${index} is confirmed, ${floor} was committed before it`);
}
