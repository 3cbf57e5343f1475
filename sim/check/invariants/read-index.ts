/**
 * linearizable: a confirmed read sees everything that was committed before it arrived (§6.4). This
 * is stricter than linearizability, which lets a read miss writes that no client knows of yet.
 *
 * 1. The read index is at least the highest index committed anywhere before the read arrived.
 * 2. A quorum of voters has replied since then. Replies count when they are sent, because a reply
 *    that was already in flight proves nothing.
 *
 * A read that leaves the queue of a continuing leader counts as confirmed if its index is
 * committed. ../steps/leader.ts checks that no other read is confirmed.
 */
import type { GroupId } from '../../../src/base/units.ts';
import type { AppendReply } from '../../../src/core/raft/message.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import { isQuorum } from '../online/quorum.ts';
import { configurationInForce, nameOf, type Scene } from '../online/records.ts';
import { violate } from '../online/violate.ts';

interface Asked {
  readonly index: number;
  /** What was committed anywhere before the turn in which it was asked. */
  readonly floor: number;
  /** How many answers had been given by anybody. */
  readonly answers: number;
}

interface Office {
  readonly term: number;
  readonly asked: ReadonlyMap<number, Asked>;
  readonly configuration: Configuration | null;
}

export class ReadCheck {
  readonly #offices = new WeakMap<RaftState, Office>();
  /**
   * The newest of each member to each, by term: one of a later term may leave, and be heard, before
   * one of this term has arrived.
   */
  readonly #answers = new Map<string, number>();
  #count = 0;

  /** An answer leaves whoever gives it. */
  answered(group: GroupId, { from, to, term }: AppendReply): void {
    this.#answers.set(pathOf(group, from, to, term), ++this.#count);
  }

  /** `floor`: the highest index that was committed anywhere before this turn. */
  afterTurn({ raft, store }: Scene, floor: number): void {
    const { leading, currentTerm } = raft;
    const before = this.#offices.get(raft);
    if (leading === null || (leading.reads.length === 0 && (before?.asked.size ?? 0) === 0)) return;
    const known = before?.term === currentTerm ? before.asked : new Map<number, Asked>();
    const asked = new Map<number, Asked>();
    for (const { id, index } of leading.reads) {
      asked.set(id, known.get(id) ?? { index, floor, answers: this.#count });
    }
    const configuration = configurationInForce(store);
    for (const [id, read] of known) {
      if (asked.has(id) || read.index > raft.commitIndex) continue;
      checkFloor(read);
      // The members may have changed in this very turn.
      const isHeard = [configuration, before!.configuration].some(
        (members) => members === null || this.#isHeard(raft, members, read),
      );
      if (!isHeard) violate('linearizable', 'a read is confirmed by what was said before it');
    }
    this.#offices.set(raft, { term: currentTerm, asked, configuration });
  }

  #isHeard({ config, currentTerm }: RaftState, members: Configuration, read: Asked): boolean {
    const { self, group } = config;
    return isQuorum(members, (member) => {
      if (nameOf(member) === nameOf(self)) return true;
      return (this.#answers.get(pathOf(group, member, self, currentTerm)) ?? 0) > read.answers;
    });
  }
}

const pathOf = (group: GroupId, from: Member, to: Member, term: number): string =>
  `${group} ${nameOf(from)} ${nameOf(to)} ${term}`;

function checkFloor({ index, floor }: Asked): void {
  if (index >= floor) return;
  violate('linearizable', `a read of ${index} is confirmed, ${floor} was committed before it`);
}
