/**
 * The rules for reads without a turn. A wrong reply would break them too, but needs a client at the
 * right moment.
 *
 * 1. linearizable: while the gate is open, the published tables are the store's and do not change,
 *    and no entry is paused.
 * 2. linearizable: while a permit stands, no node has applied more than this store. Its node neither
 *    announces a later commit index nor tells another to campaign. A permit lasts at most 500 ms.
 * 3. linearizable: a read sees all that any node had applied when it arrived, and no key that had
 *    expired by then.
 * 4. access: a loan is used only under the users that it was made under.
 * 5. linearizable: no frame leaves with a vote or an acknowledgement in a later term than its sender's
 *    mandate, or with a later commit index. A leader's mandate has an index of its own term, and
 *    lasts at most 500 ms.
 * 6. program-order: a follower with an uncertain forwarded write lends nothing while its reader may
 *    ask.
 * 7. linearizable: a read skips the core's round only if the reader has confirmed that very request, in
 *    its node's current term. It then sees all that any node had applied when it arrived.
 *
 * It also runs loans.ts and read-grounds.ts.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { ReadCursor } from '../../../src/core/apply/reads.ts';
import type { StoreState } from '../../../src/core/engine/state.ts';
import type { Table } from '../../../src/core/engine/table/table.ts';
import { newPeerFrameView } from '../../../src/core/protocol/peer-frame.ts';
import type { RaftOut } from '../../../src/core/raft/out.ts';
import { nextStamp } from '../../../src/core/raft/time.ts';
import { DATABASES } from '../../../src/core/types.ts';
import type { ObservedRows } from '../../../src/node/contract.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { Mandate } from '../../../src/ports/mandate.ts';
import type { ConnectionId } from '../../../src/ports/net.ts';
import type { Permit, ReturnReason, Terms } from '../../../src/ports/reader.ts';
import type { SimulatedProcess } from '../../world/process.ts';
import type { ConfirmedInput, DirectRead, ReaderObserver } from '../../world/reader.ts';
import type { RoundNote } from '../../world/reader-rounds.ts';
import { messagesIn, type SentMessage } from '../online/frames.ts';
import { violate } from '../online/violate.ts';
import type { DirectReadProbes } from '../probes/direct-reads.ts';
import { checkIdle, checkNodeMayLend, checkTerms } from './loans.ts';
import {
  checkMandateQuorum,
  checkMandateStamp,
  checkPermitGrounds,
  checkTicketHorizon,
  LeaderTurns,
} from './read-grounds.ts';

const PERMIT_MS_MAX = 500;

/** The furthest that any node has applied. */
interface Applied {
  readonly index: number;
  readonly logTime: number;
}

export class DirectReadCheck {
  /** For a cluster that may lose acknowledged data. */
  isOff = false;
  applied: Applied = { index: 0, logTime: 0 };
  readonly probes: DirectReadProbes;
  readonly leaderTurns = new LeaderTurns();
  readonly #readers = new Map<NodeId, ReaderCheck>();

  constructor(probes: DirectReadProbes) {
    this.probes = probes;
  }

  /** Checks the readers of all runs of this process. */
  watch(process: SimulatedProcess, stateOf: () => NodeState): void {
    process.newReaderObserver = () => {
      const check = new ReaderCheck(this, process, stateOf);
      this.#readers.set(process.options.node, check);
      return check;
    };
  }

  afterTurn(node: NodeState): void {
    const { config, groups } = node;
    const own = this.#readers.get(config.id);
    own?.afterTurn();
    const store = groups[0]?.id === 0 ? groups[0].store : null;
    if (store !== null) this.leaderTurns.afterTurn(node, groups[0]!.raft);
    if (store === null || store.appliedIndex <= this.applied.index) own?.checkPermit();
    else {
      this.applied = { index: store.appliedIndex, logTime: store.logTime };
      for (const check of this.#readers.values()) check.checkPermit();
    }
  }

  sent(id: NodeId, frame: Uint8Array): void {
    this.#readers.get(id)?.checkFrame(frame);
  }

  skippedRound(id: NodeId, rows: ObservedRows, index: number): void {
    this.#readers.get(id)!.checkSkippedRound(rows, index);
  }

  /** A message leaves in the middle of a turn if its frame is full, which small values never cause. */
  stepped(id: NodeId, { sendNow }: RaftOut): void {
    const check = this.#readers.get(id);
    for (const message of sendNow) check?.checkMessage(message);
  }
}

/** The store when the gate opened. A read may add an empty table later. */
interface Opening {
  readonly store: StoreState;
  readonly tables: readonly Table[];
  readonly fingerprint: number;
}

/** The slots from `first` to before `end`, which must see the index `floor`. */
interface ConfirmedSlots {
  readonly first: number;
  readonly end: number;
  readonly term: number;
  readonly floor: number;
}

const view = newPeerFrameView();

class ReaderCheck implements ReaderObserver {
  readonly #cluster: DirectReadCheck;
  readonly #process: SimulatedProcess;
  readonly #stateOf: () => NodeState;
  /** Null: the gate is closed. */
  #open: Opening | null = null;
  /** By connection: the revision of the users at its last loan. */
  readonly #revisions = new Map<ConnectionId, number>();
  /** By connection: the last input that has returned confirmed. */
  readonly #confirmed = new Map<ConnectionId, ConfirmedSlots>();

