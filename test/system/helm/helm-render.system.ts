/** What the real Helm renders from the chart. It needs no cluster, and so no fixture. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import { parsePlan } from '../../../src/cli/kubernetes/plan.ts';
import { valuesFrom } from '../../../src/core/setting-table.ts';
import { CLUSTER_NAME } from '../../../src/runtime/tls/identity.ts';
import { REPOSITORY } from '../harness/programs.ts';
import { CHART, expand, HELM, type Manifest } from './chart.ts';

const MIB = 2 ** 20;

const read = (path: string): string => readFileSync(join(REPOSITORY, path), 'utf8');
const objectsIn = (text: string): Manifest[] =>
  parseAllDocuments(text).flatMap((it) => it.toJS() ?? []);
const plain = (name: string): Manifest[] => objectsIn(read(`deploy/kubernetes/${name}.yaml`));

const helm = (values: object, ...words: string[]): string =>
  execFileSync(
    HELM,
    [...words, CHART, '--namespace=default', '--kube-version=1.31.0', '--values=-'],
    {
      input: JSON.stringify(values),
      env: { KUBECONFIG: '/dev/null' },
      encoding: 'utf8',
      stdio: 'pipe',
    },
  );

const render = (values: object): Manifest[] => objectsIn(helm(values, 'template', 'apex-kv'));

const find = (all: Manifest[], kind: string, name = 'apex-kv'): Manifest =>
  all.find((it) => it.kind === kind && it.metadata.name === name);
const containerOf = (owner: Manifest): Manifest => owner.spec.template.spec.containers[0];
const planOf = (all: Manifest[]) =>
  parsePlan(expand(containerOf(find(all, 'Job', 'apex-kv-prepare')).args[2], {}));

/** Leaves out these keys at every depth, and the label that tells releases apart. */
function without(value: object, ...keys: string[]): object {
  const dropped = [...keys, 'app.kubernetes.io/instance'];
  return JSON.parse(JSON.stringify(value, (key, it) => (dropped.includes(key) ? undefined : it)));
}

/** All examples of the manual together. */
const EXAMPLES = Object.assign(
  {},
  ...[...read('docs/operate/kubernetes.md').matchAll(/^```yaml\n(.*?)^```/gms)].map(([, text]) =>
    parse(text!.replaceAll('…', 'x')),
  ),
);
const usual = render({});
const full = render(EXAMPLES);

test("the chart passes Helm's linter", () => {
  assert.match(helm(EXAMPLES, 'lint', '--strict'), /0 chart\(s\) failed/);
});

test('rendering twice gives the same objects, and none is a secret', () => {
  assert.deepEqual(render({}), usual);
  assert.deepEqual(
    [...usual, ...full].filter(({ kind }) => kind === 'Secret'),
    [],
  );
});

test('the plain manifests describe the same nodes, monitor and archive', () => {
  const differing = ['env', 'envFrom', 'sources', 'rollingUpdate', 'apiVersion', 'kind'];
  const sized = render({ memory: '3GiB' });
  for (const { kind, metadata, spec } of plain('apex-kv')) {
    const wanted = kind === 'Service' && !spec.clusterIP ? { ...spec, type: 'ClusterIP' } : spec;
    assert.deepEqual(
      without(find(sized, kind, metadata.name).spec, ...differing, 'annotations'),
      without(wanted, ...differing),
    );
  }
  assert.deepEqual(without(find(full, 'PodMonitor').spec), plain('closed/pod-monitor')[0].spec);
  const archives = [find(full, 'Deployment', 'apex-kv-backup'), plain('backup')[0]].map(
    ({ spec }) => without(spec, ...differing, 'image', 'command', 'args', 'fsGroupChangePolicy'),
  );
  assert.deepEqual(archives[0], archives[1]);
});

test('by default the nodes have the variables of the closed manifest', () => {
  const variablesOf = (all: Manifest[]) =>
    Object.fromEntries(
      containerOf(find(all, 'StatefulSet')).env.map(({ name, value, valueFrom }: Manifest) => [
        name,
        valueFrom ?? expand(value, { NAMESPACE: 'default' }),
      ]),
    );
  assert.deepEqual(without(variablesOf(usual), 'APEX_GROUPS'), {
    ...without(variablesOf(plain('apex-kv')), 'NAMESPACE'),
    ...plain('closed/settings')[0].data,
  });
});

test("the NetworkPolicy admits the release's pods and labelled clients, and no other pod", () => {
  const admits = ({ from }: Manifest, labels: Manifest): boolean =>
    from.some(({ podSelector }: Manifest) =>
      Object.entries(podSelector.matchLabels).every(([key, it]) => labels[key] === it),
    );
  const portsFor = (labels: object): number[] =>
    find(usual, 'NetworkPolicy')
      .spec.ingress.filter((rule: Manifest) => admits(rule, labels))
      .flatMap(({ ports }: Manifest) => ports.map(({ port }: Manifest) => port));
  const owners = full.filter(({ spec }) => spec?.template);
  assert.equal(owners.length, 5);
  for (const { kind, spec } of owners) {
    const { labels } = spec.template.metadata;
    assert.deepEqual(portsFor(labels), kind === 'StatefulSet' ? [7001, 8001, 9001] : [7001, 9001]);
    assert.deepEqual(portsFor({ ...labels, 'app.kubernetes.io/instance': 'other' }), []);
  }
  assert.deepEqual(portsFor({ 'apex-kv-client': 'true' }), [7001]);
});

