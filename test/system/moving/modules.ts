/** A move leaves out the keys of modules only if it is told to. Redis 8.8 has one built in: vector sets. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import type { Fixture } from '../harness/fixture.ts';
import { ask, latestRedis } from '../harness/redis-server.ts';
import { withMaster } from './following.ts';
import { inGroups, Move } from './move.ts';
import { demandEnd } from './refusals.ts';

const addTo = (key: string): string => `VADD ${key} VALUES 2 1 2 e`;

/** Each runs as one transaction. Keys of modules replace those that the cluster has, in several ways. */
const RENAME_ONE = `redis.call('PEXPIRE', 'v2', 600000) redis.call('RENAME', 'v2', 'b')`;
const RENAME_ALL = `
  redis.call('SET', '{t}new', 1) redis.call('RENAME', '{t}new', '{t}kept')
  redis.call('RENAME', '{t}old', '{t}moved')
  redis.call('VADD', '{t}old', 'VALUES', 2, 1, 2, 'e') redis.call('RENAME', '{t}old', '{t}c')
  redis.call('RESTORE', 'd', 0, redis.call('DUMP', '{t}c'), 'REPLACE')`;

export const modules = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, { program: latestRedis() }, async (redis) => {
    const run = async (...lines: string[]): Promise<void> => {
      for (const line of lines) await ask(redis, ...line.split(' '));
    };
    const cluster = await fixture.cluster(inGroups(3, 1));
    await run('MSET a 1 b 1 {t}c 1 d 1 e 1 f 1 {t}old 1', addTo('v1'), 'ARSET list 0 x');
    using plain = new Move(redis, cluster);
    demandEnd(await plain.try('--follow'), EXIT.ERROR, /2 items .* add --skip-module-data/);
    using move = new Move(redis, cluster, { flags: ['--skip-module-data'] });
    await move.follow();
    assert.match(move.said, /^v1\tvectorset\ttype of a module$/m);
    await run(addTo('v2'), 'RENAME v1 a', 'RENAME f g', 'ARSET list 1 y', 'COPY list e REPLACE');
    await move.step('--compare');
    await move.kill();
    for (const script of [RENAME_ONE, RENAME_ALL]) await ask(redis, 'EVAL', script, '0');
    await move.follow();
    assert.equal(move.snapshots, 1);
    assert.match(await move.step('--compare'), /3 keys; 0 differ; left out 6 keys of modules/);
    demandEnd(await plain.try('--compare'), EXIT.ERROR, /add --skip-module-data/);
    demandEnd(await plain.try('--cut-over'), EXIT.ERROR, /counts 9 keys/);
    await move.cutOver();
  });
