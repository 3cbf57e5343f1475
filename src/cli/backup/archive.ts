/** What a place holds of each cluster. It reads names and manifests, and no data. */
import { BackupError, damaged, expecting } from './failure.ts';
import { BackupFile } from './file.ts';
import {
  type FullManifest,
  type HeadManifest,
  headName,
  type LogRange,
  rangeInName,
  shortId,
  timeInName,
  timeOfFull,
} from './manifest.ts';
import { EXTENSION, type Location, type Place, type PlaceFile } from './place.ts';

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

export interface Archive {
  readonly place: Place;
  /** The cluster's short id. Empty: only unreadable files that the user has named. */
  readonly id: string;
  /** Oldest first. */
  readonly fulls: Full[];
  readonly logs: LogFile[];
  readonly unreadable: Unreadable[];
  head: HeadManifest | null;
}

/** The results in order, with a few being worked on ahead. */
export async function* inOrder<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const running: Promise<Result>[] = [];
  for (let next = 0; next < items.length || running.length > 0; ) {
    while (next < items.length && running.length < READS_AT_ONCE) {
      running.push(work(items[next++]!));
      // It is awaited in its turn.
      running.at(-1)!.catch(() => {});
    }
    yield await running.shift()!;
  }
}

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

/** `prefix` leaves out the files whose names start otherwise. */
export async function readArchives({ place, file }: Location, prefix = ''): Promise<Archive[]> {
  const archives = new Map<string, Archive>();
  const archiveOf = (id: string): Archive =>
    archives.get(id) ?? archives.set(id, newArchive(place, id)).get(id)!;
  const noting =
    ({ name, storedAt }: PlaceFile) =>
    (thrown: unknown) => {
      const error = expecting('BACKUP_DAMAGED', 'BACKUP_COLD')(thrown);
      const time =
        timeInName(name) ?? (isCold({ error }) && !isHead(name) ? storedAt : null) ?? null;
      archiveOf(idInName(name)).unreadable.push({ name, error, time });
      return null;
    };
  const list = async () =>
    (await place.list(file ?? prefix)).filter(({ name }) =>
      file === null ? name.endsWith(EXTENSION) : name === file,
    );
  let files = await list();
  const heads = file === null ? files.filter(({ name }) => isHead(name)) : [];
  for (const each of heads) {
    const head = await BackupFile.readHead(place, each.name).catch(noting(each));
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
  const open = (each: PlaceFile) => BackupFile.open(place, each, 'full').catch(noting(each));
  for await (const full of inOrder(fulls, open)) {
    if (full !== null) archiveOf(shortId(full.manifest.cluster)).fulls.push(full);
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
  return Math.max(0, ...ends, ...fulls.slice(-1).map(({ manifest }) => timeOfFull(manifest)));
}

/** Like `readArchives`, but there is at least one. */
export async function findArchives(location: Location, cluster = ''): Promise<Archive[]> {
  const all = await readArchives(location);
  const found = all.filter(({ id }) => id.startsWith(shortId(cluster.toLowerCase())));
  if (found.length > 0) return found;
  const path = location.place.pathOf(location.file ?? '');
  const what = all.length === 0 ? 'backup' : `backup of cluster ${cluster}`;
  throw new BackupError('BACKUP_NOT_FOUND', `there is no ${what} at ${path}`);
}

/** Throws BACKUP_DAMAGED or BACKUP_COLD. The whole file is checked before any entry is returned. */
export async function readLog({ place, id }: Archive, file: LogFile) {
  const opened = await BackupFile.open(place, file, 'log');
  const { cluster, groups } = opened.manifest;
  const log = groups[0]!;
  const fields = ['group', 'after', 'index', 'from', 'time', 'offset'] as const;
  if (shortId(cluster) !== id || fields.some((field) => log[field] !== file[field])) {
    throw damaged(opened.path, 'does not have the entries that its name says');
  }
  const chunks: Buffer[] = [];
  for await (const chunk of opened.read(log)) chunks.push(chunk);
  return { path: opened.path, log, chunks };
}
