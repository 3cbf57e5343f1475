/** The archive in testdata was written by the first version with backups. Never write it again. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { dump } from '../cli/testing/every-type.ts';
import { Folder } from './places/folder.ts';
import { archiveIn, LoneNode, Transcript } from './testing/backup-stage.ts';
import { planLatest } from './timeline.ts';
import { verifyArchive } from './verify.ts';

const FOLDER = fileURLToPath(new URL('testdata/format-1', import.meta.url));

test('an archive of format 1 is intact, and restores from its oldest snapshot', async () => {
  const [archive, target] = [await archiveIn(new Folder(FOLDER)), await LoneNode.boot()];
  expect(await verifyArchive(archive, new Transcript())).toEqual([]);
  const plan = planLatest({ ...archive, fulls: archive.fulls.slice(0, 1) });
  expect(await target.restore(plan, { trustsClock: true })).toMatchObject({ scripts: 1, users: 2 });
  expect(await dump(target.client)).toEqual(JSON.parse(readFileSync(`${FOLDER}.json`, 'utf8')));
});
