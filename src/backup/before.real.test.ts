/** The undo commands of the audit trail, as a shell reads them, against a real archive. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import * as restore from '../cli/restore.ts';
import { runCaptured } from '../cli/testing/captured.ts';
import { ARCHIVE } from '../client/trail.ts';
import type { Trail } from '../client/trail-types.ts';
import { groupCountFor } from '../core/router/ring.ts';
import { parseRevisions } from './before.ts';
import { locate } from './places/place.ts';
import { LoneNode } from './testing/backup-stage.ts';

async function archived(groups: number) {
  const node = await LoneNode.boot({ groupCount: groupCountFor(groups) });
  const folder = join(node.directory, 'archive');
  const following = await node.follow((await locate(folder, {})).place);
  const api = node.url('/api/v1');
  const trail = async () => ((await (await fetch(`${api}/audit`)).json()) as Trail).entries;
  const undo = async (command: string) => {
    const script = `kv() { printf '%s\\0' "$@"; }; ${command.replace(ARCHIVE, folder)}`;
    const args = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0');
    return await runCaptured([restore], args.slice(0, -1));
  };
  return { node, following, api, trail, undo };
}

test.each([1, 3])(
  'with %i groups, the shown commands undo a delete and a flush',
  async (groups) => {
    const { node, following, api, trail, undo } = await archived(groups);
    const names = Array.from({ length: 30 }, (_, n) => `it's é:${n}`);
    const values = () => Promise.all(names.map((name) => node.run(['GET', name])));
    await node.client.put('elsewhere', 'kept', { db: 5 });
    await node.run('HSET hash field value', ...names.map((name) => ['SET', name, 'old']));
    const post = { method: 'POST', headers: { 'x-apex-kv': '1' } };
    const pattern = encodeURIComponent("it's é:*");
    for (let cursor = '0'; cursor !== null;) {
      const step = await fetch(`${api}/delete-matching?pattern=${pattern}&cursor=${cursor}`, post);
      ({ cursor } = (await step.json()) as { cursor: string });
    }
    expect(await values()).toEqual(names.map(() => null));
    await following.untilStored();
    expect(await undo((await trail())[0]!.undo!)).toMatchObject({ status: 0 });
    expect(await values()).toEqual(names.map(() => 'old'));

    // One pipeline: the flush shares its entry and its time with writes before and after it.
    const writes = names.map((name) => node.run(['SET', name, 'new']));
    await Promise.all([
      ...writes,
      node.run('FLUSHALL'),
      node.run('SET later 1'),
      node.run('DEL later'),
    ]);
    await following.untilStored();
    const [flush] = await trail();
    expect(flush!.revisions).toHaveLength(groups);
    const { status, text } = await undo(flush!.undo!);
    expect([status, text]).toEqual([0, expect.stringContaining('restored 32 keys')]);
    expect(await values()).toEqual(names.map(() => 'new'));
    expect(await node.run('HGET hash field')).toBe('value');
    expect(await node.client.call(['GET', 'elsewhere'], { db: 5 })).toBe('kept');
    const kinds = (await trail()).map(
      ({ kind, change }) => `${kind} ${change.split(' ', 2).join(' ')}`,
    );
    expect(kinds.slice(0, 3)).toEqual([
      'restore RESTORE *',
      'flush FLUSHALL',
      `restore RESTORE "it's`,
    ]);
    expect(kinds.slice(4).sort()).toEqual(['backup READ LOG', 'backup READ SNAPSHOT']);
  },
);

test('an undo puts a held pop back, also if the flush shares its entry with earlier writes', async () => {
  const { node, following, trail, undo } = await archived(1);
  await node.run('RPUSH jobs 1 2');
  await node.connect().call('BLPOP', 'jobs', '1');
  await Promise.all([node.run('SET early 1'), node.run('FLUSHALL'), node.run('SET later 1')]);
  await following.untilStored();
  await node.run('DEL later');
  expect(await undo((await trail())[0]!.undo!)).toMatchObject({ status: 0 });
  expect(await node.run('LRANGE jobs 0 -1')).toEqual(['1', '2']);
  expect(await node.run('MGET early later')).toEqual(['1', null]);
});

test('an undo stops at queues that have new jobs, and its advice keeps all jobs', async () => {
  const { node, following, trail, undo } = await archived(2);
  const others = Array.from({ length: 20 }, (_, n) => `SET other:${n} 1`);
  await node.run(...others, 'RPUSH jobs old', 'FLUSHALL', 'RPUSH jobs new');
  await node.client.put('taken', '1', { db: 15 });
  await following.untilStored();
  const command = (await trail())[0]!.undo!;
  expect((await undo(`${command} --overwrite --dry-run`)).text).toContain('deletes the new jobs');
  for (const flags of ['', ' --overwrite', ' --stop-at-queues']) {
    expect((await undo(command + flags)).text).toContain('RESTORE_QUEUES_IN_USE');
  }
  expect(await node.run('DBSIZE')).toBe(1);
  expect(await undo(`${command} --db 0 --to-db 14`)).toMatchObject({ status: 0 });
  expect((await undo(`${command} --allow-job-loss`)).text).toMatch(
    /such as jobs\. The old jobs .* --db 0 --to-db 13\..*restored 20 keys.*RESTORE_CONFLICT/s,
  );
  const jobsIn = (db: number) => node.client.call(['LRANGE', 'jobs', 0, -1], { db });
  expect([await jobsIn(14), await jobsIn(0)]).toEqual([['old'], ['new']]);
  expect(await undo(`${command} --overwrite --allow-job-loss`)).toMatchObject({ status: 0 });
  expect(await jobsIn(0)).toEqual(['old']);
});

test('an archive that ends before the flush restores nothing, and says so', async () => {
  const { node, following, trail, undo } = await archived(1);
  await node.run('SET a old');
  await following.stop();
  await node.run('SET a new', 'FLUSHALL');
  const { status, text } = await undo((await trail())[0]!.undo!);
  expect(status).not.toBe(0);
  expect(text).toMatch(/BACKUP_NOT_FOUND the archive has group 0 only up to revision/);
  expect(await node.run('GET a')).toBeNull();
});

test('the record of a restore says where the keys go, and a note offers no undo', async () => {
  const { node, following, trail, undo } = await archived(1);
  await node.run('SET a:1 old', 'FLUSHALL');
  await following.untilStored();
  const command = (await trail())[0]!.undo!.replace("--match '*'", '--prefix a: --db 0');
  await undo(`${command} --to-prefix b: --to-db 2 --overwrite`);
  await node.run(['AUDIT', 'NOTE', 'flush', ...Array(33).fill('x')]);
  const [note, restored] = await trail();
  expect(restored!.change).toMatch(
    /^RESTORE a:\* FROM .* --db 0 --to-prefix b: --to-db 2 --overwrite$/,
  );
  expect(note).toMatchObject({ change: `${'x '.repeat(32)}...`, undo: null });
});

test('a whole restore has its records', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await source.run('SET a 1');
  await target.restore(await source.backUp());
  const records = (await target.run('AUDIT READ 0 9 restore')) as string[];
  expect(records.slice(1).map((it) => JSON.parse(it).at(-1)[1])).toEqual(['END', 'BEGIN']);
});

test.each(['', '0', '1:', '1:2,1:3', '2,3', '-1', '1:2:3'])('%j names no revisions', (text) => {
  expect(parseRevisions(text)).toBeNull();
});
