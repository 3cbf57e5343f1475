/**
 * membership: groups move safely.
 *
 * 1. No group has two voters in one zone, unless that was the only zone of the cluster while both were in it.
 * 2. A replica is dropped only at a committed position at which it is no member, and that its log
 *    has not passed. It keeps its term and vote.
 * 3. A dropped replica returns only after a leader has added it again.
 * 4. A dropped replica's files and log are freed.
 */
import type { NodeId } from '../../../src/base/units.ts';
import type { DiskFile } from '../../../src/core/disk.ts';
import { allMembers, includesMember } from '../../../src/core/members.ts';
import { lastIndex, lastTerm } from '../../../src/core/raft/log.ts';
import { lineOf, type MemberRecord } from '../../../src/core/roster/record.ts';
import { CATALOG_GROUP, type Configuration, type RecoveredGroup } from '../../../src/core/types.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { type LogEnd, nameOf, type Replica } from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkSavedVote } from './one-vote.ts';

/** Rule 1. A cluster ignores its only zone, and separates the replicas some time after it gets a second one. */
export class ZoneCheck {
  readonly #zoneOf: (node: NodeId) => string;
  /** The nodes that have been in a cluster of one zone. */
  readonly #excused = new Set<NodeId>();

  constructor(zoneOf: (node: NodeId) => string) {
    this.#zoneOf = zoneOf;
  }

  /** Call for a leader that has taken a step. `wanted` is the record of members that its node has. */
  check(group: number, configuration: Configuration, wanted: MemberRecord | null): void {
    if (group === CATALOG_GROUP) {
      const staying = allMembers(configuration)
        .map(({ id }) => id)
        .filter((id) => wanted === null || lineOf(wanted, id)?.role === 'voter');
      if (staying.length < 2 || new Set(staying.map(this.#zoneOf)).size > 1) return;
      for (const id of staying) this.#excused.add(id);
      return;
    }
    const voters = configuration.voters.map(({ id }) => id);
    for (const id of voters) {
      const zone = this.#zoneOf(id);
      const isShared = voters.some((other) => other !== id && this.#zoneOf(other) === zone);
      if (zone === '' || !isShared || this.#excused.has(id)) continue;
      violate('membership', `group ${group} has two voters in zone ${zone}`);
    }
  }
}

export function checkDrop({ group, store, raft }: Replica, kept: RecoveredGroup): void {
  const { self } = raft.config;
  const { snapshotIndex: index, snapshotTerm: term } = kept;
  const subject = `node ${self.id} drops group ${kept.group} at ${index}`;
  const committed = group.configurations.findLast((it) => it.index <= index)?.configuration;
  if (index >= group.committed.length || committed === undefined) {
    violate('membership', `${subject}, which is not committed`);
  }
  if (includesMember(allMembers(committed), self)) violate('membership', `${subject}, as a member`);
  if (isAfter({ index: lastIndex(raft.log), term: lastTerm(raft.log) }, { index, term })) {
    violate('durable-quorum', `${subject}, but has later entries`);
  }
  checkSavedVote(store, kept.hardState);
  // Later entries were of a deposed leader.
  store.claims.length = Math.max(0, Math.min(store.claims.length, index - store.claimBase));
  store.droppedAt = { index, term };
}

const isAfter = (left: LogEnd, right: LogEnd): boolean =>
  left.term === right.term ? left.index > right.index : left.term > right.term;

/** Call for each configuration entry that is new in a log. */
export function noteMembers({ group }: Replica, configuration: Configuration, at: LogEnd): void {
  for (const member of allMembers(configuration)) {
    const known = group.addedAt.get(nameOf(member));
    if (known === undefined || isAfter(at, known)) group.addedAt.set(nameOf(member), at);
  }
}

/** Call when a replica starts. It may have crashed before its drop was durable. */
export function checkReturn({ group: { addedAt }, store, raft }: Replica): void {
  if (store.droppedAt?.index !== raft.snapshotIndex || !raft.isQuarantined) return;
  const added = addedAt.get(store.name);
  if (added !== undefined && isAfter(added, store.droppedAt)) return;
  const { self, group } = raft.config;
  violate('membership', `group ${group} returns to node ${self.id}, which no leader has added`);
}

/** Runs periodically, after a turn. `listed` holds all files on the node's disk. */
export function checkFreed(
  { placement, wal, config }: NodeState,
  listed: readonly DiskFile[],
): void {
  for (const [id, { files }] of placement.vacancies) {
    if (files?.phase !== 'open') continue;
    const hasEntries = (wal!.ledger.groups.get(id)?.entries.size ?? 0) > 0;
    const name = new RegExp(`^snapshot-${id}[-.]`);
    if (!hasEntries && !listed.some((file) => name.test(file.name))) continue;
    violate('memory-bound', `node ${config.id} keeps data of group ${id}, which it has dropped`);
  }
}
