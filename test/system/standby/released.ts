/** A standby that the last release has filled goes on following, through each step of an upgrade. */
import assert from 'node:assert/strict';
import { eventually } from '../deploy/processes.ts';
import type { Cluster } from '../harness/cluster.ts';
import { CURRENT, LAUNCHER } from '../harness/node-process.ts';
import { output, run } from '../harness/programs.ts';
import { releaseOf, unpackRelease } from '../integration/released.ts';
import { ask } from '../moving/following.ts';
import { Move, nodesOf, withCluster } from '../moving/move.ts';

async function upgrade(cluster: Cluster): Promise<void> {
  await cluster.end(1, 'SIGTERM');
  cluster.member(1).program = CURRENT;
  await cluster.bringBack(1);
}

export async function followReleased(folder: string): Promise<void> {
  const release = await unpackRelease(releaseOf('f759585b'), folder);
  const shape = { size: 1, programs: [release] };
  await withCluster(folder, { ...shape, groups: 1 }, (source) =>
    withCluster(folder, { ...shape, groups: 2 }, async (standby) => {
      const write = async (): Promise<void> => {
        const length = await ask(source.address(1), 'RPUSH', 'list', 'element');
        await eventually(async () =>
          assert.equal(await ask(standby.address(1), 'LLEN', 'list'), length),
        );
      };
      await ask(source.address(1), 'ACL', 'SETUSER', 'shop', 'on', '>sale', '~*', '+get');
      const stopping = new AbortController();
      const words = ['import', `apex://${nodesOf(source)}`, '--to', nodesOf(standby), '--follow'];
      const importer = run([...release, ...words], { stop: stopping.signal });
      // The second write arrives only after the first copy is whole.
      await write()
        .then(write)
        .finally(() => stopping.abort());
      await importer;

      using move = new Move(source, standby);
      await move.follow();
      await write();
      await upgrade(standby);
      await write();
      const status = [LAUNCHER, 'standby', 'status', nodesOf(standby)] as const;
      assert.match((await run(status)).stderr, /FEATURE_LEVEL_TOO_LOW.*level 6/s);
      await output([LAUNCHER, 'config', 'set', 'feature-level', '6', nodesOf(standby)]);
      assert.match(await eventually(() => output(status)), /with a lag of/);
      await upgrade(source);
      await write();
      assert.match(await move.step('--compare'), /compared 1 key; 0 differ/);
      await move.cutOver();
      assert.equal(move.snapshots, 0, move.said);
      assert.equal(await ask(standby.address(1), 'AUTH', 'shop', 'sale'), 'OK');
    }),
  );
}
