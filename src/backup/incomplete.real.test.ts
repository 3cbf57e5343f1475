/** A file that holds less than what was acknowledged says so, and needs a flag. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { EXIT } from '../base/exit.ts';
import * as backup from '../cli/backup.ts';
import * as exporting from '../cli/export.ts';
import * as recover from '../cli/recover.ts';
import * as restore from '../cli/restore.ts';
import { runCaptured } from '../cli/testing/captured.ts';
import { FOLLOW_RECORD } from '../core/features/follow/phases.ts';
import { groupCountFor } from '../core/router/ring.ts';
import { until } from '../runtime/testing/cluster.ts';
import { CatalogScan } from './catalog-scan.ts';
import { manifestFile } from './file.ts';
import { writeFull } from './full.ts';
import { headName } from './manifest.ts';
import { Folder } from './places/folder.ts';
import { replicaAt } from './replica.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from './testing/backup-stage.ts';
import { KEYS, S3Mock, refusal as s3Refusal } from './testing/s3-mock.ts';
import { start } from './testing/standby-stage.ts';
import { planLatest } from './timeline.ts';

const FLAG = '--allow-incomplete';

const kv = (...args: string[]) => runCaptured([backup, exporting, recover, restore], args);
const at = (node: LoneNode): string[] => ['--nodes', node.hostPort, '--http', node.httpHostPort];
const create = (node: LoneNode, ...words: string[]) =>
  kv('backup', 'create', ...words, ...at(node).slice(2));
const saying = (status: number, text: RegExp) => ({ status, text: expect.stringMatching(text) });
const refusal = (cause: RegExp) => saying(EXIT.PRECONDITION_FAILED, cause);

/** An importer has closed it, and has sent one key of its first copy. */
async function halfFilled(): Promise<LoneNode> {
  const node = await LoneNode.boot();
  await node.run('FOLLOW BEGIN 0 one');
  await node.client.callAll([
    ['FOLLOW', 'APPLY', 0, 'one', 0, 1, ''],
    ['SET', 'first', 1],
  ]);
  return node;
}

test('a backup of a cluster that is being filled needs the flag, says so, and needs it again to restore', async () => {
  const [node, target] = [await halfFilled(), await LoneNode.boot()];
  const file = join(node.directory, 'half.apexkv');
  expect(await create(node, file)).toEqual(refusal(/being filled.*--allow-incomplete/));
  expect(existsSync(file)).toBe(false);
  expect(await create(node, file, FLAG)).toEqual(saying(0, /1 key .*; incomplete, because/));
  expect(await kv('backup', 'list', file)).toEqual(saying(0, /\tincomplete\t/));
  expect(await kv('backup', 'verify', file)).toEqual(
    saying(EXIT.VIOLATION_FOUND, /fault: .* is incomplete, because the cluster was being filled/),
  );
  for (const part of [[], ['--prefix', 'first']]) {
    expect(await kv('restore', file, ...at(target), ...part)).toEqual(refusal(/is incomplete/));
  }
  expect(await kv('restore', file, ...at(target), FLAG)).toEqual(saying(0, /restored 1 key/));
  const lines = join(node.directory, 'half.jsonl');
  expect(await kv('export', lines, ...at(node).slice(0, 2), FLAG)).toEqual(
    saying(0, /the export is incomplete.*exported 1 key/s),
  );
});

test("the copied bytes decide, also in small pieces and without the node's verdict", async () => {
  const node = await halfFilled();
  const file = join(node.directory, 'half.apexkv');
  await create(node, file, FLAG);
  const place = new MemoryPlace();
  place.files.set('half.apexkv', readFileSync(file));
  const plan = planLatest(await archiveIn(place));
  const replica = await replicaAt(plan.archive, plan.groups[0]!, new Transcript());
  const bytes = Buffer.concat([...replica.snapshot()]);
  const headBytes = 32 + bytes.readUInt32LE(16);
  const rest = [...bytes.subarray(headBytes)].map((byte) => Uint8Array.of(byte));
  const pieces = [bytes.subarray(0, headBytes), ...rest];
  const scan = new CatalogScan();
  for await (const _ of scan.watch(pieces, 0));
  expect(`${Buffer.from(scan.read(FOLLOW_RECORD))}`).toBe('following one 1 ');
  const job = { place, name: 'new', cluster: 'a', origin: 'create', groups: 1 } as const;
  await expect(writeFull(job, async () => ({ pieces, time: 0 }))).rejects.toThrow(/being filled/);
  expect(place.files.has('new')).toBe(false);
});

