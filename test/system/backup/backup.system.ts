/** Backs up a cluster that requires TLS and a login, and restores it. `moments` needs rclone. */
import {
  type Fixture,
  shared,
  sideBySide,
  systemTest,
  type TestOptions,
} from '../harness/fixture.ts';
import { IS_SHORT } from '../harness/size.ts';
import { damage, lostQuorum, mistake } from './accidents.ts';
import { bySize, latency, underLoad } from './full.ts';
import { moments } from './moments.ts';
import { bootSource, bootTarget, flush, type Sites } from './sites.ts';

const three = shared(async (fixture): Promise<Sites> => {
  const [source, target] = await Promise.all([bootSource(fixture, {}), bootTarget(fixture)]);
  return { source, target };
});

/** A lone source is the target too. */
const lone = shared(async (fixture): Promise<Sites> => {
  const source = await bootSource(fixture, { size: 1 });
  return { source, target: source };
});

function testOn(boot: typeof three) {
  return (
    name: string,
    body: (fixture: Fixture, sites: Sites) => Promise<string>,
    options?: TestOptions,
  ): void =>
    systemTest(
      name,
      async (fixture) => {
        const sites = await boot();
        await Promise.all([flush(sites.source), flush(sites.target)]);
        return await body(fixture, sites);
      },
      options,
    );
}

function withoutKills(): void {
  const test = testOn(IS_SHORT ? lone : three);
  test('moments: a folder, and S3 after an outage, restore to random moments', moments);
  test('mistake: one prefix comes back after FLUSHALL', mistake);
  test('damage: verify names a flipped bit, a cut file and a missing one', damage);
}

function onThreeNodes(): void {
  const test = testOn(three);
  test('load: a backup under load survives a kill of the leader', underLoad);
  test("latency: a backup at most doubles the writers' p99", latency, { from: 'full' });
  // It destroys the cluster, so it comes last.
  test('quorum: recover saves the writes of one of three directories', lostQuorum);
}

if (IS_SHORT) sideBySide(withoutKills, onThreeNodes);
else {
  withoutKills();
  onThreeNodes();
}
// With fewer keys, the cost of a start would hide a growth that is more than linear.
systemTest('size: ten times the keys cost about ten times as much', bySize, { from: 'large' });
