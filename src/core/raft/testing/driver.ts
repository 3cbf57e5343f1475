/**
 * The test driver. After each step it writes records, sends messages that are ready, applies
 * entries, answers reads and transfers snapshots.
 */
import { assert } from '../../../base/assert.ts';
import type { LogIndex } from '../../../base/units.ts';
import { sameMember } from '../../members.ts';
import type { Member } from '../../types.ts';
import { termAt } from '../log.ts';
import type { RaftOut } from '../out.ts';
import { isSnapshotUseful } from '../snapshot.ts';
import type { Cluster } from './cluster.ts';
import type { Snapshot } from './disk.ts';
import { applyThrough, type Machine } from './machine.ts';

export function handleOutbox(cluster: Cluster, machine: Machine, out: RaftOut): void {
  const { checker, network } = cluster;
  const state = machine.state!;
  for (const record of out.records) {
    if (record.kind !== 'entry') continue;
    const previous = termAt(state.log, (record.index - 1) as LogIndex);
    if (previous !== null) checker.appended(record.bytes, previous);
  }
  if (out.records.length > 0) machine.disk.write(out.ticket, out.records);
  for (const message of out.sendNow) {
    checker.sends(message, machine.disk);
    network.send(message);
  }
  machine.held.push(...out.sendAfter);
  if (out.applyThrough > 0) applyThrough(machine, checker, out.applyThrough);
  machine.safeReads.push(...out.readsSafe);
  answerReads(cluster, machine);
  for (const id of out.readsRefused) cluster.reads.get(id)!.status = 'refused';
  for (const to of out.snapshotsWanted) sendSnapshot(cluster, machine, to);
}

function answerReads({ reads }: Cluster, machine: Machine): void {
  const { appliedIndex } = machine.state!;
  for (const { id, index } of machine.safeReads) {
    if (index > appliedIndex) continue;
    const read = reads.get(id)!;
    assert(index >= read.floor, 'linearizable', 'a read missed what was committed before it');
    read.status = 'answered';
    read.index = appliedIndex;
  }
  machine.safeReads = machine.safeReads.filter(({ index }) => index > appliedIndex);
}

/** Sends the messages that waited for flushes up to `through`. */
export function releaseHeld({ checker, network }: Cluster, machine: Machine, through: number) {
  const leaving = machine.held.filter(({ ticket }) => ticket <= through);
  machine.held = machine.held.filter(({ ticket }) => ticket > through);
  for (const { message } of leaving) {
    checker.sends(message, machine.disk);
    network.send(message);
  }
}

export function sendSnapshot({ network }: Cluster, machine: Machine, to: Member): void {
  const { snapshot } = machine.disk;
  const isInFlight = network.queue.some(
    (packet) => packet.type === 'snapshot' && sameMember(packet.to, to),
  );
  if (isInFlight || snapshot.meta.index < machine.state!.snapshotIndex) return;
  network.send({ type: 'snapshot', from: machine.member, to, snapshot });
}

/** Installs a received snapshot unless it is stale. */
export function install(
  cluster: Cluster,
  machine: Machine,
  snapshot: Snapshot,
  from: Member,
): void {
  const { meta, stamp } = snapshot;
  if (isSnapshotUseful(machine.state!, meta.index)) {
    machine.disk.store(snapshot);
    machine.applied = [...snapshot.applied];
    const wall = cluster.wall(machine);
    cluster.step(machine.id, { kind: 'snapshot-installed', meta, stamp, from, wall });
  }
  const answer = { type: 'snapshot-answer', from: machine.member, to: from } as const;
  cluster.network.send({ ...answer, index: meta.index, isInstalled: true });
}
