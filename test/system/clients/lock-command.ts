/** `kv lock` with real programs and signals. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { until } from '../../../clients/conformance/runner/script.ts';
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../../src/base/exit.ts';
import { type Fixture, shared, systemTest } from '../harness/fixture.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import type { Site } from '../harness/site.ts';

const LONG = ['--ttl', '10m'];
/** It ignores SIGTERM, and so does its child. Both keep the output open for as long as they run. */
const STUBBORN = ['--', 'sh', '-c', 'trap "" TERM; sleep 300 & echo started; wait'];
/**
 * The child says "started", not its parent. A shell's new child keeps the parent's handler until it
 * first runs. A SIGHUP before that is caught and lost, and the child would keep the output open.
 */
const ENDS_ON_HUP = ['--', 'sh', '-c', 'trap "exit 3" HUP; (echo started; exec sleep 300) & wait'];

const WAYS_TO_LEAVE = {
  'in the background': '',
  'without an environment': 'env -i',
  'in a new session': 'setsid',
};

function kvLock(fixture: Fixture, site: Site, args: readonly string[]) {
  const command = [LAUNCHER, 'lock', '--timeout', '90s', ...args];
  const it = fixture.start(command, { env: site.environment(), input: null });
  const { child } = it;
  return {
    child,
    stdout: () => it.stdout,
    started: (text = '\n') =>
      until('it has started', () => it.stdout.includes(text) || !it.isRunning),
    said: (text: string) => until(`it has said "${text}"`, () => it.stderr.includes(text)),
    async ended() {
      const name = `kv lock ${args.join(' ')}`;
      await until(`${name} has exited`, () => (child.exitCode ?? child.signalCode) !== null);
      // It counts as running for as long as any process shares its output.
      await until(`the program of ${name} and its children have ended`, () => !it.isRunning);
      return { status: await it.ended, stdout: it.stdout, stderr: it.stderr };
    },
  };
}

async function outage(fixture: Fixture): Promise<void> {
  const site = await fixture.site({ size: 1 });
  const program = ['sh', '-c', 'echo $$; read x; exit $x'];
  const it = kvLock(fixture, site, ['e', '--ttl', '3s', '--pause-for', '90s', '--', ...program]);
  await it.started();
  await site.cluster.end(1, 'SIGKILL');
  const state = () => `${execFileSync('ps', ['-o', 'stat=', '-p', it.stdout().trim()])}`;
  await until('the program is paused', () => state().startsWith('T'));
  it.child.stdin.end('42\n');
  await site.cluster.bringBack(1);
  const { status, stderr } = await it.ended();
  assert.equal(status, 42, stderr);
}

const sharedSite = shared((fixture) => fixture.site());

type KvLock = (...args: string[]) => ReturnType<typeof kvLock>;

function lockTest(claim: string, body: (kv: KvLock, client: ApexClient) => Promise<void>): void {
  systemTest(`kv-lock: ${claim}`, async (fixture) => {
    const site = await sharedSite();
    await body((...args) => kvLock(fixture, site, args), site.client);
  });
}

export function lockCommandTests(): void {
  lockTest('it passes on input, output and the status, and releases', async (kv, client) => {
    const script = 'echo "$APEX_LOCK_NAME $APEX_LOCK_TOKEN $1"; read x; exit $x';
    const it = kv('a', ...LONG, '--', 'sh', '-c', script, '-', '--ttl');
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
  lockTest('it waits or gives up, and passes on signals', async (kv) => {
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
  lockTest('it stops all of the program when the lock is lost', async (kv, client) => {
    const it = kv('c', '--ttl', '3s', ...STUBBORN);
    await it.started();
    await client.delete('c');
    const { status, stderr } = await it.ended();
    assert.match(stderr, /^LOCK_LOST /);
    assert.equal(status, EXIT.OUTCOME_UNKNOWN);
  });
  lockTest('the program does not outlive a kv lock that is killed', async (kv) => {
    const script = 'trap "" USR2; sleep 300 & trap "echo signalled" USR2; echo; wait; wait';
    const it = kv('d', ...LONG, '--', 'sh', '-c', script);
    await it.started();
    // Once it passes a signal on, it has also told its watchdog.
    it.child.kill('SIGUSR2');
    await it.started('signalled');
    it.child.kill('SIGKILL');
    await it.ended();
  });
  for (const [kind, start] of Object.entries(WAYS_TO_LEAVE)) {
    const leaving = (script: string) => [
      '--',
      'sh',
      '-c',
      `exec 3<&0; ${start} sh -c '${script}' <&3 & exit 4`,
    ];
    lockTest(`it holds the lock until a child ${kind} has ended`, async (kv, client) => {
      const it = kv(`wait ${kind}`, ...LONG, ...leaving('echo started; read x'));
      await it.said('until its children end');
      assert.notEqual(await client.holder(`wait ${kind}`), null);
      it.child.stdin.end('\n');
      assert.equal((await it.ended()).status, 4);
      assert.equal(await client.holder(`wait ${kind}`), null);
    });
    lockTest(`a signal, a kill and a loss each end a child ${kind}`, async (kv, client) => {
      for (const signal of ['SIGINT', 'SIGTERM', 'SIGKILL'] as const) {
        const it = kv(`${signal} ${kind}`, ...LONG, ...leaving('exec sleep 300'));
        await it.said('until its children end');
        it.child.kill(signal);
        await it.ended();
      }
      const flags = ['--ttl', '6s', '--kill-after', '1h'];
      const it = kv(`lost ${kind}`, ...flags, ...leaving('trap "" TERM; echo started; sleep 300'));
      await it.started();
      await client.delete(`lost ${kind}`);
      assert.equal((await it.ended()).status, EXIT.OUTCOME_UNKNOWN);
    });
  }
  systemTest('kv-lock: --pause-for goes on after an outage', outage);
}
