import { expect, test } from 'vitest';
import type { MembersView } from '../../operator/membership/types.ts';
import type { Nodes } from './nodes.ts';
import { prepare } from './prepare.ts';
import type { Workload } from './workload.ts';

/** Shrinks four pods to three, while the cluster lists only the first three. */
async function shrinkWith(changes: Partial<MembersView>) {
  const deleted: number[] = [];
  const pods = [1, 2, 3, 4].map((id) => ({ id, isRunning: true, isReady: id < 4 }));
  const workload = {
    plan: { replicas: 3, waitSeconds: 0, settings: [] },
    statefulSet: async () => null,
    pods: async () => pods,
    deleteClaim: async (id: number) => deleted.push(id),
  } as unknown as Workload;
  const view = { members: pods.slice(0, 3), revision: 7, survives: 1, blocked: null, ...changes };
  const nodes = { view: async () => view, settings: async () => ({}) } as unknown as Nodes;
  const code = await prepare(workload, async () => nodes).catch((error) => error.code);
  return { deleted, code };
}

test('a repeated Job deletes the claim of a node that has left', async () => {
  expect(await shrinkWith({})).toEqual({ deleted: [4] });
});

test('no claim is deleted while a group that may need it has no leader', async () => {
  expect(await shrinkWith({ survives: -1 })).toEqual({ deleted: [], code: 'ROLLOUT_STALLED' });
});

test('a cluster that has formed again leaves the claims of the earlier one alone', async () => {
  expect(await shrinkWith({ revision: 0 })).toEqual({ deleted: [] });
});
