/** The scenarios of the check `integration`, in their order. */
import { LATEST, needsRaise, RELEASES } from './released.ts';
import type { Scenario } from './scenario.ts';
import { alone } from './scenarios/alone.ts';
import { crash } from './scenarios/crash.ts';
import { damage } from './scenarios/damage.ts';
import { kill } from './scenarios/kill.ts';
import { lock } from './scenarios/lock.ts';
import { majority } from './scenarios/majority.ts';
import { originalCommands } from './scenarios/original-commands.ts';
import { partition } from './scenarios/partition.ts';
import { pause } from './scenarios/pause.ts';
import { refusals } from './scenarios/refusals.ts';
import { releasedBackup, releasedGroups } from './scenarios/released-groups.ts';
import { rolling } from './scenarios/rolling.ts';
import { stop } from './scenarios/stop.ts';
import { absentNode, releasedData } from './scenarios/upgrade.ts';
import { wipe } from './scenarios/wipe.ts';
import { wrongCluster } from './scenarios/wrong-cluster.ts';

const WITH_GROUPS = RELEASES.filter(({ featureLevel }) => featureLevel >= 4);

export const SCENARIOS: readonly Scenario[] = [
  stop,
  kill,
  pause,
  crash,
  lock,
  wipe,
  wrongCluster,
  damage,
  alone,
  refusals,
  originalCommands,
  majority,
  partition,
  ...RELEASES.map(releasedData),
  ...WITH_GROUPS.map(releasedGroups),
  ...WITH_GROUPS.map(releasedBackup),
  ...RELEASES.filter(needsRaise).map((release) => absentNode(release, 'data')),
  ...WITH_GROUPS.filter(needsRaise).map((release) => absentNode(release, 'groups')),
  { ...rolling(LATEST, 1), from: 'full' },
  rolling(LATEST, 4),
];
