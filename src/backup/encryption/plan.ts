/**
 * Finds a missing key before a restore writes anything. A restore fills one group after another, and
 * an archive's keys may have changed, so the first file that it reads does not speak for the others.
 */
import type { Progress } from '../../terminal/progress.ts';
import { type Archive, inOrder, type LogFile } from '../archive.ts';
import { BackupError, unreadable } from '../failure.ts';
import { openLog, outermost } from '../log-file.ts';
import { type GroupPlan, type Plan, stateIn } from '../timeline.ts';

/** Returns the plan without the snapshots for other keys. Throws BACKUP_ENCRYPTED. */
export async function decryptablePlan(plan: Plan, progress: Progress): Promise<Plan> {
  const { archive } = plan;
  const manifests = [archive.head, ...archive.fulls.map(({ manifest }) => manifest)];
  if (manifests.every((it) => it?.recipients === undefined)) return plan;
  const groups = plan.groups.map((group) => {
    const bases = group.bases.filter(({ keyFault }) => keyFault === null);
    if (bases.length === 0) throw group.bases[0]!.keyFault;
    return { ...group, bases };
  });
  const logs = groups.flatMap((group) => replayedLogs(archive, group));
  // The replay deals with an unreadable file, if it comes to one.
  let checked = 0;
  for await (const opened of inOrder(logs, (file) => openLog(archive, file).catch(unreadable))) {
    if (!(opened instanceof BackupError) && opened.keyFault !== null) throw opened.keyFault;
    progress.show('checking the encryption keys of log files', ++checked, logs.length);
  }
  return { ...plan, groups };
}

function replayedLogs({ fulls }: Archive, { group, bases, logs, before }: GroupPlan): LogFile[] {
  const start = stateIn(bases[0]!, group).index;
  const states = fulls.map((full) => stateIn(full, group));
  const end = states.find(({ revision }) => revision >= (before ?? Infinity))?.index ?? Infinity;
  return outermost(logs).filter(({ after, index }) => index > start && after < end);
}
