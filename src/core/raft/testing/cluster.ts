/**
 * A single-threaded test cluster: Raft machines, their disks and the network.
 *
 * 1. The test advances clocks, delivers messages and completes flushes. With `autoSync` a flush
 *    completes at once, which suits most scenarios.
 * 2. Each machine has its own clock. `elapse` advances it without a tick.
 * 3. The driver handles the outbox as `out.ts` specifies. The safety checker sees every step.
 *
 * Scenario actions:
 *
 *   elect · campaign · force · tick · elapse · run · propose · read · transfer · reconfigure
 *   cut · isolate · heal · drop · discard · hold · release · deliver
 *   crash · restart · wipe · compact · sync (completes one flush)
 *
 * Inspection helpers are in inspect.ts. A cluster starts from a snapshot at index 2, as if already
 * formed, so a test's first entry is entry 3. With `isFormed: false` it starts with empty stores.
 */
import { assert } from '../../../base/assert.ts';
import type { LogIndex, Millis, Term } from '../../../base/units.ts';
import { ENTRY_KIND } from '../../entry.ts';
import { sameMember } from '../../members.ts';
import type { Configuration, Member } from '../../types.ts';
import type { RaftEvent } from '../event.ts';
import { lastIndex, termAt } from '../log.ts';
import { type ProposalOutcome, RaftOut } from '../out.ts';
import type { RaftConfig, RaftState } from '../state.ts';
import { raft } from '../step.ts';
import { Disk, emptySnapshot } from './disk.ts';
import { handleOutbox, install, releaseHeld, sendSnapshot } from './driver.ts';
import {
  BASE_INDEX,
  commandBytes,
  ELECTION_TIMEOUT_MS,
  madeEntry,
  memberOf,
  NO_CONFIGURATION,
  TICK_MS,
} from './fixture.ts';
import {
  emptyMachine,
  type Machine,
  newMachine,
  snapshotAt,
  startMachine,
  stopMachine,
} from './machine.ts';
import { type Ends, filterOf, Network, type Packet } from './network.ts';
import { SafetyChecker, type Store } from './safety.ts';

const WALL = 1_000_000;

export interface ClusterOptions {
  readonly nodes: number;
  /** Ids of the first configuration; all nodes if absent. */
  readonly voters?: readonly number[];
  readonly learners?: readonly number[];
  /** Terms of the entries that each node begins with, from index 3 on; by position. */
  readonly logs?: readonly (readonly number[])[];
  readonly isFormed?: boolean;
  readonly autoSync?: boolean;
  readonly config?: Partial<RaftConfig>;
}

export interface Read {
  readonly at: number;
  /** The highest index committed anywhere when the read began. */
  readonly floor: number;
  status: 'waiting' | 'answered' | 'refused';
  index: number;
}

/** Called after every step, for transcripts. */
export type Listener = (machine: Machine, out: RaftOut, before: Before) => void;

export interface Before {
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
}

export class Cluster {
  readonly machines: Machine[] = [];
  readonly network = new Network();
  readonly checker = new SafetyChecker();
  readonly reads = new Map<number, Read>();
  readonly options: ClusterOptions;
  /** All stores, including wiped ones. */
  readonly stores: Store[] = [];
  autoSync: boolean;
  /** Limit on the log that a leader keeps before its snapshots. */
  keptMax = { entries: 0, bytes: 0 };
  listener: Listener | null = null;

  constructor(options: ClusterOptions) {
    this.options = options;
    this.autoSync = options.autoSync ?? true;
    const ids = Array.from({ length: options.nodes }, (_, at) => at + 1);
    const { learners = [], voters = ids.filter((id) => !learners.includes(id)) } = options;
    const configuration = {
      voters: voters.map((id) => memberOf(id)),
      outgoing: [],
      learners: learners.map((id) => memberOf(id)),
    };
    for (const id of ids) this.#add(id, configuration);
  }

