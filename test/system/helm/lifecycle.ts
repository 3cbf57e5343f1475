/** One release, from its installation with the released version to its removal, under writes. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { initOf, signalInit } from '../deploy/namespaces.ts';
import type { Fixture } from '../harness/fixture.ts';
import { REPOSITORY } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { NAMESPACE, readSecret } from './api.ts';
import type { Manifest } from './chart.ts';
import { RELEASED } from './images.ts';
import { Release, type Site } from './site.ts';

const secretsOf = ({ site, name }: Release) =>
  Promise.all(['admin', 'authority', 'tls'].map((it) => readSecret(site.api, `${name}-${it}`)));

const namesOf = async ({ api }: Site, kind: string): Promise<string[]> =>
  (await api(kind)).items.map((it: Manifest) => it.metadata.name);

/** The writer's user comes from the command in the chart's notes. */
async function install(release: Release): Promise<void> {
  const notes = await release.upgrade({ image: { tag: RELEASED } }, '--wait');
  const { pod, container } = release.pod(1);
  const added = await container.exec(/ -- (kv user add .*)/.exec(notes)![1]!.split(' '));
  const nodes = [1, 2, 3].map((id) => `apex-kv-${id}.apex-kv-peers.${NAMESPACE}.svc:7001`);
  const writer = {
    name: 'writer',
    image: 'apex-kv:current',
    command: [process.execPath, join(REPOSITORY, 'test/system/helm/writer.ts'), nodes.join()],
    env: [
      { name: 'APEX_TLS_CA', value: '/trust/ca.crt' },
      { name: 'APEX_USER', value: 'app' },
      { name: 'APEX_PASSWORD', value: /^\S+$/m.exec(added)![0] },
    ],
    securityContext: pod.spec.containers[0].securityContext,
    volumeMounts: [{ name: 'trust', mountPath: '/trust' }],
  };
  const secret = { name: 'apex-kv-tls', items: [{ key: 'ca.crt', path: 'ca.crt' }] };
  await release.site.api('pods', 'POST', {
    metadata: { name: 'writer' },
    spec: {
      automountServiceAccountToken: false,
      securityContext: pod.spec.securityContext,
      containers: [writer],
      volumes: [{ name: 'trust', projected: { sources: [{ secret }] } }],
    },
  });
  await eventually(async () => assert.ok(writerProgress(release.site) > 0));
}

const writerProgress = ({ kubelet }: Site): number =>
  kubelet.find('writer').container.output.match(/acknowledged/g)?.length ?? 0;

async function refuseStrangers({ site }: Release): Promise<void> {
  const { exec } = site.kubelet.find('writer').container;
  const run = (line: string) => exec(['env', 'APEX_USER=', 'APEX_PASSWORD=', ...line.split(' ')]);
  await assert.rejects(run('kv client apex-kv:7001 GET app:1'), /AUTH_REQUIRED/);
  await assert.rejects(run('APEX_TLS_CA= kv client apex-kv:7001 GET app:1'), /TLS_REQUIRED/);
  for (const path of ['metrics', 'api/v1/members', 'api/v1/keys']) {
    await assert.rejects(
      run(`curl -fsS --cacert /trust/ca.crt https://apex-kv:9001/${path}`),
      /error: 401/,
    );
  }
}

async function upgradeVersion(release: Release): Promise<void> {
  const values = {
    image: { tag: 'current' },
    quota: '128MiB',
    settings: { maxclients: 500, 'feature-level': 9 },
  };
  await release.upgrade(values);
  for (const id of [1, 2, 3])
    assert.equal(release.pod(id).pod.spec.containers[0].image, 'apex-kv:current');
  const { featureLevel, maxclients, quota } = JSON.parse(await release.kv('config get -o json'));
  assert.deepEqual([featureLevel, maxclients, quota], [9, 500, 128 * 2 ** 20]);
  assert.doesNotMatch(await release.kv('status'), /SETTING_IGNORED/);
}

/** Kubernetes takes the frozen nodes for ready, so the disruption budget would allow an eviction. */
async function upgradeBesideFrozenNodes(release: Release): Promise<void> {
  const frozen = [release.pod(2), release.pod(3)];
  for (const it of frozen) {
    it.isUnreported = true;
    process.kill(initOf(it.container.child), 'SIGSTOP');
  }
  const reason = /ROLLOUT_STALLED node 2 is not ready.*node 3 is not ready/;
  await release.failIn('roll-out', reason, { podAnnotations: { changed: 'yes' } });
  await release.failIn('prepare', reason, { replicas: 3 });
  for (const it of frozen) {
    process.kill(initOf(it.container.child), 'SIGCONT');
    it.isUnreported = false;
  }
}

