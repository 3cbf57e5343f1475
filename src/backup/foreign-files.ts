/** Recognises the files of other tools, so that an intact one is not called a damaged backup. */
import { constants, gunzipSync } from 'node:zlib';
import { attempt } from '../base/attempt.ts';
import { shellWord } from '../terminal/quoting.ts';
import { START_BYTES, startsAsBolt } from '../transfer/etcd-file/bolt.ts';
import { BackupError, expecting } from './failure.ts';
import type { Place } from './places/place.ts';

/** Only this many files are read: those whose names sort last, which are usually the newest. */
const FILES_MAX = 8;
/** So many gzipped bytes unpack to at most 4 MiB. */
const GZIPPED_BYTES = 4096;

const KINDS: readonly (readonly [start: RegExp, kind: string])[] = [
  [/^(REDIS\d{4}|VALKEY\d{3})/, 'an RDB file'],
  [/^(#.*\r\n)*\*\d+\r\n\$/, "Redis' append-only file"],
  [/^(\ufeff)?\{"(key|db)\w*":/, 'an export in JSON lines'],
];

function kindOf(stored: Buffer): string | null {
  const unpack = () =>
    gunzipSync(stored.subarray(0, GZIPPED_BYTES), { finishFlush: constants.Z_SYNC_FLUSH });
  const start = attempt(unpack) ?? stored;
  if (startsAsBolt(start)) return 'a snapshot of etcd';
  const text = start.toString('utf8', 0, 256);
  return KINDS.find(([pattern]) => pattern.test(text))?.[1] ?? null;
}

/** Throws NOT_A_BACKUP if one of these files is for `kv import`. */
export async function refuseForeignFiles(
  place: Place,
  files: readonly { readonly name: string }[],
): Promise<void> {
  const names = files.map(({ name }) => name);
  for (const name of names.sort().reverse().slice(0, FILES_MAX)) {
    const start = await place
      .read(name, 0, START_BYTES)
      .catch(expecting('BACKUP_COLD', 'PLACE_FAILED', 'BAD_PLACE'));
    const kind = start === null || start instanceof BackupError ? null : kindOf(start);
    if (kind === null) continue;
    const path = place.pathOf(name);
    const isRemote = path.startsWith('s3://');
    const command = `kv import ${shellWord(isRemote ? name : path)} --to HOST:PORT`;
    const advice = `${isRemote ? 'Download it, and run' : 'Run'} \`${command}\``;
    throw new BackupError('NOT_A_BACKUP', `${path} is ${kind}. ${advice}`);
  }
}
