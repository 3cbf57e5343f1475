/** What releases write since feature level 4: the directories of several groups, and backups. */
import { CURRENT, LAUNCHER } from '../../harness/node-process.ts';
import { output } from '../../harness/programs.ts';
import { demandContents } from '../contents.ts';
import { raiseLevel } from '../feature-levels.ts';
import { flagsToOpen, type Release, releasedFile, unpackReleasedData } from '../released.ts';
import type { Scenario } from '../scenario.ts';
import { restartEach } from './upgrade.ts';

export const releasedGroups = (release: Release): Scenario => ({
  name: 'released-data',
  about: `four groups of ${release.commit} open whole, also after the level is raised`,
  cluster: `released-data-groups-${release.commit}`,
  flags: flagsToOpen(release),
  async prepare(folder) {
    await unpackReleasedData(release, folder, 'groups');
    return [CURRENT, CURRENT, CURRENT];
  },
  async run(stage) {
    const { cluster, load } = stage;
    await load.restAndVerify();
    await demandContents(stage, release, 'groups');
    await raiseLevel(cluster, release.featureLevel);
    await restartEach(stage, [1]);
    await demandContents(stage, release, 'groups');
    return [];
  },
});

export const releasedBackup = (release: Release): Scenario => ({
  name: 'released-data',
  about: `a backup of ${release.commit} restores whole into a new cluster`,
  cluster: `released-data-backup-${release.commit}`,
  startsEmpty: true,
  prepare: async () => [CURRENT, CURRENT, CURRENT],
  async run(stage) {
    const { cluster, load } = stage;
    const file = releasedFile(release, 'full.apexkv');
    const said = await output([LAUNCHER, 'restore', file, '--nodes', cluster.nodes()]);
    load.work();
    await demandContents(stage, release, 'backup');
    return [said.trim()];
  },
});