test('--force keeps a backup that shows that the cluster has lost its keys', async () => {
  const [node, other] = [await LoneNode.boot(), await LoneNode.boot()];
  const [file, copy] = [join(node.directory, 'latest.apexkv'), join(node.directory, 'copy')];
  await node.run('MSET a 1 b 2 c 3');
  cpSync(node.path, copy, { recursive: true });
  await node.run('SET d 4', 'SET e 5');
  await create(node, file);
  const good = readFileSync(file);
  await other.run('SET session 1');
  expect(await create(other, file, '--force')).toEqual(refusal(/other cluster has only 1/));
  await node.run('FLUSHALL');
  expect(await create(node, file, '--force')).toEqual(refusal(/is empty, and .* has 5 keys/));
  await node.stop();
  rmSync(node.path, { recursive: true });
  cpSync(copy, node.path, { recursive: true });
  await node.start();
  expect(await create(node, file, '--force')).toEqual(refusal(/was set back/));
  expect(readFileSync(file).equals(good)).toBe(true);
  expect(await create(node, file, '--force', FLAG)).toEqual(saying(0, /: 3 keys as of [^;]*$/));
  expect(await create(node, file, '--force')).toMatchObject({ status: 0 });
});

test('a recovery that has seen a loss needs the flag, and its file says so', async () => {
  const [node, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await node.run('SET early 1', 'SET late needle', 'SET last 1', 'SET end 1');
  await node.stop();
  for (const name of readdirSync(node.path)) {
    const bytes = readFileSync(join(node.path, name));
    if (bytes.includes('needle')) bytes[bytes.indexOf('needle')]! ^= 1;
    writeFileSync(join(node.path, name), bytes);
  }
  const file = join(node.directory, 'recovered.apexkv');
  expect(await kv('recover', node.path)).toEqual(saying(0, /the result is incomplete/));
  expect(await kv('recover', node.path, '--to', file)).toEqual(refusal(/is damaged.*--allow-inc/));
  expect(await kv('recover', node.path, '--to', file, FLAG)).toEqual(saying(0, /; incomplete/));
  expect(await kv('restore', file, ...at(target))).toEqual(refusal(/is incomplete.*is damaged/));
  expect(await kv('restore', file, ...at(target), FLAG)).toEqual(saying(0, /restored 1 key/));
});

test("a standby's backup says how current it is", async () => {
  const { source, target, follow, caughtUp, miss } = await start(1, 1);
  await source.run('SET a 1');
  await follow();
  await caughtUp();
  await miss(async () => {});
  expect(await create(target, join(target.directory, 'standby.apexkv'))).toEqual(
    saying(0, /1 key .*; the cluster was following a source, whose .* may be missing/),
  );
});

test('an archive and a standby keep the last complete state of a source that is emptied, and go on later', async () => {
  const { source, target, progress, follow, caughtUp, miss } = await start(1, 1);
  const place = new MemoryPlace();
  await source.run('SET old 1');
  await follow();
  await caughtUp();
  const archiver = await source.follow(place, { snapshotEveryMs: 100, keepMs: 100 });
  const apply = (from: number, position: string, ...words: string[]) =>
    source.client.callAll([['FOLLOW', 'APPLY', 0, 'rejoin_1', from, from + 1, position], words]);
  await source.run('FOLLOW SEAL 0 seal', 'FOLLOW REJOIN 0 rejoin_1 seal');
  await apply(0, '', 'FLUSHALL');
  await archiver.progress.untilSaid(/^SOURCE_INCOMPLETE the cluster is emptied/);
  await progress.untilSaid(/SOURCE_INCOMPLETE the cluster is emptied/);
  expect(await target.run('GET old')).not.toBe(null);
  await until(() => archiver.follower.ageMs > 300);
  expect(archiver.follower.writer.base!.manifest.groups).toMatchObject([{ keys: 1 }]);
  const spare = await LoneNode.boot();
  await expect(spare.restore(planLatest(await archiveIn(place)))).rejects.toThrow(/was emptied/);

  await apply(1, '', 'SET', 'new', '1');
  await source.run('FOLLOW END 0 rejoin_1');
  await archiver.untilStored();
  await archiver.stop();
  await miss(async () => {});
  await spare.restore(planLatest(await archiveIn(place)));
  for (const node of [target, spare]) {
    expect([await node.run('EXISTS old'), await node.run('EXISTS new')]).toEqual([0, 1]);
  }
});

test('--force keeps a backup of lost writes, also after the cluster has written more than those', async () => {
  const node = await LoneNode.boot();
  const file = join(node.directory, 'latest.apexkv');
  await node.run('SET a 1');
  const putBack = await node.copy();
  await node.run('SET lost 1', 'SET lost 2', 'SET lost 3');
  await create(node, file);
  await putBack();
  const recovery = ['recover', node.path, '--to', file, '--force'];
  expect(await kv(...recovery)).toEqual(refusal(/has later entries than these directories/));
  await node.start();
  await node.run(...Array.from({ length: 20 }, (_, key) => `SET ${key} 1`));
  expect(await create(node, file, '--force')).toEqual(refusal(/was set back/));
});

test('a key that may only list and put stores a backup, and is told what --force cannot check', async () => {
  const node = await LoneNode.boot();
  const s3 = await S3Mock.open(node.directory);
  Object.assign(process.env, KEYS);
  s3.intercept = (request) =>
    /^(GET \w|DELETE)/.test(request) ? s3Refusal(403, 'AccessDenied', 'No.') : null;
  const run = () => create(node, 's3://backups/latest.apexkv', '--force');
  expect(await run()).toEqual(saying(0, /^s3:\S+ 0 keys/));
  expect(await run()).toEqual(saying(4, /the cluster is empty, and \S+ may have keys/));
  await node.run('SET key value');
  expect(await run()).toEqual(saying(0, /warning: the old file cannot be compared/));
});

test('a backup counts as stored only once the store lists it', async () => {
  const node = await LoneNode.boot();
  const s3 = await S3Mock.open(node.directory);
  Object.assign(process.env, KEYS);
  const empty = '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>';
  let lateListings = 2;
  s3.intercept = (request) =>
    request.startsWith('GET ?') && s3.objects.size > 0 && lateListings-- > 0 ? [200, empty] : null;
  expect(await create(node, 's3://backups/late.apexkv')).toEqual(saying(0, /0 keys/));
  expect(lateListings).toBe(-1);
  lateListings = Number.POSITIVE_INFINITY;
  expect((await create(node, 's3://backups/never.apexkv')).text).toMatch(
    /^PLACE_FAILED .*never.apexkv, but does not list it/,
  );
});

test('a backup of a site that a cut-over has left says so', async () => {
  const node = await LoneNode.boot();
  await node.run('SET a 1', 'FOLLOW SEAL 0 seal', 'FOLLOW CLAIM 0 seal');
  expect(await create(node, join(node.directory, 'old.apexkv'))).toEqual(
    saying(0, /the writes of its successor are missing/),
  );
});

test("an archive protects the Redis keys while a move fills etcd's", async () => {
  const node = await LoneNode.boot({ groupCount: groupCountFor(3) });
  const [spare, path] = [await LoneNode.boot(), join(node.directory, 'archive')];
  await node.run('SET live:1 1');
  await node.client.callAll([['FOLLOW', 'MOVEIN', 0, 'one', 'none', '', 'ETCD']]);
  expect(await create(node, path)).toEqual(refusal(/the Redis keys are complete/));
  const archiver = await node.follow(new Folder(path));
  await archiver.progress.untilSaid(/the Redis keys are complete.*The archive goes on/);
  await node.run('SET live:2 1');
  await archiver.untilStored();
  const restore = (...flags: string[]) => kv('restore', path, ...at(spare), ...flags);
  expect(await restore('--dry-run')).toEqual(refusal(/--allow-incomplete/));
  expect(await restore('--dry-run', FLAG)).toEqual(saying(0, /2 keys/));
  expect(await restore('--dry-run', '--db=0', '--prefix=live:')).toEqual(saying(0, /2 keys/));

  await node.run('FOLLOW END 0 one');
  await until(() => archiver.follower.writer.base!.manifest.incomplete === undefined);
  await archiver.stop();
  expect(await restore()).toEqual(saying(0, /restored 2 keys/));
});

test('the latest state of an archive whose cluster has gone back needs a flag', async () => {
  const [node, target] = [await LoneNode.boot(), await LoneNode.boot()];
  const path = join(node.directory, 'archive');
  const place = new Folder(path);
  await node.run('SET a 1');
  await (await node.follow(place)).stop();
  const head = (await archiveIn(place)).head!;
  await place.write(headName(head.cluster), manifestFile({ ...head, hasDiverged: true }));
  const words = ['restore', path, ...at(target)];
  expect(await kv(...words)).toEqual(saying(1, /went back.*Nothing was written.*latest-writes/s));
  expect(await kv(...words, '--allow-missing=latest-writes')).toEqual(saying(0, /restored 1 key/));
});
