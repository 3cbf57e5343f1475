/**
 * availability: a leadership transfer blocks writes, so it must help.
 *
 * 1. A leader transfers because of its disk only if the disk is stalled and the target is ahead.
 * 2. A node that is stopping accepts no transfer. It would have to transfer again at once.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { sameMember } from '../../../src/core/members.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { WalState } from '../../../src/core/wal/state.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

const STALLED_TIMEOUTS = 2;
const NOTHING = -1;

type Transfer = NonNullable<RaftState['leading']>['transfer'];

interface Owed {
  ticket: number;
  since: number;
}

export class HandedCheck {
  /** The oldest write that each log owes, and since when that is the oldest. */
  readonly #disks = new WeakMap<WalState, Owed>();
  readonly #transfers = new WeakMap<Group, Transfer>();
  /** Nodes whose next turn begins with an operator's word. */
  readonly #told = new Set<NodeId>();

  /** Of nodes that were stopping when a turn began, and what they campaigned for. */
  readonly #leaving = new WeakSet<object>();

  /** An operator hands an office to whomever it likes. */
  told(node: NodeId): void {
    this.#told.add(node);
  }

  /** At the end of a turn, of a node that serves. */
  afterTurn({ config, wal, pace, room, now, groups, stopping }: NodeState): void {
    if (wal === null) return;
    if (stopping !== null) this.#checkLeaving(config.id, stopping, groups);
    const since = this.#owedSince(wal, groups, now);
    if (pace.isStalled && now - since < STALLED_TIMEOUTS * config.electionTimeoutMs) {
      violate('availability', `node ${config.id} takes a disk for stalled that works`);
    }
    // Whoever stops or is told to in that very turn hands on what it did not hand on for its disk.
    const isTold = this.#told.delete(config.id) || stopping !== null;
    // So does a leader that is short of room, for whoever has some.
    const isForRoom = room.handedAt === now && room.level !== 'ample';
    const isForItsDisk = pace.isStalled && pace.since === now && !isTold && !isForRoom;
    for (const group of groups) this.#checkHeir(config.id, group, isForItsDisk);
  }

  #checkLeaving(node: number, stopping: object, groups: readonly Group[]): void {
    const wasLeaving = this.#leaving.has(stopping);
    this.#leaving.add(stopping);
    for (const { raft } of groups) {
      const { candidate } = raft;
      if (candidate === null || this.#leaving.has(candidate)) continue;
      this.#leaving.add(candidate);
      if (!wasLeaving || !candidate.isTransfer) continue;
      violate('availability', `node ${node} stops, and takes over the office that it is handed`);
    }
  }

  #owedSince(wal: WalState, groups: readonly Group[], now: number): number {
    let ticket = NOTHING;
    for (const { tickets } of groups) {
      const oldest = tickets[0]?.node ?? NOTHING;
      if (ticket === NOTHING || (oldest !== NOTHING && oldest < ticket)) ticket = oldest;
    }
    let owed = this.#disks.get(wal);
    if (owed === undefined) {
      owed = { ticket, since: now };
      this.#disks.set(wal, owed);
    }
    if (ticket === NOTHING || ticket !== owed.ticket) owed.since = now;
    owed.ticket = ticket;
    return owed.since;
  }

  #checkHeir(node: number, group: Group, isForItsDisk: boolean): void {
    const { leading, durableIndex } = group.raft;
    const transfer = leading?.transfer ?? null;
    const isNew = transfer !== (this.#transfers.get(group) ?? null);
    if (isNew) this.#transfers.set(group, transfer);
    if (!isNew || transfer === null || !isForItsDisk) return;
    const heir = leading!.progress.find(({ member }) => sameMember(member, transfer.target));
    if (heir === undefined || heir.matchIndex > durableIndex) return;
    violate('availability', `node ${node} hands its office to somebody who holds no more`);
  }
}
