/**
 * election-safety: quorums overlap during membership changes, even if no election takes place.
 *
 * 1. A node uses the latest configuration in its log, committed or not, from its append to its
 *    truncation (§4.1).
 * 2. No two nodes could be elected by disjoint sets of voters. This rule reads the logs in memory;
 *    durable-quorum.ts covers crashes.
 *
 * A quarantined store is exempt: its configuration may have come from the state that it lost.
 */

import { includesMember } from '../../../src/core/members.ts';
import { currentConfiguration, type RaftState } from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import { isQuorum } from '../online/quorum.ts';
import {
  configurationInForce,
  mayVoteFor,
  nameOf,
  type Replica,
  type StoreRecord,
} from '../online/records.ts';
import { violate } from '../online/violate.ts';
import { checkConfigurationsKept } from './leader-completeness.ts';

/** Call after checkLog has updated the record. */
export function checkActiveConfiguration({ store, stores, raft }: Replica): void {
  const used = currentConfiguration(raft);
  const found = configurationInForce(store);
  const { lastChecked } = store;
  const before = lastChecked.inForce;
  if (lastChecked.used === used && before === found) return;
  lastChecked.used = used;
  lastChecked.inForce = found;
  if (found === null || raft.isQuarantined) return;
  checkConfigurationsKept(store, raft);
  if (!haveSameVoters(used, found)) {
    const self = `node ${raft.config.self.id}`;
    violate('election-safety', `${self} uses voters that differ from those in its log`);
  }
  if (before !== null && !haveSameVoters(before, found)) checkRivals(store, stores);
}

/** The check tries every subset of voters, so it skips larger configurations. */
const VOTERS_MAX = 12;

function checkRivals(store: StoreRecord, stores: Replica['stores']): void {
  const own = configurationInForce(store)!;
  for (const rival of stores.values()) {
    const other = configurationInForce(rival);
    if (rival === store || other === null || rival.raft === null || haveSameVoters(own, other))
      continue;
    if (rival.raft.isQuarantined || !canBothBeElected(store, rival, stores)) continue;
    violate(
      'election-safety',
      `${store.name} and ${rival.name} could be elected by different voters`,
    );
  }
}

function canBothBeElected(
  left: StoreRecord,
  right: StoreRecord,
  stores: Replica['stores'],
): boolean {
  const ours = [...votersFor(left, stores)];
  const theirs = votersFor(right, stores);
  if (ours.length > VOTERS_MAX) return false;
  for (let chosen = 1; chosen < 1 << ours.length; chosen++) {
    const taken = new Set(ours.filter((_, at) => (chosen & (1 << at)) !== 0));
    if (!isQuorum(configurationInForce(left)!, (voter) => taken.has(nameOf(voter)))) continue;
    const isLeft = (name: string): boolean => theirs.has(name) && !taken.has(name);
    if (isQuorum(configurationInForce(right)!, (voter) => isLeft(nameOf(voter)))) return true;
  }
  return false;
}

/** The voters in the record's configuration whose logs are not more up to date (§3.6.1). */
function votersFor(record: StoreRecord, stores: Replica['stores']): Set<string> {
  const { voters, outgoing } = configurationInForce(record)!;
  const names = new Set([...voters, ...outgoing].map(nameOf));
  for (const name of names)
    if (!mayVoteFor(stores.get(name)?.raft ?? null, record)) names.delete(name);
  return names;
}

const haveSameVoters = (left: Configuration, right: Configuration): boolean =>
  areSame(left.voters, right.voters) && areSame(left.outgoing, right.outgoing);

function areSame(left: readonly Member[], right: readonly Member[]): boolean {
  const names = new Set(right.map(nameOf));
  return left.length === right.length && left.every((member) => names.has(nameOf(member)));
}

/** The configuration at the base of a log must be the one committed at that index. */
export function checkBase(
  { configurations, log, isQuarantined }: RaftState,
  committed: Configuration,
): void {
  const held = configurations.findLast(({ index }) => index <= log.baseIndex);
  // A quarantined store does not know that configuration.
  if (held === undefined || isQuarantined) return;
  const isSame = (['voters', 'outgoing', 'learners'] as const).every((half) => {
    const [left, right] = [held.configuration[half], committed[half]];
    return left.length === right.length && left.every((one) => includesMember(right, one));
  });
  if (!isSame) violate('election-safety', `wrong configuration at log base ${log.baseIndex}`);
}
