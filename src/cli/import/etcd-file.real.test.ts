import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { ask } from '../../backup/testing/etcd-keys.ts';
import { EPOCH_MS, etcdRevisionAfterFile } from '../../core/revisions.ts';
import { kv } from '../testing/file-commands.ts';

const FILE = new URL('../../transfer/etcd-file/testdata/etcd-3.7.db.gz', import.meta.url);
const FILE_REVISION = 67;
const key = btoa('counter');

async function imported(flags = '') {
  const node = await LoneNode.boot();
  copyFileSync(FILE, join(node.directory, 'etcd.db.gz'));
  expect(await kv(node, `import etcd.db.gz${flags}`)).toMatchObject({ exit: 0 });
  return node;
}

test('keys keep their revisions, and every revision that the source gave out later is compacted', async () => {
  const node = await imported();
  expect(await ask(node, 'kv/range', { key })).toMatchObject({
    kvs: [{ create_revision: '3', mod_revision: '62' }],
  });
  const later = await ask(node, 'kv/range', { key, revision: 1e9 });
  expect(JSON.stringify(later)).toContain('has been compacted');
});

test("--keep-revision goes on from the file's revision", async () => {
  const node = await imported(' --keep-revision');
  expect(await ask(node, 'kv/range', { key })).toMatchObject({
    header: { revision: `${FILE_REVISION}` },
  });
});

test('the revision of a file that is ahead of the clock is raised too', () => {
  expect(etcdRevisionAfterFile(EPOCH_MS + 1000, FILE_REVISION)).toBe(64_000);
  expect(etcdRevisionAfterFile(EPOCH_MS + 1000, 100_000)).toBe(164_000);
});
