/** What the manual promises when a source fails, or a cut-over does. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import type { Address } from '../../../src/client/address.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { CURRENT } from '../harness/node-process.ts';
import { ask, PATIENCE_MS } from '../harness/redis-server.ts';
import { releaseOf, unpackRelease } from '../integration/released.ts';
import { demandEqual } from './contents.ts';
import { untilTold, withServers } from './following.ts';
import { LONE, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

type Outage = (first: Address, second: Address, cluster: Cluster) => Promise<void>;

const withTwoServers =
  (outage: Outage) =>
  (fixture: Fixture): Promise<void> =>
    withServers(fixture.folder, [[], []], async ([first, second]) =>
      outage(first!, second!, await fixture.cluster(LONE)),
    );

const untilHeld = (address: Address, key: string): Promise<void> =>
  until(`${key} arrives`, PATIENCE_MS, async () => (await ask(address, 'EXISTS', key)) === '1');

/** A break outlasts the backlog. Then the master is killed, and its replica takes over. */
export const loseRedis = withTwoServers(async (master, replica, cluster) => {
  using move = new Move(master, cluster);
  await ask(master, 'MSET', 'kept', '1', 'gone', '1');
  await move.follow();
  await move.kill();
  await ask(master, 'CONFIG', 'SET', 'repl-backlog-size', '16kb');
  await ask(master, 'DEL', 'gone');
  for (let n = 0; n < 100; n++) await ask(master, 'SET', 'filler', 'x'.repeat(20_000));
  await ask(replica, 'REPLICAOF', master.host, `${master.port}`);
  await untilTold(replica, ['INFO'], /master_link_status:up/);
  await move.follow();
  assert.match(move.said, /cannot go on from the stored position/);
  await ask(master, 'INCR', 'kept');
  await ask(master, 'SET', 'last', '1');
  await Promise.all([replica, cluster.address(1)].map((it) => untilHeld(it, 'last')));
  process.kill(Number(/process_id:(\d+)/.exec(await ask(master, 'INFO'))![1]), 'SIGKILL');
  await ask(replica, 'REPLICAOF', 'NO', 'ONE');
  await ask(replica, 'SET', 'after', '1');
  await untilHeld(cluster.address(1), 'after');
  assert.match(await new Move(replica, cluster).step('--cut-over'), /cut over/);
  assert.equal(await move.ended(), 0, move.said);
  assert.equal(await demandEqual([replica], cluster.address(1)), 4);
});

/** Another Redis without keys takes the place of the first, as after a restart without persistence. */
export const loseKeys = withTwoServers(async (first, second, cluster) => {
  using move = new Move(first, cluster);
  await ask(first, 'MSET', 'a', '1', 'b', '1', 'c', '1');
  await move.follow();
  await move.kill();
  await ask(second, 'SET', 'new', '1');
  const refused = await new Move(second, cluster).try('--follow');
  demandEnd(refused, EXIT.ERROR, /it has 1 key, and .* has 3\./);
  assert.equal(await demandEqual([first], cluster.address(1)), 3);
  using forced = new Move(second, cluster, { flags: ['--force'] });
  await forced.follow();
  assert.equal(await demandEqual([second], cluster.address(1)), 1);
});

/** The source runs 0.8.0 at feature level 7, and is upgraded. Then the importer is gone at the cut-over. */
export async function failCutOver(fixture: Fixture): Promise<void> {
  const programs = [await unpackRelease(releaseOf('0e688ae8'), fixture.folder)];
  let flags = ['--feature-level', '7'];
  const [source, target] = [
    await fixture.cluster({ ...LONE, programs, flags: () => flags }),
    await fixture.cluster(LONE),
  ];
  const [from, to] = [source.address(1), target.address(1)];
  using move = new Move(source, target);
  await ask(from, 'RPUSH', 'list', 'a');
  await move.follow();
  assert.match(move.said, /a cut-over needs feature level 8 in the source too/);
  assert.match(await move.step('--compare'), /compared 1 key; 0 differ/);
  demandEnd(await move.try('--cut-over'), EXIT.ERROR, /--raise-level/);
  await source.end(1, 'SIGTERM');
  source.member(1).program = CURRENT;
  flags = ['--raise-level'];
  await source.bringBack(1);
  await ask(from, 'SET', 'raised', '1');
  await untilHeld(to, 'raised');
  await move.kill();
  const failed = await move.try('--cut-over', '--timeout', '2s');
  demandEnd(failed, EXIT.UNAVAILABLE, /Check that the importer runs/);
  assert.equal(await ask(from, 'RPUSH', 'list', 'b'), '2', failed.stderr);
  await move.follow();
  await move.cutOver();
  assert.equal(await demandEqual([from], to), 2);
}
