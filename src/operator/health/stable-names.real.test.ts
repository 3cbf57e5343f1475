/** Routes and logs keep the names that programs rely on, beside the plain ones. */
import { beforeEach, expect, test } from 'vitest';
import { NO_PROBLEMS } from '../../runtime/peers/diagnosis.ts';
import { stageOfTest } from '../../runtime/testing/stage.ts';
import { TestLog } from '../../runtime/testing/tls.ts';
import { Watch } from '../changes/state-changes.ts';

const stage = stageOfTest();

beforeEach(async () => {
  await stage.boot(1);
  await stage.settle();
});

const get = async (path: string): Promise<string> => (await fetch(stage.url(path))).text();

test.each([
  { names: ['seat', 'vote'], detail: 'this store has a vote' },
  { names: ['room', 'space'], detail: 'ample' },
])('a check is reported under both $names', async ({ names, detail }) => {
  const verbose = await get('/readyz?verbose');
  const { checks } = JSON.parse(await get('/health'));
  for (const name of names) {
    expect(verbose).toContain(`[+] ${name}: ${detail}\n`);
    expect(checks).toContainEqual({ name, ok: true, detail });
  }
});

test('a repair is reported under both names in /health and in the log', async () => {
  const { daemon } = stage.members[0]!;
  // No turn runs after the stop, so the phase can be set by hand. HTTP stays open.
  daemon.stop();
  await daemon.ended;
  const node = daemon.node.state;
  Object.assign(node, { phase: 'repairing' });
  const names = { phase: 'mending', phaseName: 'repairing' };
  expect(JSON.parse(await get('/health'))).toMatchObject(names);

  const { lines, log } = new TestLog();
  new Watch({
    node,
    log,
    asked: {},
    diagnosePeers: () => NO_PROBLEMS,
    linksDown: () => [],
    elected: () => {},
  }).look(0);
  expect(lines[0]).toMatchObject({ event: 'node.phase', ...names });
});
