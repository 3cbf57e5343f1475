/**
 * Runs the chart with the real Helm on a real control plane, and its pods as real processes. It needs
 * root and the programs that `.ci/run ci:full` installs.
 */
import { CONTROL_PLANE_NEEDS } from '../deploy/control-plane.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { HELM } from './chart.ts';
import { checkLifecycle } from './lifecycle.ts';
import { checkOptions, RCLONE } from './options.ts';
import { bootSite, type Site } from './site.ts';

const NEEDS = [...CONTROL_PLANE_NEEDS, HELM, RCLONE, 'curl', 'git'];

function showLogs({ kubelet }: Site): void {
  for (const { pod, container, exitCode } of [...kubelet.all.values()].slice(-10)) {
    console.error(`--- ${pod.metadata.name}, status ${exitCode}\n${container.output.slice(-1500)}`);
  }
}

/** `kubeletEnded` rejects if the kubelet fails. */
const running = shared(async (fixture) => {
  const site = await bootSite(fixture);
  const kubeletEnded = site.kubelet.run(fixture.ending);
  kubeletEnded.catch(() => {});
  return { site, kubeletEnded };
});

function chartTest(name: string, check: (fixture: Fixture, site: Site) => Promise<void>): void {
  const body = async (fixture: Fixture): Promise<void> => {
    const { site, kubeletEnded } = await running();
    await Promise.race([kubeletEnded, check(fixture, site)]).catch((error) => {
      showLogs(site);
      throw error;
    });
  };
  systemTest(name, body, { needs: NEEDS });
}

chartTest('lifecycle: a release is upgraded, resized and rolled back under writes', checkLifecycle);
chartTest('options: groups, monitors, an archive and a standby work', checkOptions);
