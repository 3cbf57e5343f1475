/**
 * Writes testdata/COMMIT-contents.json: what the latest release itself finds in its data. Run it once,
 * after adding the release to released.ts: node test/system/integration/record-contents.ts
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from '../harness/cluster.ts';
import { type Contents, contentsOf } from './contents.ts';
import { RELEASES, releasedFile, unpackRelease, unpackReleasedData } from './released.ts';

const release = RELEASES.at(-1)!;

async function read(name: string): Promise<Contents> {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-contents-'));
  const program = await unpackRelease(release, folder);
  await unpackReleasedData(release, folder, name);
  const cluster = await Cluster.boot({ name: 'contents', folder }, false, [
    program,
    program,
    program,
  ]);
  try {
    return await contentsOf(cluster.address(1), cluster.name, release.featureLevel);
  } finally {
    await cluster.close();
    rmSync(folder, { recursive: true });
  }
}

const contents = { data: await read('data'), groups: await read('groups') };
writeFileSync(releasedFile(release, 'contents.json'), `${JSON.stringify(contents, null, 2)}\n`);
