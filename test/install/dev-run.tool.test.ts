/**
 * scripts/dev-run.sh and `npm start`, on ports and in a folder of their own. The first test also runs
 * the command lines for a clone (docs/operate/install.md) as they are written.
 */
import { type ExecFileException, execFile, execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, onTestFinished, test } from 'vitest';

const SCRIPT = fileURLToPath(new URL('../../scripts/dev-run.sh', import.meta.url));
const LAUNCHER = fileURLToPath(new URL('../../build/kv', import.meta.url));
const FOREGROUND = fileURLToPath(new URL('../../scripts/cluster/main.ts', import.meta.url));
const OFFSETS = [0, 1, 2].flatMap((at) => [at, at + 1000, at + 2000]);

const scratch = mkdtempSync(join(tmpdir(), 'apex-kv-'));
const folder = join(scratch, 'cluster');
let port = 0;

function isFree(candidate: number): Promise<boolean> {
  const server = net.createServer();
  return new Promise((resolve) => {
    server.on('error', () => resolve(false));
    server.listen(candidate, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** Uses ports outside the ephemeral range, so that no outgoing connection takes them. */
async function firstFreePort(): Promise<number> {
  for (let candidate = 20_000 + (process.pid % 900) * 10; candidate < 30_000; candidate += 10) {
    const answers = await Promise.all(OFFSETS.map((offset) => isFree(candidate + offset)));
    if (answers.every((free) => free)) return candidate;
  }
  throw new Error('no free ports');
}

interface Ended {
  readonly exit: number;
  readonly text: string;
}

const environment = () => ({ ...process.env, APEX_DEV_PORT: `${port}`, APEX_DEV_FOLDER: folder });

const run = (file: string, ...args: string[]): Promise<Ended> => runWith({}, file, ...args);

function runWith(changes: NodeJS.ProcessEnv, file: string, ...args: string[]): Promise<Ended> {
  const env = { ...environment(), ...changes };
  return new Promise((resolve) => {
    execFile(file, args, { env, cwd: '/' }, (error: ExecFileException | null, out, complaints) =>
      resolve({ exit: Number(error?.code ?? 0), text: out + complaints }),
    );
  });
}

/** Returns the output. Throws unless the line exits with 0. */
const shell = (line: string): string =>
  execSync(line, { env: environment(), encoding: 'utf8', stdio: 'pipe' });

afterAll(async () => {
  await run(SCRIPT, 'clean');
  rmSync(scratch, { recursive: true });
});

test('a cluster is started, completed, shown, measured, stopped and removed', async () => {
  port = await firstFreePort();
  const started = shell('./dev-run.sh start');
  expect(started).toContain('leader');
  const session = 'PUT mykey hello world\\nGET mykey\\nDEL mykey\\n';
  for (const at of [0, 1, 2]) {
    expect(shell(`printf '${session}' | ./build/kv --client 127.0.0.1:${port + at}`)).toBe(
      'OK\nhello world\nOK\n',
    );
  }
  const bench = `./build/kv --bench 127.0.0.1:${port} --threads 8 --ops 1000`;
  expect(shell(bench)).toMatch(/^all +1000 /m);
  expect(shell(`${bench} | python3 scripts/bench-graph.py`)).toMatch(/[#█]/);

  process.kill(Number(readFileSync(join(folder, 'node-2.pid'), 'utf8')), 'SIGKILL');
  expect(await run(SCRIPT, 'status')).toMatchObject({ exit: 9 });
  const again = await run(SCRIPT, 'start');
  expect(again.text).toMatch(
    /node 1 is already running\nnode 2 started\nnode 3 is already running\n/,
  );
  expect(again.exit).toBe(0);

  expect(shell('./dev-run.sh logs')).toContain('the node is serving');
  expect(shell('./dev-run.sh bench --ops 300 --threads 3')).toMatch(/^all +300 /m);

  // The folder identifies the cluster, however it is spelled and whatever port the caller names.
  const other = { APEX_DEV_PORT: `${await firstFreePort()}`, APEX_DEV_FOLDER: `${folder}/.` };
  expect(await runWith(other, SCRIPT, 'status')).toMatchObject({ exit: 0 });
  expect((await runWith(other, SCRIPT, 'start')).text).toContain(`runs at port ${port}`);
  expect(started).toContain(`APEX_DEV_FOLDER='${folder}' scripts/dev-run.sh stop`);
  expect((await runWith(other, SCRIPT, 'stop')).text).toBe('stopped\n');
  expect((await run(LAUNCHER, 'client', `127.0.0.1:${port}`, 'PING')).exit).toBe(5);
  await run(SCRIPT, 'clean');
  expect(existsSync(folder)).toBe(false);
});

test('npm start prints only addresses, and no other command mistakes its cluster', async () => {
  port = await firstFreePort();
  const child = spawn(process.execPath, [FOREGROUND], { env: environment() });
  const ended = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await ended;
  });
  let output = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  await expect.poll(() => output, { timeout: 90_000 }).toContain('Talk to it');
  // A small or busy machine may cause warnings.
  const shown = output.replace(/^node \d warn: .*\n/gm, '');
  expect.soft(shown).toMatch(/^(node \d {2}clients .*\n){3}\nDashboard: .*\nTalk to it/);
  expect.soft((await run(SCRIPT, 'logs')).text).toContain('the node is serving');

  const env = { ...environment(), APEX_DEV_FOLDER: join(scratch, 'second') };
  const second = spawn(process.execPath, [FOREGROUND], { env });
  const refusal = (await second.stdout.toArray()).join('');
  expect.soft(refusal).toMatch(/PORT_TAKEN.*APEX_DEV_PORT/);
  expect.soft(refusal).not.toContain('--port');
  expect.soft(refusal).not.toContain('Talk to it');

  const cleaned = await runWith({ APEX_DEV_PORT: `${await firstFreePort()}` }, SCRIPT, 'clean');
  expect(cleaned).toMatchObject({ exit: 1, text: expect.stringMatching(/^DATA_DIR_LOCKED/) });
  expect(existsSync(join(folder, 'apex-1'))).toBe(true);

  process.kill(Number(/^node 2 .* pid (\d+)/m.exec(output)![1]), 'SIGKILL');
  const wayBack = /Bring it back.*\n(.*)\n/;
  await expect.poll(() => output, { timeout: 90_000 }).toMatch(wayBack);
  const back = spawn('sh', ['-c', `exec ${wayBack.exec(output)![1]}`], { stdio: 'ignore' });
  const gone = once(back, 'close');
  onTestFinished(async () => {
    back.kill('SIGKILL');
    await gone;
  });
  const health = await run(LAUNCHER, 'healthcheck', '--wait', '90s', `127.0.0.1:${port + 1}`);
  expect(health).toEqual({ exit: 0, text: '' });
  const status = await run(LAUNCHER, 'status', `127.0.0.1:${port + 1}`);
  expect(status.text).toMatch(new RegExp(`^127.0.0.1:${port + 2001}\t(not )?ready\t`));
});

test('unknown arguments print the usage', async () => {
  expect(await run(SCRIPT, 'restart')).toMatchObject({
    exit: 2,
    text: expect.stringMatching(/^usage:/),
  });
  expect(await run(SCRIPT, 'start', 'now')).toMatchObject({ exit: 2 });
});
