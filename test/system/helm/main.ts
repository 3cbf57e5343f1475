/**
 * Runs the chart with the real Helm on a real control plane, and its pods as real processes. It takes
 * some minutes, and needs root and the programs that `.ci/run ci:full` installs.
 *
 *   PATH=build/kubernetes/bin:$PATH node test/system/helm/main.ts [lifecycle] [options]
 */
import assert from 'node:assert/strict';
import { CONTROL_PLANE_TOOLS } from '../deploy/control-plane.ts';
import { runTest } from '../deploy/processes.ts';
import { HELM } from './chart.ts';
import { checkLifecycle } from './lifecycle.ts';
import { checkOptions, RCLONE } from './options.ts';
import { bootSite, type Site } from './site.ts';

const PARTS = new Map([
  ['lifecycle', checkLifecycle],
  ['options', checkOptions],
]);
const names = process.argv.length > 2 ? process.argv.slice(2) : [...PARTS.keys()];
assert.ok(
  names.every((name) => PARTS.has(name)),
  `the parts are: ${[...PARTS.keys()].join(', ')}`,
);

async function runParts(site: Site): Promise<void> {
  for (const name of names) await PARTS.get(name)!(site);
}

function showLogs({ kubelet }: Site): void {
  for (const { pod, container, exitCode } of [...kubelet.all.values()].slice(-10)) {
    console.error(
      `--- ${pod.metadata.name}, status ${exitCode}\n${container.output().slice(-1500)}`,
    );
  }
}

await runTest([...CONTROL_PLANE_TOOLS, HELM, RCLONE, 'curl', 'git'], async (folder, defer) => {
  const site = await bootSite(folder, defer);
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());
  try {
    await Promise.race([site.kubelet.run(stop.signal), runParts(site)]);
  } catch (error) {
    showLogs(site);
    throw error;
  } finally {
    stop.abort();
  }
});
