/** `kv bench` beside a user's keys, through the real command and a real node. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { bestImplementation } from '../../runtime/native/choice.ts';
import { MAIN } from '../../runtime/testing/main-file.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';

const USERS_KEY = 'key:000000000001';
const stage = stageOfAll(1);
let client: ApexClient;

beforeAll(async () => {
  client = new ApexClient(`127.0.0.1:${stage.ports.port}`, { environment: false });
  await client.put(USERS_KEY, 'mine');
});
afterAll(() => client.close());

function bench(flags: string) {
  const args = [MAIN, 'bench', `127.0.0.1:${stage.ports.port}`, ...flags.split(' ')];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = Promise.all([child.stderr.toArray(), once(child, 'close')]).then(
    ([complaints, [exit]]) => ({ exit, complaints: complaints.join('') }),
  );
  return { child, ended };
}

const keyCount = async () => Number(await client.call(['DBSIZE']));

async function expectOnlyUsersKey(): Promise<void> {
  expect([await keyCount(), await client.get(USERS_KEY)]).toEqual([1, 'mine']);
}

const NATIVE_LOADS = bestImplementation().addon === null ? [] : ['--load native', '--wire resp'];

test.each(['--load node', ...NATIVE_LOADS])('with %s it removes its keys', async (load) => {
  const flags = `${load} --threads 2 --keys 20 --ops 200 --fill --mix get=1,put=2,del=1`;
  expect(await bench(flags).ended).toEqual({ exit: 0, complaints: '' });
  await expectOnlyUsersKey();
});

test.each([
  ['SIGINT', '--load node', 130],
  ['SIGTERM', NATIVE_LOADS[0] ?? '--load node', 143],
  ['SIGKILL', NATIVE_LOADS[0] ?? '--load node', null],
] as const)('after %s its keys are removed too', async (signal, load, exit) => {
  const { child, ended } = bench(`${load} --threads 1 --keys 500 --ops 1000000000 --rate 500`);
  while ((await keyCount()) === 1) await sleep(20);
  child.kill(signal);
  expect(await ended).toEqual({ exit, complaints: '' });
  while (signal === 'SIGKILL' && (await keyCount()) > 1) await sleep(20);
  await expectOnlyUsersKey();
});

test('it does not start if a cache would evict for it', async () => {
  await client.call(['EVICTION', 'SET', 'maxmemory', '1000000', 'maxmemory-policy', 'allkeys-lru']);
  const { exit, complaints } = await bench('--fill').ended;
  expect([exit, complaints]).toEqual([2, expect.stringContaining('could evict')]);
  await expectOnlyUsersKey();
});