  constructor(cluster: DirectReadCheck, process: SimulatedProcess, stateOf: () => NodeState) {
    this.#cluster = cluster;
    this.#process = process;
    this.#stateOf = stateOf;
  }

  get #group(): Group {
    return this.#stateOf().groups[0]!;
  }

  get #name(): string {
    return `node ${this.#process.options.node}`;
  }

  opened(permit: Permit): void {
    const { tables, end } = permit;
    const { store } = this.#group;
    const own = store.tables.filter(({ database }) => database < DATABASES);
    this.#open = { store, tables: own, fingerprint: fingerprintOf(store, own) };
    if (end > this.#stateOf().now + PERMIT_MS_MAX) this.#violate('gives too long a permit');
    for (const { database, keys, shards } of own) {
      const layout = tables[database]?.layout;
      if (layout === undefined && keys === 0) continue;
      if (shards.every(({ slots }, at) => layout?.slots[at] === slots)) continue;
      this.#violate(`publishes an old table of database ${database}`);
    }
    for (const [database, table] of tables.entries()) {
      if (table === null || own.some((it) => it.database === database)) continue;
      this.#violate(`publishes database ${database}, which is empty`);
    }
    this.checkTables();
    this.checkPermit();
    checkPermitGrounds(this.#group, permit);
  }

  closing(): void {
    this.checkTables();
    this.#open = null;
  }

  checkTables(): void {
    // The process may have started again without a reader.
    if (this.#open === null || this.#process.reader === null) return;
    const { store, tables, fingerprint } = this.#open;
    if (store.paused !== null && !(store.paused instanceof ReadCursor)) {
      this.#violate('has its gate open inside a paused entry');
    }
    if (
      store !== this.#stateOf().groups[0]?.store ||
      fingerprint !== fingerprintOf(store, tables)
    ) {
      this.#violate('changes its tables while the gate is open');
    }
  }

  /** A suspended host's clocks may agree with the permit by chance, but it reads nothing then. */
  #hasPermit(): boolean {
    const { reader } = this.#process;
    return !this.#cluster.isOff && reader?.isRunning() === true && reader.hasPermit();
  }

  checkPermit(): void {
    if (!this.#hasPermit()) return;
    const { appliedIndex } = this.#group.store;
    const { index } = this.#cluster.applied;
    if (appliedIndex >= index) return;
    this.#violate(`has a permit at index ${appliedIndex}, and another node has applied ${index}`);
  }

  checkFrame(frame: Uint8Array): void {
    if (!this.#hasPermit() && !this.#process.reader?.rounds.mandate?.quorum) return;
    for (const { message } of messagesIn(view, frame)) this.checkMessage(message);
  }

  checkMessage(message: SentMessage): void {
    if (this.#hasPermit()) this.#checkUnderPermit(message);
    const mandate = this.#process.reader?.rounds.mandate ?? null;
    if (mandate?.quorum) this.#checkUnderMandate(message, mandate.quorum.term, mandate.commitIndex);
  }

  #checkUnderPermit(message: SentMessage): void {
    const { appliedIndex } = this.#group.store;
    if (message.type === 'timeout-now') this.#violate('hands over while its permit stands');
    if (message.type !== 'append' || message.commitIndex <= appliedIndex) return;
    this.#violate(`has a permit at index ${appliedIndex}, and announces ${message.commitIndex}`);
  }

  #checkUnderMandate(message: SentMessage, term: number, commitIndex: number): void {
    const { type } = message;
    const isPromise = type === 'vote' || type === 'vote-reply' || type === 'append-reply';
    if (isPromise && message.term > term) {
      this.#violate(`has a mandate of term ${term}, and sends its ${type} in a later one`);
    }
    if (type !== 'append' || message.commitIndex <= commitIndex) return;
    this.#violate(`has a mandate at index ${commitIndex}, and announces ${message.commitIndex}`);
  }

  noted(note: RoundNote): void {
    this.#cluster.probes.noted(note);
  }

  lent(id: ConnectionId, terms: Terms | null): void {
    this.#cluster.probes.lent(terms === null);
    if (terms === null) return;
    this.#revisions.set(id, this.#stateOf().connections.logins.users.revision);
    checkIdle(this.#stateOf(), id);
    checkTerms(this.#stateOf(), id, terms);
    this.#checkForwards();
  }

  /** The connection may just have been told that its forwarded write is UNCERTAIN. */
  #checkForwards(): void {
    const mandate = this.#process.reader?.rounds.mandate;
    if (!mandate?.mayAsk || mandate.quorum?.isLeader !== false) return;
    const answered = this.#group.routing.stream?.held.asker.answer.round ?? 0;
    if (answered > this.#stateOf().direct.mandate.uncertainForwardRound) return;
    violate('program-order', `${this.#name} lets a round overtake a write of unknown outcome`);
  }

  mandated(mandate: Mandate): void {
    const { raft } = this.#group;
    if (mandate.end > this.#stateOf().now + PERMIT_MS_MAX)
      this.#violate('gives too long a mandate');
    if (!mandate.quorum!.isLeader) return;
    if (raft.leading === null) this.#violate('has a leader’s mandate, but does not lead');
    if (mandate.commitIndex < raft.leading.noopIndex)
      this.#violate('has a mandate before its no-op');
    checkMandateStamp(raft, mandate);
  }

  /** Checks what the reader is left with until the next turn. */
  afterTurn(): void {
    const { reader } = this.#process;
    if (reader === null) return;
    this.checkTables();
    const quorum = reader.rounds.mandate?.quorum ?? null;
    if (quorum?.isLeader === true) checkMandateQuorum(this.#group, quorum);
    if (this.#open === null) return;
    let isLending = false;
    for (const id of reader.lentConnections()) {
      this.#checkUsers(id);
      isLending = true;
    }
    if (isLending) checkNodeMayLend(this.#stateOf());
  }

  #checkUsers(id: ConnectionId): void {
    if (this.#stateOf().connections.logins.users.revision === this.#revisions.get(id)) return;
    violate('access', `${this.#name} keeps a loan although the users have changed`);
  }

  arrived(): (read: DirectRead | ConfirmedInput) => void {
    const floor = this.#cluster.applied;
    const since = this.#cluster.leaderTurns.last;
    return (read) => {
      this.checkTables();
      checkIdle(this.#stateOf(), read.connection);
      if ('requests' in read) return this.#noteConfirmed(read, floor);
      this.#checkUsers(read.connection);
      if (!this.#cluster.isOff) {
        this.#checkRead(read, floor);
        const hasTicket = read.isTicketed && read.confirmedIndex === null;
        if (hasTicket) checkTicketHorizon(this.#stateOf(), since, read.horizon);
      }
      this.#cluster.probes.answered(read, this.#group.raft, this.#process.status() === 'paused');
    };
  }

  #noteConfirmed(input: ConfirmedInput, { index: floor }: Applied): void {
    const { connection, term, requests, confirmedIndex } = input;
    this.#checkIndex(confirmedIndex, floor);
    const first = this.#stateOf().connections.find(connection)!.slots.tail;
    this.#confirmed.set(connection, { first, end: first + requests, term, floor });
  }

  checkSkippedRound({ count, requester, slot }: ObservedRows, index: number): void {
    const { currentTerm } = this.#group.raft;
    for (let row = 0; row < count; row++) {
      const confirmed = this.#confirmed.get(requester[row]!.id);
      if (confirmed === undefined || slot[row]! < confirmed.first || slot[row]! >= confirmed.end) {
        this.#violate('skips the round of a read that its reader has not confirmed');
      }
      if (confirmed.term !== currentTerm) {
        this.#violate(`uses a confirmation of term ${confirmed.term} in term ${currentTerm}`);
      }
      this.#checkFloor(index, confirmed.floor);
    }
    this.#cluster.probes.skippedRound(this.#group.raft);
  }

  /** A round's index must be enough by itself, also if the table happens to have more. */
  #checkIndex(confirmedIndex: number | null, floor: number): void {
    const { appliedIndex } = this.#group.store;
    this.#checkFloor(Math.min(appliedIndex, confirmedIndex ?? appliedIndex), floor);
  }

  #checkFloor(index: number, floor: number): void {
    if (index >= floor || this.#cluster.isOff) return;
    this.#violate(`reads at index ${index}, and ${floor} was applied before`);
  }

  #checkRead(read: DirectRead, floor: Applied): void {
    const { records, isTicketed, isMidTurn, confirmedIndex } = read;
    const { store, raft } = this.#group;
    this.#checkIndex(confirmedIndex, floor.index);
    const { clock } = this.#process.options;
    // In a turn, the leader may just have learned that the clocks have jumped.
    const leading = isTicketed || isMidTurn ? null : raft.leading;
    const time =
      leading === null
        ? store.logTime
        : nextStamp(raft, leading, clock.wallMs(), clock.monotonicMs());
    for (const record of records) {
      if (record === null || record.deadline >= time) continue;
      this.#violate(`reads a key that expired ${time - record.deadline} ms ago`);
    }
  }

  returned(reason: ReturnReason): void {
    this.#cluster.probes.returned(reason);
  }

  #violate(what: string): never {
    violate('linearizable', `${this.#name} ${what}`);
  }
}

/** It changes when an entry is applied, a record moves, a shard is resized or a region is added. */
function fingerprintOf({ appliedIndex, revision, slab }: StoreState, tables: readonly Table[]) {
  let sum = appliedIndex + revision + slab.movedFrom + slab.blocks.regions.length;
  for (const { shards } of tables) for (const { shifts } of shards) sum += shifts;
  return sum;
}
