/** Slots move atomically while their cluster is followed, and a cut-over is repeated afterwards. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import type { Address } from '../../../src/client/address.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { ask, latestRedis, referenceValkey } from '../harness/redis-server.ts';
import { demandEqual } from './contents.ts';
import { planRedisCluster, untilTold, withMaster } from './following.ts';
import { LONE, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

type Migrate = (from: Address, to: Address, slot: string) => Promise<string>;

const byRedis: Migrate = (_, to, slot) => ask(to, 'CLUSTER', 'MIGRATION', 'IMPORT', slot, slot);

const byValkey: Migrate = async (from, to, slot) => {
  const node = await ask(to, 'CLUSTER', 'MYID');
  return await ask(from, 'CLUSTER', 'MIGRATESLOTS', 'SLOTSRANGE', slot, slot, 'NODE', node);
};

/** Lists show a change that was applied twice. */
const FILL = "for n = 1, 20 do redis.call('RPUSH', KEYS[1] .. n, 'a', 'b') end";

async function moveSlots([first, second]: Address[], cluster: Cluster, migrate: Migrate) {
  const [from, to] = [first!, second!];
  for (const tag of ['{shop}', '{cart}']) await ask(from, 'EVAL', FILL, '1', tag);
  using move = new Move(from, cluster);
  await move.follow();
  // The first slot goes to a master that is not followed yet. The delay lets the importer meet each migration.
  await ask(from, 'CONFIG', 'SET', 'rdb-key-save-delay', '25000');
  for (const tag of ['{shop}', '{cart}']) {
    const before = move.importer.output.length;
    await migrate(from, to, await ask(from, 'CLUSTER', 'KEYSLOT', tag));
    await move.importer.untilSaid(/caught up/, before);
  }
  await move.cutOver();
  assert.equal(await demandEqual([from, to], cluster.address(1)), 40);
  await ask(to, 'DEL', '{shop}1');
  demandEnd(await move.try('--cut-over'), EXIT.OK, /takes writes/);
  await ask(to, 'SET', '{shop}late', '1');
  demandEnd(await move.try('--cut-over'), EXIT.ERROR, /may have taken writes since/);
}

export async function migrations(fixture: Fixture): Promise<void> {
  for (const [program, migrate] of [
    [latestRedis(), byRedis],
    [referenceValkey(), byValkey],
  ] as const) {
    const { buses, flags } = await planRedisCluster(fixture, 2);
    await withMaster(fixture.folder, { program, flags: flags[0]! }, (from) =>
      withMaster(fixture.folder, { program, flags: flags[1]! }, async (to) => {
        await ask(from, 'CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
        await ask(from, 'CLUSTER', 'MEET', to.host, `${to.port}`, buses[1]!);
        for (const node of [from, to]) await untilTold(node, ['CLUSTER', 'INFO'], /state:ok/);
        await moveSlots([from, to], await fixture.cluster(LONE), migrate);
      }),
    );
  }
}
