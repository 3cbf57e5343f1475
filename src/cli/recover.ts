/** `kv recover`: makes a backup from the data directories of a cluster that cannot start. */
import { realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { directoriesIn } from '../backup/directory.ts';
import { demandRecipients } from '../backup/encryption/plain-guard.ts';
import { withWatchdog } from '../backup/entries/watchdog.ts';
import { BackupError, runAction } from '../backup/failure.ts';
import { demandSuccessor } from '../backup/incomplete.ts';
import { type FullManifest, fullName } from '../backup/manifest.ts';
import { locate, type PlaceFlags } from '../backup/places/place.ts';
import { recover } from '../backup/survivors.ts';
import { attempt } from '../base/attempt.ts';
import { escapeControls } from '../terminal/quoting.ts';
import type { Moment } from '../terminal/time.ts';
import type { Account } from '../transfer/account.ts';
import { demandWhole } from '../transfer/failure.ts';
import { type EntryFlags, omissionsOf, withEntryFlags } from './backup/entry-flags.ts';
import {
  encryptToOption,
  freeName,
  incompleteOption,
  moment,
  msOf,
  PLACE,
  plainOption,
  removeOutline,
  replacedIn,
  withPlaceFlags,
  writtenText,
} from './backup/flags.ts';
import { type MissingFlags, missingOption } from './options/missing-flag.ts';

interface Flags extends PlaceFlags, EntryFlags, MissingFlags {
  readonly at?: Moment;
  readonly to?: string;
  readonly force?: true;
  readonly allowIncomplete?: true;
  readonly allowPlain?: true;
}

export function register(program: Command): void {
  const command = program
    .command('recover')
    .argument(
      '<directories...>',
      "each node's data directory, or its --wal-dir; they are only read",
    )
    .option(
      '--to <place>',
      `where to write the backup: ${PLACE}; without it, only report which writes may be missing`,
    )
    .addOption(encryptToOption())
    .addOption(plainOption())
    .option('--force', 'replace the backup file if it exists')
    .addOption(incompleteOption('write the backup although it is known to lack keys or writes'))
    .addOption(missingOption())
    .option(
      '--at <time>',
      'leave out the writes after this time, such as "2026-03-01 14:03:05"',
      moment,
    );
  withPlaceFlags(withEntryFlags(command)).action((paths: string[], flags: Flags) =>
    runAction((account) => withWatchdog(() => run(paths, flags, account))),
  );
}

async function run(paths: string[], flags: Flags, account: Account): Promise<void> {
  // A run that only reports makes no copy, so it has no gap.
  account.allow(flags.to === undefined ? ['latest writes', 'keys'] : flags.allowMissing);
  const location = flags.to === undefined ? null : await locate(flags.to, flags);
  const folder = `${realPath(location?.place.pathOf('') ?? '/')}/`;
  const inside = paths.flatMap(directoriesIn).find((it) => folder.startsWith(`${realPath(it)}/`));
  if (inside !== undefined && !flags.to!.startsWith('s3://')) {
    throw new BackupError('BAD_PLACE', `--to is inside ${inside}, which must stay as it is`);
  }
  if (location !== null && !flags.allowPlain) await demandRecipients(location);
  const time = flags.at === undefined ? null : msOf('--at', flags.at, account.progress);
  const omissions = omissionsOf(flags, account.progress);
  const allowsIncomplete = flags.allowIncomplete === true;
  // An operator who leaves entries out means to get an older state.
  const isChecked = flags.force && !allowsIncomplete && time === null && omissions === null;
  const old = location !== null && isChecked ? await replacedIn(location, account.progress) : null;
  const destination = async (cluster: string, ms: number) => {
    if (location === null) return null;
    const { place } = location;
    const name = await freeName(location, fullName(cluster, 'recover', ms), flags.force === true);
    const check = (next: FullManifest) => old && demandSuccessor(place.pathOf(name), old, next);
    return { place, name, check };
  };
  const recovery = { paths, account, destination, allowsIncomplete };
  const result = await recover(recovery, { omissions, time });
  if (location !== null && flags.allowPlain) await removeOutline(location);
  if (result === null) account.progress.say('nothing was written; name a place with --to');
  else
    account.progress.print(escapeControls(writtenText(result.place.pathOf(result.name), result)));
  demandWhole(account, 'The file has all that these directories have, and can be restored.');
}

/** The absolute path without symbolic links. Its last folders need not exist yet. */
function realPath(path: string): string {
  const whole = resolve(path);
  return attempt(() => realpathSync(whole)) ?? join(realPath(dirname(whole)), basename(whole));
}
