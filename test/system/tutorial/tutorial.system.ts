/**
 * Runs the commands of docs/start.md, and compares their output with the page.
 *
 * 1. Free ports and a temporary folder replace those of the page.
 * 2. Commands run on a terminal, because `kv` and `redis-cli` print other forms into a pipe.
 * 3. The test types faster than a reader, and its machine may be slow. So it repeats a command that
 *    came too early. Any other difference fails at once.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, HOST } from '../../../src/runtime/testing/ports.ts';
import { systemTest } from '../harness/fixture.ts';
import { REPOSITORY, run, type Started } from '../harness/programs.ts';
import { INTERRUPT, matchOutput, REVISION, type Step, stepsOf } from './transcript.ts';

const PAGE_FIRST_PORT = 7001;
const SECOND_TERMINAL = '# in a second terminal';
const WAIT_MS_MAX = 120_000;
const PAUSE_MS = 200;
/** An election is under way, or the archive lacks the last second. */
const TOO_EARLY = /LOADING|CLUSTERDOWN|TRYAGAIN|NO_LEADER|BACKUP_NOT_FOUND/;

/** `folder` stands for that of `npm start`, and `firstPort` for the page's first port. */
function environmentOf(folder: string, firstPort: number): NodeJS.ProcessEnv {
  const inherited = Object.keys(process.env).filter((name) => name.startsWith('APEX_'));
  return {
    ...Object.fromEntries(inherited.map((name) => [name, undefined])),
    SHELL: '/bin/sh',
    APEX_DEV_PORT: `${firstPort}`,
    APEX_DEV_FOLDER: folder,
    APEX_NODES: [0, 1, 2].map((at) => `${HOST}:${firstPort + at}`).join(','),
  };
}

const difference = ({ command, expected }: Step, output: string): string =>
  `docs/start.md says that \`${command}\` prints:\n${expected}\nIt printed:\n${output}`;

/** Returns the revision that the output names, if the page expects one. */
async function enter(step: Step, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const deadline = performance.now() + WAIT_MS_MAX;
  for (;;) {
    const running = await run(['script', '-qec', step.command, '/dev/null'], { env, input: null });
    const match = matchOutput(step.expected, running.output);
    // `kv status` fails while a node is down, and shows passing states after an election.
    const isStatus = step.command.endsWith('kv status');
    if (match !== null && (isStatus || running.status === 0)) return match[1];
    const mayRepeat = (isStatus || TOO_EARLY.test(running.output)) && performance.now() < deadline;
    assert(mayRepeat, difference(step, running.output));
    await sleep(PAUSE_MS);
  }
}

/** Waits for the next lines of the second terminal. Notes about retries may come between them. */
async function untilPrinted(running: Started, step: Step): Promise<void> {
  const deadline = performance.now() + WAIT_MS_MAX;
  const expected = `\n${step.expected}`.replaceAll('\n', '\n…\n');
  while (matchOutput(expected, running.output) === null) {
    const mayPrint = running.isRunning && performance.now() < deadline;
    assert(mayPrint, difference(step, running.output));
    await sleep(PAUSE_MS);
  }
  running.output = '';
}

systemTest(
  'tutorial: every command prints what docs/start.md says',
  async (fixture) => {
    const [folder, firstPort] = [join(fixture.folder, 'cluster'), await freePorts(3, new Set())];
    const npmStartFolder = join(fixture.folder, 'npm-start');
    const env = environmentOf(npmStartFolder, firstPort);
    const page = readFileSync(join(REPOSITORY, 'docs/start.md'), 'utf8')
      .replace(/\b[79]00[1-3]\b/g, (port) => `${Number(port) - PAGE_FIRST_PORT + firstPort}`)
      .replaceAll('.apex-tutorial', folder);
    const steps = stepsOf(page);
    assert(steps.length > 0, 'docs/start.md has no commands');
    let second: Started | null = null;
    let revision = REVISION;
    for (const each of [folder, npmStartFolder])
      fixture.defer(() =>
        run(['scripts/dev-run.sh', 'stop'], { env: environmentOf(each, firstPort) }),
      );
    for (const { command, expected } of steps) {
      const step = { command: command.replaceAll(REVISION, revision), expected };
      console.log(`$ ${step.command}`);
      if (command.endsWith(SECOND_TERMINAL)) {
        second = fixture.start(['sh', '-c', `exec ${step.command}`], { env, input: null });
        await untilPrinted(second, step);
      } else if (command === INTERRUPT) {
        assert(second !== null, 'nothing runs in the second terminal');
        await second.end('SIGINT');
        await untilPrinted(second, step);
      } else revision = (await enter(step, env)) ?? revision;
      assert(!existsSync(npmStartFolder), 'the tutorial uses the folder of `npm start`');
    }
    return `${steps.length} steps`;
  },
  { needs: ['script', 'redis-cli'] },
);
