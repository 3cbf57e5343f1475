/** Runs the scripts with each driver, against the fake and against a real cluster. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CALLS } from '../scripts/calls.ts';
import { FAULTS } from '../scripts/faults.ts';
import { GROUP_SCRIPTS } from '../scripts/groups.ts';
import { LIMITS } from '../scripts/limits.ts';
import { LOCKS } from '../scripts/locks.ts';
import { LOGINS } from '../scripts/logins.ts';
import { LONG_STRINGS } from '../scripts/long-strings.ts';
import { LUA } from '../scripts/lua.ts';
import { MEMBERS } from '../scripts/members.ts';
import { MIRRORS } from '../scripts/mirrors.ts';
import { RANGES } from '../scripts/ranges.ts';
import { RETRIES } from '../scripts/retries.ts';
import { SUBSCRIPTIONS } from '../scripts/subscriptions.ts';
import { WATCHES } from '../scripts/watches.ts';
import { WORDS } from '../scripts/words.ts';
import type { Backend } from './backend.ts';
import type { Client, Driver } from './driver.ts';
import { FakeBackend } from './fake-backend.ts';
import { type Cluster, RealBackend } from './real-backend.ts';
import { PATIENCE_MS, type Script } from './script.ts';
import { ScriptedServer } from './server.ts';

export const SCRIPTS: readonly Script[] = [
  ...CALLS,
  ...FAULTS,
  ...RETRIES,
  ...LIMITS,
  ...WORDS,
  ...LOGINS,
  ...LUA,
  ...SUBSCRIPTIONS,
  ...MEMBERS,
  ...GROUP_SCRIPTS,
  ...WATCHES,
  ...RANGES,
  ...MIRRORS,
  ...LOCKS,
  ...LONG_STRINGS,
];

const SECONDS = 6;

export const PATIENT = {
  timeoutMs: PATIENCE_MS,
  connectTimeoutMs: PATIENCE_MS,
  stallTimeoutMs: PATIENCE_MS,
};

export interface Verdict {
  readonly script: string;
  readonly driver: string;
  readonly on: 'fake' | 'real';
  readonly state: 'passed' | 'absent' | 'failed';
  readonly detail: string;
}

/** One script at a time, with all drivers at once. */
export async function* runOnFake(
  scripts: readonly Script[],
  drivers: readonly Driver[],
): AsyncGenerator<Verdict> {
  for (const script of scripts.filter(({ on }) => on !== 'real')) {
    yield* await Promise.all(drivers.map((driver) => runScript(script, driver, new FakeBackend())));
  }
}

export async function* runOnReal(
  scripts: readonly Script[],
  drivers: readonly Driver[],
  cluster: Cluster,
  seconds = SECONDS,
): AsyncGenerator<Verdict> {
  for (const script of scripts.filter(({ on }) => on !== 'fake')) {
    const backend = new RealBackend(cluster, drivers.length);
    yield* await Promise.all(
      drivers.map((driver) =>
        runScript(script, driver, backend, seconds).finally(() => backend.leave()),
      ),
    );
    await backend.repair();
  }
}

export async function runScript(
  script: Script,
  driver: Driver,
  backend: Backend,
  seconds = 0,
): Promise<Verdict> {
  const on = backend instanceof FakeBackend ? 'fake' : 'real';
  const names = { script: script.name, driver: driver.name, on } as const;
  const server = await ScriptedServer.open(backend);
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-script-'));
  const clients: Client[] = [];
  const hung = Promise.withResolvers<never>();
  const timer = setTimeout(() => hung.reject(new Error('the script hangs')), PATIENCE_MS + 5000);
  if (backend instanceof RealBackend) backend.onRestart.push(() => timer.refresh());
  try {
    const run = script.run({
      server,
      backend,
      folder,
      seconds,
      key: `${driver.name}/${script.name}:`,
      async open(options, addresses = server.addresses) {
        const client = await driver.open(addresses, { ...PATIENT, ...options });
        clients.push(client);
        return client;
      },
    });
    const state = (await Promise.race([run, hung.promise])) ?? 'passed';
    assert.deepEqual([...new Set(server.violations)], []);
    return { ...names, state, detail: '' };
  } catch (error) {
    const { message, stack = '' } = error as Error;
    const place = /conformance\/(scripts\/\S+?:\d+)/.exec(stack)?.[1] ?? '';
    return { ...names, state: 'failed', detail: `${place} ${message.slice(0, 1500)}` };
  } finally {
    clearTimeout(timer);
    // An open client renews its leases, and would reach the next server that gets one of these ports.
    server.retire();
    const closing = clients.map((client) => client.start({ op: 'close' }));
    void Promise.allSettled(closing).then(() => server.close());
    rmSync(folder, { recursive: true });
  }
}
