/** What a standby's nodes report, and the way back, on real nodes. test/system/standby has the whole drill. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Source } from '../../backup/source.ts';
import { goBack, promote } from '../../backup/standby/switch-over.ts';
import { LoneNode, Transcript } from '../../backup/testing/backup-stage.ts';
import {
  allOfEtcd,
  etcd,
  numbers,
  putEtcd,
  start,
  TIMEOUT_MS,
} from '../../backup/testing/standby-stage.ts';
import { standbyOf } from '../../operator/standby/own-view.ts';
import { standbyTroubleOf } from '../../operator/standby/view.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { fromCluster } from '../import/cluster.ts';
import type { LiveFlags } from '../import/live.ts';
import { runCaptured } from '../testing/captured.ts';
import { kv } from '../testing/file-commands.ts';
import * as standby from './command.ts';
import { type GoBackFlags, runGoBack } from './go-back.ts';

const LIBRARY = "#!lua name=late\nredis.register_function('one', function() return 1 end)";

const viewOf = ({ members }: LoneNode, laterMs = 0) =>
  standbyOf(members[0]!.daemon.node.state, Date.now() + laterMs);
const page = async (node: LoneNode, path: string): Promise<string> =>
  await (await fetch(node.url(path))).text();

function direction(from: LoneNode, to: LoneNode) {
  const url = `apex://${from.hostPort}`;
  const save = join(to.directory, 'lost.jsonl');
  const ports = {
    to: [to.address()],
    http: [from.address(1, 'httpPort')],
    toHttp: [to.address(1, 'httpPort')],
  };
  const [flags, progress] = [{ ...ports, save, timeout: TIMEOUT_MS }, new Transcript()];
  const step = (own: LiveFlags) => fromCluster(url, { ...flags, ...own }, progress.account);
  return {
    save,
    step,
    async kv(verb: string, ...words: string[]): Promise<string> {
      const sides = ['--to', to.hostPort, '--http', from.httpHostPort];
      const { text } = await runCaptured([standby], ['standby', verb, url, ...sides, ...words]);
      return text;
    },
    goBack: (own: Partial<GoBackFlags> = {}) =>
      runGoBack(url, { ...flags, clientsMoved: true, ...own }, progress.account),
    /** The lines of the file, without the one that only marks it. */
    saved: () =>
      (readFileSync(save, 'utf8').match(/.+/g) ?? [])
        .map((line) => JSON.parse(line))
        .filter(({ lost }) => lost !== 'writes'),
    /** Follows, and calls `open` once it has caught up. */
    async follow(open: () => Promise<unknown>): Promise<void> {
      const running = step({ follow: true });
      await Promise.race([running, progress.untilSaid(/^caught up/)]);
      await Promise.all([open(), running]);
    },
  };
}

test('an idle source, a lost source and a dead importer look different, and none is a backup', async () => {
  const { source, target, sides, follow, ended } = await start(1, 2);
  expect(viewOf(target)).toBeNull();
  await follow();
  await until(() => viewOf(target)!.lagMs !== null);
  const idleSince = Date.now();
  await until(() => Date.now() - viewOf(target)!.lagMs! > idleSince);
  await until(() => viewOf(target)!.isSourceUp);
  expect(viewOf(target)).toMatchObject({
    phase: 'following',
    source: sides.origin.name,
  });
  expect(await page(target, '/metrics')).toContain(`apex_standby{source="${sides.origin.name}"} 1`);
  expect(await page(target, '/health')).not.toContain(sides.origin.name);
  expect(JSON.parse(await page(source, '/api/v1/cluster/fetches')).groups).toEqual([
    { group: 0, snapshotAgeMs: null, logAgeMs: null },
  ]);
  expect(standbyTroubleOf(viewOf(target, 11_000)!)?.code).toBe('IMPORTER_SILENT');
  expect(viewOf(target, 11_000)!.lagMs).toBeGreaterThanOrEqual(11_000);

  await Promise.all([source.client.close(), sides.old.close()]);
  await source.stop();
  await until(() => standbyTroubleOf(viewOf(target)!)?.code === 'SOURCE_SILENT');
  await sides.fence.end(await sides.fence.statuses());
  await ended();
  expect(viewOf(target)).toBeNull();
});

