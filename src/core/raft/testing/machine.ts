/** A test machine across restarts: its durable and its volatile state. */
import type { GroupId, LogIndex, Term } from '../../../base/units.ts';
import { entryStamp, entryTerm } from '../../entry.ts';
import type { Member } from '../../types.ts';
import { configurationAt } from '../configurations.ts';
import { entryAt, termAt } from '../log.ts';
import type { HeldMessage } from '../message.ts';
import type { SafeRead } from '../out.ts';
import type { RaftConfig, RaftState } from '../state.ts';
import { raft } from '../step.ts';
import { type Applied, Disk, emptySnapshot, type Snapshot } from './disk.ts';
import { DEFAULTS, memberOf, NO_CONFIGURATION, textOf } from './fixture.ts';
import type { SafetyChecker } from './safety.ts';

export interface Machine {
  readonly id: number;
  member: Member;
  disk: Disk;
  /** Null while it is down. */
  state: RaftState | null;
  now: number;
  /** The skew of its wall clock. */
  wallOffset: number;
  held: HeldMessage[];
  applied: Applied[];
  safeReads: SafeRead[];
  generation: number;
}

export function newMachine(id: number, disk: Disk): Machine {
  return {
    id,
    member: memberOf(id),
    disk,
    state: null,
    now: 0,
    wallOffset: 0,
    held: [],
    applied: [],
    safeReads: [],
    generation: 1,
  };
}

/** Starts a process run from the disk's contents. */
export function startMachine(machine: Machine, config: Partial<RaftConfig>): void {
  const { hardState, snapshot, entries } = machine.disk;
  machine.disk.begin();
  machine.state = raft.init({
    ...DEFAULTS,
    ...config,
    self: machine.member,
    seed: [machine.id, machine.generation, machine.now],
    hardState,
    snapshotIndex: snapshot.meta.index,
    snapshotTerm: snapshot.meta.term,
    snapshotStamp: snapshot.stamp,
    configuration: snapshot.meta.configuration,
    entries: [...entries],
  });
  machine.applied = [...snapshot.applied];
}

/** Simulates a power loss. The first `keep` pending flushes survive. */
export function stopMachine(machine: Machine, keep: number): void {
  machine.disk.crash(keep);
  machine.state = null;
  machine.held = [];
  machine.safeReads = [];
  machine.applied = [];
}

/** Gives the machine an empty disk and a new store id. */
export function emptyMachine(machine: Machine): void {
  machine.generation++;
  machine.member = memberOf(machine.id, machine.generation);
  const hardState = { term: 0 as Term, votedFor: null };
  const snapshot = emptySnapshot(0, NO_CONFIGURATION);
  machine.disk = new Disk({ hardState, snapshot, entries: [] });
}

export function applyThrough(machine: Machine, checker: SafetyChecker, through: LogIndex): void {
  const { log } = machine.state!;
  let applied = machine.applied.at(-1)?.index ?? machine.disk.snapshot.meta.index;
  while (applied < through) {
    const index = (applied + 1) as LogIndex;
    const entry = entryAt(log, index);
    checker.applies(entry, applied);
    machine.applied.push({ index, term: entryTerm(entry), text: textOf(entry) });
    applied = index;
  }
}

/** A snapshot of the machine's state at `index`. */
export function snapshotAt(machine: Machine, index: LogIndex): Snapshot {
  const state = machine.state!;
  const meta = {
    group: 0 as GroupId,
    index,
    term: termAt(state.log, index)!,
    configuration: configurationAt(state, index),
  };
  const applied = machine.applied.filter((entry) => entry.index <= index);
  return { meta, stamp: entryStamp(entryAt(state.log, index)), applied };
}
