/**
 * An open cluster of the last release is upgraded and closed, and then gets a new authority and a
 * new password. All libraries add to counters throughout. No call may fail, or count twice.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Driver } from '../../../clients/conformance/runner/driver.ts';
import { get } from '../../../clients/conformance/runner/script.ts';
import { ApexClient, type ClientOptions } from '../../../clients/js/apex_kv.mjs';
import { TestAuthority } from '../../../src/runtime/testing/certificates.ts';
import { type Cluster, type ClusterNode, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { CURRENT } from '../harness/node-process.ts';
import { raiseLevel } from '../integration/feature-levels.ts';
import { LATEST, unpackRelease } from '../integration/released.ts';
import { count } from './counters.ts';
import { KILL_SECONDS, startDrivers } from './drivers.ts';
import { addressesOf, metricOf, replaceFile, restart, setUser, WITHIN_MS } from './operator.ts';

const STEPS = 9;
/** The load leaves the nodes time to start. */
const REST_MS = 100;
const PLAIN_CLIENTS = /^apex_tls_connections\{(?=.*kind="client")(?=.*encrypted="false")/;

/** A program that adds to its counter. Only its deadline differs from the defaults. */
class Program {
  readonly name: string;
  readonly key: string;
  readonly errors: string[] = [];
  asked = 0;
  client!: Client;
  readonly #template: Driver;
  readonly #addresses: readonly string[];
  #stop = async () => {};

  constructor(template: Driver, addresses: readonly string[]) {
    this.name = template.name;
    this.key = `app:${template.name}`;
    this.#template = template;
    this.#addresses = addresses;
  }

  /** Ends the process after its calls, and starts another with this environment. */
  async restart(variables: NodeJS.ProcessEnv): Promise<void> {
    await this.stop();
    const [driver, over] = [this.#template.withEnvironment(variables), new AbortController()];
    this.client = await driver.open(this.#addresses, { timeoutMs: WITHIN_MS });
    const counted = count(this.client, this.key, over.signal, REST_MS);
    this.#stop = async () => {
      over.abort();
      const { asked, errors } = await counted;
      this.asked += asked;
      this.errors.push(...errors);
      await this.client.must({ op: 'close' }).finally(() => driver.stop());
    };
  }

  async stop(): Promise<void> {
    const stop = this.#stop;
    this.#stop = async () => {};
    await stop();
  }

  async untilProgress(): Promise<void> {
    const before = await this.client.must(get(this.key));
    await until(
      `${this.name} counts`,
      WITHIN_MS,
      async () => (await this.client.must(get(this.key))) !== before,
    );
  }
}

export async function rollout(fixture: Fixture): Promise<void> {
  const [drivers, released] = [
    await startDrivers(fixture),
    await unpackRelease(LATEST, fixture.folder),
  ];
  const cluster = await fixture.cluster({ tls: 'off', programs: [released, released, released] });
  const programs = drivers.map((driver) => new Program(driver, addressesOf(cluster)));
  fixture.defer(() => Promise.allSettled(programs.map((program) => program.stop())));
  const admin = await operate(fixture, cluster, programs);
  await using client = new ApexClient(addressesOf(cluster), { ...admin, timeoutMs: WITHIN_MS });
  for (const program of programs) {
    await program.stop();
    const { name, asked, errors } = program;
    const sum = await client.get(program.key);
    console.log(`  ${name}: ${asked} increments, the counter is ${sum}`);
    assert.deepEqual({ name, sum, errors }, { name, sum: `${asked}`, errors: [] });
  }
}

/** Returns the admin's options. */
async function operate(
  fixture: Fixture,
  cluster: Cluster,
  programs: Program[],
): Promise<ClientOptions> {
  const step = (name: string, work: () => Promise<unknown>) =>
    fixture.step(name, async () => {
      await Promise.all([work(), sleep((KILL_SECONDS * 1000) / STEPS)]);
      await Promise.all(programs.map((program) => program.untilProgress()));
    });
  const { folder } = fixture;
  const [caFile, passwordFile] = [join(folder, 'ca.crt'), join(folder, 'password')];
  const admin = { tls: { caFile }, user: 'admin', password: 'of-admin' };
  replaceFile(caFile, readFileSync(cluster.authority.ca));
  replaceFile(passwordFile, 'first\n');

  await step(`nodes of ${LATEST.commit}`, () => Promise.all(programs.map((it) => it.restart({}))));
  await step('upgraded', () => restartEach(cluster, { program: CURRENT }));
  await step('at the newest feature level', () => raiseLevel(cluster, LATEST.featureLevel));
  await step('TLS allowed, and users added', async () => {
    await restartEach(cluster, { tls: 'allow' });
    await setUser(cluster, { tls: admin.tls }, 'admin', `on >${admin.password} ~* &* +@all`);
    await setUser(cluster, admin, 'app', 'on >first ~app:* +@all -@admin');
  });
  await step('programs moved to TLS and a login', async () => {
    const variables = { APEX_TLS_CA: caFile, APEX_USER: 'app', APEX_PASSWORD_FILE: passwordFile };
    for (const program of programs) await program.restart(variables);
    for (const id of cluster.ids) {
      await until(
        `no plain client at node ${id}`,
        WITHIN_MS,
        async () => (await metricOf(cluster, id, PLAIN_CLIENTS)) === 0,
      );
    }
  });
  await step('TLS required, and `default` off', async () => {
    await restartEach(cluster, { tls: 'require' });
    await setUser(cluster, admin, 'default', 'off');
    await demandRejected(cluster, {}, 'TLS_REQUIRED');
    await demandRejected(cluster, { tls: admin.tls }, 'AUTH_REQUIRED');
  });
  await step('a new authority', () => replaceAuthority(cluster, caFile, folder));
  await step('a new password', async () => {
    await setUser(cluster, admin, 'app', '>second');
    replaceFile(passwordFile, 'second\n');
    await setUser(cluster, admin, 'app', 'resetpass >second');
  });
  await step('every program connected again', async () => {
    const connects = () =>
      Promise.all(programs.map(async (it) => (await it.client.events('connect')).length));
    const before = await connects();
    await until('new connections', WITHIN_MS, async () => {
      await restart(cluster, await cluster.untilLeader(), 'SIGKILL');
      await Promise.all(programs.map((program) => program.untilProgress()));
      return (await connects()).every((now, at) => now > before[at]!);
    });
  });
  return admin;
}

async function restartEach(cluster: Cluster, change: Partial<ClusterNode>): Promise<void> {
  for (const id of cluster.ids) await restart(cluster, id, 'SIGTERM', change);
}

/** Trust both, change the nodes' certificates, and then trust only the new one. Nothing restarts. */
async function replaceAuthority(cluster: Cluster, caFile: string, folder: string): Promise<void> {
  const next = await TestAuthority.create(join(folder, 'next'));
  const [old, fresh] = [readFileSync(caFile, 'utf8'), readFileSync(next.ca, 'utf8')];
  const reload = async (ids: readonly number[], change: () => void) => {
    const reloads = (id: number) => cluster.output(id).split('"tls.reloaded"').length;
    const before = ids.map(reloads);
    change();
    for (const id of ids) cluster.signal(id, 'SIGHUP');
    for (const [at, id] of ids.entries()) {
      await until(`node ${id} reloads`, WITHIN_MS, async () => reloads(id) > before[at]!);
    }
  };
  const trust = (bundle: string) =>
    reload(cluster.ids, () => {
      for (const path of [caFile, cluster.authority.ca]) replaceFile(path, bundle);
    });
  await trust(old + fresh);
  for (const id of cluster.ids) {
    const { cert, key } = await next.node(id);
    await reload([id], () => {
      replaceFile(join(cluster.folder, `tls/node-${id}.key`), readFileSync(key));
      replaceFile(join(cluster.folder, `tls/node-${id}.crt`), readFileSync(cert));
    });
  }
  await trust(fresh);
  replaceFile(join(folder, 'old.crt'), old);
  await demandRejected(cluster, { tls: { caFile: join(folder, 'old.crt') } }, 'TLS_FAILED');
}

async function demandRejected(cluster: Cluster, options: ClientOptions, code: string) {
  await using client = new ApexClient(addressesOf(cluster), { ...options, timeoutMs: WITHIN_MS });
  await assert.rejects(client.get('app:key'), { code });
}
