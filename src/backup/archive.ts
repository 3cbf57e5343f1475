/** What a place holds of each cluster. It reads names and manifests, and no data. */
import type { Progress } from '../terminal/progress.ts';
import { openFullFile } from './encryption/full-file.ts';
import type { Omissions } from './entries/omissions.ts';
import { BackupError, expecting } from './failure.ts';
import { BackupFile, mapAhead } from './file.ts';
import {
  type FullManifest,
  type HeadManifest,
  headName,
  type LogRange,
  outlineName,
  rangeInName,
  shortId,
  timeInName,
  timeOfFull,
} from './manifest.ts';
import { EXTENSION, type Location, type Place, type PlaceFile } from './places/place.ts';

const READS_AT_ONCE = 8;

export type Full = BackupFile<FullManifest>;

export interface LogFile extends PlaceFile, LogRange {}

export interface Unreadable {
  readonly name: string;
  readonly error: BackupError;
  /** When it was begun. Null: unknown. */
  readonly time: number | null;
}

/** Such a file is whole as far as we know, so it is no fault. */
export const isCold = ({ error }: Pick<Unreadable, 'error'>): boolean =>
  error.code === 'BACKUP_COLD';

/** Such a file is encrypted and has no outline, and no given key fits. */
export const lacksKey = ({ error }: Unreadable): boolean => error.code === 'BACKUP_ENCRYPTED';

export interface Archive {
  readonly place: Place;
  /** The cluster's short id. Empty: only unreadable files that the user has named. */
  readonly id: string;
  /** Oldest first. */
  readonly fulls: Full[];
  readonly logs: LogFile[];
  readonly unreadable: Unreadable[];
  head: HeadManifest | null;
  /** What every replay of its log leaves out. Only a restore adds it (entries/plan.ts). */
  readonly omissions?: Omissions;
}

/** The results in order, with a few being worked on ahead. */
export const inOrder = <Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
) => mapAhead(items, work, READS_AT_ONCE - 1);

const idInName = (name: string): string => /^([0-9a-f]{12})-/.exec(name)?.[1] ?? '';
const isHead = (name: string): boolean => name === headName(idInName(name));

export const newArchive = (place: Place, id: string): Archive => ({
  place,
  id,
  fulls: [],
  logs: [],
  unreadable: [],
  head: null,
});

const UNREADABLE = ['BACKUP_DAMAGED', 'BACKUP_COLD', 'BACKUP_ENCRYPTED'] as const;

/** Null: the file has been removed since it was listed. */
function unreadableOf({ name, storedAt }: PlaceFile, thrown: unknown): Unreadable | null {
  const error = expecting(...UNREADABLE, 'BACKUP_NOT_FOUND')(thrown);
  const time = timeInName(name) ?? (isCold({ error }) && !isHead(name) ? storedAt : null) ?? null;
  return error.code === 'BACKUP_NOT_FOUND' ? null : { name, error, time };
}

const openFull = (
  place: Place,
  file: PlaceFile,
  progress?: Progress,
): Promise<Full | Unreadable | null> =>
  openFullFile(place, file, progress).catch((thrown) => unreadableOf(file, thrown));

/** The files of a folder that are ours. An outline marks a backup of any name, such as `a.apexkv.age`. */
function backupsAmong(files: readonly PlaceFile[]): PlaceFile[] {
  const others = new Set(files.map(({ name }) => name).filter((it) => !it.endsWith(EXTENSION)));
  return files.filter(({ name }) => !others.has(name) || others.has(outlineName(name)));
}

export async function readArchives(
  { place, file }: Location,
  progress?: Progress,
): Promise<Archive[]> {
  const archives = new Map<string, Archive>();
  const archiveOf = (id: string): Archive =>
    archives.getOrInsertComputed(id, () => newArchive(place, id));
  const note = (found: Unreadable | null): null => {
    if (found !== null) archiveOf(idInName(found.name)).unreadable.push(found);
    return null;
  };
  const list = async () =>
    file === null
      ? backupsAmong(await place.list(''))
      : (await place.list(file)).filter(({ name }) => name === file);
  let files = await list();
  const heads = file === null ? files.filter(({ name }) => isHead(name)) : [];
  for (const each of heads) {
    const head = await BackupFile.readManifest(place, each.name, 'head').catch((thrown) =>
      note(unreadableOf(each, thrown)),
    );
    if (head !== null) archiveOf(idInName(each.name)).head = head;
  }
  // A head is written after the files that it names, so only a later listing has them all.
  if (heads.length > 0) files = await list();
  const fulls: PlaceFile[] = [];
  for (const each of files) {
    const range = file === null ? rangeInName(each.name) : null;
    if (range !== null) archiveOf(idInName(each.name)).logs.push({ ...each, ...range });
    else if (file !== null || !isHead(each.name)) fulls.push(each);
  }
  for await (const full of inOrder(fulls, (each) => openFull(place, each, progress))) {
    if (full === null || 'error' in full) note(full);
    else archiveOf(shortId(full.manifest.cluster)).fulls.push(full);
  }
  for (const archive of archives.values()) archive.fulls.sort(byAge);
  return [...archives.values()].sort((left, right) => endOf(left) - endOf(right));
}

const byAge = ({ manifest: left }: Full, { manifest: right }: Full): number =>
  left.groups[0]!.time - right.groups[0]!.time;

/** The last time by the clocks that the archive knows of. 0: none. */
export function endOf({ fulls, head, unreadable }: Archive): number {
  const ends = (head?.groups ?? []).map(({ time, offset }) => time - offset);
  for (const { time } of unreadable.filter(isCold)) ends.push(time ?? 0);
  return Math.max(0, ...ends, ...fulls.map(({ manifest }) => timeOfFull(manifest)));
}

/** Null: there is none that can be read. */
export async function readHead({ place, id }: Archive): Promise<HeadManifest | null> {
  const head = await BackupFile.readManifest(place, headName(id), 'head').catch(
    expecting(...UNREADABLE),
  );
  return head instanceof BackupError ? null : head;
}

/** Brings the backups with this word in their names up to date. It opens only new files. */
export async function readFulls(archive: Archive, word: 'base' | 'full'): Promise<void> {
  const { place, id, fulls, unreadable } = archive;
  const prefix = `${id}-${word}-`;
  const names = (): string[] => [...fulls, ...unreadable].map(({ name }) => name);
  // Only these can be gone. Another call may add newer ones meanwhile.
  const gone = new Set(names().filter((name) => name.startsWith(prefix)));
  const files = (await place.list(prefix)).filter(({ name }) => name.endsWith(EXTENSION));
  const added = files.filter(({ name }) => !gone.delete(name));
  for await (const full of inOrder(added, (file) => openFull(place, file))) {
    if (full === null || names().includes(full.name)) continue;
    if ('error' in full) unreadable.push(full);
    else if (shortId(full.manifest.cluster) === id) fulls.push(full);
    fulls.sort(byAge);
  }
  for (const list of [fulls, unreadable]) {
    for (let at = list.length - 1; at >= 0; at--) if (gone.has(list[at]!.name)) list.splice(at, 1);
  }
}
