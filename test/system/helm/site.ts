/** A control plane with workers that run pods, and Helm's releases on it. */
import assert from 'node:assert/strict';
import { Engine } from '../deploy/containers.ts';
import { ControlPlane } from '../deploy/control-plane.ts';
import type { Fixture } from '../harness/fixture.ts';
import { type Api, NAMESPACE, openApi } from './api.ts';
import { CHART, HELM } from './chart.ts';
import { makeImages } from './images.ts';
import { Kubelet } from './kubelet.ts';

export interface Site {
  readonly kube: ControlPlane;
  readonly api: Api;
  readonly kubelet: Kubelet;
  readonly folder: string;
}

/** The API server stores these objects, and no operator reads them. */
const definitionOf = (kind: string, plural = `${kind.toLowerCase()}s`) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${plural}.monitoring.coreos.com` },
  spec: {
    group: 'monitoring.coreos.com',
    scope: 'Namespaced',
    names: { kind, plural },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
});

/** The namespace admits only pods that meet the strictest Pod Security Standard. */
export async function bootSite(fixture: Fixture): Promise<Site> {
  const { folder } = fixture;
  const kube = new ControlPlane(fixture);
  const controllers = ['job', 'deployment', 'replicaset', 'pvc-protection'];
  const [images] = await Promise.all([makeImages(folder), kube.boot(controllers)]);
  await kube.kubectl(`create namespace ${NAMESPACE}`);
  await kube.kubectl(`label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=restricted`);
  await kube.kubectl(`config set-context test --namespace=${NAMESPACE}`);
  for (const kind of ['PodMonitor', 'PrometheusRule']) {
    await kube.kubectl('create -f', kube.write('definition.json', definitionOf(kind)));
  }
  for (let id = 1; id <= 5; id++) await kube.addWorker(`worker-${id}`);
  // Each of the two tests binds seven volumes, and a released volume is never bound again.
  for (let id = 1; id <= 16; id++) await kube.addVolume(`volume-${id}`);
  const api = await openApi(kube, folder);
  const engine = new Engine(fixture, images.get('apex-kv:current')!, kube.network);
  return { kube, api, folder, kubelet: new Kubelet(api, engine, images, folder) };
}

export class Release {
  readonly site: Site;
  readonly name: string;
  /** The values of the last upgrade that succeeded. */
  #values: object = {
    image: { tag: 'current' },
    hooks: { image: 'apex-kv:current', waitSeconds: 180 },
    quota: '64MiB',
  };

  constructor(site: Site, name: string) {
    this.site = site;
    this.name = name;
  }

  helm(verb: string, ...words: string[]): Promise<string> {
    return this.site.kube.run(HELM, verb, this.name, '--timeout=10m', ...words);
  }

  async upgrade(changes: object, ...flags: string[]): Promise<string> {
    const values = { ...this.#values, ...changes, fullnameOverride: this.name };
    const file = this.site.kube.write('values.json', values);
    const said = await this.helm('upgrade', CHART, '--install', '-f', file, ...flags);
    this.#values = values;
    return said;
  }

  /** The upgrade must fail in that Job, with that reason in the Job's log. */
  async failIn(job: string, reason: RegExp, changes: object): Promise<void> {
    await assert.rejects(this.upgrade(changes, '--set=hooks.waitSeconds=10'), new RegExp(job));
    assert.match(this.pod(job).container.output, reason);
  }

  pod(suffix: string | number) {
    return this.site.kubelet.find(`${this.name}-${suffix}`);
  }

  /** Runs `kv` in the first pod, as the admin. */
  kv(line: string): Promise<string> {
    const login = 'APEX_USER=admin APEX_PASSWORD_FILE=/etc/apex-kv/admin.password';
    return this.pod(1).container.exec(
      `env APEX_NODES=localhost:7001 ${login} kv ${line}`.split(' '),
    );
  }

  async expectVoters(count: number): Promise<void> {
    const { members } = JSON.parse(await this.kv('member list -o json'));
    assert.deepEqual(
      members.map(({ id, role, state }: Record<string, string>) => `${id} ${role} ${state}`),
      Array.from({ length: count }, (_, at) => `${at + 1} voter active`),
    );
  }
}
