/**
 * `kv restore --before`: groups as they were just before a revision.
 *
 * A time cannot say that. One millisecond may have many entries, an entry has many commands, and each
 * group applies a FLUSHALL at a time of its own.
 */

import type { GroupRevision } from '../client/trail-types.ts';
import { releaseKey } from '../core/apply/shortcuts/held-key.ts';
import type { StoreState } from '../core/engine/state.ts';
import { PHASE } from '../core/engine/transactions/progress.ts';
import { etcdOf } from '../core/features/etcd/public.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import type { Progress } from '../terminal/progress.ts';
import { timeText } from '../terminal/time.ts';
import type { Archive } from './archive.ts';
import { BackupError } from './failure.ts';
import { loadBase, type Replay, type Replica, replay } from './replica.ts';
import { type GroupPlan, groupsOf, logsIn, type Plan, runsOf, stateIn } from './timeline.ts';

/** Reads `57` or `1:57,2:91`. Null: the text is neither. */
export function parseRevisions(text: string): GroupRevision[] | null {
  const parts = text.split(',').map((part) => /^(?:(\d{1,3}):)?([1-9]\d{0,15})$/.exec(part));
  if (parts.includes(null)) return null;
  const all = parts.map((part) => ({ group: Number(part![1] ?? 0), revision: Number(part![2]) }));
  return new Set(all.map(({ group }) => group)).size === all.length ? all : null;
}

/** The plan has only the named groups. Its times are those of the snapshots that it starts from. */
export function planBefore(archive: Archive, revisions: readonly GroupRevision[]): Plan {
  const groups = revisions.map(({ group, revision: before }): GroupPlan => {
    if (!groupsOf(archive).includes(group)) {
      throw new BackupError('BACKUP_NOT_FOUND', `the archive has no group ${group}`);
    }
    const earlier = archive.fulls.filter((full) => stateIn(full, group).revision < before);
    const newest = earlier.at(-1);
    if (newest === undefined) {
      const cause = `the archive has no backup from before revision ${before} of group ${group}`;
      const hint = 'For a revision of etcd, add --etcd';
      throw new BackupError('BACKUP_NOT_FOUND', `${cause}. ${hint}`);
    }
    const run = runsOf(archive, group).find(({ bases }) => bases.includes(newest));
    const bases = earlier.filter((full) => run?.bases.includes(full) ?? full === newest).reverse();
    const { time } = stateIn(newest, group);
    return { group, bases, logs: run === undefined ? [] : logsIn(run), time, before };
  });
  return { archive, groups, time: Math.min(...groups.map(({ time }) => time)) };
}

export async function replicaBefore(archive: Archive, plan: GroupPlan, progress: Progress) {
  const replica = await loadBase(archive, plan, progress);
  const { state } = replica;
  const isEarly = (): boolean => state.revision < plan.before! - 1;
  await replayWhile(isEarly, replica, { archive, logs: plan.logs, progress });
  if (!isEarly()) return replica;
  const mayMeanEtcd = etcdRevisionOf(state) >= plan.before!;
  const advice = mayMeanEtcd ? `${WAIT}. For a revision of etcd, add --etcd` : WAIT;
  throw endsEarly(`group ${plan.group}`, state.revision, state, advice);
}

/** A plan with all of group 0's latest log. Manifests lack etcd's revision, so only a replay finds it. */
export const planOfEtcdRevisions = (archive: Archive): Plan =>
  planBefore(archive, [{ group: CATALOG_GROUP, revision: Number.MAX_SAFE_INTEGER }]);

const etcdRevisionOf = (state: StoreState): number => etcdOf(state)?.revision ?? 1;

/** Returns group 0 as it was before this revision of etcd's keys. It tries the snapshots, newest first. */
export async function replicaBeforeEtcd(archive: Archive, before: number, progress: Progress) {
  for (let count = archive.fulls.length; count > 0; count--) {
    const [plan] = planOfEtcdRevisions({ ...archive, fulls: archive.fulls.slice(0, count) }).groups;
    const replica = await loadBase(archive, plan!, progress);
    const { state } = replica;
    if (etcdRevisionOf(state) >= before) continue;
    const isEarly = (): boolean => etcdRevisionOf(state) < before - 1;
    await replayWhile(isEarly, replica, { archive, logs: plan!.logs, progress });
    if (isEarly()) throw endsEarly("etcd's keys", etcdRevisionOf(state), state);
    if (etcdRevisionOf(state) < before) return replica;
    break;
  }
  const cause = `the archive does not have etcd's keys as they were at revision ${before - 1}`;
  throw new BackupError('BACKUP_NOT_FOUND', `${cause}. Name a time with --at`);
}

async function replayWhile(isEarly: () => boolean, replica: Replica, job: Omit<Replay, 'apply'>) {
  const apply = (entry: Uint8Array): boolean => {
    if (isEarly()) applyWhile(isEarly, replica, entry);
    return isEarly();
  };
  if (isEarly()) await replay(replica, { ...job, apply });
}

const WAIT = 'Wait for `kv backup follow`, or restore an earlier state without --before';

function endsEarly(what: string, revision: number, state: StoreState, advice = WAIT): BackupError {
  const end = timeText(state.logTime - state.clockOffset);
  const cause = `the archive has ${what} only up to revision ${revision}, of ${end}`;
  return new BackupError('BACKUP_NOT_FOUND', `${cause}. ${advice}`);
}

/** Leaves the entry unfinished if a command before its end brings the store to the wanted revision. */
function applyWhile(isEarly: () => boolean, replica: Replica, entry: Uint8Array): void {
  const { state } = replica;
  const { progress } = state.scratch.transaction;
  // With so small a budget, apply pauses before each command.
  state.budget.limit = 1;
  replica.apply(entry);
  while (state.paused !== null && (isEarly() || progress.phase !== PHASE.IDLE)) {
    replica.step({ kind: 'resume' });
  }
  state.budget.limit = Number.POSITIVE_INFINITY;
  releaseKey(state);
}