test.each([
  [1, 3],
  [3, 1],
])(
  'going back saves just the writes that a promotion has lost (%i and %i groups)',
  async (from, to) => {
    const { source: east, target: west, follow, miss } = await start(from, to);
    const [forth, back] = [direction(east, west), direction(west, east)];
    await east.run(
      'SET same 1',
      'SET both 1',
      'SET removed 1',
      'SET removed-in-west 1',
      'SET timed 1',
    );
    await east.run(['RPUSH', 'list', ...numbers(600)], 'ACL SETUSER leaver on nopass');
    for (const key of ['same', 'removed']) await putEtcd(east, key);
    await follow();
    await miss(async () => {
      await east.run('SET both east', 'DEL removed', 'RPUSH list last', 'EXPIRE timed 9000');
      await east.run('SETTINGS SET sentinel-names late');
      await east.run('XADD stream 1-1 a b', ['FUNCTION', 'LOAD', LIBRARY], 'INDEX ADD late:');
      await east.lease('{a}lease', '{a}held');
      await putEtcd(east, 'late', 'value');
      await etcd(east, 'kv/deleterange', { key: btoa('removed') });
    });
    await expect(back.goBack()).rejects.toThrow(/has not taken over/);
    await forth.step({ promote: true, force: true });
    await west.run('SET both west', 'SET new 1', 'DEL removed-in-west', 'ACL DELUSER leaver');
    await putEtcd(west, 'new');
    await expect(forth.goBack()).rejects.toThrow(/has not taken over/);

    // The first snapshot breaks off before its first byte.
    const snapshot = vi.spyOn(Source.prototype, 'snapshot');
    snapshot.mockResolvedValueOnce((async function* () {})());
    await back.goBack().finally(() => snapshot.mockRestore());
    const lines = back.saved();
    const last = lines.filter(({ more }) => !more);
    expect(
      last.map((it) => `${it.lost ?? it.type} ${it.key ?? it.prefix ?? it.value}`).sort(),
    ).toEqual([
      'etcd-key late',
      'etcd-removal removed',
      'index late:',
      `library ${LIBRARY}`,
      'list list',
      'removal removed',
      'stream stream',
      'string both',
      'string timed',
    ]);
    expect(lines).toContainEqual({ db: 0, key: 'both', type: 'string', value: 'east' });
    expect(lines.flatMap(({ key, value }) => (key === 'list' ? value : []))).toHaveLength(601);
    await expect(east.run('SET both 2')).rejects.toThrow(/READ_ONLY/);
    expect(viewOf(east)).toMatchObject({ phase: 'copying', lagMs: null });

    await back.follow(async () => {
      // A repeated command must not empty the standby again.
      await back.goBack();
      expect(await back.step({ compare: true })).toBe(0);
      await back.step({ promote: true, force: true });
    });
    expect(`${await east.run('GET both')} ${await east.run('ACL USERS')}`).toBe('west default');
    // The old site gets even those settings that the new site has at their defaults.
    const names = 'SETTINGS GET sentinel-names';
    expect(await east.run(names)).toEqual(await west.run(names));
    expect((await allOfEtcd(east)).kvs!.map(({ key }) => atob(key))).toEqual([
      'new',
      'removed',
      'same',
    ]);
    // Each site has now been promoted once, and the earlier command has become the wrong one.
    await expect(back.goBack()).rejects.toThrow(/has not taken over/);
    await west.run('ACL SETUSER late on nopass');
    await forth.goBack();
    expect(forth.saved().map(({ lost }) => lost)).toEqual(['user', 'user']);
  },
);

test('the saved writes are imported only into an empty database', async () => {
  const { source: east, target: west } = await start(1, 1);
  const back = direction(west, east);
  await east.run('SET job:1 east');
  await back.goBack({ force: true, save: join(west.directory, 'lost.jsonl') });
  await west.run('SET job:1 west');
  expect(await kv(west, 'import lost.jsonl')).toMatchObject({
    exit: 1,
    said: expect.stringMatching(/database 0 has keys, so nothing was written.*--db/),
  });
  expect(await kv(west, 'import lost.jsonl --db 9')).toMatchObject({ exit: 0 });
  expect(await west.client.call(['EXISTS', 'job:1'], { db: 9 })).toBe(1);
  expect(await west.run('GET job:1')).toBe('west');
});

