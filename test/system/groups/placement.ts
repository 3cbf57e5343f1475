/** Reads where the groups of real nodes live, and waits until they rest. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { GroupsView } from '../../../src/operator/groups/types.ts';
import type { Cluster } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';

/** Only catches hangs. */
export const PATIENCE_MS = 180_000;
const POLL_MS = 50;

/** The first view that fits. It asks the nodes in turn. */
export async function untilView(
  cluster: Cluster,
  ids: readonly number[],
  what: string,
  fits: (view: GroupsView) => boolean,
): Promise<GroupsView> {
  const giveUpAt = performance.now() + PATIENCE_MS;
  for (let turn = 0, last = 'none'; ; await sleep(POLL_MS)) {
    const page = await cluster.get(ids[turn++ % ids.length]!, '/api/v1/groups');
    if (page !== null && fits(JSON.parse(page))) return JSON.parse(page);
    last = page ?? last;
    demand(performance.now() < giveUpAt, `timed out: ${what}. The last view: ${last}`);
  }
}

/** The groups are on `ids` with all their replicas, and the nodes lead equally many, but for one. */
export function untilSettled(cluster: Cluster, ids: readonly number[]): Promise<GroupsView> {
  return untilView(cluster, ids, `the groups rest on nodes ${ids}`, (view) => {
    const { groups, replicas, movesLeft, move } = view;
    const leads = ids.map((id) => groups.filter(({ leader }) => leader === id).length);
    const isWhole = groups.every(
      ({ leader, voters, learners, able }) =>
        leader !== null &&
        learners.length === 0 &&
        voters.length === Math.min(replicas, ids.length) &&
        voters.every((id) => ids.includes(id) && able.includes(id)),
    );
    return (
      isWhole && move === null && movesLeft === 0 && Math.max(...leads) - Math.min(...leads) <= 1
    );
  });
}
