/**
 * `kv backup verify`: reads every file, loads every snapshot and replays the log.
 *
 * Where the replay reaches a later snapshot, both must have the same state hash. `follow` may
 * merge and prune meanwhile, so a listed file that is gone is no fault by itself.
 */

import { HOLDINGS } from '../core/apply/features.ts';
import type { StoreState } from '../core/engine/state.ts';
import { clientKeys } from '../core/engine/totals.ts';
import { incompletenessOf } from '../core/features/follow/public.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import type { Progress } from '../terminal/progress.ts';
import { type Archive, type Full, inOrder, isCold, type LogFile, lacksKey } from './archive.ts';
import { unusualSettingsOf } from './contents.ts';
import { readOutline } from './encryption/full-file.ts';
import { BackupError, expecting } from './failure.ts';
import { findArchives } from './finding.ts';
import { causeText } from './incomplete.ts';
import { otherHistoryText } from './joining.ts';
import { isWithin, listLogs, openLog } from './log-file.ts';
import { hashText, loadFull, type Replica, replay } from './replica.ts';
import { restoredUsersOf } from './restore/users.ts';
import { continuedRunsOf, faultsOf, groupsOf, logsIn, type Run, stateIn } from './timeline.ts';

/** Adds one group to the count of a part. */
type Counter = (state: StoreState, before: number) => number;

const inCatalog =
  (list: (state: StoreState) => readonly unknown[]): Counter =>
  (state, before) =>
    state.config.group === CATALOG_GROUP ? list(state).length : before;

/** A backup copies whole stores, so it has every part. Messages count a holding that goes into keys with those. */
const COUNTERS: readonly (readonly [part: string, Counter])[] = [
  ['settings', inCatalog(unusualSettingsOf)],
  ['users', inCatalog(restoredUsersOf)],
  ...HOLDINGS.filter(({ stage }) => stage !== 'in-keys').map((it) => [it.name, it.count] as const),
  ['keys', (state, before) => before + clientKeys(state)],
];

export const BACKED_UP_PARTS: readonly string[] = COUNTERS.map(([name]) => name);

/**
 * Returns each fault once. `cold` gets the names of the files that are in cold storage, and `held`
 * the count of each part in the newest snapshot, if all of it could be read. Throws BACKUP_ENCRYPTED
 * unless it has a key for every file.
 */
