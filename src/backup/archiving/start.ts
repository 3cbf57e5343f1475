/** Where `kv backup follow` goes on. It holds the names of only one group's log files at a time. */
import { type Archive, endOf, newArchive, readFulls, readHead } from '../archive.ts';
import { labelsText } from '../encryption/keys.ts';
import { BackupError } from '../failure.ts';
import { listLogs, openLog } from '../log-file.ts';
import { clockOf, type GroupHead, isBaseName, shortId, timeInName } from '../manifest.ts';
import type { Place } from '../places/place.ts';
import type { Source } from '../source.ts';
import { runsOf, stretchesOf } from '../timeline.ts';

export interface Start {
  /** Without its log files. */
  readonly archive: Archive;
  readonly groups: readonly GroupHead[];
  /** By group: the log time at which the last file ends. */
  readonly filedUntil: readonly number[];
  /** The last time by the clocks that can be restored. Null: none. */
  readonly restorable: number | null;
  /** The retention that holds without --keep. Undefined: it is unknown. */
  readonly keepMs: number | undefined;
}

const HOUR_MS = 3_600_000;
const USUAL_KEEP_MS = 168 * HOUR_MS;

/**
 * The head of an earlier release has no retention. Such an archive gets the default only if it looks as
 * the default leaves it, with one snapshot from before that time. A younger one may be meant to grow.
 */
function retentionOf(archive: Archive): number | undefined {
  if (archive.head?.keepMs !== undefined) return archive.head.keepMs;
  const names = [...archive.fulls, ...archive.unreadable].map(({ name }) => name);
  const ages = names.filter(isBaseName).map((name) => endOf(archive) - timeInName(name)!);
  const countOver = (ms: number): number => ages.filter((age) => age >= ms).length;
  const isNew = archive.head === null && ages.length === 0;
  // Pruning takes a while, so a second snapshot may have passed the limit lately.
  const isPruned = countOver(USUAL_KEEP_MS) > 0 && countOver(USUAL_KEEP_MS + HOUR_MS) < 2;
  return isNew || isPruned ? USUAL_KEEP_MS : undefined;
}

export async function startOf(
  place: Place,
  source: Pick<Source, 'cluster' | 'groups' | 'position'>,
): Promise<Start> {
  const archive = newArchive(place, shortId(source.cluster));
  archive.head = await readHead(archive);
  await readFulls(archive, 'base');
  const { recipients } = archive.head ?? archive.fulls.at(-1)?.manifest ?? {};
  if (recipients !== undefined && place.recipients === undefined) {
    const cause = `the archive in ${place.pathOf('')} is encrypted to ${labelsText(recipients)}`;
    throw new BackupError('BAD_BACKUP_KEY', `${cause}, and --encrypt-to is missing`);
  }
  await readFulls(archive, 'full');
  const groups: GroupHead[] = [];
  const filedUntil: number[] = [];
  const ends: number[] = [];
  for (let group = 0; group < source.groups; group++) {
    const head = archive.head?.groups[group];
    const logs = await listLogs(archive, group);
    const last = logs.toSorted((a, b) => a.index - b.index || a.time - b.time).at(-1);
    const isAhead = last !== undefined && (head === undefined || last.time > head.time);
    const { index, term, stamp, time, offset } = isAhead
      ? (await openLog(archive, last)).log
      : (head ?? (await source.position(group)));
    const first = head?.first ?? logs[0]?.after ?? index;
    const mark = { group, index, term, ...(stamp !== undefined && { stamp }), time, offset };
    groups.push({ ...mark, first, gaps: head?.gaps ?? [] });
    filedUntil.push(last?.index === index ? last.time : time);
    const stretches = runsOf({ ...archive, logs }, group).flatMap(stretchesOf);
    ends.push(...stretches.slice(-1).map(clockOf));
  }
  const restorable = ends.length === groups.length ? Math.min(...ends) : null;
  return { archive, groups, filedUntil, restorable, keepMs: retentionOf(archive) };
}
