/**
 * Runs the differential tests on one node of this version and two of the latest release, first under
 * an old leader and then under the new one. All three must reach the same state.
 */
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { CURRENT } from '../harness/node-process.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { RELEASES, unpackRelease } from '../integration/released.ts';
import { depose } from '../integration/scenarios/upgrade.ts';
import { demandSameState } from '../scripts/agreement.ts';
import { differential } from './differential.ts';
import { RandomScripts } from './random-scripts.ts';

const RELEASE = RELEASES.at(-1)!;
const NEW_NODE = 1;
const DEPOSALS_MAX = 50;
const BATCH = 100;

interface Plan {
  readonly seed: number;
  /** Both are for each of the two leaders. */
  readonly commands: number;
  readonly scripts: number;
}

export async function bootMixed(fixture: Fixture): Promise<Cluster> {
  const released = await unpackRelease(RELEASE, fixture.folder);
  const programs = [CURRENT, released, released];
  return await fixture.cluster({ programs, flags: ['--durability', 'unsafe'] });
}

export async function mixedDifferential(cluster: Cluster, plan: Plan): Promise<string> {
  const old = await compareUnder(cluster, cluster.others(NEW_NODE), plan);
  const fresh = await compareUnder(cluster, [NEW_NODE], { ...plan, seed: plan.seed + 1 });
  return `state hashes agree with ${RELEASE.commit}. Old leader: ${old}. New leader: ${fresh}`;
}

async function compareUnder(cluster: Cluster, leaders: number[], plan: Plan): Promise<string> {
  const { seed, commands, scripts } = plan;
  for (let deposals = 0; ; deposals++) {
    const leader = await cluster.untilLeader();
    if (leaders.includes(leader)) break;
    demand(deposals < DEPOSALS_MAX, `none of the nodes ${leaders} wins an election`);
    await depose(cluster, leader);
  }
  const outcome = await differential(cluster, { seed, commands, level: RELEASE.featureLevel });
  const ran = await runScripts(cluster, seed, scripts);
  // The hash is a chain over all entries, so one comparison covers every command.
  await demandSameState(cluster);
  await demandNoMismatch(cluster);
  return `${outcome}; ${ran} scripts ran without an error`;
}

/** Redis is no reference here: a released level keeps the replies that later ones have corrected. */
async function runScripts(cluster: Cluster, seed: number, count: number): Promise<number> {
  const scripts = new RandomScripts(seed);
  const connection = connect(cluster.address(NEW_NODE));
  let ran = 0;
  try {
    for (let sent = 0; sent < count; sent += BATCH) {
      const replies = await connection.pipeline(
        Array.from({ length: BATCH }, () => scripts.next()),
      );
      ran += replies.filter(({ kind }) => kind !== '-').length;
    }
  } finally {
    connection.close();
  }
  demand(ran > 0, 'no script has run');
  return ran;
}

/** A node that has diverged takes the majority's state, and its hash then agrees again. */
async function demandNoMismatch(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    const metrics = (await cluster.get(id, '/metrics')) ?? '';
    const count = /^apex_state_hash_mismatch_total (\d+)$/m.exec(metrics)?.[1];
    demand(count === '0', `node ${id} counts ${count} mismatches of its state hash`);
  }
}
