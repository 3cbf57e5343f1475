/**
 * Runs the invariants that span nodes (../invariants), after every turn and on every outgoing frame.
 */
import type { GroupId } from '../../../src/base/units.ts';
import { newPeerFrameView, peerFrameFromStore } from '../../../src/core/protocol/peer-frame.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Member, RecoveredGroup } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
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
import { checkInForce } from '../invariants/quorum-overlap.ts';
import { ReadCheck } from '../invariants/read-index.ts';
import { LeaveCheck } from '../invariants/safe-discard.ts';
import { checkState, isNewChain } from '../invariants/state-hash.ts';
import { checkCommitted, checkUnchanged } from '../invariants/state-machine-safety.ts';
import { checkRequest } from '../invariants/valid-raft-requests.ts';
import { saidIn } from './frames.ts';
import {
  type GroupRecord,
  heldIn,
  nameOf,
  newGroupRecord,
  newLooked,
  newStoreRecord,
  type Scene,
  type StoreRecord,
} from './records.ts';
import { heldBy } from './recovery.ts';
import { violate } from './violate.ts';

interface Book {
  readonly group: GroupRecord;
  readonly stores: Map<string, StoreRecord>;
}

/** What is to be looked at. */
export interface Look {
  readonly hasStepped: boolean;
  readonly isStateChecked: boolean;
}

export class OnlineCheck {
  readonly #books = new Map<GroupId, Book>();
  readonly #reads = new ReadCheck();
  readonly #timers = new TimerCheck();
  readonly discards = new LeaveCheck();
  readonly #view = newPeerFrameView();
  readonly #transfers = new WeakMap<RaftState, TransferAt>();
  readonly #scenes = new WeakMap<RaftState, Scene>();
  readonly #expiredPerEntryMax: number;

  constructor(expiredPerEntryMax: number) {
    this.#expiredPerEntryMax = expiredPerEntryMax;
  }

  /**
   * `hasStepped` false: the Raft machine has taken no step in this turn, and is what it was. `isJudged`
   * false: the state of this node is known to be wrong, its log is not.
   */
  afterTurn(group: Group, now: number, { hasStepped, isStateChecked }: Look): void {
    const { id, raft, store } = group;
    const scene = this.#scene(id, raft);
    this.#checkTransfer(group);
    if (hasStepped) this.#afterStep(scene, now);
    else checkUnchanged(scene.store);
    if (isStateChecked && isNewChain(scene, store)) checkState(scene, group);
  }

  #afterStep(scene: Scene, now: number): void {
    const { raft } = scene;
    if (scene.store.raft !== raft) began(scene);
    this.#timers.afterTurn(raft, now);
    noteClaims(scene);
    const floor = scene.group.committed.length - 1;
    const isNews = checkCommitted(scene);
    checkLog(scene);
    checkInForce(scene);
    checkRole(scene);
    checkElections(scene);
    // A cause is named before what comes of it: whom the leader believes, whose votes would do, and
    // whose disks hold it.
    checkMatches(scene);
    if (isNews) checkElectable(scene);
    if (isNews) checkDurable(scene);
    this.#reads.afterTurn(scene, floor);
    checkMonotonic(scene);
  }

  #checkTransfer(group: Group): void {
    const before = this.#transfers.get(group.raft);
    const isIdle = group.installing === null && group.files.receipt === null;
    if (isIdle && before !== undefined && before.state === 'idle') return;
    const now = transferAt(group);
    if (before !== undefined) checkTransferStep(before, now);
    this.#transfers.set(group.raft, now);
  }

  /** A frame leaves `self`, whose groups are as given. Answers whether it promises anything. */
  sent(frame: Uint8Array, self: Member, groups: readonly Group[]): boolean {
    let hasPromise = false;
    for (const { group, message } of saidIn(this.#view, frame)) {
      const sender = groups.find(({ id }) => id === group);
      if (sender === undefined || peerFrameFromStore(this.#view) !== self.store) continue;
      const scene = this.#scene(group, sender.raft);
      if (message.type === 'empty') {
        checkEmpty(sender.raft);
        continue;
      }
      if (message.type === 'leave') {
        const left = { id: group, leader: sender.raft, ...this.#book(group) };
        this.discards.given(left, message.to.id);
        continue;
      }
      if (message.type === 'append-reply') this.#reads.answered(group, message);
      const isReply = message.type === 'vote-reply' || message.type === 'append-reply';
      if (!isReply) checkRequest(scene, message);
      else if (checkPromise(scene, message)) hasPromise = true;
    }
    // Whatever the frame holds, Raft's or not: as another store it is refused, or believed.
    if (peerFrameFromStore(this.#view) !== self.store) {
      violate('liveness', `node ${self.id} speaks for a store that it has given up`);
    }
    return hasPromise;
  }

  /** The whole state of a replica that has applied all that is committed. */
  checkFullState({ id, store }: Group): void {
    this.#books.get(id)?.group.follower.look(store);
  }

  /** What `self` would find on its disk if the power went now. */
  onDisk(self: Member, groups: readonly RecoveredGroup[]): void {
    for (const [id, { group, stores }] of this.#books) {
      const store = stores.get(nameOf(self));
      if (store === undefined) continue;
      const found = groups.find((other) => other.group === id);
      if (found === undefined) {
        if (store.durableTerm > 0) violate('durable-quorum', 'nothing of a group is on the disk');
        continue;
      }
      checkSavedVote(store, found.hardState);
      const held = heldBy(found);
      checkClaims(store, held);
      checkUnclaimed(group, store, held);
    }
  }

  #scene(id: GroupId, raft: RaftState): Scene {
    let scene = this.#scenes.get(raft);
    if (scene === undefined) {
      const book = this.#book(id);
      scene = { ...book, store: storeOf(book, nameOf(raft.config.self)), raft };
      this.#scenes.set(raft, scene);
    }
    return scene;
  }

  #book(id: GroupId): Book {
    let book = this.#books.get(id);
    if (book === undefined) {
      book = { group: newGroupRecord(this.#expiredPerEntryMax), stores: new Map() };
      this.#books.set(id, book);
    }
    return book;
  }
}

function storeOf({ stores }: Book, name: string): StoreRecord {
  let record = stores.get(name);
  if (record === undefined) {
    record = newStoreRecord(name);
    stores.set(name, record);
  }
  return record;
}

/** A store is seen for the first time since it was started: what it held must be there. */
function began({ store, raft }: Scene): void {
  const isFirst = store.raft === null;
  store.raft = raft;
  store.role = null;
  store.looked = newLooked();
  store.judgedVote = voteIn(raft);
  store.commit = raft.commitIndex;
  store.applied = raft.appliedIndex;
  store.durable = raft.durableIndex;
  store.seen = [];
  store.seenCrcs = [];
  store.seenBase = -1;
  if (isFirst) return;
  checkSavedVote(store, { term: raft.currentTerm, votedFor: raft.votedFor });
  checkClaims(store, heldIn(raft));
  // Recovery may bring entries back from below the base that there was.
  store.claimBase = raft.log.baseIndex;
  store.claims.length = 0;
}
