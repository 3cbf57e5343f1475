/** `kv recover`: makes a backup from the most recent log of each group in some data directories. */
import { useOf } from '../runtime/disk/data-directory.ts';
import { listText } from '../runtime/groups/texts.ts';
import { Progress } from '../terminal/progress.ts';
import { type Directory, directoriesIn, readDirectory, replicaOf } from './directory.ts';
import { BackupError, expecting } from './failure.ts';
import { type Written, writeFull } from './full.ts';
import type { Place } from './places/place.ts';
import type { Replica } from './replica.ts';
import { timeText } from './time.ts';

const WHILE_RUNNING =
  'A running node may take writes that this backup lacks. Stop it and run this again, ' +
  'or use `kv backup create` if the cluster has a quorum';

export interface Recovery {
  readonly paths: readonly string[];
  readonly progress: Progress;
  /** Where the backup of this cluster and time goes. Null: it only reports. */
  readonly destination: (cluster: string, time: number) => Promise<Destination | null>;
}

export interface Destination {
  readonly place: Place;
  readonly name: string;
}

export async function recover({ paths, progress, destination }: Recovery) {
  const directories = usableIn(paths.flatMap(directoriesIn), progress);
  let replica: Replica | null = await bestOf(directories, 0, progress);
  const { clusterId: cluster, groupCount: groups } = replica.state.settings!;
  demandAll(directories, groups);
  const times = [clockOf(replica)];
  // With several groups each is replayed twice, so that only one is in memory.
  if (groups > 1) replica = null;
  while (times.length < groups)
    times.push(clockOf(await bestOf(directories, times.length, progress)));
  progress.print(`writes after ${timeText(Math.min(...times))} may be missing`);
  progress.say('the last writes before then may never have been acknowledged');
  const to = await destination(cluster, Math.max(...times));
  if (to === null) return null;
  const written: Written = await writeFull(
    { ...to, cluster, groups, origin: 'recover' },
    async (group) => {
      const own = replica ?? (await bestOf(directories, group, null));
      return { pieces: own.snapshot(), time: own.state.logTime };
    },
  );
  return { ...to, ...written };
}

const clockOf = ({ state }: Replica): number => state.logTime - state.clockOffset;

/** A node holds only some of several groups. */
function demandAll(directories: readonly Directory[], count: number): void {
  const found = directories.flatMap(({ groups }) => groups.filter((it) => it.lastIndex > 0));
  const ids = Array.from({ length: count }, (_, id) => id);
  const missing = ids.filter((id) => !found.some(({ group }) => group === id));
  if (missing.length === 0) return;
  const advice = 'name the directories of further nodes';
  const detail = `no directory has a log of ${listText('group', missing)}; ${advice}`;
  throw new BackupError('BACKUP_NOT_FOUND', detail);
}

function usableIn(paths: readonly string[], progress: Progress): Directory[] {
  const directories: Directory[] = [];
  for (const path of paths) {
    const use = useOf(path);
    if (use !== null) progress.say(`warning: ${use}. ${WHILE_RUNNING}`);
    try {
      directories.push(readDirectory(path));
    } catch (error) {
      if (paths.length === 1) throw error;
      progress.say(`note: ${expecting('BACKUP_DAMAGED')(error).detail}; leaving it out`);
    }
  }
  const known = directories.filter(({ cluster }) => cluster !== null);
  const other = known.find(({ cluster }) => cluster !== known[0]!.cluster);
  if (other !== undefined) {
    throw new BackupError(
      'BAD_PLACE',
      `${known[0]!.path} and ${other.path} are of different clusters`,
    );
  }
  for (const { path } of known.filter(({ isDamaged }) => isDamaged)) {
    progress.say(`note: the log in ${path} is damaged; using it up to the damage`);
  }
  return known;
}

/** Raft's rule for the most recent log: the last term, then the length. */
async function bestOf(directories: readonly Directory[], group: number, progress: Progress | null) {
  const survivors = directories
    .flatMap(({ groups }) => groups.filter((it) => it.group === group && it.lastIndex > 0))
    .sort((left, right) => right.lastTerm - left.lastTerm || right.lastIndex - left.lastIndex);
  const output = progress ?? QUIET;
  for (const survivor of survivors) {
    const replica = await replicaOf(survivor, output).catch(expecting('BACKUP_DAMAGED'));
    if (!(replica instanceof BackupError)) {
      output.say(
        `group ${group}: ${survivor.path} has the log through entry ${survivor.lastIndex}`,
      );
      return replica;
    }
    if (survivor === survivors.at(-1)) throw replica;
    output.say(`note: ${replica.detail}; trying the next directory`);
  }
  throw new BackupError('BACKUP_NOT_FOUND', `no directory has a log of group ${group}`);
}

const QUIET = new Progress({ write() {} });
