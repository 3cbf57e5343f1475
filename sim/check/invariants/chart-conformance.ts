/** Roles and configurations change only as their state charts allow. */
import { configurationIndex } from '../../../src/core/raft/state.ts';
import { checkConfigurations } from '../charts/membership.ts';
import { checkRoleStep, roleAt } from '../charts/role.ts';
import type { Replica } from '../online/records.ts';

export function checkRole({ store, raft }: Replica): void {
  const { configurations, role: name, currentTerm } = raft;
  const newest = configurationIndex(raft);
  const isSettled = raft.commitIndex >= newest;
  const { lastChecked } = store;
  // Most turns change none of this, so check only on a change.
  const isSameRole = lastChecked.roleName === name && lastChecked.roleTerm === currentTerm;
  const isSameMembership =
    lastChecked.configurations === configurations.length && lastChecked.newest === newest;
  if (store.role !== null && isSameRole && isSameMembership && lastChecked.isSettled === isSettled)
    return;
  lastChecked.roleName = name;
  lastChecked.roleTerm = currentTerm;
  lastChecked.isSettled = isSettled;
  lastChecked.configurations = configurations.length;
  lastChecked.newest = newest;
  const role = roleAt(raft);
  if (store.role !== null) checkRoleStep(store.role, role);
  store.role = role;
  // A quarantined member does not know the configuration at the base of its log.
  if (raft.isQuarantined) return;
  const { walked } = lastChecked;
  const ends = [configurations[0] ?? null, configurations.at(-1) ?? null] as const;
  // The list changes only at its ends, and a replaced element is a new object.
  const isWalked = walked.first === ends[0] && walked.last === ends[1];
  if (isWalked && walked.count === configurations.length) return;
  checkConfigurations(configurations);
  lastChecked.walked = { first: ends[0], last: ends[1], count: configurations.length };
}
