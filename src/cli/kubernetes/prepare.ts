/**
 * What must happen before Helm changes the StatefulSet: members leave before their pods do, and the
 * quota falls before the memory does. Every refusal comes before the first of these changes.
 */

import { parseSize } from '../../base/quantities.ts';
import { asFailure, CommandError } from '../../client/access.ts';
import { addressText } from '../../client/address.ts';
import { isSameValue } from '../../core/named-settings.ts';
import { fixedText } from '../../core/setting-table.ts';
import type { MembersView } from '../../operator/membership/types.ts';
import { note } from '../../terminal/output.ts';
import { waitingText } from '../member/texts.ts';
import type { Nodes } from './nodes.ts';
import { addressOf, idsOf, type Plan } from './plan.ts';
import { faultOf } from './safety.ts';
import { waitFor } from './waiting.ts';
import type { StatefulSet, Workload } from './workload.ts';

/** The members that are pods of the release, and that the plan has no place for. */
export const surplusIn = ({ members }: MembersView, plan: Plan): number[] =>
  members
    .filter(({ id, address }) => id > plan.replicas && address === addressText(addressOf(plan, id)))
    .map(({ id }) => id);

/** `connect` reads the mounted secrets, which a first installation lacks. */
export async function prepare(workload: Workload, connect: () => Promise<Nodes>): Promise<void> {
  const { plan } = workload;
  const set = await workload.statefulSet();
  if (set !== null) checkVolumes(set, plan);
  const pods = await workload.pods();
  const leaving = pods.filter(({ id }) => id > plan.replicas);
  // The upgrade may be the cure for a cluster that is down, so it goes on unless it stops a node.
  if (!pods.some((it) => it.isReady) && !leaving.some((it) => it.isRunning)) return;
  // A secret that this Job has just created takes up to a minute to appear in its volume.
  const nodes = await waitFor(plan, () => connect().catch((error) => asFailure(error).detail));
  const view = await waitFor(plan, () => (leaving.length > 0 ? wholeView(nodes) : nodes.view()));
  const surplus = surplusIn(view, plan);
  await waitFor(plan, () => prepareSettings(plan, nodes));
  if (surplus.length > 0) await removeMembers(workload, nodes, surplus);
  // A removed store never returns, so its volume would keep a later pod from joining.
  for (const id of new Set([...surplus, ...leaving.map((pod) => pod.id)])) {
    const { members, revision } = await waitFor(plan, () => wholeView(nodes));
    if (members.some((it) => it.id === id)) {
      const detail = `node ${id} is still a member. Run kv member remove ${id}`;
      throw new CommandError('ROLLOUT_REFUSED', detail);
    }
    // If the first three pods have lost their volumes and formed again, this is the last copy.
    if (revision === 0) {
      note(`node ${id} was never a member of this cluster, so its volume claim stays`);
      continue;
    }
    await workload.deleteClaim(id);
    note(`node ${id} has left, and its volume claim goes with its pod`);
  }
}

/** Without the report of every group's leader, a node may hold a replica and not be listed. */
async function wholeView(nodes: Nodes): Promise<MembersView | string> {
  const view = await nodes.view();
  return view.survives >= 0 ? view : (view.blocked ?? 'a group has no majority');
}

function checkVolumes({ spec }: StatefulSet, { name, volumeBytes }: Plan): void {
  const { storage } = spec.volumeClaimTemplates[0]!.spec.resources.requests;
  if (parseSize(storage) === volumeBytes) return;
  throw new CommandError(
    'ROLLOUT_REFUSED',
    `Kubernetes cannot change storage.size from ${storage} in a StatefulSet. Resize each claim ` +
      `data-${name}-N, and run kubectl delete statefulset ${name} --cascade=orphan`,
  );
}

/** Refuses a change of a fixed setting, and lowers the quota if the data fits. */
export async function prepareSettings({ settings }: Plan, nodes: Nodes): Promise<void> {
  const current = await nodes.settings();
  for (const [setting, value] of settings) {
    if (!setting.isFixed || isSameValue(current[setting.key] ?? value, value)) continue;
    throw new CommandError('ROLLOUT_REFUSED', fixedText(setting));
  }
  const lower = settings.find(
    ([{ key }, it]) => key === 'quota' && Number(it) < Number(current[key]),
  );
  if (lower === undefined) return;
  const stored = await nodes.storedBytes();
  if (stored > Number(lower[1])) {
    const detail = `a group stores ${stored} bytes, which is more than the quota of ${lower[1]}`;
    throw new CommandError('ROLLOUT_REFUSED', detail);
  }
  await nodes.set(lower);
}

async function removeMembers(workload: Workload, nodes: Nodes, remove: readonly number[]) {
  const { plan } = workload;
  note(`removing the members ${remove.join(', ')}`);
  await waitFor(plan, async () => {
    const [pods, health] = [await workload.pods(), await nodes.health()];
    const faults = idsOf(plan).flatMap((id) => faultOf(id, pods, health) ?? []);
    return faults.length > 0 ? faults.join('; ') : await nodes.changeMembers({ remove });
  });
  await waitFor(plan, async () => {
    const view = await wholeView(nodes);
    if (typeof view === 'string') return view;
    return surplusIn(view, plan).length === 0 ? null : waitingText(view, remove);
  });
}
