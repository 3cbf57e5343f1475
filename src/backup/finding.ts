/** Reads a place that `kv backup follow` may be changing. */
import type { Progress } from '../terminal/progress.ts';
import { type Archive, readArchives } from './archive.ts';
import { BackupError } from './failure.ts';
import { refuseForeignFiles } from './foreign-files.ts';
import { shortId } from './manifest.ts';
import type { Location } from './places/place.ts';
import { faultsOf } from './timeline.ts';

const READINGS_MAX = 8;

/**
 * There is at least one. A head and a listing are not of one moment, so a file may only seem to be
 * missing. It reads again until it finds no new fault.
 */
export async function findArchives(
  location: Location,
  cluster = '',
  progress?: Progress,
): Promise<Archive[]> {
  let before = new Set<string>();
  for (let reading = 1; ; reading++) {
    const all = await readArchives(location, progress);
    if (all.every(({ fulls, logs }) => fulls.length + logs.length === 0)) {
      const { place, file } = location;
      const isBare = all.length === 0 && file === null;
      await refuseForeignFiles(
        place,
        isBare ? await place.list('') : all.flatMap(({ unreadable }) => unreadable),
      );
    }
    const found = all.filter(({ id }) => id.startsWith(shortId(cluster.toLowerCase())));
    if (found.length === 0) {
      const path = location.place.pathOf(location.file ?? '');
      const what = all.length === 0 ? 'backup' : `backup of cluster ${cluster}`;
      throw new BackupError('BACKUP_NOT_FOUND', `there is no ${what} at ${path}`);
    }
    const faults = found.flatMap(faultsOf);
    if (faults.every((it) => before.has(it)) || reading === READINGS_MAX) return found;
    before = new Set(faults);
  }
}
