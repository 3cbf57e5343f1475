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
 * 4. program-order: a lent connection has no unread input, no open request and no unapplied entry.
 * 5. access: a loan is used only under the users that it was made under.
 * 6. linearizable: no frame leaves with a vote in a later term than its sender's mandate, or with a
 *    later commit index. A leader's mandate has an index of its own term, and lasts at most 500 ms.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { newPeerFrameView } from '../../../src/core/protocol/peer-frame.ts';
import { nextStamp } from '../../../src/core/raft/time.ts';
import { ReadCursor } from '../../../src/core/store/reads.ts';
import type { StoreState } from '../../../src/core/store/state.ts';
import type { Table } from '../../../src/core/store/table/table.ts';
import { DATABASES } from '../../../src/core/types.ts';
import type { Group } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { ConnectionId } from '../../../src/ports/net.ts';
import type { Permit, ReturnReason } from '../../../src/ports/reader.ts';
import type { SimulatedProcess } from '../../world/process.ts';
import type { DirectRead, ReaderObserver } from '../../world/reader.ts';
import type { RoundNote } from '../../world/reader-rounds.ts';
import { messagesIn } from '../online/frames.ts';
import { violate } from '../online/violate.ts';
import type { DirectReadProbes } from '../probes/direct-reads.ts';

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

  afterTurn({ config, groups }: NodeState): void {
    const own = this.#readers.get(config.id);
    own?.checkTables();
    const store = groups[0]?.id === 0 ? groups[0].store : null;
    if (store === null || store.appliedIndex <= this.applied.index) own?.checkPermit();
    else {
      this.applied = { index: store.appliedIndex, logTime: store.logTime };
      for (const check of this.#readers.values()) check.checkPermit();
    }
  }

  sent(id: NodeId, frame: Uint8Array): void {
    this.#readers.get(id)?.checkFrame(frame);
    this.#readers.get(id)?.checkMandate(frame);
  }
}

/** The store when the gate opened. A read may add an empty table later. */
interface Opening {
  readonly store: StoreState;
  readonly tables: readonly Table[];
  readonly fingerprint: number;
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

  opened({ tables, end }: Permit): void {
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
    if (!this.#hasPermit()) return;
    const { appliedIndex } = this.#group.store;
    for (const { message } of messagesIn(view, frame)) {
      if (message.type === 'timeout-now') this.#violate('hands over while its permit stands');
      if (message.type !== 'append' || message.commitIndex <= appliedIndex) continue;
      this.#violate(`has a permit at index ${appliedIndex}, and announces ${message.commitIndex}`);
    }
  }

  checkMandate(frame: Uint8Array): void {
    const mandate = this.#process.reader?.rounds.mandate ?? null;
    if (mandate === null || mandate.quorum === null) return;
    const { quorum, commitIndex, end } = mandate;
    const has = `has a mandate of term ${quorum.term} at index ${commitIndex}`;
    if (end > this.#stateOf().now + PERMIT_MS_MAX) this.#violate(`${has} for too long`);
    const noopIndex = this.#stateOf().groups[0]?.raft.leading?.noopIndex ?? 0;
    if (quorum.isLeader && commitIndex < noopIndex) this.#violate(`${has}, before its no-op`);
    for (const { message } of messagesIn(view, frame)) {
      const isVote = message.type === 'vote' || message.type === 'vote-reply';
      if (isVote && message.term > quorum.term) this.#violate(`${has}, and votes in a later one`);
      if (message.type !== 'append' || message.commitIndex <= commitIndex) continue;
      this.#violate(`${has}, and announces ${message.commitIndex}`);
    }
  }

  noted(note: RoundNote): void {
    this.#cluster.probes.noted(note);
  }

  lent(id: ConnectionId, isVoid: boolean): void {
    this.#cluster.probes.lent(isVoid);
    if (isVoid) return;
    this.#revisions.set(id, this.#stateOf().connections.logins.users.revision);
    this.#checkIdle(id);
  }

  #checkIdle(id: ConnectionId): void {
    const connection = this.#stateOf().connections.find(id);
    if (connection === null) violate('program-order', `${this.#name} lends a closed connection`);
    const { protocol, slots, lastEntries } = connection;
    const lends = `${this.#name} lends a connection with`;
    if (protocol.tail.used + protocol.backlog.length + protocol.skipBytes > 0) {
      violate('program-order', `${lends} unread input`);
    }
    if (slots.pending > 0) violate('program-order', `${lends} an open request`);
    if ((lastEntries[0] ?? 0) > this.#group.store.appliedIndex) {
      violate('program-order', `${lends} an unapplied entry`);
    }
  }

  arrived(): (read: DirectRead) => void {
    const floor = this.#cluster.applied;
    return (read) => {
      this.checkTables();
      this.#checkIdle(read.connection);
      const { revision } = this.#stateOf().connections.logins.users;
      if (revision !== this.#revisions.get(read.connection)) {
        violate('access', `${this.#name} keeps a loan although the users have changed`);
      }
      if (!this.#cluster.isOff) this.#checkRead(read, floor);
      this.#cluster.probes.answered(read, this.#group.raft, this.#process.status() === 'paused');
    };
  }

  #checkRead({ records, isTicketed, isMidTurn }: DirectRead, floor: Applied): void {
    const { store, raft } = this.#group;
    if (store.appliedIndex < floor.index) {
      this.#violate(`reads at index ${store.appliedIndex}, and ${floor.index} was applied before`);
    }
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
