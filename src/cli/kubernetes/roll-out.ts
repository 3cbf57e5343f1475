/**
 * What must happen after Helm has changed the StatefulSet. Each step follows from what Kubernetes and
 * the nodes say at that moment, so the Job may be interrupted and run again.
 */

import { CommandError } from '../../client/access.ts';
import { addressText } from '../../client/address.ts';
import { isSameValue } from '../../core/named-settings.ts';
import { note } from '../../terminal/output.ts';
import type { Nodes } from './nodes.ts';
import { addressOf, idsOf, type Plan } from './plan.ts';
import { prepareSettings, surplusIn } from './prepare.ts';
import { nextStep } from './safety.ts';
import { waitFor } from './waiting.ts';
import { type Pod, type StatefulSet, valueIn, type Workload } from './workload.ts';

interface RollOut {
  readonly workload: Workload;
  readonly nodes: Nodes;
  /** The StatefulSet as this Job's release has left it. */
  readonly set: StatefulSet;
  /** Members are added only once. A Job that Helm has given up on must not undo a later removal. */
  hasAddedMembers: boolean;
}

export async function rollOut(workload: Workload, nodes: Nodes): Promise<void> {
  const { plan } = workload;
  const set = await waitFor(plan, () => observedSet(workload));
  const state: RollOut = { workload, nodes, set, hasAddedMembers: false };
  for (;;) {
    const pod = await waitFor(plan, () => replaceOne(state));
    if (pod === null) break;
    note(`replacing ${pod.metadata.name}`);
  }
  await waitFor(plan, () => applySettings(plan, nodes));
  for (const user of plan.users) {
    const password = valueIn(await workload.secret(user.secret), 'password').replace(
      /[\r\n]+$/,
      '',
    );
    await waitFor(plan, () => nodes.ensureUser(user, password));
  }
  note(`all ${plan.replicas} pods are ready and up to date`);
}

/** Until the controller has seen the latest change, `updateRevision` is the previous one. */
async function observedSet(workload: Workload): Promise<StatefulSet | string> {
  const { replicas } = workload.plan;
  const set = await workload.statefulSet();
  if (set?.spec.replicas !== replicas) return `the StatefulSet does not have ${replicas} replicas`;
  const isSeen = set.status.observedGeneration === set.metadata.generation;
  return isSeen ? set : 'the controller has not seen the StatefulSet yet';
}

/** Returns the pod that it has stopped, what it waits for, or null when all is done. */
async function replaceOne(state: RollOut): Promise<Pod | string | null> {
  const { workload, nodes, set } = state;
  if ((await workload.statefulSet())?.metadata.generation !== set.metadata.generation) {
    throw new CommandError('ROLLOUT_REFUSED', 'the StatefulSet has changed since this Job began');
  }
  const revision = set.status.updateRevision!;
  const pods = (await workload.pods()).filter(({ id }) => id <= workload.plan.replicas);
  // Deleting a pod without a process stops no node. That repairs a cluster in which none can start.
  const idle = pods.find((it) => it.revision !== revision && !it.isRunning && !it.isTerminating);
  if (idle !== undefined && (await workload.deletePod(idle))) return idle;
  if (!pods.some(({ isReady }) => isReady)) return 'no pod is ready';
  if (!state.hasAddedMembers) {
    const obstacle = await addMembers(state, pods);
    if (obstacle !== null) return obstacle;
    state.hasAddedMembers = true;
  }
  const step = nextStep(pods, revision, await nodes.health());
  if (step === null || typeof step === 'string' || (await workload.evict(step))) return step;
  return `the disruption budget keeps ${step.metadata.name}`;
}

/** A new pod joins by its certificate, but only an admin can add an id that was once removed. */
async function addMembers({ workload, nodes }: RollOut, pods: readonly Pod[]) {
  const { plan } = workload;
  const view = await nodes.view();
  const surplus = surplusIn(view, plan);
  if (surplus.length > 0) {
    const advice = `Set replicas to ${Math.max(...surplus)}, or upgrade again to remove them`;
    const detail = `the members ${surplus.join(', ')} have no pods. ${advice}`;
    throw new CommandError('ROLLOUT_REFUSED', detail);
  }
  const staying = view.members.filter(({ state }) => state !== 'leaving').map(({ id }) => id);
  const missing = idsOf(plan).filter((id) => !staying.includes(id));
  if (missing.length === 0) return null;
  // An upgrade that failed after removing members has left their pods on the deleted volumes.
  for (const pod of pods.filter(({ id }) => missing.includes(id))) {
    if ((await workload.claim(pod.id))?.metadata.deletionTimestamp === undefined) continue;
    await workload.deletePod(pod);
    return `node ${pod.id} waits for an empty volume`;
  }
  const add = missing.map((id) => ({ id, address: addressText(addressOf(plan, id)) }));
  await nodes.changeMembers({ add });
  note(`adding the members ${missing.join(', ')}`);
  return null;
}

async function applySettings(plan: Plan, nodes: Nodes): Promise<void> {
  // The first Job has skipped these checks if the cluster was down.
  await prepareSettings(plan, nodes);
  const current = await nodes.settings();
  for (const assignment of plan.settings) {
    const [{ key, isFixed }, value] = assignment;
    // The feature level never falls, not even in a rollback.
    if (isFixed || (key === 'featureLevel' && Number(value) < Number(current[key]))) continue;
    if (!isSameValue(current[key], value)) await nodes.set(assignment);
  }
}
