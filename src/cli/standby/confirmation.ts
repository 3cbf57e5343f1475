/**
 * Asks before going back empties a site that takes writes (ADR 0076).
 *
 * A rehearsal leaves the same records as a disaster, and a site in use may be idle just now. So the
 * figures only help the operator, who always decides.
 */
import type { ClusterAccess } from '../../backup/standby/origin.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { askYesOrNo } from '../../terminal/question.ts';
import { timeText } from '../../terminal/time.ts';
import { usage } from '../../transfer/failure.ts';
import { goBackText, namesOf } from '../../transfer/switch-over/advice.ts';
import { clusterViewAt } from './status.ts';

interface Sites {
  readonly active: ClusterAccess;
  readonly old: ClusterAccess;
}

export async function confirmMoved(
  { active, old }: Sites,
  isConfirmed: boolean,
  progress: Progress,
): Promise<void> {
  const [source, target] = [namesOf(active), namesOf(old)];
  progress.say(
    `warning: ${target.name} takes writes, and may be in use. This command replaces its data with that of ${source.name}`,
  );
  progress.say(
    `${target.name} ${await activityAt(old)}; ${source.name} ${await activityAt(active)}. That includes this command's connections`,
  );
  if (isConfirmed) return;
  if (await askYesOrNo(`Have all clients moved from ${target.name} to ${source.name}?`)) return;
  throw usage(
    `nothing has changed. If the clients use ${source.name}, add --clients-moved. If they still use ` +
      `${target.name}, as after a rehearsal, run ${goBackText({ source, target }, '--force')}.`,
  );
}

async function activityAt({ http, access, timeoutMs }: ClusterAccess): Promise<string> {
  const view = await clusterViewAt(http, access, timeoutMs);
  const nodes = 'code' in view ? [] : view.nodes.flatMap(({ figures }) => figures ?? []);
  if (nodes.length === 0) return 'does not tell its connections';
  const connections = nodes.reduce((sum, it) => sum + it.connections, 0);
  const since = timeText(Math.min(...nodes.map(({ startedAt }) => startedAt)));
  return `has run since ${since} and has ${countText(connections, 'connection')}`;
}
