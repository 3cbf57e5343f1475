/**
 * availability: a leadership transfer blocks writes, so it must help.
 *
 * 1. A leader transfers because of its disk only if the disk is stalled and the target is ahead.
 *    A disk that finishes flushes is not stalled.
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

interface PendingWrite {
  ticket: number;
  doneEnd: WalState['doneEnd'];
  since: number;
}

export class LeadershipTransferCheck {
  /** The oldest pending write of each WAL, and when the WAL last made progress. */
  readonly #disks = new WeakMap<WalState, PendingWrite>();
  readonly #transfers = new WeakMap<Group, Transfer>();
  /** Groups whose transfer was decided in an earlier turn, for another reason than the disk. */
  readonly #draining = new WeakSet<Group>();
  /** Nodes whose next turn starts with an operator's transfer request. */
  readonly #requested = new Set<NodeId>();

  /** The shutdown states and campaigns already seen on stopping nodes. */
  readonly #seenWhileStopping = new WeakSet<object>();

  /** An operator may transfer leadership to any target. */
  onTransferRequest(node: NodeId): void {
    this.#requested.add(node);
  }

  /** Runs after a turn of a serving node. */
  afterTurn({ config, wal, diskProgress, space, now, groups, stopping }: NodeState): void {
    if (wal === null) return;
    if (stopping !== null) this.#checkStopping(config.id, stopping, groups);
    const since = this.#pendingSince(wal, groups, now);
    if (diskProgress.isStalled && now - since < STALLED_TIMEOUTS * config.electionTimeoutMs) {
      violate('availability', `node ${config.id} treats a working disk as stalled`);
    }
    // A shutdown or an operator may cause a transfer in the same turn.
    const isRequested = this.#requested.delete(config.id) || stopping !== null;
    // So may low disk space.
    const isForSpace = space.transferredAt === now && space.level !== 'ample';
    const isForItsDisk =
      diskProgress.isStalled && diskProgress.since === now && !isRequested && !isForSpace;
    for (const group of groups) this.#checkTarget(config.id, group, isForItsDisk);
  }

  #checkStopping(node: number, stopping: object, groups: readonly Group[]): void {
    const wasStopping = this.#seenWhileStopping.has(stopping);
    this.#seenWhileStopping.add(stopping);
    for (const { raft } of groups) {
      const { candidate } = raft;
      if (candidate === null || this.#seenWhileStopping.has(candidate)) continue;
      this.#seenWhileStopping.add(candidate);
      if (!wasStopping || !candidate.isTransfer) continue;
      violate('availability', `node ${node} accepts a leadership transfer while stopping`);
    }
  }

  #pendingSince(wal: WalState, groups: readonly Group[], now: number): number {
    let ticket = NOTHING;
    for (const { unsynced } of groups) {
      const { tickets } = unsynced;
      const oldest = tickets[0]?.node ?? NOTHING;
      if (ticket === NOTHING || (oldest !== NOTHING && oldest < ticket)) ticket = oldest;
    }
    let pending = this.#disks.get(wal);
    if (pending === undefined) {
      pending = { ticket, doneEnd: wal.doneEnd, since: now };
      this.#disks.set(wal, pending);
    }
    if (ticket === NOTHING || ticket !== pending.ticket) pending.since = now;
    if (wal.doneEnd !== pending.doneEnd) pending.since = now;
    pending.ticket = ticket;
    pending.doneEnd = wal.doneEnd;
    return pending.since;
  }

  #checkTarget(node: number, group: Group, isForItsDisk: boolean): void {
    const { leading, durableIndex } = group.raft;
    const transfer = leading?.transfer ?? null;
    const isNew = transfer !== (this.#transfers.get(group) ?? null);
    if (isNew) this.#transfers.set(group, transfer);
    const wasDraining = this.#draining.delete(group);
    if (group.drain !== null) this.#draining.add(group);
    if (!isNew || transfer === null || !isForItsDisk || wasDraining) return;
    const target = leading!.progress.find(({ member }) => sameMember(member, transfer.target));
    if (target === undefined || target.matchIndex > durableIndex) return;
    violate('availability', `node ${node} transfers leadership to a node that is not ahead`);
  }
}