export async function verifyArchive(
  archive: Archive,
  progress: Progress,
  cold = new Set<string>(),
  held = new Map<string, number>(),
): Promise<string[]> {
  for (const { keyFault } of archive.fulls) if (keyFault !== null) throw keyFault;
  for (const file of archive.unreadable) if (lacksKey(file)) throw file.error;
  const faults = new Set([...faultsOf(archive), ...(await outlineFaults(archive))]);
  if (faults.size + archive.fulls.length + archive.unreadable.length === 0) {
    faults.add(
      `cluster ${archive.id} has no snapshot here, so nothing can be restored. ` +
        'Let `kv backup follow` run until it has taken one',
    );
  }
  for (const { name } of archive.unreadable.filter(isCold)) cold.add(name);
  const [unread, gone] = [new Set<string>(), new Set<string>()];
  const noting =
    ({ name }: { name: string }) =>
    (thrown: unknown): null => {
      const error = expecting(
        'BACKUP_DAMAGED',
        'BACKUP_COLD',
        'BACKUP_NOT_FOUND',
        'REPLAY_FAILED',
      )(thrown);
      const isGone = error.code === 'BACKUP_NOT_FOUND';
      if (isGone && archive.head === null) throw error;
      (isGone ? gone : unread).add(name);
      if (isCold({ error })) cold.add(name);
      else if (!isGone) faults.add(error.detail);
      return null;
    };
  const check = async (file: LogFile): Promise<void> => {
    for await (const _ of (await openLog(archive, file)).chunks);
  };
  for (let logs = archive.logs; logs.length > 0; logs = await mergedFrom(archive, logs, gone)) {
    let done = 0;
    for await (const _ of inOrder(logs, (file) => check(file).catch(noting(file)))) {
      progress.show('checking the log files', ++done, logs.length);
    }
  }
  const newest = archive.fulls.at(-1);
  const strange = new Set<Full>();
  for (const group of groupsOf(archive)) {
    const runs = await continuedRunsOf(archive, group);
    for (const full of archive.fulls) {
      const run = runs.find(({ bases }) => bases.includes(full));
      const needsValues = run !== undefined && run.index > stateIn(full, group).index;
      const replica = await loadFull(full, group, progress, { needsValues }).catch(noting(full));
      if (replica !== null && full === newest) {
        for (const [part, count] of COUNTERS) {
          held.set(part, count(replica.state, held.get(part) ?? 0));
        }
      }
      if (runs.some(({ strangers }) => strangers.includes(full))) strange.add(full);
      if (replica === null) continue;
      if (run !== undefined) {
        await replayToNext({ archive, run, unread, progress }, full, replica).catch(noting(full));
      }
      const lack = run === undefined || full === newest ? lackIn(full, run, replica) : null;
      if (lack !== null) faults.add(lack);
    }
  }
  for (const { path } of strange) progress.say(`note: ${otherHistoryText(path)}`);
  if (newest && (unread.has(newest.name) || gone.has(newest.name))) held.clear();
  if (gone.size === 0) return [...faults];
  progress.say('note: files were merged or removed meanwhile');
  // Only the head of now tells whether they were meant to go.
  const now = await findArchives({ place: archive.place, file: null }, archive.id);
  return [...new Set([...faults, ...now.flatMap(faultsOf)])];
}

/** `replica` has the state that a restore would take from this backup, and from the log after it. */
function lackIn({ path, manifest }: Full, run: Run | undefined, { state }: Replica): string | null {
  const found = incompletenessOf(state);
  const cause = found !== null ? causeText(found) : run === undefined ? manifest.incomplete : null;
  const subject = run === undefined ? path : `the latest state, from ${path} and the log,`;
  return cause ? `${subject} is incomplete, because ${cause}` : null;
}

/** A restore does without a damaged outline, but `list` and `follow` need it. */
async function outlineFaults({ place, fulls }: Archive): Promise<string[]> {
  const faults: string[] = [];
  for (const full of place.identities === undefined ? [] : fulls) {
    const error = await readOutline(place, full).catch(expecting('BACKUP_DAMAGED', 'BACKUP_COLD'));
    if (error instanceof BackupError && !isCold({ error })) faults.push(error.detail);
  }
  return faults;
}

/** The new files that have replaced those of `logs` that are gone. */
async function mergedFrom(archive: Archive, logs: readonly LogFile[], gone: ReadonlySet<string>) {
  const known = new Set(logs.map(({ name }) => name));
  const missing = logs.filter(({ name }) => gone.has(name));
  const merged: LogFile[] = [];
  for (const [group, parts] of Map.groupBy(missing, (log) => log.group)) {
    const added = (await listLogs(archive, group)).filter(({ name }) => !known.has(name));
    for (const log of added) if (parts.some((part) => isWithin(part, log))) merged.push(log);
  }
  return merged;
}

interface Checking {
  readonly archive: Archive;
  readonly run: Run;
  /** The names of files that are damaged or cold. */
  readonly unread: ReadonlySet<string>;
  readonly progress: Progress;
}

async function replayToNext({ run, unread, ...rest }: Checking, base: Full, replica: Replica) {
  const { state } = replica;
  const next = run.bases.find(
    (it) => stateIn(it, run.group).index > stateIn(base, run.group).index,
  );
  const end = next === undefined ? run.index : stateIn(next, run.group).index;
  const logs = logsIn(run).filter(({ after, index }) => after < end && index > state.appliedIndex);
  const bad = logs.findIndex(({ name }) => unread.has(name));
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
