/** A standby that the last release has filled goes on following, through each step of an upgrade. */
import assert from 'node:assert/strict';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { CURRENT, LAUNCHER } from '../harness/node-process.ts';
import { output } from '../harness/programs.ts';
import { ask } from '../harness/redis-server.ts';
import { eventually } from '../harness/repeat.ts';
import { LATEST, unpackRelease } from '../integration/released.ts';
import { inGroups, Move } from '../moving/move.ts';

async function upgrade(cluster: Cluster): Promise<void> {
  await cluster.end(1, 'SIGTERM');
  cluster.member(1).program = CURRENT;
  await cluster.bringBack(1);
}

export async function followReleased(fixture: Fixture): Promise<void> {
  const release = await unpackRelease(LATEST, fixture.folder);
  const boot = (groups: number) => fixture.cluster({ ...inGroups(groups, 1), programs: [release] });
  const [source, standby] = await Promise.all([boot(1), boot(2)]);
  const write = async (): Promise<void> => {
    const length = await ask(source.address(1), 'RPUSH', 'list', 'element');
    await eventually(async () =>
      assert.equal(await ask(standby.address(1), 'LLEN', 'list'), length),
    );
  };
  await ask(source.address(1), 'ACL', 'SETUSER', 'shop', 'on', '>sale', '~*', '+get');
  const words = ['import', `apex://${source.nodes()}`, '--to', standby.nodes(), '--follow'];
  const importer = fixture.start([...release, ...words]);
  // The second write arrives only after the first copy is whole.
  await write();
  await write();
  await importer.end('SIGKILL');

  using move = new Move(source, standby);
  await move.follow();
  await write();
  await upgrade(standby);
  await write();
  const status = [LAUNCHER, 'standby', 'status', standby.nodes()] as const;
  assert.match(await eventually(() => output(status)), /with a lag of/);
  await upgrade(source);
  await write();
  assert.match(await move.step('--compare'), /compared 1 key; 0 differ/);
  await move.cutOver();
  assert.equal(move.snapshots, 0, move.said);
  assert.equal(await ask(standby.address(1), 'AUTH', 'shop', 'sale'), 'OK');
}
