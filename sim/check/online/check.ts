/**
 * Runs the invariants that span nodes (../invariants), after every turn and on every outgoing frame.
 */
import type { GroupId } from '../../../src/base/units.ts';
import { newPeerFrameView, peerFrameFromStore } from '../../../src/core/protocol/peer-frame.ts';
import type { RaftEvent } from '../../../src/core/raft/event.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Member, RecoveredGroup } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { checkTransferStep, type TransferAt, transferAt } from '../charts/transfer.ts';
import { checkRole } from '../invariants/chart-conformance.ts';
import {
  checkClaims,
  checkDurable,
  checkMatches,
  noteClaims,
} from '../invariants/durable-quorum.ts';
import { checkEmpty, checkPromise } from '../invariants/effect-order.ts';
import { checkElections } from '../invariants/election-safety.ts';
import { TimerCheck } from '../invariants/election-timer.ts';
import { checkElectable } from '../invariants/leader-completeness.ts';
import { checkLog, checkUnclaimed } from '../invariants/log-matching.ts';
import { checkMonotonic } from '../invariants/monotonic.ts';
import { checkSavedVote, voteIn } from '../invariants/one-vote.ts';
import { checkDrop, checkReturn } from '../invariants/placement.ts';
import { checkActiveConfiguration } from '../invariants/quorum-overlap.ts';
import { ReadCheck } from '../invariants/read-index.ts';
import { SafeDiscardCheck } from '../invariants/safe-discard.ts';
import { checkState, isNewChain } from '../invariants/state-hash.ts';
import { checkCommitted, checkUnchanged } from '../invariants/state-machine-safety.ts';
import type { TransactionResults } from '../invariants/transaction-results.ts';
import { checkRequest } from '../invariants/valid-raft-requests.ts';
import type { Journal } from '../reference/journal.ts';
import type { ReferenceStore } from '../reference/store.ts';
import { messagesIn } from './frames.ts';
import { choiceOf, proposesVictims } from './proposals.ts';
import {
  type GroupRecord,
  logInMemory,
  nameOf,
  newGroupRecord,
  newLastChecked,
  newStoreRecord,
  type Replica,
  type StoreRecord,
} from './records.ts';
import { logOnDisk } from './recovery.ts';
import { violate } from './violate.ts';

interface GroupRecords {
  readonly group: GroupRecord;
  readonly stores: Map<string, StoreRecord>;
}

export interface TurnFlags {
  readonly hasStepped: boolean;
  readonly isStateChecked: boolean;
}

export class OnlineCheck {
  readonly #recordsByGroup = new Map<GroupId, GroupRecords>();
  readonly #reads = new ReadCheck();
  readonly #timers = new TimerCheck();
  readonly discards = new SafeDiscardCheck();
  readonly #view = newPeerFrameView();
  readonly #transfers = new WeakMap<RaftState, TransferAt>();
  readonly #replicas = new WeakMap<RaftState, Replica>();
  readonly #expiredPerEntryMax: number;
  readonly #nowUs: () => number;

  constructor(expiredPerEntryMax: number, nowUs: () => number) {
    this.#nowUs = nowUs;
    this.#expiredPerEntryMax = expiredPerEntryMax;
  }

  /**
   * `hasStepped` is false if the Raft machine took no step in this turn. `isStateChecked` is false
   * if a scenario corrupted the node's state. Its log is still checked.
   */
  afterTurn(group: Group, now: number, { hasStepped, isStateChecked }: TurnFlags): void {
    const { id, raft, store } = group;
    const replica = this.#replica(id, raft);
    this.#checkTransfer(group);
    if (hasStepped) this.#afterStep(replica, now);
    else checkUnchanged(replica.store);
    const isWhole = store.paused === null && !(store.slab.cold.givesUp && group.rebuild !== null);
    if (isStateChecked && isWhole && isNewChain(replica, store)) checkState(replica, group);
  }

