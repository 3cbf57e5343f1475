/**
 * Runs deploy/kubernetes against a real API server, controller manager and scheduler, and a real
 * Prometheus. conda-forge has the programs:
 *
 *   micromamba create -p build/kubernetes -c conda-forge kubernetes-server kubernetes-client etcd prometheus
 *
 * Debian's Prometheus is built without the discovery of pods. Its promtool will do.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { systemTest } from '../harness/fixture.ts';
import { output, REPOSITORY, type Started } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { CONTROL_PLANE_NEEDS, ControlPlane, type Pod } from './control-plane.ts';

const MANIFEST = 'deploy/kubernetes/apex-kv.yaml';
/** The last release whose manifest had rolling updates. */
const RELEASED = '199d320';
const NEEDS = [...CONTROL_PLANE_NEEDS, 'prometheus', 'promtool', 'git'];

const always = (): boolean => true;
const uids = (pods: readonly Pod[]): string[] => pods.map(({ uid }) => uid);
const isAvailable = ({ isReady, isTerminating }: Pod): boolean => isReady && !isTerminating;

/** Plays the kubelet until `count` pods are available. */
function settle(kube: ControlPlane, count = 3, becomesReady: (pod: Pod) => boolean = always) {
  return eventually(async () => {
    const pods = await kube.actAsKubelet(becomesReady);
    assert.deepEqual([pods.length, pods.filter(isAvailable).length], [3, count]);
    return pods;
  });
}

/** Plays the kubelet until the command ends. Two pods must be available throughout. */
async function during(kube: ControlPlane, command: Started, becomesReady: (pod: Pod) => boolean) {
  while (command.child.exitCode === null) {
    const pods = await kube.actAsKubelet(becomesReady);
    assert.ok(pods.filter(isAvailable).length >= 2, `the quorum is lost: ${JSON.stringify(pods)}`);
    await sleep(100);
  }
  return { status: await command.ended, output: command.output };
}

const upgrade = (kube: ControlPlane, waitSeconds: number): Started =>
  kube.start(`WAIT_SECONDS=${waitSeconds}`, 'deploy/kubernetes/upgrade.sh', '-n', 'default');

async function setImage(kube: ControlPlane, image: string): Promise<void> {
  await kube.kubectl(`set image statefulset/apex-kv kv=${image}`);
  await untilObserved(kube);
}

function untilObserved(kube: ControlPlane): Promise<void> {
  return eventually(async () => {
    const { metadata, status } = JSON.parse(await kube.kubectl('get sts apex-kv -o json'));
    assert.equal(status.observedGeneration, metadata.generation);
  });
}

function startPrometheus(kube: ControlPlane, folder: string): Started {
  const path = join(REPOSITORY, 'deploy/prometheus/kubernetes.yml');
  const config = parse(readFileSync(path, 'utf8'));
  config.global = { evaluation_interval: '1s' };
  config.rule_files = config.rule_files.map((name: string) => join(path, '..', name));
  config.scrape_configs[0].scrape_interval = '1s';
  config.scrape_configs[0].kubernetes_sd_configs[0].kubeconfig_file = kube.kubeconfig;
  const flags = [`--storage.tsdb.path=${folder}/series`, '--web.listen-address=127.0.0.1:9090'];
  return kube.start(
    'prometheus',
    `--config.file=${kube.write('prometheus.yml', config)}`,
    ...flags,
  );
}

function observe(kube: ControlPlane, query: string): Promise<void> {
  return eventually(async () => {
    const found = await kube.run('promtool', 'query', 'instant', 'http://127.0.0.1:9090', query);
    assert.match(found, /=>/, `nothing matches ${query}`);
  });
}

async function applyOverReleased(kube: ControlPlane, released: string, apply: string) {
  await kube.kubectl(`${apply} -f ${released}`);
  const before = await settle(kube);
  await assert.rejects(kube.run('deploy/kubernetes/upgrade.sh'), /Apply apex-kv.yaml first/);
  if (apply.endsWith('--server-side')) {
    const changelog = readFileSync(join(REPOSITORY, 'CHANGELOG.md'), 'utf8');
    await kube.run('sh', '-c', /`(kubectl patch .*?)`/.exec(changelog)![1]!);
  }
  await kube.kubectl(`${apply} -f ${MANIFEST}`);
  await untilObserved(kube);
  assert.match(
    await kube.kubectl('get sts apex-kv -o jsonpath={.spec.updateStrategy}'),
    /OnDelete/,
  );
  assert.deepEqual(uids(await settle(kube)), uids(before));
}

