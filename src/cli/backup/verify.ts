/**
 * `kv backup verify`: reads every file, loads every snapshot and replays the log.
 *
 * Where the replay reaches a later snapshot, both must have the same state hash.
 */
import { type Archive, type Full, inOrder, isCold, type LogFile, readLog } from './archive.ts';
import { BackupError, expecting } from './failure.ts';
import type { Progress } from './progress.ts';
import { hashText, loadFull, type Replica, replay } from './replica.ts';
import { faultsOf, groupsOf, logsIn, type Run, runsOf, stateIn } from './timeline.ts';

/** Returns each fault once. `cold` gets the names of the files that are in cold storage. */
export async function verifyArchive(
  archive: Archive,
  progress: Progress,
  cold = new Set<string>(),
): Promise<string[]> {
  const faults = new Set(faultsOf(archive));
  for (const { name } of archive.unreadable.filter(isCold)) cold.add(name);
  const noting =
    ({ name }: { name: string }) =>
    (thrown: unknown): null => {
      const error = expecting('BACKUP_DAMAGED', 'BACKUP_COLD')(thrown);
      if (isCold({ error })) cold.add(name);
      else faults.add(error.detail);
      return null;
    };
  const intact = new Set<LogFile>();
  const check = (file: LogFile) =>
    readLog(archive, file).then(() => intact.add(file), noting(file));
  let done = 0;
  for await (const _ of inOrder(archive.logs, check)) {
    progress.show('checking the log files', ++done, archive.logs.length);
  }
  for (const group of groupsOf(archive)) {
    const runs = runsOf(archive, group);
    for (const full of archive.fulls) {
      const replica = await loadFull(full, group, progress).catch(noting(full));
      const run = runs.find(({ bases }) => bases.includes(full));
      if (replica === null || run === undefined) continue;
      await replayToNext({ archive, run, intact, progress }, full, replica).catch(noting(full));
    }
  }
  return [...faults];
}

interface Checking {
  readonly archive: Archive;
  readonly run: Run;
  readonly intact: ReadonlySet<LogFile>;
  readonly progress: Progress;
}

async function replayToNext({ run, intact, ...rest }: Checking, base: Full, replica: Replica) {
  const { state } = replica;
  const next = run.bases.find(
    (it) => stateIn(it, run.group).index > stateIn(base, run.group).index,
  );
  const end = next === undefined ? run.index : stateIn(next, run.group).index;
  const logs = logsIn(run).filter(({ after, index }) => after < end && index > state.appliedIndex);
  const bad = logs.findIndex((file) => !intact.has(file));
  const apply = (entry: Uint8Array): boolean => {
    replica.apply(entry);
    return state.appliedIndex < end;
  };
  await replay(replica, { ...rest, logs: bad < 0 ? logs : logs.slice(0, bad), apply });
  if (next === undefined || state.appliedIndex < end) return;
  if (hashText(state) === stateIn(next, run.group).hash) return;
  const detail = `${base.path} and the log after it do not give the state of ${next.path}`;
  throw new BackupError('BACKUP_DAMAGED', detail);
}