  #afterStep(replica: Replica, now: number): void {
    const { raft } = replica;
    if (replica.store.raft !== raft) {
      checkStart(replica);
      checkReturn(replica);
    }
    this.#timers.afterTurn(raft, now);
    noteClaims(replica);
    const floor = replica.group.committed.length - 1;
    const isNewCommit = checkCommitted(replica);
    checkLog(replica);
    const configuration = replica.store.lastChecked.inForce;
    checkActiveConfiguration(replica);
    checkRole(replica);
    checkElections(replica);
    // Report causes before effects: match indices, then electability, then durability.
    checkMatches(replica);
    if (isNewCommit) checkElectable(replica);
    if (isNewCommit) checkDurable(replica, configuration);
    this.#reads.afterTurn(replica, floor);
    checkMonotonic(replica);
  }

  #checkTransfer(group: Group): void {
    const before = this.#transfers.get(group.raft);
    const isIdle = group.install.incoming === null && group.files.receiving === null;
    if (isIdle && before !== undefined && before.state === 'idle') return;
    const now = transferAt(group);
    if (before !== undefined) checkTransferStep(before, now);
    this.#transfers.set(group.raft, now);
  }

  /** Checks a frame that `self` sends. Returns true if it holds a vote or an acknowledgement. */
  sent(frame: Uint8Array, self: Member, groups: readonly Group[]): boolean {
    let hasPromise = false;
    for (const { group, message } of messagesIn(this.#view, frame)) {
      const sender = groups.find(({ id }) => id === group);
      if (sender === undefined || peerFrameFromStore(this.#view) !== self.store) continue;
      const replica = this.#replica(group, sender.raft);
      if (message.type === 'empty') {
        checkEmpty(sender.raft);
        continue;
      }
      if (message.type === 'discard-approval') {
        const approving = { id: group, leader: sender.raft, ...this.#records(group) };
        this.discards.approved(approving, message.to.id);
        continue;
      }
      if (message.type === 'append-reply') this.#reads.answered(group, message);
      const isReply = message.type === 'vote-reply' || message.type === 'append-reply';
      if (!isReply) checkRequest(replica, message);
      else if (checkPromise(replica, message)) hasPromise = true;
    }
    // On any channel, a frame with an old store id would be rejected or wrongly trusted.
    if (peerFrameFromStore(this.#view) !== self.store) {
      violate('liveness', `node ${self.id} sends with the id of a discarded store`);
    }
    return hasPromise;
  }

  /**
   * The store's disk was put back to an earlier copy, so its records begin again. The copy may name
   * voters whose stores are gone. They can elect nobody, so their logs no longer count.
   */
  putBack(member: Member, exists: (member: Member) => boolean): void {
    const name = nameOf(member);
    for (const { stores } of this.#recordsByGroup.values()) {
      for (const record of stores.values()) {
        if (record.raft !== null && !exists(record.raft.config.self)) record.raft = null;
      }
      const before = stores.get(name);
      const putBackInTerm = Math.max(before?.term ?? 0, before?.putBackInTerm ?? 0);
      stores.set(name, { ...newStoreRecord(name), putBackInTerm });
    }
  }

  /** `kept` is what its node keeps of the replica. */
  dropped({ id, raft }: Group, kept: RecoveredGroup): void {
    checkDrop(this.#replica(id, raft), kept);
  }

  /** Call it after each step of a Raft machine of the node. */
  stepped(node: NodeState, raft: RaftState, event: RaftEvent): void {
    const group = proposesVictims(event) ? node.groups.find((it) => it.raft === raft)! : null;
    const choice = group && choiceOf(node, group);
    if (choice)
      this.#records(group.id).group.reference.evictions.proposed(lastIndex(raft.log), choice);
  }

  transactionResults(group: GroupId): TransactionResults {
    return this.#records(group).group.reference.transactions;
  }

  journal(group: GroupId): Journal {
    return this.#records(group).group.reference.journal;
  }

  reference(group: GroupId): ReferenceStore | null {
    return this.#records(group).group.reference.store;
  }

  /** Checks the full state of a replica that has applied all committed entries. */
  checkFullState({ id, store }: Group): void {
    this.#recordsByGroup.get(id)?.group.reference.checkWholeState(store);
  }

  /** Checks `groups`, which `self` would recover after a power loss now. */
  onDisk(self: Member, groups: readonly RecoveredGroup[]): void {
    for (const [id, { group, stores }] of this.#recordsByGroup) {
      const store = stores.get(nameOf(self));
      if (store === undefined) continue;
      const found = groups.find((other) => other.group === id);
      if (found === undefined) {
        if (store.durableTerm > 0) violate('durable-quorum', 'a group is missing from the disk');
        continue;
      }
      checkSavedVote(store, found.hardState);
      const held = logOnDisk(found);
      checkClaims(store, held);
      checkUnclaimed(group, store, held);
    }
  }

  #replica(id: GroupId, raft: RaftState): Replica {
    let replica = this.#replicas.get(raft);
    if (replica === undefined) {
      const records = this.#records(id);
      replica = { ...records, store: storeOf(records, nameOf(raft.config.self)), raft };
      this.#replicas.set(raft, replica);
    }
    return replica;
  }

  #records(id: GroupId): GroupRecords {
    let records = this.#recordsByGroup.get(id);
    if (records === undefined) {
      records = { group: newGroupRecord(this.#expiredPerEntryMax, this.#nowUs), stores: new Map() };
      this.#recordsByGroup.set(id, records);
    }
    return records;
  }
}

function storeOf({ stores }: GroupRecords, name: string): StoreRecord {
  let record = stores.get(name);
  if (record === undefined) {
    record = newStoreRecord(name);
    stores.set(name, record);
  }
  return record;
}

/** Runs at the first check after a store starts. Its durable state must have survived. */
function checkStart({ store, raft }: Replica): void {
  const isFirst = store.raft === null;
  store.raft = raft;
  store.role = null;
  store.lastChecked = newLastChecked();
  store.checkedVote = voteIn(raft);
  store.commit = raft.commitIndex;
  store.applied = raft.appliedIndex;
  store.durable = raft.durableIndex;
  store.seen = [];
  store.seenCrcs = [];
  store.seenBase = -1;
  if (isFirst) return;
  checkSavedVote(store, { term: raft.currentTerm, votedFor: raft.votedFor });
  checkClaims(store, logInMemory(raft));
  // Recovery may restore entries below the previous base.
  store.claimBase = raft.log.baseIndex;
  store.claims.length = 0;
}