async function remove(kube: ControlPlane): Promise<void> {
  await kube.kubectl(`delete -f ${MANIFEST}`);
  await eventually(async () => assert.deepEqual(await kube.actAsKubelet(always), []));
}

async function upgradeWithPodDown(kube: ControlPlane): Promise<void> {
  const isHealthy = ({ name }: Pod): boolean => name !== 'apex-kv-1';
  const before = await settle(kube, 2, isHealthy);
  await setImage(kube, 'apex-kv:second');
  const stuck = await during(kube, upgrade(kube, 8), isHealthy);
  assert.match(stuck.output, /^replacing apex-kv-1\n.*stopped with 2 of 3 pods ready/);
  assert.equal(stuck.status, 1);
  assert.deepEqual(uids(await kube.pods()).slice(1), uids(before).slice(1));
  const resumed = await during(kube, upgrade(kube, 120), always);
  assert.equal(resumed.status, 0, resumed.output);
  for (const { image } of await kube.pods()) assert.equal(image, 'apex-kv:second');
}

async function rollBack(kube: ControlPlane): Promise<void> {
  const works = ({ image }: Pod): boolean => image !== 'apex-kv:broken';
  await setImage(kube, 'apex-kv:broken');
  assert.equal((await during(kube, upgrade(kube, 8), works)).status, 1);
  assert.equal((await kube.pods()).filter(works).length, 2);
  await setImage(kube, 'apex-kv:second');
  const { status, output: said } = await during(kube, upgrade(kube, 120), works);
  assert.deepEqual([status, said.match(/replacing/g)?.length], [0, 1]);
}

async function drain(kube: ControlPlane): Promise<void> {
  const [first, second] = await settle(kube);
  const drained = await during(kube, kube.start('kubectl', 'drain', first!.worker!), always);
  assert.equal(drained.status, 0, drained.output);
  await eventually(async () => {
    assert.match((await kube.pods())[0]!.unschedulable ?? '', /anti-affinity/);
  });
  const refused = kube.start('kubectl', 'drain', second!.worker!, '--timeout=3s');
  assert.match((await during(kube, refused, always)).output, /disruption budget/);
  await kube.kubectl(`uncordon ${second!.worker}`);
  await kube.addWorker('worker-4');
  assert.equal((await settle(kube))[0]!.worker, 'worker-4');
}

systemTest(
  'manifests: they are monitored, applied, upgraded and drained',
  async (fixture) => {
    const kube = new ControlPlane(fixture);
    const released = kube.write(
      'old.yaml',
      await output(['git', 'show', `${RELEASED}:${MANIFEST}`]),
    );
    await fixture.step('start the control plane', () => kube.boot());
    const prometheus = startPrometheus(kube, fixture.folder);
    for (const id of [1, 2, 3]) await kube.addVolume(`volume-${id}`);
    await fixture.step('pods that are Pending raise an alert', async () => {
      await kube.kubectl(`apply -f ${MANIFEST}`);
      await eventually(async () => assert.equal((await kube.pods()).length, 3));
      await observe(kube, 'ALERTS{alertname="ApexClusterMissing"}');
    });
    await fixture.step(
      'pods that are not ready are scraped, and the rules match their job',
      async () => {
        for (const id of [1, 2, 3]) await kube.addWorker(`worker-${id}`);
        await settle(kube);
        await settle(kube, 0, () => false);
        const labels = 'job="default/apex-kv",instance=~"apex-kv-[123]"';
        await observe(kube, `count(ALERTS{alertname="ApexNodeDown",${labels}}) == 3`);
      },
    );
    prometheus.child.kill();
    for (const apply of ['apply --server-side', 'apply']) {
      await remove(kube);
      await fixture.step(`${apply} over the released manifest`, () =>
        applyOverReleased(kube, released, apply),
      );
    }
    await fixture.step('an upgrade takes no second pod away', () => upgradeWithPodDown(kube));
    await fixture.step('a broken image stops at one pod, and is rolled back', () => rollBack(kube));
    await fixture.step('a drained pod needs a fourth worker', () => drain(kube));
  },
  { needs: NEEDS },
);
