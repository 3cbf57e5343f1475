import { spawnSync } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { folderOfTest } from '../testing/folders.ts';
import type { LogFormat } from './formats.ts';
import { DaemonLog } from './log.ts';

const CLUSTER = 'c'.repeat(32);

function linesOf(format: LogFormat, debug: boolean, speak: (log: DaemonLog) => void) {
  const lines: string[] = [];
  const destination = { write: (line: string) => lines.push(line) };
  const source = { service: 'apex-kv', version: '1.2.3', node: 7 };
  speak(DaemonLog.to(destination, { format, debug, ...source }));
  return lines.map((line) => JSON.parse(line));
}

const broken = new TypeError('broken on purpose');

function speak(log: DaemonLog): void {
  log.debug({ component: 'net', event: 'a.detail' }, 'a detail');
  log.info({ component: 'node', event: 'raft.role', term: 3, index: 9 }, 'a word');
  log.joinCluster(CLUSTER);
  log.error({ component: 'disk', event: 'disk.error', err: broken }, 'an error');
}

test('json: levels are words, times are readable, the cluster is named once it is known', () => {
  const [detail, word, error] = linesOf('json', true, speak);
  expect(detail).toMatchObject({ level: 'debug', msg: 'a detail' });
  expect(word).toEqual({
    level: 'info',
    time: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
    service: 'apex-kv',
    version: '1.2.3',
    node: 7,
    component: 'node',
    event: 'raft.role',
    term: 3,
    index: 9,
    msg: 'a word',
  });
  expect(error).toMatchObject({
    level: 'error',
    cluster: CLUSTER,
    err: { type: 'TypeError', message: 'broken on purpose' },
  });
});

test("a user's text in a message cannot start a line or steer a terminal", () => {
  const [line] = linesOf('pretty', false, (log) =>
    log.warn({ component: 'node', event: 'script.log' }, 'é\n[12:00] INFO: \x1b[2J'),
  );
  expect(line.msg).toBe('é\\n[12:00] INFO: \\u{1b}[2J');
});

test('details are left out unless they are asked for', () => {
  expect(linesOf('json', false, speak).map(({ msg }) => msg)).toEqual(['a word', 'an error']);
});

test('ecs: the names of the Elastic Common Schema, and ours apart', () => {
  const [word, error] = linesOf('ecs', false, speak);
  expect(word).toEqual({
    '@timestamp': expect.stringMatching(/Z$/),
    'log.level': 'info',
    'log.logger': 'node',
    'ecs.version': '8.11.0',
    message: 'a word',
    service: { name: 'apex-kv', version: '1.2.3', node: { name: '7' } },
    event: { code: 'raft.role' },
    apex: { term: 3, index: 9 },
  });
  expect(error).toMatchObject({
    apex: { cluster: CLUSTER },
    error: {
      type: 'TypeError',
      message: 'broken on purpose',
      stack_trace: expect.stringContaining('log.real.test.ts'),
    },
  });
});

test('datadog: its standard attributes, and ours beside them', () => {
  const [word, error] = linesOf('datadog', false, speak);
  expect(word).toEqual({
    timestamp: expect.stringMatching(/Z$/),
    status: 'info',
    message: 'a word',
    ddsource: 'nodejs',
    service: 'apex-kv',
    version: '1.2.3',
    node: 7,
    component: 'node',
    event: 'raft.role',
    term: 3,
    index: 9,
  });
  expect(error).toMatchObject({
    cluster: CLUSTER,
    error: { kind: 'TypeError', message: 'broken on purpose', stack: expect.any(String) },
  });
});

/** The output of a process that logs many lines at once, closes its log and exits. */
function saidBy(format: LogFormat): string[] {
  const folder = folderOfTest();
  const file = join(folder, 'stdout');
  const stdout = openSync(file, 'a');
  const program = `
    import { pbkdf2 } from 'node:crypto';
    import { DaemonLog } from ${JSON.stringify(new URL('./log.ts', import.meta.url).href)};
    const source = { format: '${format}', debug: false, service: '', version: '', node: 1 };
    // The pool's only thread is busy, so the first line is in flight when the last is logged.
    pbkdf2('', '', 100_000, 64, 'sha512', () => {});
    const log = DaemonLog.open(source);
    const line = { component: 'node', event: 'a.b' };
    for (let at = 0; at < ${LINES}; at++) log.info(line, 'word ' + at + '.'.repeat(1000));
    log.fatal(line, 'the last word');
    await log.close();
    process.exit(9);`;
  const args = ['--input-type=module', '--eval', program];
  const env = { ...process.env, UV_THREADPOOL_SIZE: '1' };
  const stdio = ['ignore', stdout, 'inherit'] as const;
  const { status } = spawnSync(process.execPath, args, { stdio: [...stdio], env });
  closeSync(stdout);
  expect(status).toBe(9);
  return readFileSync(file, 'utf8').trimEnd().split('\n');
}

const LINES = 500;

test.each(['json', 'pretty'] as const)(
  '%s: the last line logged is the last line written',
  (format) => {
    const lines = saidBy(format);
    expect(lines.at(-1)).toContain('the last word');
    expect(lines).toHaveLength(LINES + 1);
  },
);

test('a full disk does not block logging', () => {
  const module = JSON.stringify(new URL('./log.ts', import.meta.url).href);
  const program = `const { DaemonLog } = await import(${module});
    const log = DaemonLog.open({ format: 'json', debug: false, service: 's', version: '1', node: 1 });
    const say = () => log.info({ component: 'node', event: 'e' }, 'a word');
    say();
    await new Promise((resolve) => setTimeout(resolve, 200));
    say();
    await log.close();
    process.exitCode = 9;`;
  const full = openSync('/dev/full', 'w');
  const args = ['--input-type=module', '--eval', program];
  const { status } = spawnSync(process.execPath, args, {
    stdio: ['ignore', full, 'inherit'],
    timeout: 30_000,
  });
  closeSync(full);
  expect(status).toBe(9);
});
