/** Restores to random moments, from a folder and from an S3 server that is stopped for a while. */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import type { Site } from '../harness/site.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { S3Server } from './s3-server.ts';
import { AS_ARCHIVER, finish, flush, type Sites, startArchiver, timeText } from './sites.ts';

const KEYS = 20;
const DAY_MS = 86_400_000;

interface Write {
  readonly words: readonly [verb: 'SET' | 'RPUSH' | 'DEL', key: string, ...values: string[]];
  readonly sentAt: number;
  readonly acknowledgedAt: number;
  /** When the leader took it, by the cluster's clock. */
  readonly takenAt: number;
}

function randomWords(turn: number): Write['words'] {
  const [text, list] = [`text:${randomInt(KEYS)}`, `list:${randomInt(KEYS)}`];
  if (randomInt(8) === 0) return ['DEL', randomInt(2) === 0 ? text : list];
  return randomInt(2) === 0 ? ['SET', text, `${turn}`] : ['RPUSH', list, `${turn}`];
}

function stateAfter(writes: readonly Write[]): Record<string, string[]> {
  const state: Record<string, string[]> = {};
  for (const [verb, key, ...values] of writes.map(({ words }) => words)) {
    if (verb === 'DEL') delete state[key];
    else state[key] = verb === 'SET' ? values : [...(state[key] ?? []), ...values];
  }
  return state;
}

async function stateOf({ client }: Site): Promise<Record<string, string[]>> {
  const state: Record<string, string[]> = {};
  for await (const key of client.scan()) {
    if (key === 'clock') continue;
    const words = key.startsWith('list:') ? ['LRANGE', key, 0, -1] : ['MGET', key];
    state[key] = (await client.call(words)) as string[];
  }
  return state;
}

async function ageAt(address: string): Promise<number> {
  const page = await (await fetch(`http://${address}/metrics`)).text();
  return Number(/^apex_backup_age_seconds\S* (\S+)$/m.exec(page)![1]);
}

/** Waits until the archive has everything from before this call. Returns how long that took. */
export async function untilCurrent(address: string): Promise<number> {
  const since = performance.now();
  await until('the archive catches up', PATIENCE_MS, async () => {
    const waitedMs = performance.now() - since;
    return (await ageAt(address)) * 1000 < waitedMs;
  });
  return performance.now() - since;
}

export async function moments(fixture: Fixture, { source, target }: Sites): Promise<string> {
  const [outageMs, aroundMs, count] = sized([1500, 500, 1], [10_000, 3000, 4], [60_000, 5000, 10]);
  const s3 = await S3Server.open(fixture);
  // In the short size, `mistake` restores a moment from a folder.
  const places = [s3.place('moments'), ...(IS_SHORT ? [] : [[join(fixture.folder, 'moments')]])];
  const metrics: string[] = [];
  for (const _ of places) metrics.push(`${HOST}:${await fixture.port()}`);
  const pace = ['--interval', sized('200ms', '1s'), '--snapshot-every', sized('2s', '5s', '20s')];
  const followers = await Promise.all(
    places.map((place, at) =>
      startArchiver(source, [...place, ...pace, '--metrics', metrics[at]!]),
    ),
  );

  const writes: Write[] = [];
  const stop = fixture.repeat(async (turn) => {
    const [words, sentAt] = [randomWords(turn), Date.now()];
    const timed = [
      ['SET', 'clock', '', 'PX', DAY_MS],
      ['PEXPIRETIME', 'clock'],
    ];
    const replies = await source.client.callAll([words, ...timed]);
    const takenAt = (replies![2] as number) - DAY_MS;
    writes.push({ words, sentAt, acknowledgedAt: Date.now(), takenAt });
    await sleep(randomInt(10));
  });
  await sleep(aroundMs);
  await s3.stop();
  await sleep(outageMs);
  const age = await ageAt(metrics[0]!);
  assert(age >= outageMs / 1000 - 0.01, `the archive's age is ${age} s after the outage`);
  await s3.start();
  const caughtUpMs = await untilCurrent(metrics[0]!);
  await sleep(aroundMs);
  await stop();
  await Promise.all(metrics.map(untilCurrent));
  await Promise.all(followers.map(finish));
  const offMs = writes.reduce(
    (most, it) => Math.max(most, it.sentAt - it.takenAt, it.takenAt - it.acknowledgedAt),
    0,
  );

  assert(IS_SHORT || offMs < 1000, `a write was timed ${offMs} ms outside its request`);
  for (const place of places) {
    if (!IS_SHORT)
      assert.match((await source.kv(['backup', 'verify', ...place])).stdout, /^ok: [^\n]*\n$/);
    for (let turn = 0; turn < count; turn++) {
      const at = randomInt(writes[0]!.takenAt, writes.at(-1)!.takenAt + 1);
      await flush(target);
      await target.kv(['restore', ...place, '--at', timeText(at)]);
      const expected = stateAfter(writes.filter(({ takenAt }) => takenAt <= at));
      assert.deepEqual(await stateOf(target), expected, `${timeText(at)} from ${place[0]}`);
    }
  }
  const parts = IS_SHORT ? '' : await inParts(source, target, s3);
  const outage = `S3 was down for ${outageMs / 1000} s, and its archive caught up in ${(caughtUpMs / 1000).toFixed(1)} s`;
  const timing = `timed within ${offMs} ms of the client's clock`;
  return `${count} of each place, among ${writes.length} writes, ${timing}; ${outage}${parts}`;
}

/** A backup that needs a multipart upload. */
async function inParts(source: Site, target: Site, s3: S3Server): Promise<string> {
  const values = Array.from({ length: 400 }, () => crypto.getRandomValues(Buffer.alloc(65_536)));
  for (const [at, value] of values.entries()) await source.client.put(`big:${at}`, value);
  await source.kv(['backup', 'create', ...s3.place('big.apexkv')], AS_ARCHIVER);
  await flush(target);
  await target.kv(['restore', ...s3.place('big.apexkv')]);
  for (const [at, value] of values.entries()) {
    assert(value.equals((await target.client.getBytes(`big:${at}`))!));
  }
  return '; a backup of 25 MiB came back from its parts';
}