test('the nodes and the importer have scratch space on a disk', () => {
  const scratchOf = (owner: Manifest) => {
    const { env, volumeMounts } = containerOf(owner);
    const { value } = env.find(({ name }: Manifest) => name === 'TMPDIR');
    const { name, readOnly } = volumeMounts.find((it: Manifest) => it.mountPath === value);
    assert.equal(readOnly, undefined);
    return owner.spec.template.spec.volumes.find((it: Manifest) => it.name === name) ?? name;
  };
  const importerIn = (all: Manifest[]) => find(all, 'Deployment', 'apex-kv-standby');
  assert.equal(scratchOf(find(usual, 'StatefulSet')), 'data');
  assert.deepEqual(scratchOf(importerIn(full)).emptyDir, {});
  const sized = render({ standby: { ...EXAMPLES.standby, scratchSize: '100Gi' } });
  const { spec } = scratchOf(importerIn(sized)).ephemeral.volumeClaimTemplate;
  assert.equal(spec.resources.requests.storage, '100Gi');
});

test('memory is given or holds the quota, and a given field replaces only itself', () => {
  const all = render({ quota: '85MiB', groups: 3, resources: { requests: { cpu: '2' } } });
  assert.deepEqual(containerOf(find(all, 'StatefulSet')).resources, {
    requests: { cpu: '2', memory: '831Mi' },
    limits: { memory: '2367Mi' },
  });
  const backlog = render({ quota: '100GiB', memory: '2GiB', storage: { size: '401Gi' } });
  assert.deepEqual(containerOf(find(backlog, 'StatefulSet')).resources, {
    requests: { cpu: '1', memory: '2048Mi' },
    limits: { memory: '2048Mi' },
  });
});

test('without a quota the nodes take it from their volumes, and no upgrade changes it', () => {
  const given = render({ quota: '1GiB' });
  assert.deepEqual(valuesFrom(planOf(given).settings), { groups: 1, quota: 1024 * MIB });
  assert.deepEqual(valuesFrom(planOf(usual).settings), { groups: 1 });
  const { requests, limits } = containerOf(find(usual, 'StatefulSet')).resources;
  assert.deepEqual(limits, containerOf(find(given, 'StatefulSet')).resources.limits);
  assert.equal(requests.memory, limits.memory);
});

test('replicas and settings reach the Jobs, and change no pod', () => {
  const settings = { maxmemory: 500_000_000, 'read-leases': true, 'maxmemory-prefixes': ['$$'] };
  const all = render({ replicas: 32, settings });
  assert.deepEqual(
    find(all, 'StatefulSet').spec.template,
    find(usual, 'StatefulSet').spec.template,
  );
  assert.equal(planOf(all).replicas, 32);
  assert.deepEqual(valuesFrom(planOf(all).settings), {
    groups: 1,
    maxmemory: 500_000_000,
    readLeases: 'on',
    maxmemoryPrefixes: ['$$'],
  });
  // An empty list of names would grant the right on every object.
  const unlimited = all
    .flatMap(({ rules }) => rules ?? [])
    .filter((it) => !it.resourceNames?.length);
  assert.deepEqual(
    new Set(unlimited.map((it) => `${it.verbs} ${it.resources}`)),
    new Set(['list pods', 'create secrets']),
  );
});

test('Argo CD sees a change that only the Jobs apply, and may not delete a volume claim', () => {
  const set = find(usual, 'StatefulSet');
  for (const values of [{ settings: { maxclients: 500 } }, { tls: { extraHosts: ['kv.test'] } }]) {
    assert.notDeepEqual(find(render(values), 'StatefulSet').metadata, set.metadata);
  }
  const { annotations } = set.spec.volumeClaimTemplates[0].metadata;
  assert.equal(annotations['argocd.argoproj.io/sync-options'], 'Prune=false,Delete=false');
});

test("cert-manager is asked for a node's certificate, in the secret that the pods mount", () => {
  const { secretName, dnsNames, uris } = find(full, 'Certificate').spec;
  assert.deepEqual(planOf(full).tls, {
    source: 'cert-manager',
    secret: secretName,
    hosts: dnsNames,
  });
  assert.match(/^apex-kv:\/\/(.*)\/node\/\*$/.exec(uris[0])![1]!, CLUSTER_NAME);
});

test('the alerts are those of deploy/prometheus, and the archive gets each recipient', () => {
  assert.deepEqual(find(full, 'PrometheusRule').spec, parse(read('deploy/prometheus/alerts.yml')));
  const { args } = containerOf(find(full, 'Deployment', 'apex-kv-backup'));
  assert.equal(args.filter((it: string) => it.startsWith('--encrypt-to=age1')).length, 2);
});

for (const [values, reason] of [
  [{ replica: 5 }, /replica\b/],
  [{ replicas: 2 }, /replicas/],
  [{ quota: '4GiB' }, /storage.size of 17Gi/],
  [{ quota: '1025GiB' }, /at most 1TiB/],
  [{ settings: { quota: '2GiB' } }, /at the top/],
  [{ tls: { ...EXAMPLES.tls, existingSecret: 'own' } }, /not both/],
  [{ monitoring: { podMonitor: true } }, /networkPolicy.http/],
  [{ backup: { enabled: true } }, /backup.place/],
  [{ backup: { encryptTo: ['AGE-SECRET-KEY-1'] } }, /encryptTo/],
] as const) {
  test(`${JSON.stringify(values)} is refused`, () => assert.throws(() => render(values), reason));
}
