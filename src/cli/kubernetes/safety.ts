/**
 * Decides which pod may stop. It does no I/O.
 *
 * 1. A node stops only while every other one is up and has caught up. Kubernetes, that node itself
 *    and the leaders must all say so.
 * 2. A healthy node stops only if every group survives that, and no group is moving.
 * 3. The leader stops last, so that the leadership moves only once.
 */
import type { MembersView } from '../../operator/membership/types.ts';
import type { Pod } from './workload.ts';

/** Under writes some entries are always on their way, so a lag of 0 cannot be demanded. */
export const LAG_ENTRIES_MAX = 1000;

export interface Health {
  readonly view: MembersView;
  /** Why each wanted node says that it is not ready, from id 1 on. It is null for a ready one. */
  readonly problems: readonly (string | null)[];
}

/** Returns why the node is down or behind, or null. */
export function faultOf(id: number, pods: readonly Pod[], { view, problems }: Health) {
  if (id <= problems.length) {
    const pod = pods.find((it) => it.id === id);
    if (pod === undefined || pod.isTerminating) return `node ${id} waits for a new pod`;
    if (!pod.isRunning) return `the pod ${pod.metadata.name} does not run`;
    if (problems[id - 1] !== null) return `node ${id} is not ready: ${problems[id - 1]}`;
    if (!pod.isReady) return `the pod ${pod.metadata.name} is not ready`;
  }
  const member = view.members.find((it) => it.id === id);
  if (member?.state !== 'active') return `node ${id} is ${member?.state ?? 'not a member'}`;
  if (!member.isReachable || member.lag === null) return `the leader does not reach node ${id}`;
  return member.lag > LAG_ENTRIES_MAX ? `node ${id} is ${member.lag} entries behind` : null;
}

/** Returns the pod to evict, or what to wait for. Null means that the roll-out is complete. */
export function nextStep(pods: readonly Pod[], revision: string, health: Health) {
  const { view, problems } = health;
  const voters = view.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
  const ids = new Set([...problems.map((_, at) => at + 1), ...voters]);
  const faulty = [...ids].filter((id) => faultOf(id, pods, health) !== null);
  const outdated = pods.filter((pod) => pod.revision !== revision && !pod.isTerminating);
  if (faulty.length > 0) {
    // The new template may be the cure for the only node that is not healthy.
    const only = outdated.find((pod) => faulty.every((id) => id === pod.id));
    return only ?? faulty.map((id) => faultOf(id, pods, health)).join('; ');
  }
  if (view.moves?.movesLeft) return `${view.moves.movesLeft} moves of groups are left`;
  if (outdated.length === 0) return null;
  if (view.survives < 1) return view.blocked ?? 'a group would not survive the loss of a node';
  return outdated.findLast(({ id }) => id !== view.leader) ?? outdated[0]!;
}
