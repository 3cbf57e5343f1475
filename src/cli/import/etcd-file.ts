/** `kv import FILE` with etcd's snapshot file (docs/migrate/files.md). */

import { readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { EXIT } from '../../base/exit.ts';
import { ETCD_KEYS } from '../../core/features/etcd/holding.ts';
import { etcdRevisionAfterFile } from '../../core/revisions.ts';
import { countText } from '../../terminal/progress.ts';
import { loadEtcdState } from '../../transfer/etcd/load.ts';
import { START_BYTES, startsAsBolt } from '../../transfer/etcd-file/bolt.ts';
import { type EtcdSnapshot, readEtcdSnapshot } from '../../transfer/etcd-file/snapshot.ts';
import { usage } from '../../transfer/failure.ts';
import { Content } from '../../transfer/files/content.ts';
import { copyOf, refusing } from '../../transfer/files/input-file.ts';
import { closedIn } from '../../transfer/safety/exposure.ts';
import type { FileJob } from './aof.ts';
import { openTarget } from './etcd.ts';
import { guardOf, type ImportFlags } from './live.ts';

/** Call it when the source is not etcd's snapshot file. */
export function refuseSnapshotFlags({ skipHashCheck, keepRevision }: ImportFlags): void {
  const flag = skipHashCheck ? '--skip-hash-check' : keepRevision && '--keep-revision';
  if (flag) throw usage(`${flag} is only for etcd's snapshot file.`);
}

export const isEtcdFile = async (handle: FileHandle): Promise<boolean> =>
  startsAsBolt(await (await Content.of(handle)).start(START_BYTES));

export async function fromEtcdFile(
  path: string,
  handle: FileHandle,
  job: FileJob,
): Promise<number> {
  const { flags, access, account } = job;
  if (flags.db !== undefined || flags.match !== '*' || flags.encoding || flags.skipCutTail) {
    throw usage(
      "etcd's snapshot is imported whole: without --db, --match, --encoding and --skip-cut-tail.",
    );
  }
  const plain = await unpacked(handle).catch(refusing(path, 'byte'));
  try {
    const snapshot = await snapshotIn(plain, job).catch(refusing(path, 'byte'));
    const { keyCount, leases, revision, userCount } = snapshot;
    if (snapshot.hasTornMeta) {
      const text = `one of the file's two meta pages is damaged. As in etcd the other one counts, so writes after revision ${revision} may be missing`;
      const isAccepted = flags.skipHashCheck === true;
      account.miss({ part: ETCD_KEYS, text, count: null, isAccepted });
    }
    if (!flags.dryRun) {
      const fence = await openTarget(flags, access);
      const guard = guardOf(flags, access, account.progress);
      try {
        const source = { name: `the etcd that saved ${path}`, exposure: closedIn('etcd') };
        if (snapshot.needsLogin) await guard.admit(source);
        const next = flags.keepRevision ? revision : etcdRevisionAfterFile(Date.now(), revision);
        await loadEtcdState(fence, { ...snapshot, revision: next }, account);
        if (next > revision)
          account.progress.say(
            `note: the cluster goes on from revision ${next}, so watchers list again`,
          );
      } finally {
        guard.close();
        await fence.close();
      }
    }
    if (userCount > 0) {
      account.progress.say(
        `note: users and roles are not imported, and the file has ${countText(userCount, 'user')}. Add them with etcdctl`,
      );
    }
    const counts = `${countText(keyCount, 'key')} and ${countText(leases.length, 'lease')}`;
    account.progress.say(
      `${flags.dryRun ? 'checked' : 'imported'} ${counts} of etcd, at revision ${revision}`,
    );
    return EXIT.OK;
  } finally {
    if (plain !== handle) await plain.close();
  }
}

/** A tree is not read in order, so a gzipped file needs a plain copy. */
async function unpacked(handle: FileHandle): Promise<FileHandle> {
  const content = await Content.of(handle);
  return content.isGzipped ? await copyOf(content.chunks({ position: 0 })) : handle;
}

async function snapshotIn(handle: FileHandle, { flags, account }: FileJob): Promise<EtcdSnapshot> {
  const { size } = await handle.stat();
  const read = (at: number, length: number): Uint8Array => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(handle.fd, bytes, 0, length, at));
  };
  if (flags.skipHashCheck) {
    account.progress.say(
      "note: without the hash, a changed value is not noticed. If etcd has crashed, its file also lacks the last writes, which are only in etcd's log",
    );
  }
  return readEtcdSnapshot(
    { size, read },
    { checksHash: !flags.skipHashCheck, progress: account.progress },
  );
}