async function scale(release: Release, replicas: number): Promise<void> {
  await release.upgrade({ replicas }, '--wait');
  await release.expectVoters(replicas);
  await eventually(async () => {
    assert.equal((await namesOf(release.site, 'persistentvolumeclaims')).length, replicas);
  });
}

async function rollBack(release: Release): Promise<void> {
  await release.failIn('roll-out', /ROLLOUT_STALLED/, { image: { tag: 'broken' } });
  await release.helm('rollback', '--wait');
  assert.equal(release.site.kubelet.nodes().filter((it) => it.isReady).length, 3);
}

/** The API server refuses the new class, after the first Job has removed the member. */
async function failWhileShrinking(release: Release): Promise<void> {
  await assert.rejects(
    release.upgrade({ replicas: 3, storage: { className: 'other' } }),
    /Forbidden|immutable/,
  );
  await release.expectVoters(3);
  await release.helm('rollback');
  await release.expectVoters(4);
}

async function reinstall(release: Release): Promise<void> {
  const { api, kube } = release.site;
  await release.helm('uninstall', '--wait');
  const kinds = 'pods,jobs,statefulsets,services,pdb,networkpolicies,roles,rolebindings,sa';
  await eventually(async () => assert.equal(await kube.kubectl(`get ${kinds} -o name`), ''));
  const stringData = await readSecret(api, 'apex-kv-admin');
  await api('secrets/apex-kv-admin', 'DELETE');
  await release.failIn('prepare', /a new password would not log in/, {});
  await api('secrets', 'POST', { metadata: { name: 'apex-kv-admin' }, stringData });
  await release.upgrade({});
  assert.equal(await release.kv('client GET app:10'), '10\n');
  await release.helm('uninstall', '--wait');
}

export async function checkLifecycle(fixture: Fixture, site: Site): Promise<void> {
  const release = new Release(site, 'apex-kv');
  /** `othersReady` has, for each node that must stop, the number of nodes that are ready meanwhile. */
  const underWrites = (name: string, othersReady: number[], work: (it: Release) => Promise<void>) =>
    fixture.step(name, async () => {
      const before = writerProgress(site);
      const { container } = site.kubelet.find('writer');
      const seen = container.output.length;
      await work(release);
      for (const [line] of container.output.slice(seen).matchAll(/^failure .*/gm))
        console.log(line);
      const stops = site.kubelet.stops.splice(0);
      assert.equal(stops.length, othersReady.length, JSON.stringify(stops));
      assert.ok(
        stops.every((it, at) => it.othersReady >= othersReady[at]!),
        JSON.stringify(stops),
      );
      await eventually(async () => assert.ok(writerProgress(site) > before));
    });
  await fixture.step(`install ${RELEASED}`, () => install(release));
  const secrets = await secretsOf(release);
  await underWrites('upgrade to this version, with more quota', [2, 2, 2], upgradeVersion);
  await fixture.step('a client without a login gets nothing', () => refuseStrangers(release));
  await underWrites('grow to five without a restart', [], (it) => scale(it, 5));
  await underWrites(
    'no node stops or leaves while others are frozen',
    [],
    upgradeBesideFrozenNodes,
  );
  await underWrites('shrink to three', [3, 3], (it) => scale(it, 3));
  await underWrites('a broken image stops one node, and is rolled back', [2], rollBack);
  await underWrites('a removed id joins again', [], (it) => scale(it, 4));
  await underWrites('a shrink that fails halfway is rolled back', [3], failWhileShrinking);
  await fixture.step('no acknowledged write is lost', async () => {
    const { container } = site.kubelet.find('writer');
    assert.equal(await signalInit(container, 'SIGTERM'), 0, container.output);
    console.log(container.output.trim().split('\n').at(-1));
    await site.api('pods/writer', 'DELETE');
  });
  await fixture.step('uninstall, and install again on the old volumes', () => reinstall(release));
  assert.deepEqual(await secretsOf(release), secrets);
}
