/** A backup that holds less than what was acknowledged says so, and needs a flag (ADR 0106). */

import {
  FOLLOW_RECORD,
  type MovedApi,
  REPORT_RECORD,
  readFollowRecord,
} from '../core/commands/follow/phases.ts';
import { readFollowReport } from '../core/commands/follow/standby.ts';
import {
  type Catalog,
  catalogIn,
  type Incompleteness,
  incompletenessIn,
  incompletenessOf,
} from '../core/store/completeness.ts';
import type { StoreState } from '../core/store/state.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import { countText, type Progress } from '../terminal/progress.ts';
import { escapeControls } from '../terminal/quoting.ts';
import { timeText } from '../terminal/time.ts';
import { ALLOW_FLAG, stateText, whyNotCopy } from '../transfer/safety/complete-source.ts';
import type { Full } from './archive.ts';
import { BackupError } from './failure.ts';
import { clockOf, type FullManifest, keysIn, shortId } from './manifest.ts';
import type { Plan } from './timeline.ts';

/** `isAllowed` is undefined for a command without the flag. */
export function demandComplete(state: Incompleteness | null, isAllowed?: boolean): void {
  const refusal = whyNotCopy(state, isAllowed);
  if (refusal !== null) throw new BackupError('SOURCE_INCOMPLETE', refusal);
}

/** What a manifest says of a backup of this state. */
export const causeText = (state: Incompleteness): string => `the cluster was ${stateText(state)}`;

/** How current a standby's copy is, from the catalog of group 0. Null: the cluster has no such copy. */
export function standbyTextOf(catalog: Catalog): string | null {
  const { phase } = readFollowRecord(catalog.read(FOLLOW_RECORD));
  if (phase !== 'following' || incompletenessIn(catalog) !== null) return null;
  const currentAt = readFollowReport(catalog.read(REPORT_RECORD))?.currentAt ?? 0;
  const writes = currentAt > 0 ? `writes after ${timeText(currentAt)}` : 'latest writes';
  return `the cluster was following a source, whose ${writes} may be missing`;
}

interface Restore {
  readonly plan: Plan;
  readonly progress: Progress;
  readonly allowsIncomplete?: boolean;
}

function admit(cause: string, { progress, allowsIncomplete }: Restore): void {
  if (allowsIncomplete !== true) {
    const advice = `Use another backup or an earlier time with --at, or add ${ALLOW_FLAG}`;
    throw new BackupError('SOURCE_INCOMPLETE', `${cause}. ${advice}`);
  }
  progress.say(`note: ${cause}`);
}

/** Checks what the manifests say, before a restore reads any data. */
export function admitFiles(restore: Restore): void {
  // Groups may come from different files. A log may lead on from its snapshot to a complete state.
  const withoutLog = restore.plan.groups.filter(({ logs }) => logs.length === 0);
  for (const full of new Set(withoutLog.map(({ bases }) => bases[0]!))) admitFile(full, restore);
}

function admitFile({ path, manifest }: Full, restore: Restore): void {
  if (manifest.incomplete !== undefined) {
    admit(`${path} is incomplete, because ${escapeControls(manifest.incomplete)}`, restore);
  }
  if (manifest.origin !== 'recover') return;
  const time = timeText(Math.min(...manifest.groups.map(clockOf)));
  restore.progress.say(
    `note: \`kv recover\` wrote ${path}, so writes after ${time} may be missing`,
  );
}

/** Checks a replayed group. A moment of an archive has no manifest, and that of a released version is silent. */
export function admitState(state: StoreState, restore: Restore, api: MovedApi = 'all'): void {
  const { group } = state.config;
  const found = incompletenessOf(state, api);
  if (found === 'awaiting' || found === 'restoring') {
    const cause = `at that time the cluster itself was ${stateText(found)}`;
    throw new BackupError('BACKUP_NOT_FOUND', cause);
  }
  if (found !== null) admit(`group ${group} lacks keys, because ${causeText(found)}`, restore);
  const standby = group === CATALOG_GROUP ? standbyTextOf(catalogIn(state)) : null;
  if (standby !== null) restore.progress.say(`note: ${standby}`);
}

/**
 * Throws if `next` shows that its cluster has lost what `old` still has. No record tells a cluster that it
 * was flushed by mistake, formed again on empty disks, or put back to older ones.
 */
export function demandSuccessor(path: string, old: FullManifest, next: FullManifest): void {
  const [before, now] = [keysIn(old), keysIn(next)];
  const isSame = old.cluster === next.cluster;
  const counts = `${path} has ${countText(before, 'key')}`;
  let cause: string | null = null;
  if (before > 0 && now === 0) cause = `the cluster is empty, and ${counts}`;
  else if (!isSame && 2 * now < before) {
    cause = `${counts} of cluster ${shortId(old.cluster)}, and this other cluster has only ${now}`;
  } else if (isSame && old.groups.some((it) => it.revision > next.groups[it.group]!.revision)) {
    cause = `the cluster was set back, because ${path} has later writes than it`;
  }
  if (cause === null) return;
  const advice = `The file stays as it is. Name another one, or replace it with ${ALLOW_FLAG}`;
  throw new BackupError('SOURCE_INCOMPLETE', `${cause}. ${advice}`);
}
