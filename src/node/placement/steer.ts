/**
 * Each leader takes its group to the homes in the record, one step at a time. It reads only the
 * record and its configuration, so the next leader goes on from there.
 *
 *   new node ──► learner ──has log and state──► one joint change swaps the voters
 *
 * 1. Voters change only if every new one is ready, and so is a majority of them all.
 * 2. A leader that is to lose its vote hands over first.
 * 3. In the catalog's group every node stays, as a learner if not as a voter. membership/steer.ts
 *    adds and removes those.
 */

import {
  adoptedRevision,
  librariesRevision,
  storedLibraries,
} from '../../core/features/scripts/public.ts';
import { includesMember } from '../../core/members.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { isChangePending } from '../../core/raft/membership.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { catalogMembers } from '../common.ts';
import { type Group, isLeading, isTransferring } from '../group.ts';
import { presenceOf } from '../membership/hosts.ts';
import { addLearner, reconfigure } from '../membership/replacement.ts';
import { handOver } from '../membership/steer.ts';
import { mayProposeOwn, proposeOwn } from '../proposals/own-entries.ts';
import { isServed } from '../replication/feature-level.ts';
import { commandToAdopt } from '../spreading/library-groups.ts';
import { isReady } from './announce.ts';
import { copySettings } from './settings.ts';
import type { PlacementView } from './view.ts';

const isFree = (group: Group): boolean =>
  isLeading(group) && !isChangePending(group.raft) && !isTransferring(group);

export function steerPlacement(node: PlacementView, catalog: Group): void {
  const { record } = node.placement;
  if (record === null) return;
  const members = catalogMembers(node);
  for (const group of node.groups) {
    if (!isFree(group)) continue;
    const ids = record.homes[group.id]!;
    if (group.id !== CATALOG_GROUP) {
      copySettings(node, group, catalog);
      copyLibraries(node, group, catalog);
      const present = ids.flatMap((id) => presenceOf(node, id)?.member ?? []);
      const stores = present.filter((member) => includesMember(members, member));
      changeLearners(node, group, { ids, stores });
    }
    if (isFree(group)) swapVoters(node, group, ids);
  }
}

interface Wanted {
  readonly ids: readonly number[];
  /** The stores of the wanted nodes that are present. */
  readonly stores: readonly Member[];
}

function changeLearners(node: PlacementView, group: Group, { ids, stores }: Wanted): void {
  const { voters, learners } = currentConfiguration(group.raft);
  const kept = learners.filter(({ id }) => ids.includes(id));
  const added = stores.filter(({ id }) => [...voters, ...learners].every((it) => it.id !== id));
  // The record shows that the cluster has formed, so a group need not wait for all its members.
  if (kept.length < learners.length || added.length > 0 || !isFormed(group.raft)) {
    reconfigure(node, group, { voters, learners: [...kept, ...added] });
  } else for (const store of stores) addLearner(node, group, store);
}

function swapVoters(node: PlacementView, group: Group, ids: readonly number[]): void {
  const { voters, learners } = currentConfiguration(group.raft);
  const staying = voters.filter(({ id }) => ids.includes(id));
  if (staying.length === voters.length && staying.length === ids.length) return;
  const ready = [...staying, ...learners].filter((member) => isReady(node, group, member));
  const promoted = ids
    .filter((id) => staying.every((voter) => voter.id !== id))
    .flatMap((id) => ready.find((learner) => learner.id === id) ?? []);
  const next = [...staying, ...promoted];
  if (next.length < ids.length) return;
  if (2 * next.filter((member) => ready.includes(member)).length <= next.length) return;
  const heirs = staying.filter((voter) => ready.includes(voter)).map(({ id }) => id);
  // Without an heir, it steps down once the change is committed.
  if (!includesMember(next, node.self!) && heirs.length > 0) {
    handOver(node, group, heirs);
    return;
  }
  const others = learners.filter((learner) => !promoted.includes(learner));
  // A lost store that has a replacement need not stay.
  const demoted = voters.filter(
    (it) => !next.includes(it) && others.every(({ id }) => id !== it.id),
  );
  const rest = group.id === CATALOG_GROUP ? [...others, ...demoted] : others;
  reconfigure(node, group, { voters: next, learners: rest });
}

/** Usually the node of the client that has changed them is faster (spreading/library-groups.ts). */
function copyLibraries(node: PlacementView, group: Group, catalog: Group): void {
  const { store } = group;
  // A paused job may have stored only a part of its change.
  if (!isServed(node, group) || node.pausedJob !== null || !mayProposeOwn(group)) return;
  const revision = librariesRevision(catalog.store);
  if (revision <= adoptedRevision(store) || store.fence.isRestoring || store.fence.refusesWrites)
    return;
  proposeOwn(node, group, commandToAdopt(revision, storedLibraries(catalog.store)));
}
