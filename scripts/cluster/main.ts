/**
 * `npm start`: a cluster of three nodes on this machine, in the foreground.
 *
 * 1. The launcher starts each node as a separate process.
 * 2. Readiness comes from /readyz, and the leader from /metrics.
 * 3. Ctrl-C stops all three, and kills a node that does not exit in time. The data stays in
 *    .apex-dev, or in APEX_DEV_FOLDER.
 * 4. A node that exits is not restarted, so the user sees two of three continue. The command that
 *    brings it back is printed.
 * 5. Logs go to files in that folder. The terminal shows warnings and errors, or every line if
 *    APEX_LOG_FORMAT is set.
 * 6. The nodes inherit the environment, so APEX_GROUPS and the other variables of `kv serve` work.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createWriteStream, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

import { type ErrorCode, errorRow } from '../../src/base/errors.ts';
import { keepDebuggerClosed } from '../../src/cli/serve/signals.ts';
import { isReady, type NodeAddress, nodes, peersOf, roleOf } from './nodes.ts';

const { APEX_DEV_FOLDER, APEX_LOG_FORMAT } = process.env;
const DATA_FOLDER = APEX_DEV_FOLDER || '.apex-dev';
const LOG_FILES = join(DATA_FOLDER, 'node-*.log');
const READY_WITHIN_MS = 60_000;
const STOP_WITHIN_MS = 5_000;
const POLL_EVERY_MS = 200;
/** A node's own remedies name its flags, which `npm start` does not take. */
const REMEDIES: ReadonlyMap<ErrorCode, string> = new Map([
  ['PORT_TAKEN', 'Stop that process, or set another first port, such as APEX_DEV_PORT=7101.'],
  ['DATA_DIR_LOCKED', 'Stop the other cluster, or set another APEX_DEV_FOLDER and APEX_DEV_PORT.'],
]);

/** Nodes that have opened their ports. Before that, an answer there comes from another process. */
const listening = new Set<NodeAddress>();
const children: ChildProcess[] = [];
let announced = false;
let stopping = false;

function flagsOf(node: NodeAddress): string[] {
  const own = ['--id', `${node.id}`, '--port', `${node.port}`];
  const peers = nodes.length === 1 ? [] : ['--peers', peersOf(node)];
  return [...own, ...peers, '--wal-dir', DATA_FOLDER];
}

const shellWord = (word: string): string =>
  /^[\w./:,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

function boot(node: NodeAddress): ChildProcess {
  const child = spawn('build/kv', flagsOf(node), {
    stdio: ['ignore', 'pipe', 'inherit'],
    // A separate process group: Ctrl-C reaches only this script, which then stops the nodes.
    detached: true,
  });
  followLog(node, child.stdout);
  child.on('error', (error) => say(`node ${node.id} does not start: ${error.message}`));
  child.on('close', (code, signal) => {
    if (!stopping) say(`node ${node.id} ended (${signal ?? `exit ${code}`})`);
    if (!announced || !children.some(isRunning)) void stop(1);
    else if (!stopping) {
      say('Bring it back from another terminal:');
      say(`  ./build/kv serve ${flagsOf(node).map(shellWord).join(' ')}`);
    }
  });
  return child;
}

function followLog(node: NodeAddress, output: Readable): void {
  const file = createWriteStream(join(DATA_FOLDER, `node-${node.id}.log`), { flags: 'a' });
  file.on('error', (error) => {
    say(`cannot write the log of node ${node.id}: ${error.message}`);
    output.resume();
  });
  output.pipe(file);
  createInterface({ input: output }).on('line', (line) => {
    // The text of `node.starting`: not every log format has the event's id.
    if (line.includes('clients at port')) listening.add(node);
    if (APEX_LOG_FORMAT !== undefined) say(withOwnRemedy(line));
    else if (!stopping) showProblem(node, withOwnRemedy(line));
  });
}

function withOwnRemedy(line: string): string {
  return [...REMEDIES].reduce(
    (text, [code, remedy]) => text.replaceAll(errorRow(code).remedy, remedy),
    line,
  );
}

function showProblem(node: NodeAddress, line: string): void {
  try {
    const { level, event, msg } = JSON.parse(line);
    const isRoutine =
      level === 'debug' || level === 'info' || (event === 'node.waiting' && !announced);
    if (!isRoutine) say(`node ${node.id} ${level}: ${msg}`);
  } catch {
    // Not JSON: a killed node may leave half a line.
    say(`node ${node.id}: ${line}`);
  }
}

function isRunning(child: ChildProcess): boolean {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

async function untilReady(): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < READY_WITHIN_MS; waitedMs += POLL_EVERY_MS) {
    const answers = await Promise.all(nodes.map((node) => listening.has(node) && isReady(node)));
    if (answers.every((ready) => ready)) return true;
    await sleep(POLL_EVERY_MS);
  }
  return false;
}

async function announce(): Promise<void> {
  const roles = await Promise.all(nodes.map(roleOf));
  announced = true;
  for (const [position, node] of nodes.entries()) {
    const addresses = `clients 127.0.0.1:${node.port}  http 127.0.0.1:${node.httpPort}`;
    say(
      `node ${node.id}  ${addresses}  pid ${children[position]!.pid}  ${roles[position]}`.trimEnd(),
    );
  }
  say('');
  const { port, httpPort } = nodes[0]!;
  say(`Dashboard:   http://127.0.0.1:${httpPort}/ui/`);
  say(`Talk to it:  ./build/kv --client 127.0.0.1:${port}        Stop it: Ctrl-C`);
  if (roles.some((role) => role.includes('group'))) {
    say(`Its groups:  ./build/kv group list --nodes 127.0.0.1:${port}`);
  }
  const victim = children[Math.max(0, roles.indexOf('leader'))]!;
  say(`Kill a node: kill -9 ${victim.pid}        The command to bring it back appears here`);
  say(`Logs:        ${LOG_FILES}`);
}

async function stop(exitCode: number): Promise<void> {
  if (stopping) return;
  stopping = true;
  for (const child of children.filter(isRunning)) child.kill('SIGTERM');
  const deadline = Date.now() + STOP_WITHIN_MS;
  while (children.some(isRunning) && Date.now() < deadline) await sleep(50);
  for (const child of children.filter(isRunning)) child.kill('SIGKILL');
  process.exit(exitCode);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => void stop(0));
}
keepDebuggerClosed();
// A crash on a closed pipe or terminal would leave the detached nodes running.
process.stdout.on('error', () => {});
mkdirSync(DATA_FOLDER, { recursive: true });
children.push(...nodes.map(boot));
if (await untilReady()) await announce();
else {
  say(`not ready after ${READY_WITHIN_MS / 1000} s; see ${LOG_FILES}`);
  await stop(1);
}
