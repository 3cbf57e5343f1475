/**
 * Keeps a plain backup out of a place with encrypted ones, because someone has probably forgotten `--encrypt-to`.
 *
 * The names decide if they can, because the machine that takes backups may have no right to read them.
 */
import { BackupError, expecting } from '../failure.ts';
import { outlineName, rangeInName } from '../manifest.ts';
import { EXTENSION, type Location } from '../places/place.ts';
import { AGE_MAGIC } from './full-file.ts';

export const PLAIN_FLAG = '--allow-plain';

/** A place may have thousands of backups, and each look is a request. */
const LOOKS_MAX = 8;

async function encryptedIn({ place, file }: Location): Promise<string | undefined> {
  // The folder of a single file may be anyone's, with entries that this user cannot look at.
  const files = await place.list('').catch((error) => {
    if (file === null) throw error;
    expecting('PLACE_FAILED', 'BAD_PLACE')(error);
    return place.list(file);
  });
  const names = files.map(({ name }) => name).sort();
  const present = new Set(names);
  const named = names.findLast(
    (name) => present.has(outlineName(name)) || name.endsWith(`${EXTENSION}.age`),
  );
  if (named !== undefined) return named;
  // A backup may have been copied without its outline.
  const backups = names.filter((name) => name.endsWith(EXTENSION) && rangeInName(name) === null);
  for (const name of new Set([
    ...names.filter((it) => it === file),
    ...backups.slice(-LOOKS_MAX),
  ])) {
    const start = await place
      .read(name, 0, AGE_MAGIC.length)
      .catch(expecting('PLACE_FAILED', 'BAD_PLACE', 'BACKUP_COLD'));
    if (!(start instanceof BackupError) && start?.equals(AGE_MAGIC)) return name;
  }
  return undefined;
}

/** Throws BAD_BACKUP_KEY. The place of a single file is its folder or prefix. */
export async function demandRecipients(location: Location): Promise<void> {
  const { place } = location;
  const name = place.recipients === undefined ? await encryptedIn(location) : undefined;
  if (name === undefined) return;
  const cause = `${place.pathOf(name)} is encrypted, and --encrypt-to is missing`;
  throw new BackupError('BAD_BACKUP_KEY', `${cause}. ${PLAIN_FLAG} writes a plain backup there`);
}
