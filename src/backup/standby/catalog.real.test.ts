/** What a standby holds beside its keys. */

import { expect, test } from 'vitest';
import { ANONYMOUS } from '../../client/access.ts';
import { HASH_START } from '../../core/access/rules.ts';
import { Overtaken } from '../../transfer/failure.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { LoneNode, Transcript } from '../testing/backup-stage.ts';
import { putEtcd, start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { BACKED_UP_PARTS, verifyArchive } from '../verify.ts';
import { cutOverFrom } from './switch-over.ts';
import { announceUsers, removeOldUsers, removeUsers } from './users.ts';

const [OWN, THEIRS] = ['a', 'b'].map((it) => `#${HASH_START}${it.repeat(22)}$${it.repeat(43)}`);
const add = (...names: string[]) => names.map((name) => `ACL SETUSER ${name} on nopass`);

test('a user that the source has removed cannot log in at the other site', async () => {
  const { source, target, progress, sides, follow, caughtUp, miss, ended } = await start(1, 1);
  await source.run(...add('kept', 'live', 'missed', 'between'));
  await target.run(...add('kept', 'live', 'missed', 'between', 'earlier'));
  await removeOldUsers(sides.old, await CommandSink.begin(sides.fence), progress);
  await source.run('ACL DELUSER between');
  await target.run(...add('own'));
  await follow();
  await source.run('ACL DELUSER live');
  await miss(() => source.run('ACL DELUSER missed'));
  await follow();
  await caughtUp();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  expect(await target.run('ACL USERS')).toEqual(['default', 'kept', 'own']);
  expect(progress.lines.join().match(/(?<=removed the user )\w+/g)).toEqual([
    'earlier',
    'between',
    'live',
    'missed',
  ]);
});

test("a standby's user follows its namesake at once, and one that the source lacks stays", async () => {
  const { source, target, follow, caughtUp, miss } = await start(1, 1);
  const copies = ['live', 'missed'].map((name) => `ACL SETUSER ${name} on ${OWN} ~* +@read`);
  await source.run(...copies, `ACL SETUSER unlike on ${THEIRS}`);
  await target.run(...copies, ...['own', 'unlike'].map((it) => `ACL SETUSER ${it} on ${OWN}`));
  const own = await target.run('ACL GETUSER own');
  await follow();
  await source.run(`ACL SETUSER live resetpass ${THEIRS}`);
  await miss(() => source.run('ACL SETUSER missed off'));
  await follow();
  await caughtUp();
  for (const line of ['ACL GETUSER live', 'ACL GETUSER missed', 'ACL GETUSER unlike'])
    expect(await target.run(line)).toEqual(await source.run(line));
  expect(await target.run('ACL GETUSER own')).toEqual(own);
});

test("a standby takes its source's revocations at once, and keeps its own", async () => {
  const { source, target, follow, caughtUp, miss } = await start(1, 2);
  const all = ['own', 'early', 'live', 'missed'].map((label, at) => [`${at}`.repeat(64), label]);
  const [own, early, live, missed] = all.map((it) => `CERTIFICATE REVOKE ${it.join(' ')}`);
  await target.run(own!);
  await source.run(early!);
  await follow();
  await source.run(live!);
  await caughtUp();
  expect(await target.run('CERTIFICATE REVOKED')).toEqual(all.slice(0, 3));
  await miss(() => source.run(missed!));
  await follow();
  await caughtUp();
  expect(await target.run('CERTIFICATE REVOKED')).toEqual(all);
});

test('an importer removes no user after a promotion', async () => {
  const [node, progress] = [await LoneNode.boot({ groupCount: 2 }), new Transcript()];
  await node.run(...add('early', 'late'));
  const address = node.address();
  const fence = await Fence.open([address], TIMEOUT_MS, ANONYMOUS);
  const sink = await CommandSink.begin(fence);
  await removeUsers(sink, ['early'], progress);
  const reply = await sink.changeCatalog('SETTING', 'cluster-mode', 'on');
  expect(reply).not.toBeNull();
  await node.run(`FOLLOW PROMOTE 0 ${sink.attempt} 9`);
  await expect(removeUsers(sink, ['late'], progress)).rejects.toThrow(Overtaken);
  await fence.close();
  expect(await node.run('ACL USERS')).toEqual(['default', 'late']);
});

test.each([
  ['promotion', `${OWN} ${THEIRS}`, /replace: app \(password\)\n.*keep their password.*: admin/],
  ['cut-over', THEIRS, /replace: admin \(password\), app \(password\)/],
] as const)('a %s names the users that it changes', async (step, passwords, note) => {
  const [node, progress] = [await LoneNode.boot(), new Transcript()];
  await node.run(`ACL SETUSER admin on ${OWN} ~* +@all`, `ACL SETUSER app on ${OWN} ~* +@read`);
  const listed = async () => ((await node.run('ACL LIST')) as string[]).join('\n');
  const theirs = (await listed()).replaceAll(OWN!, THEIRS!).replace(/^user (\S+)/gm, '$1 0');
  const fence = await Fence.open([node.address()], TIMEOUT_MS, ANONYMOUS);
  const sink = await CommandSink.begin(fence);
  sink.write(0, ['FOLLOW', 'USERS', theirs], 0);
  await sink.drain();
  await announceUsers(fence, step, progress);
  await fence.close();
  await node.run(
    step === 'promotion' ? `FOLLOW PROMOTE 0 ${sink.attempt} 9` : `FOLLOW END 0 ${sink.attempt}`,
  );
  expect(progress.lines.join('\n')).toMatch(note);
  expect(await listed()).toContain(`admin on ${passwords} ~`);
  expect(await listed()).toContain(`app on ${THEIRS} ~`);
});

test("a standby's backup has the source's users, and a comparison sees indexes and functions", async () => {
  const { source, target, progress, sides, follow, differences, ended } = await start(1, 3);
  const library = (reply: number) => [
    'FUNCTION',
    'LOAD',
    'REPLACE',
    `#!lua name=lib\nredis.register_function('f', function() return ${reply} end)`,
  ];
  await source.run(...add('shop'), 'INDEX ADD kept:', 'INDEX ADD gone:', library(1));
  await target.run('INDEX ADD own:');
  await follow();
  await source.run('INDEX REMOVE gone:');
  expect(await differences()).toEqual([]);
  const indexes = (await target.run('INDEX LIST')) as Map<string, string>[];
  expect(indexes.map((it) => it.get('prefix')).sort()).toEqual(['kept:', 'own:']);
  const restored = await LoneNode.boot();
  const [plan, held] = [await target.backUp(), new Map<string, number>()];
  expect(await verifyArchive(plan.archive, progress, new Set(), held)).toEqual([]);
  expect(Object.fromEntries(held)).toMatchObject({ users: 2, indexes: 2, functions: 1, keys: 0 });
  await restored.restore(plan);
  expect(await restored.run('ACL USERS')).toEqual(['default', 'shop']);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await ended();
  await target.run('INDEX REMOVE kept:', library(2));
  expect(await differences()).toEqual([
    expect.stringMatching(/kept:.*missing in the cluster\tindexes/),
    'lib\tanother value\tfunctions',
  ]);
});

test('a backup has every part that it claims to carry', async () => {
  const [node, held] = [await LoneNode.boot(), new Map<string, number>()];
  const library = "#!lua name=lib\nredis.register_function('f', function() end)";
  await node.run(...add('shop'), 'SETTINGS SET cluster-name east', 'INDEX ADD a:', 'SET a 1');
  await node.run(['FUNCTION', 'LOAD', library], 'SCRIPT LOAD return', 'FT.CREATE i SCHEMA t TAG');
  await putEtcd(node, 'a');
  await verifyArchive((await node.backUp()).archive, new Transcript(), new Set(), held);
  expect([...held.keys()].filter((part) => held.get(part)! > 0)).toEqual(BACKED_UP_PARTS);
});
