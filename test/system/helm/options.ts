/** A release with groups, monitors and an archive, and its standby with secrets of the user's own. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { issue, newAuthority } from '../../../src/runtime/tls/authority.ts';
import type { Fixture } from '../harness/fixture.ts';
import { REPOSITORY } from '../harness/programs.ts';
import { eventually } from '../harness/repeat.ts';
import { KEYS_OF_S3 } from '../harness/site.ts';
import { NAMESPACE, readSecret } from './api.ts';
import { Release, type Site } from './site.ts';

export const { RCLONE = join(REPOSITORY, 'build/rclone/bin/rclone') } = process.env;
const S3 = '10.0.0.1:9000';
const IDENTITIES = [await generateX25519Identity(), await generateX25519Identity()];

const createSecret = ({ api }: Site, name: string, stringData: object) =>
  api('secrets', 'POST', { metadata: { name }, stringData });

async function install(east: Release): Promise<void> {
  const { kube, folder } = east.site;
  mkdirSync(join(folder, 'buckets/backups'), { recursive: true });
  const key = `${KEYS_OF_S3.AWS_ACCESS_KEY_ID},${KEYS_OF_S3.AWS_SECRET_ACCESS_KEY}`;
  kube.start(RCLONE, 'serve', 's3', `${folder}/buckets`, `--addr=${S3}`, `--auth-key=${key}`);
  await createSecret(east.site, 's3', KEYS_OF_S3);
  const values = {
    groups: 2,
    settings: { 'tag-patterns': 'bull:*:', 'cluster-mode': true, 'sentinel-names': ['a', 'b'] },
    monitoring: { podMonitor: true, alerts: true },
    networkPolicy: { http: [{ podSelector: {} }] },
    backup: {
      enabled: true,
      place: 's3://backups/kv',
      endpoint: `http://${S3}`,
      credentialsSecret: 's3',
      encryptTo: await Promise.all(IDENTITIES.map(identityToRecipient)),
    },
  };
  const tooLarge = { ...values, backup: {}, resources: { requests: { cpu: 64 } } };
  await east.failIn('roll-out', /ROLLOUT_STALLED no pod is ready/, tooLarge);
  await east.upgrade(values, '--wait');
  await east.kv('client PUT greeting hello');
}

async function checkArchive({ site: { kube, folder } }: Release): Promise<void> {
  const history = ['src/main.ts', 'backup', 'history', `${folder}/buckets/backups/kv`, 'greeting'];
  const read = (...flags: string[]) => kube.run(process.execPath, ...history, ...flags);
  const key = kube.write('backup.key', IDENTITIES[0]!);
  await eventually(async () => assert.match(await read('--identity', key), /hello/));
  await assert.rejects(read(), /BACKUP_ENCRYPTED/);
}

async function scrape(east: Release): Promise<void> {
  const { api, kube } = east.site;
  const monitor = JSON.parse(await kube.kubectl('get podmonitor east -o json'));
  const [{ scheme, tlsConfig, basicAuth }] = monitor.spec.podMetricsEndpoints;
  const read = async (it: { name: string; key: string }) =>
    (await readSecret(api, it.name))![it.key]!;
  const scraped = await kube.run(
    ...[
      'curl',
      '-fsS',
      '--noproxy',
      '*',
      '--cacert',
      kube.write('ca.crt', await read(tlsConfig.ca.secret)),
    ],
    ...['-u', `${await read(basicAuth.username)}:${await read(basicAuth.password)}`],
    ...['--resolve', `${tlsConfig.serverName}:9001:${east.pod(2).container.address}`],
    `${scheme}://${tlsConfig.serverName}:9001/metrics`,
    `http://${east.pod('backup').container.address}:9101/metrics`,
  );
  assert.match(scraped, /^apex_ready.*^apex_backup_age_seconds/ms);
}

async function refuse(east: Release): Promise<void> {
  await east.kv('client SETRANGE large 1000000 x');
  await east.kv('client COPY large {large}2');
  await east.failIn('prepare', /groups is fixed/, { groups: 3 });
  await east.failIn('prepare', /--cascade=orphan/, { storage: { size: '16Gi' } });
  await east.failIn('prepare', /more than the quota/, { quota: '1MiB' });
  await east.failIn('prepare', /secret absent is missing/, { tls: { existingSecret: 'absent' } });
}

async function resizeWithNewHost(east: Release): Promise<void> {
  const before = (await readSecret(east.site.api, 'east-tls'))!;
  await east.upgrade({ tls: { extraHosts: ['kv.example.com'] }, quota: '32MiB', replicas: 4 });
  const after = (await readSecret(east.site.api, 'east-tls'))!;
  assert.equal(after['ca.crt'], before['ca.crt']);
  assert.ok(new X509Certificate(after['tls.crt']!).checkHost('kv.example.com'));
  assert.match(east.pod('prepare').container.output, /set quota to 32MiB/);
  assert.doesNotMatch(east.pod('roll-out').container.output, /^(set|added) /m);
  await east.expectVoters(4);
  await east.upgrade({ replicas: 3 });
  await east.expectVoters(3);
}

async function replaceCertificateAndStatefulSet(east: Release): Promise<void> {
  const { api, kube } = east.site;
  const state = async () => ({
    authority: (await readSecret(api, 'east-tls'))!['ca.crt'],
    pods: [1, 2, 3].map((id) => east.pod(id).pod.metadata.uid),
  });
  const before = await state();
  await api('secrets/east-tls', 'DELETE');
  await kube.kubectl('delete statefulset east --cascade=orphan');
  await east.upgrade({ storage: { size: '9Gi' } });
  assert.deepEqual(await state(), before);
}

async function follow(site: Site): Promise<void> {
  const authority = await newAuthority('west', 1);
  const hosts = ['west', `*.west-peers.${NAMESPACE}.svc`, 'localhost'];
  const { cert, key } = await issue(authority, { kind: 'node', node: '*', hosts }, 1);
  await createSecret(site, 'own', { 'tls.crt': cert, 'tls.key': key, 'ca.crt': authority.cert });
  await createSecret(site, 'source', {
    ...(await readSecret(site.api, 'east-backup')),
    'ca.crt': (await readSecret(site.api, 'east-tls'))!['ca.crt'],
  });
  const west = new Release(site, 'west');
  const source = `apexs://backup@east-1.east-peers.${NAMESPACE}.svc:7001`;
  await west.upgrade({
    tls: { existingSecret: 'own' },
    admin: { existingSecret: 'east-admin' },
    standby: { enabled: true, source, sourceSecret: 'source' },
  });
  await eventually(async () => assert.match(west.pod('standby').container.output, /caught up/));
  assert.equal(await west.kv('client GET greeting'), 'hello\n');
  // The Jobs must also work at a cluster that refuses writes.
  await west.upgrade({
    settings: { maxclients: 500 },
    monitoring: { podMonitor: true },
    networkPolicy: { enabled: false },
  });
}

export async function checkOptions(fixture: Fixture, site: Site): Promise<void> {
  const east = new Release(site, 'east');
  await fixture.step('an upgrade repairs an installation whose pods fit nowhere', () =>
    install(east),
  );
  await fixture.step('changes that the cluster cannot take are refused', () => refuse(east));
  await fixture.step('the encrypted archive has a write', () => checkArchive(east));
  await fixture.step("the monitors' endpoints answer", () => scrape(east));
  await fixture.step('groups grow and shrink, with a new certificate and less quota', () =>
    resizeWithNewHost(east),
  );
  await fixture.step('a deleted certificate and a new size of the volumes restart no pod', () =>
    replaceCertificateAndStatefulSet(east),
  );
  await fixture.step('a standby with existing secrets follows', () => follow(site));
}