test('the old site keeps its keys until a file has them, and an interrupted run is repeated', async () => {
  const { source: east, target: west, sides } = await start(1, 1);
  const [forth, back] = [direction(east, west), direction(west, east)];
  await east.run('SET own 1');
  const force = true;
  await expect(back.goBack({ force, toHttp: [west.address(1, 'httpPort')] })).rejects.toThrow(
    /--to-http/,
  );
  await expect(back.goBack({ force, save: east.directory })).rejects.toThrow(/a new file/);
  await expect(back.goBack({ force, save: join(back.save, 'below') })).rejects.toThrow(
    /cannot write/,
  );
  expect([viewOf(east)?.phase, await east.run('DBSIZE')]).toEqual(['sealed', 1]);
  await back.goBack({ force });
  expect(back.saved()).toEqual([{ db: 0, key: 'own', type: 'string', value: '1' }]);

  await west.run('SET other 1');
  await back.follow(() => back.step({ cutOver: true }));
  await back.step({ reopen: true, force: true });
  await west.run('SET late 1');
  await putEtcd(west, 'late');
  await goBack({ active: sides.old, old: sides.fence }, async () => {}, new Transcript());
  await expect(forth.step({ follow: true })).rejects.toThrow(/kv standby go-back/);
  writeFileSync(forth.save, '{"db":0,"key":"late","type":"string","value":"older"}\n');
  await expect(forth.goBack()).rejects.toThrow(/lacks 2 keys that only/);
  expect(await west.run('DBSIZE')).toBe(2);
  rmSync(forth.save);
  await forth.goBack();
  expect([forth.saved().length, await west.run('DBSIZE')]).toEqual([2, 0]);
});

test('after a rehearsal, going back leaves the live site alone and advises the other direction', async () => {
  const { source: east, target: west, follow, miss } = await start(1, 1);
  const [forth, back] = [direction(east, west), direction(west, east)];
  await follow();
  const said = [await forth.kv('compare')];
  await miss(async () => {});
  said.push(await forth.kv('promote', '--force'), await forth.kv('follow'));
  expect(said.at(-1)).toContain('has taken over');
  said.push(
    await back.kv('go-back', '--save', back.save, '--to-http', east.httpHostPort, '--force'),
  );
  expect(said.at(-1)).toMatch(/may be in use.*has \d+ connections.*nothing has changed/s);
  expect([await east.run('INCR live'), existsSync(back.save)]).toEqual([1, false]);

  const advised = /`kv (.*)`/.exec(said.at(-1)!)![1]!.replace('FILE', forth.save).split(' ');
  said.push((await runCaptured([standby], [...advised, '--clients-moved'])).text);
  expect([await east.run('INCR live'), viewOf(west)?.phase]).toEqual([2, 'copying']);
  said.push(await forth.kv('follow', '--tls-ca', back.save));
  // Progress appears only on a slow machine.
  const messages = said.join('').match(/^(note|warning|error|compared|group|saved|BAD_).*/gm)!;
  expect(messages.at(-1)).toContain('BAD_CERTIFICATE');
  for (const site of [east, west])
    expect(messages.filter((it) => !it.includes(site.hostPort))).toEqual([]);
});

test('a missing report is an alarm', async () => {
  const node = await LoneNode.boot();
  await node.run('FOLLOW BEGIN 0 one');
  const alarms = [
    standbyTroubleOf(viewOf(node)!) !== null,
    /^apex_standby_importer_up 0/m.test(await page(node, '/metrics')),
    (await page(node, '/health')).includes('IMPORTER_SILENT'),
  ];
  expect(alarms).toEqual([true, true, true]);
});

test('going back saves all keys of a site that has used its revisions a second time', async () => {
  const east = await LoneNode.boot();
  await east.run('SET shared 1');
  const putBack = await east.copy();
  const { target: west, sides, progress, follow, miss } = await start(east, 1);
  await follow();
  await east.run(...numbers(10).map(() => 'INCR visits'));
  await miss(async () => {});
  await promote({ ...sides, isForced: false }, progress.account);
  await putBack();
  await east.run('SET order paid');
  const back = direction(west, east);
  await back.goBack();
  const lines = back.saved().map(({ lost = 'key', key }) => `${lost} ${key}`);
  expect(lines.sort()).toEqual(['absent visits', 'key order', 'key shared']);
});
