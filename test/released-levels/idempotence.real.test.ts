/**
 * A stream recognizes a producer's retry after an upgrade from level 6. The streams in that
 * release's data remember a message for one day, so the clock is set back to that day.
 */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { textOf } from '../../src/core/protocol/resp/client.ts';
import { until } from '../../src/runtime/testing/cluster.ts';
import { MAIN } from '../../src/runtime/testing/main-file.ts';
import { stageOfTest } from '../../src/runtime/testing/stage.ts';
import { succeed } from '../system/harness/programs.ts';
import { releasedFile, releaseOf, unpackReleasedData } from '../system/integration/released.ts';

const RELEASE = releaseOf('2a6426e5');
/** The release wrote its data about an hour before this time. */
const NOW = Date.parse('2027-01-04T03:00:00Z');
const STREAMS = ['six:before:jobs', 'six:after:jobs'];

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'], now: NOW }));
const stage = stageOfTest();
afterEach(() => void vi.useRealTimers());

async function boot(count: number): Promise<void> {
  await stage.boot(count, { hasUsualPorts: true, knobs: { raisesLevel: true } });
  // The nodes share one thread, so a request could time out while the others replay their logs.
  await stage.settle();
  await until(async () => (await fetch(stage.url('/readyz'))).ok);
}

async function expectRetriesRecognized(): Promise<void> {
  const redis = stage.connect();
  for (const key of STREAMS) {
    const reply = await redis.call('XINFO', 'STREAM', key);
    expect(reply.kind, `${textOf(reply)}`).toBe('*');
    const info = reply.items.map((item) => textOf(item));
    const field = (name: string) => info[info.indexOf(name) + 1];
    expect([field('pids-tracked'), field('iids-tracked')]).toEqual(['1', '1']);
    const retry = await redis.call('XADD', key, 'IDMP', 'producer', 'm1', '*', 'n', 'once');
    expect(textOf(retry)).toBe(field('last-generated-id'));
  }
}

test.each(['data', 'groups'])('the released %s.tar.xz remembers messages', async (name) => {
  await unpackReleasedData(RELEASE, stage.directory, name);
  await boot(3);
  await expectRetriesRecognized();
});

test('the released backup remembers messages', async () => {
  await boot(1);
  const clock = ['--import', `data:text/javascript,Date.now=()=>${NOW}`];
  const restore = ['restore', releasedFile(RELEASE, 'full.apexkv'), '--nodes', stage.hostPort];
  await succeed([process.execPath, ...clock, MAIN, ...restore]);
  await expectRetriesRecognized();
});
