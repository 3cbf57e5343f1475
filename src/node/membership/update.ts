/** The turn's membership step: promotes or removes learners, and checks this node's membership. */

import { millis } from '../../base/units.ts';
import { includesMember } from '../../core/members.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { catalogMembers, findGroup } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { stepFormation } from './bootstrap.ts';
import { updateLinks, updateStanding } from './follow.ts';
import { tellMembers } from './messages.ts';
import { noteCatchUp } from './removed-peers.ts';
import { advanceReplacements, SILENT_TIMEOUTS } from './replacement.ts';
import { steerMembers } from './steer.ts';
import type { MembershipView } from './view.ts';

const UPDATE_MS = 100;

/** Needs no deadline: the timers of Raft and of formation cause enough turns. */
export function updateMembership(node: MembershipView, isCaughtUp: boolean): void {
  if (node.phase !== 'serving' || node.now < node.nextMembershipUpdate) return;
  node.nextMembershipUpdate = millis(node.now + UPDATE_MS);
  advanceReplacements(node);
  steerMembers(node);
  checkOwnMembership(node);
  noteCatchUp(node, isCaughtUp);
  updateLinks(node);
  tellMembers(node);
}

/** Tells the formation machine whether the catalog's group includes this store. */
export function checkOwnMembership(node: MembershipView): void {
  updateStanding(node);
  const { ids, mayForm, standing } = node.roster;
  const isNews = node.formation!.mayForm || node.formation!.ids.join() !== ids.join();
  if (!mayForm && isNews) stepFormation(node, { kind: 'cluster', ids });
  const isMember = standing === 'removed' || isMemberOfCatalog(node);
  if (isMember === node.formation!.isSeeking) stepFormation(node, { kind: 'membership', isMember });
}

function isMemberOfCatalog(node: MembershipView): boolean {
  const group = findGroup(node, CATALOG_GROUP);
  if (group === null || group.store.settings === null) return false;
  return hasLeaderContact(node, group) && includesMember(catalogMembers(node), node.self!);
}

/** Without a leader, our configuration may have been truncated or changed unnoticed. */
function hasLeaderContact({ now, config }: MembershipView, group: Group): boolean {
  const silence = now - group.raft.lastLeaderContact;
  return isLeading(group) || silence < SILENT_TIMEOUTS * config.electionTimeoutMs;
}
