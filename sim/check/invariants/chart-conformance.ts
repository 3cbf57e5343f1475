/** Roles and configurations change only as their state charts allow. */
import { configurationIndex } from '../../../src/core/raft/state.ts';
import { checkConfigurations } from '../charts/membership.ts';
import { checkRoleStep, roleAt } from '../charts/role.ts';
import type { Scene } from '../online/records.ts';

export function checkRole({ store, raft }: Scene): void {
  const { configurations, role: name, currentTerm } = raft;
  const newest = configurationIndex(raft);
  const isSettled = raft.commitIndex >= newest;
  const { looked } = store;
  // The chart is walked on changes only: most turns change nothing of this.
  const isOffice = looked.roleName === name && looked.roleTerm === currentTerm;
  const isMembers = looked.configurations === configurations.length && looked.newest === newest;
  if (store.role !== null && isOffice && isMembers && looked.isSettled === isSettled) return;
  looked.roleName = name;
  looked.roleTerm = currentTerm;
  looked.isSettled = isSettled;
  looked.configurations = configurations.length;
  looked.newest = newest;
  const role = roleAt(raft);
  if (store.role !== null) checkRoleStep(store.role, role);
  store.role = role;
  // What came before the log of a member that lost its state is not known to it.
  if (raft.isQuarantined) return;
  const { walked } = looked;
  const ends = [configurations[0] ?? null, configurations.at(-1) ?? null] as const;
  // The list changes at its ends only, and what was replaced there is another object.
  const isWalked = walked.first === ends[0] && walked.last === ends[1];
  if (isWalked && walked.count === configurations.length) return;
  checkConfigurations(configurations);
  looked.walked = { first: ends[0], last: ends[1], count: configurations.length };
}
