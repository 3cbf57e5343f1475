/**
 * Keeps a plain backup out of a place with encrypted ones, because someone has probably forgotten `--encrypt-to`.
 *
 * It only lists, because the machine that takes backups may have no right to read them.
 */
import type { Progress } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import { BackupError, expecting } from '../failure.ts';
import { outlineName, timeInName } from '../manifest.ts';
import { EXTENSION, type Location } from '../places/place.ts';

export const PLAIN_FLAG = '--allow-plain';

async function encryptedIn({ place, file }: Location): Promise<string[]> {
  // The folder of a single file may be anyone's, with entries that this user cannot look at.
  const files = await place.list('').catch((error) => {
    if (file === null) throw error;
    expecting('PLACE_FAILED', 'BAD_PLACE')(error);
    return place.list(file);
  });
  const names = new Set(files.map(({ name }) => name));
  const isEncrypted = (name: string): boolean =>
    names.has(outlineName(name)) || name.endsWith(`${EXTENSION}.age`);
  return [...names].filter(isEncrypted).sort();
}

/**
 * Throws BAD_BACKUP_KEY. A file that the user names is a place of its own, so encrypted files beside it
 * only cause a warning. But files that `kv` has named show that the whole folder is a place.
 */
export async function demandRecipients(location: Location, progress: Progress): Promise<void> {
  const { place, file } = location;
  if (place.recipients !== undefined) return;
  const names = await encryptedIn(location);
  if (names.length === 0) return;
  const isInPlace = (name: string) => file === null || name === file || timeInName(name) !== null;
  const inPlace = names.findLast(isInPlace);
  const cause = `${place.pathOf(inPlace ?? names.at(-1)!)} is encrypted, and --encrypt-to is missing`;
  if (inPlace === undefined) return progress.say(`warning: ${escapeControls(cause)}`);
  throw new BackupError('BAD_BACKUP_KEY', `${cause}. ${PLAIN_FLAG} writes a plain backup there`);
}
