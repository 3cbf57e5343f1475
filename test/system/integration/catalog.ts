/** The scenarios of the check `integration`, in their order. */
import { RELEASES, releaseOf } from './released.ts';
import type { Scenario } from './scenario.ts';
import { alone } from './scenarios/alone.ts';
import { crash } from './scenarios/crash.ts';
import { damage } from './scenarios/damage.ts';
import { grow } from './scenarios/grow.ts';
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
import { releasedData, upgrade } from './scenarios/upgrade.ts';
import { wipe } from './scenarios/wipe.ts';
import { wrongCluster } from './scenarios/wrong-cluster.ts';

const WITH_GROUPS = RELEASES.filter(({ featureLevel }) => featureLevel >= 4);
const UPGRADES = RELEASES.flatMap((release) =>
  WITH_GROUPS.includes(release) ? [rolling(release, 1), rolling(release, 4)] : [upgrade(release)],
);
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
  // The short size upgrades only the oldest release, and the latest with four groups.
  UPGRADES[0]!,
  ...UPGRADES.slice(1, -1).map((scenario): Scenario => ({ ...scenario, from: 'full' })),
  UPGRADES.at(-1)!,
  grow(releaseOf('199d320')),
];
