/** `kv import` with an append-only file, or with a folder of them. */

import { type FileHandle, open } from 'node:fs/promises';
import { EXIT } from '../../base/exit.ts';
import type { Access } from '../../client/access.ts';
import type { Account } from '../../transfer/account.ts';
import { AofFile } from '../../transfer/aof/aof-file.ts';
import { AofImport } from '../../transfer/aof/from-aof.ts';
import { readManifest } from '../../transfer/aof/manifest.ts';
import { usage } from '../../transfer/failure.ts';
import { refusing } from '../../transfer/files/input-file.ts';
import { Fence } from '../../transfer/follow/fence.ts';
import type { ImportFlags } from './live.ts';

export interface FileJob {
  readonly flags: ImportFlags;
  readonly access: Access;
  readonly account: Account;
}

interface Opened {
  readonly path: string;
  readonly handle: FileHandle;
}

/** The import opens all files at once, because a running server may rewrite and delete them. */
export async function fromManifest(manifest: string, job: FileJob): Promise<number> {
  const opened: Opened[] = [];
  try {
    for (const path of await readManifest(manifest).catch(refusing(manifest, 'line'))) {
      opened.push({ path, handle: await open(path).catch(refusing(path, 'byte')) });
    }
    return await fromAof(opened, job);
  } finally {
    for (const { handle } of opened) await handle.close();
  }
}

export async function fromAof(opened: readonly Opened[], job: FileJob): Promise<number> {
  const { flags, access, account } = job;
  if (flags.db !== undefined || flags.match !== '*' || flags.encoding !== undefined) {
    throw usage('an append-only file is replayed whole: without --db, --match and --encoding.');
  }
  const files: AofFile[] = [];
  for (const { path, handle } of opened) {
    files.push(await AofFile.of(path, handle, account).catch(refusing(path, 'byte')));
  }
  const copy = new AofImport(files, account);
  const fence = flags.dryRun ? null : await Fence.openFor('redis', flags.to, flags.timeout, access);
  try {
    await copy.check(flags.skipCutTail === true);
    if (fence !== null) await copy.write(fence);
  } finally {
    await fence?.close();
  }
  const summary = `${fence === null ? 'checked' : 'replayed'} ${copy.summary}`;
  account.progress.say(copy.hasSkipped ? `${summary}; skipped a cut tail` : summary);
  return EXIT.OK;
}
