/** Files in Glacier, with the real commands. */
import { execFile } from 'node:child_process';
import { expect, test } from 'vitest';
import { until } from '../runtime/testing/cluster.ts';
import { MAIN } from '../runtime/testing/main-file.ts';
import { stageOfTest } from '../runtime/testing/stage.ts';
import { archiveIn, LoneNode, Transcript } from './testing/backup-stage.ts';
import { S3Mock } from './testing/s3-mock.ts';
import { planAt, planLatest } from './timeline.ts';
import { verifyArchive } from './verify.ts';

const stage = stageOfTest();

const kv = (...words: string[]) =>
  new Promise<{ status: unknown; said: string }>((resolve) => {
    execFile(process.execPath, [MAIN, ...words], { env: process.env }, (error, stdout, stderr) =>
      resolve({ status: error?.code ?? 0, said: stdout + stderr }),
    );
  });

test('list, verify and restore name an old backup in Glacier, and pass over it', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const [node, target, place] = [await LoneNode.boot(), await LoneNode.boot(), await s3.place()];
  const old = await node.backUp(place, 'old.apexkv');
  await node.run('SET key new');
  await node.backUp(place, 'new.apexkv');
  s3.objects.get('old.apexkv')!.storedAt = Date.UTC(2020, 0);
  s3.cold.add('old.apexkv');
  const nodes = target.hostPort;
  const ok = (pattern: RegExp) => ({ status: 0, said: expect.stringMatching(pattern) });
  expect(await kv('backup', 'list', 's3://backups')).toEqual(
    ok(/\tcold\t2020-01-01T.*\told.apexkv\n.*\tfull\t/),
  );
  expect(await kv('backup', 'verify', 's3://backups')).toEqual({
    status: 1,
    said: expect.stringContaining('cold files (1)'),
  });
  expect(await kv('backup', 'verify', 's3://backups', '--allow-missing', 'cold-files')).toEqual(
    ok(/^cold: s3:..backups.old.apexkv\nok: .* 1 snapshot .*\n.*holds: .*, keys 1\n/),
  );
  expect(await kv('restore', 's3://backups', '--nodes', nodes)).toEqual(
    ok(/passing over s3:..backups.old.apexkv/),
  );
  expect(await target.run('GET key')).toBe('new');
  expect(await kv('backup', 'verify', 's3://backups/old.apexkv')).toMatchObject({ status: 4 });
  s3.cold.add('new.apexkv').delete('old.apexkv');
  s3.objects.get('new.apexkv')!.storedAt = old.time + 1;
  const { said } = await kv('restore', 's3://backups', '--nodes', nodes);
  expect(said).toMatch(
    /^BACKUP_COLD the latest state .*new.apexkv.*"It is in Glacier."; --at takes/,
  );
});

test('an archive in Glacier is no fault, cannot be restored, and is pruned', async () => {
  const s3 = await S3Mock.open(stage.directory);
  const [node, place] = [await LoneNode.boot(), await s3.place()];
  const first = await node.follow(place);
  await node.run('INCR count');
  await first.untilStored();
  await first.stop();
  const { time } = planLatest(await archiveIn(place));
  const old = [...s3.objects.keys()].filter((name) => /-(base|log)-/.test(name));
  for (const name of old) s3.cold.add(name);
  const [archive, cold] = [await archiveIn(place), new Set<string>()];
  expect(await verifyArchive(archive, new Transcript(), cold)).toEqual([]);
  expect(cold).toEqual(s3.cold);
  expect(() => planAt(archive, time, null)).toThrow(/^BACKUP_COLD .*-base-/);
  const second = await node.follow(place, { snapshotEveryMs: 50, keepMs: 100 });
  await until(async () => {
    await node.run('INCR count');
    return !old.some((name) => s3.objects.has(name));
  });
  await second.stop();
  expect(await verifyArchive(await archiveIn(place), new Transcript())).toEqual([]);
});
