/** Which clients wait for the outcome of their writes when the leader changes (outcomes.ts, rule 5). */
import type { Rows } from '../requests/batch.ts';
import type { Requester } from '../requests/requester.ts';
import type { NodeState } from '../state.ts';

export function isPatient({ connections, routes }: NodeState, { id }: Requester): boolean {
  const protocol = connections.find(id)?.protocol;
  if (protocol === undefined) return false;
  return protocol.resp !== null || (routes.length > 1 && protocol.home === 0);
}

export function hasPatientRequest(node: NodeState, { count, requester }: Rows): boolean {
  for (let row = 0; row < count; row++) {
    if (row > 0 && requester[row] === requester[row - 1]) continue;
    if (isPatient(node, requester[row]!)) return true;
  }
  return false;
}