  #add(id: number, configuration: Configuration): void {
    const terms = this.options.logs?.[id - 1] ?? [];
    const isFormed = this.options.isFormed ?? true;
    const disk = new Disk({
      hardState: { term: (terms.at(-1) ?? 0) as Term, votedFor: null },
      snapshot: isFormed
        ? emptySnapshot(BASE_INDEX, configuration)
        : emptySnapshot(0, NO_CONFIGURATION),
      entries: terms.map((term, at) => madeEntry(BASE_INDEX + 1 + at, term)),
    });
    const machine = newMachine(id, disk);
    this.machines.push(machine);
    this.stores.push({ member: machine.member, disk });
    this.restart(id);
  }

  machine(id: number): Machine {
    return this.machines[id - 1]!;
  }

  /** The state of a machine that is up. */
  state(id: number): RaftState {
    const { state } = this.machine(id);
    assert(state !== null, 'internal', `machine ${id} is down`);
    return state;
  }

  /** The nodes that believe they are leader. */
  leaders(): number[] {
    return this.machines.filter(({ state }) => state?.role === 'leader').map(({ id }) => id);
  }

  /** The leader of the highest term; 0 if there is none. */
  leader(): number {
    const leaders = this.leaders();
    leaders.sort((left, right) => this.state(right).currentTerm - this.state(left).currentTerm);
    return leaders[0] ?? 0;
  }

  // steps

  step(id: number, event: RaftEvent): RaftOut {
    const machine = this.machine(id);
    const state = this.state(id);
    const before = {
      role: state.role,
      term: state.currentTerm,
      commit: state.commitIndex,
      applied: state.appliedIndex,
    };
    const out = new RaftOut();
    raft.step(state, event, machine.now as Millis, out);
    raft.check(state);
    this.checker.stepped(state, this.stores);
    this.listener?.(machine, out, before);
    handleOutbox(this, machine, out);
    this.checker.compares(state, machine.disk);
    if (this.autoSync) this.syncAll(id);
    return out;
  }

  sendSnapshot(machine: Machine, to: Member): void {
    sendSnapshot(this, machine, to);
  }

  // disks

  /** Completes the given flush, or the oldest. Returns whether there was one. */
  sync(id: number, ticket: number | null = null): boolean {
    const machine = this.machine(id);
    const flush = ticket ?? machine.disk.pending.find(({ isComplete }) => !isComplete)?.ticket;
    if (flush === undefined) return false;
    const through = machine.disk.complete(flush);
    if (through === 0) return true;
    const { log } = this.state(id);
    const index = lastIndex(log);
    this.step(id, { kind: 'synced', ticket: through, index, term: termAt(log, index)! });
    releaseHeld(this, machine, through);
    return true;
  }

  syncAll(id: number): void {
    while (this.sync(id)) {}
  }

  // messages

  /** Delivers one packet. Returns false if none is in flight. */
  deliverOne(): boolean {
    const packet = this.network.next();
    if (packet === null) return false;
    this.arrive(packet);
    return true;
  }

  /** Delivers until nothing is in flight. */
  deliver(): void {
    for (let count = 0; this.deliverOne(); count++) {
      assert(count < 20_000, 'liveness', 'endless message loop');
    }
  }

  arrive(packet: Packet): void {
    const machine = this.machine(packet.to.id);
    if (machine.state === null || !sameMember(machine.member, packet.to)) return;
    if (packet.type === 'snapshot') install(this, machine, packet.snapshot, packet.from);
    else if (packet.type === 'snapshot-answer') {
      const { from: member, index, isInstalled } = packet;
      this.step(machine.id, { kind: 'snapshot-sent', member, index, isInstalled });
    } else {
      this.step(machine.id, { kind: 'message', message: packet, wall: this.wall(machine) });
    }
  }

  // time

  wall(machine: Machine): number {
    return WALL + machine.now + machine.wallOffset;
  }

  /** Advances all clocks, or those of `ids`, without ticking the machines. */
  elapse(ms: number, ids: readonly number[] = this.machines.map(({ id }) => id)): void {
    for (const id of ids) this.machine(id).now += ms;
  }

  /** Advances the machine's clock by `count` ticks, and steps it whenever its deadline is due. */
  tick(id: number, count = 1): void {
    for (let n = 0; n < count; n++) {
      const machine = this.machine(id);
      machine.now += TICK_MS;
      if (machine.state === null || machine.now < raft.deadline(machine.state)) continue;
      this.step(id, { kind: 'tick', wall: this.wall(machine) });
    }
  }

  /** Advances time on all machines. Messages arrive within the tick in which they were sent. */
  run(ms: number): void {
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      for (const { id } of this.machines) this.tick(id);
      this.deliver();
    }
  }

  runUntil(what: () => boolean, limitMs: number): boolean {
    for (let passed = 0; passed < limitMs && !what(); passed += TICK_MS) this.run(TICK_MS);
    return what();
  }

  // requests

  /** Expires the election timeout of this machine only. */
  campaign(id: number): void {
    const machine = this.machine(id);
    if (this.state(id).electionDeadline === 0) this.tick(id);
    machine.now = Math.max(machine.now, this.state(id).electionDeadline);
    this.step(id, { kind: 'tick', wall: this.wall(machine) });
  }

  /** Expires leader stickiness everywhere. Then `id` campaigns and all messages arrive. */
  elect(id: number): void {
    this.elapse(ELECTION_TIMEOUT_MS);
    this.campaign(id);
    this.deliver();
  }

  /** Makes the machine campaign without a pre-vote. */
  force(id: number): void {
    const { currentTerm: term } = this.state(id);
    const { member } = this.machine(id);
    const message = { type: 'timeout-now', from: member, to: member, term } as const;
    this.step(id, { kind: 'message', message, wall: this.wall(this.machine(id)) });
  }

  propose(id: number, text: string): ProposalOutcome {
    const wall = this.wall(this.machine(id));
    const entryKind = ENTRY_KIND.COMMANDS;
    const bytes = commandBytes(text);
    return this.ask(id, { kind: 'propose', entryKind, count: 1, bytes, wall });
  }

  read(id: number, readId: number, minIndex = 0): Read {
    const floor = this.checker.highestCommit;
    const read: Read = { at: id, floor, status: 'waiting', index: 0 };
    this.reads.set(readId, read);
    this.step(id, { kind: 'read', id: readId, minIndex: minIndex as LogIndex });
    return read;
  }

  transfer(id: number, target: Member): ProposalOutcome {
    return this.ask(id, { kind: 'transfer', target });
  }

  reconfigure(id: number, voters: readonly Member[], learners: readonly Member[] = []) {
    const wall = this.wall(this.machine(id));
    return this.ask(id, { kind: 'reconfigure', voters, learners, wall });
  }

  /** Returns the outcome of a request. Flushes may complete within the call. */
  ask(id: number, event: RaftEvent): ProposalOutcome {
    const autoSync = this.autoSync;
    this.autoSync = false;
    const { proposal } = this.step(id, event);
    this.autoSync = autoSync;
    if (autoSync) this.syncAll(id);
    return proposal;
  }

  // faults

  /** Cuts the link in both directions, or with `one-way` only from source to target. */
  cut(source: number, target: number, direction: 'both' | 'one-way' = 'both'): void {
    this.network.cut(source, target, direction === 'one-way');
  }

  isolate(id: number): void {
    for (const other of this.machines) if (other.id !== id) this.cut(id, other.id);
  }

  heal(): void {
    this.network.heal();
  }

  /** Drops matching packets until the network heals. */
  drop(type: Packet['type'] | '*', ends: Ends = {}): void {
    this.network.drop(filterOf(type, ends));
  }

  /** Drops matching packets that are in flight now. */
  discard(type: Packet['type'] | '*', ends: Ends = {}): void {
    this.network.discard(filterOf(type, ends));
  }

  /** Delays matching packets until `release`. */
  hold(type: Packet['type'] | '*', ends: Ends = {}): void {
    this.network.hold(filterOf(type, ends));
  }

  release(): void {
    this.network.release();
  }

  /** Simulates a power loss. The first `keep` pending flushes survive. */
  crash(id: number, keep = 0): void {
    stopMachine(this.machine(id), keep);
  }

  restart(id: number): void {
    const machine = this.machine(id);
    startMachine(machine, this.options.config ?? {});
    this.checker.restarted(machine.state!);
    this.step(id, { kind: 'tick', wall: this.wall(machine) });
  }

  /** Simulates a lost disk: the node gets a new, empty store. */
  wipe(id: number): void {
    const machine = this.machine(id);
    stopMachine(machine, 0);
    emptyMachine(machine);
    this.stores.push({ member: machine.member, disk: machine.disk });
  }

  /** Takes a snapshot at `index`, by default the applied index. */
  compact(id: number, index = this.state(id).appliedIndex as number): void {
    const machine = this.machine(id);
    const state = this.state(id);
    if (index <= state.snapshotIndex) return;
    machine.disk.store(snapshotAt(machine, index as LogIndex));
    const { keptMax } = this;
    this.step(id, { kind: 'snapshot-taken', index: index as LogIndex, keptMax });
  }
}
