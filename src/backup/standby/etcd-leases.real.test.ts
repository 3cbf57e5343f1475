import { expect, test } from 'vitest';
import { FEATURE_LEVEL_MAX, SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { LoneNode } from '../testing/backup-stage.ts';
import { ask } from '../testing/etcd-keys.ts';
import { allOfEtcd, etcd, putEtcd, start } from '../testing/standby-stage.ts';
import { promote } from './switch-over.ts';

test.each([SERVED_LEVEL_MIN, FEATURE_LEVEL_MAX])(
  "a standby at level %d follows etcd's leases, and a promotion gives them their whole TTL",
  async (featureLevel) => {
    const { source, target, sides, progress, follow, caughtUp, miss, ended } = await start(
      1,
      await LoneNode.boot({ featureLevel }),
    );
    const grant = async (ID: number): Promise<void> => {
      await etcd(source, 'lease/grant', { ID, TTL: 600 });
      await putEtcd(source, `key${ID}`, '', ID);
    };
    const stateOf = async (node: LoneNode) => [
      (await allOfEtcd(node)).kvs,
      { ...(await ask(node, 'lease/leases', {})), header: null },
    ];
    const expectSame = async (): Promise<void> => {
      await caughtUp();
      expect(await stateOf(target)).toEqual(await stateOf(source));
    };
    for (const id of [1, 2, -3]) await grant(id);
    await follow();
    await expectSame();
    await etcd(source, 'lease/revoke', { ID: 1 });
    await etcd(source, 'lease/grant', { ID: 4, TTL: 600 });
    await expectSame();
    await miss(() => Promise.all([etcd(source, 'lease/revoke', { ID: -3 }), grant(5)]));
    await follow();
    await expectSame();
    // A standby gets no renewals, so the time of a lease runs out there.
    const { attempt } = await sides.fence.status(0);
    await target.run(`FOLLOW ETCDAPPLY 0 ${attempt} 0 GRANT 2 600 0`);
    await promote({ ...sides, isForced: false }, progress.account);
    await ended();
    expect(await stateOf(target)).toEqual(await stateOf(source));
    expect(Number((await etcd(target, 'lease/timetolive', { ID: 2 })).TTL)).toBeGreaterThan(300);
  },
);
