/** A backup that holds less than what was acknowledged says so, and needs a flag (ADR 0035). */

import type { StoreState } from '../core/engine/state.ts';
import {
  type Catalog,
  catalogIn,
  FOLLOW_RECORD,
  type Incompleteness,
  incompletenessIn,
  incompletenessOf,
  isOfOtherApi,
  type KeysByApi,
  type MovedApi,
  REPORT_RECORD,
  readFollowRecord,
  readFollowReport,
} from '../core/features/follow/public.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import { countText } from '../terminal/progress.ts';
import { escapeControls } from '../terminal/quoting.ts';
import { timeText } from '../terminal/time.ts';
import type { Account } from '../transfer/account.ts';
import { ALLOW_FLAG, stateText, whyNotCopy } from '../transfer/safety/complete-source.ts';
import type { Full } from './archive.ts';
import { BackupError } from './failure.ts';
import { clockOf, type FullManifest, keysIn, shortId } from './manifest.ts';
import type { Plan } from './timeline.ts';

/** `isAllowed` is undefined for a command without the flag. */
export function demandComplete(
  state: Incompleteness | null,
  isAllowed?: boolean,
  spared: keyof KeysByApi | null = null,
): void {
  const refusal = whyNotCopy(state, isAllowed);
  if (refusal === null) return;
  const rest = spared === null ? '' : `: ${sparedText(spared)}`;
  throw new BackupError('SOURCE_INCOMPLETE', refusal + rest);
}

export const sparedText = (api: keyof KeysByApi): string =>
  api === 'redis'
    ? "the Redis keys are complete, while a move is filling etcd's"
    : "etcd's keys are complete, while a move is filling the Redis keys";

/** What a manifest says of a backup of this state. */
export const causeText = (state: Incompleteness): string => `the cluster was ${stateText(state)}`;

/** Which writes of another site a complete copy may lack, from the catalog of group 0. Null: none. */
export function standbyTextOf(catalog: Catalog, api: MovedApi = 'all'): string | null {
  const record = readFollowRecord(catalog.read(FOLLOW_RECORD));
  // A cut-over claims the seal before it opens the other site.
  if (record.phase === 'sealed' && record.count > 0) {
    return 'the cluster was sealed by a cut-over, so the writes of its successor are missing';
  }
  if (record.phase !== 'following' || isOfOtherApi(record, api)) return null;
  if (incompletenessIn(catalog) !== null) return null;
  const currentAt = readFollowReport(catalog.read(REPORT_RECORD))?.currentAt ?? 0;
  const writes = currentAt > 0 ? `writes after ${timeText(currentAt)}` : 'latest writes';
  return `the cluster was following a source, whose ${writes} may be missing`;
}

interface Restore {
  readonly plan: Plan;
  readonly account: Account;
  readonly allowsIncomplete?: boolean;
}

function admit(cause: string, { account, allowsIncomplete }: Restore): void {
  if (allowsIncomplete !== true) {
    const advice = `Use another backup or an earlier time with --at, or add ${ALLOW_FLAG}`;
    throw new BackupError('SOURCE_INCOMPLETE', `${cause}. ${advice}`);
  }
  account.progress.say(`note: ${cause}`);
}

/** Checks what the manifests say, before a restore reads any data. */
export function admitFiles(restore: Restore): void {
  // Groups may come from different files. An idle group has no log, while that of another group may
  // lead on from the same file to a complete state. `admitState` judges such a file.
  const { groups } = restore.plan;
  const continued = groups.filter(({ logs }) => logs.length > 0).flatMap(({ bases }) => bases);
  for (const full of new Set(groups.map(({ bases }) => bases[0]!))) {
    if (!continued.includes(full)) admitFile(full, restore);
  }
}

function admitFile({ path, manifest }: Full, restore: Restore): void {
  if (manifest.incomplete !== undefined) {
    admit(`${path} is incomplete, because ${escapeControls(manifest.incomplete)}`, restore);
  }
  if (manifest.origin !== 'recover') return;
  const time = timeText(Math.min(...manifest.groups.map(clockOf)));
  restore.account.progress.say(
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
  if (found !== null) {
    const spared = (['redis', 'etcd'] as const).find((it) => incompletenessOf(state, it) === null);
    const rest = spared === undefined ? '' : ` (${sparedText(spared)})`;
    admit(`group ${group} lacks keys, because ${causeText(found)}${rest}`, restore);
  }
  const standby = group === CATALOG_GROUP ? standbyTextOf(catalogIn(state), api) : null;
  if (standby !== null) restore.account.progress.say(`note: ${standby}`);
}

/**
 * Throws if `next` shows that its cluster has lost what `old` still has. No record tells a cluster that it
 * was flushed by mistake, formed again on empty disks, or put back to older ones.
 */
export function demandSuccessor(
  path: string,
  old: FullManifest | 'unread',
  next: FullManifest,
): void {
  if (old === 'unread') {
    if (keysIn(next) > 0) return;
    throw keeping(`the cluster is empty, and ${path} may have keys`);
  }
  const [before, now] = [keysIn(old), keysIn(next)];
  const isSame = old.cluster === next.cluster;
  const counts = `${path} has ${countText(before, 'key')}`;
  let cause: string | null = null;
  if (before > 0 && now === 0) cause = `the cluster is empty, and ${counts}`;
  else if (!isSame && 2 * now < before) {
    cause = `${counts} of cluster ${shortId(old.cluster)}, and this other cluster has only ${now}`;
  } else if (isSame && old.groups.some(({ group, index }) => index > next.groups[group]!.index)) {
    cause =
      next.origin === 'recover'
        ? `${path} has later entries than these directories`
        : setBackText(path);
  }
  if (cause !== null) throw keeping(cause);
}

export const setBackText = (path: string): string =>
  `the cluster was set back, because ${path} has writes that it has lost`;

/** The refusal to replace a file. */
export function keeping(cause: string): BackupError {
  const advice = `The file stays as it is. Name another one, or replace it with ${ALLOW_FLAG}`;
  return new BackupError('SOURCE_INCOMPLETE', `${cause}. ${advice}`);
}
