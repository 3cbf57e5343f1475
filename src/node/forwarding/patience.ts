/** Which clients wait for the outcome of their writes when the leader changes (outcomes.ts, rule 5). */

import { isFormed } from '../../core/raft/configurations.ts';
import type { Requester } from '../clients/requester.ts';
import type { CommonView } from '../common.ts';
import { type Group, isTransferring } from '../group.ts';
import type { Rows } from '../group-state/batch.ts';
import type { ExecuteView } from './view.ts';

export function isPatient({ connections, routes }: CommonView, { id }: Requester): boolean {
  const protocol = connections.find(id)?.protocol;
  if (protocol === undefined) return false;
  return protocol.resp !== null || (routes.length > 1 && protocol.home === 0);
}

/**
 * Whether the leader lets their requests wait, because it would refuse them only for a moment. It
 * transfers leadership, or it has restarted and does not know yet what is committed.
 */
export function holdsPatientRequests(group: Group): boolean {
  const { raft, store } = group;
  if (raft.leading === null) return false;
  if (isTransferring(group)) return true;
  return (
    store.appliedIndex < raft.leading.noopIndex && (!isFormed(raft) || store.settings === null)
  );
}

/**
 * A waiter learns its outcome from the group's entries (waiters/requests.ts). With several groups they
 * may come through a feed, which a change of leader can break. So it also asks the next leader.
 * The writes of etcd's API always wait for their outcome. Both send a refused request again.
 */
export const retriesByItself = (node: ExecuteView, { retries }: Requester): boolean =>
  retries === 'always' || (retries === 'with several groups' && node.routes.length > 1);

export const awaitsOutcome = (node: ExecuteView, requester: Requester): boolean =>
  isPatient(node, requester) || retriesByItself(node, requester);

export function hasPatientRequest(node: ExecuteView, { count, requester }: Rows): boolean {
  for (let row = 0; row < count; row++) {
    if (row > 0 && requester[row] === requester[row - 1]) continue;
    if (awaitsOutcome(node, requester[row]!)) return true;
  }
  return false;
}
