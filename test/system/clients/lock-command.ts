/** `kv lock` with real programs and signals. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { PATIENT } from '../../../clients/conformance/runner/corpus.ts';
import { until } from '../../../clients/conformance/runner/script.ts';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../../src/base/exit.ts';
import { addressText } from '../../../src/client/address.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { lockExamples } from './lock-examples.ts';
import type { Run } from './run.ts';

const LONG = ['--ttl', '10m'];
/** It ignores SIGTERM, and so does its child. Both keep the output open for as long as they run. */
const STUBBORN = ['--', 'sh', '-c', 'trap "" TERM; sleep 300 & echo started; wait'];
/**
 * The child says "started", not its parent. A shell's new child keeps the parent's handler until it
 * first runs. A SIGHUP before that is caught and lost, and the child would keep the output open.
 */
const ENDS_ON_HUP = ['--', 'sh', '-c', 'trap "exit 3" HUP; (echo started; exec sleep 300) & wait'];

function kvLock(addresses: readonly string[], args: readonly string[]) {
  const env = { ...process.env, APEX_NODES: addresses.join() };
  const child = spawn(LAUNCHER, ['lock', '--timeout', '90s', ...args], { env });
  const seen = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].on('data', (text) => {
      seen[name] += text;
    });
  }
  // `close` also waits for every process that shares the output.
  let end: (typeof seen & { status: number | null }) | null = null;
  const closed = once(child, 'close').then(([status]) => {
    end = { status, ...seen };
    return end;
  });
  return {
    child,
    seen,
    started: (text = '\n') =>
      until('it has started', () => seen.stdout.includes(text) || end !== null),
    async ended() {
      const name = `kv lock ${args.join(' ')}`;
      await until(`${name} has exited`, () => (child.exitCode ?? child.signalCode) !== null);
      await until(`the program of ${name} and its children have ended`, () => end !== null);
      return await closed;
    },
  };
}

async function outage(run: Run): Promise<void> {
  const cluster = await run.boot({ name: 'outage', size: 1 });
  try {
    const flags = [
      '--ttl',
      '3s',
      '--pause-for',
      '90s',
      '--',
      'sh',
      '-c',
      'echo $$; read x; exit $x',
    ];
    const it = kvLock([addressText(cluster.address(1))], ['e', ...flags]);
    await it.started();
    await cluster.member(1).process!.end('SIGKILL');
    const state = () => `${execFileSync('ps', ['-o', 'stat=', '-p', it.seen.stdout.trim()])}`;
    await until('the program is paused', () => state().startsWith('T'));
    it.child.stdin.end('42\n');
    await cluster.bringBack(1);
    const { status, stderr } = await it.ended();
    assert.equal(status, 42, stderr);
  } finally {
    await cluster.close();
  }
}

export async function lockCommand(run: Run): Promise<void> {
  const addresses = await run.addresses();
  const client = new ApexClient(addresses, PATIENT);
  const kv = (...args: string[]) => kvLock(addresses, args);
  await run.check('kv lock passes on input, output and the status, and releases', async () => {
    const it = kv(
      'a',
      ...LONG,
      '--',
      'sh',
      '-c',
      'echo "$APEX_LOCK_NAME $APEX_LOCK_TOKEN $1"; read x; exit $x',
      '-',
      '--ttl',
    );
    await it.started();
    const holder = await client.holder('a');
    it.child.stdin.end('42\n');
    assert.deepEqual(await it.ended(), {
      status: 42,
      stdout: `a ${holder?.token} --ttl\n`,
      stderr: '',
    });
    assert.equal((await kv('a', ...LONG, '--no-wait', '--', './missing').ended()).status, 127);
    assert.equal(await client.holder('a'), null);
  });
  await run.check('kv lock waits or gives up, and passes on signals', async () => {
    const holder = kv('b', ...LONG, '--value', 'first');
    await holder.started();
    const waiter = kv('b', ...LONG, ...ENDS_ON_HUP);
    for (const flags of [['--no-wait'], ['--wait', '100ms']]) {
      const { status, stdout, stderr } = await kv('b', ...flags, '--', 'echo', 'ran').ended();
      assert.deepEqual([status, stdout], [EXIT.PRECONDITION_FAILED, '']);
      assert.match(stderr, /^LOCK_HELD b is held by "first"/);
    }
    holder.child.kill('SIGINT');
    assert.equal((await holder.ended()).status, 130);
    await waiter.started();
    waiter.child.kill('SIGHUP');
    assert.equal((await waiter.ended()).status, 3);
  });
  await run.check('kv lock stops all of the program when the lock is lost', async () => {
    const it = kv('c', '--ttl', '3s', ...STUBBORN);
    await it.started();
    await client.delete('c');
    const { status, stderr } = await it.ended();
    assert.match(stderr, /^LOCK_LOST /);
    assert.equal(status, EXIT.OUTCOME_UNKNOWN);
  });
  await run.check('the program does not outlive a kv lock that is killed', async () => {
    const it = kv(
      'd',
      ...LONG,
      '--',
      'sh',
      '-c',
      'trap "" USR2; sleep 300 & trap "echo signalled" USR2; echo; wait; wait',
    );
    await it.started();
    // Once it passes a signal on, it has also told its watchdog.
    it.child.kill('SIGUSR2');
    await it.started('signalled');
    it.child.kill('SIGKILL');
    await it.ended();
  });
  await client.close();
  await run.check('kv lock --pause-for goes on after an outage', () => outage(run));
  await lockExamples(run);
}
