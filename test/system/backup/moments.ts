/** Restores to random moments, from a folder and from an S3 server that is stopped for a while. */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from '../harness/cluster.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { ARCHIVER, type Lab, repeat, type Site, timeText } from './lab.ts';
import { S3Server } from './s3-server.ts';

const KEYS = 20;

interface Write {
  readonly words: readonly [verb: 'SET' | 'RPUSH' | 'DEL', key: string, ...values: string[]];
  readonly sentAt: number;
  acknowledgedAt: number;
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
    const words = key.startsWith('list:') ? ['LRANGE', key, 0, -1] : ['MGET', key];
    state[key] = (await client.call(words)) as string[];
  }
  return state;
}

async function ageAt(address: string): Promise<number> {
  const page = await (await fetch(`http://${address}/metrics`)).text();
  return Number(/^apex_backup_age_seconds\S* (\S+)$/m.exec(page)![1]);
}

export async function moments({ source, target, folder, isShort }: Lab): Promise<string> {
  const [outageMs, aroundMs, count] = isShort ? [1500, 500, 1] : [60_000, 5000, 10];
  /** A write is stamped at the start of the leader's turn. A busy machine makes turns long. */
  const slackMs = isShort ? 2000 : 20;
  const s3 = await S3Server.open(join(folder, 's3'));
  const places = [[join(folder, 'moments')], s3.place('moments')];
  const metrics = `${HOST}:${await freePort(new Set())}`;
  const pace = ['--interval', isShort ? '200ms' : '1s', '--snapshot-every', isShort ? '2s' : '20s'];
  const followers = places.map((place, at) => {
    const served = at === 1 ? ['--metrics', metrics] : [];
    return source.start(['backup', 'follow', ...place, ...pace, ...served], ARCHIVER);
  });
  await Promise.all(followers.map((it) => it.untilSaid(/took the snapshot/)));

  const writes: Write[] = [];
  const from = Date.now();
  const stop = repeat(async (turn) => {
    const write = { words: randomWords(turn), sentAt: Date.now(), acknowledgedAt: 0 };
    writes.push(write);
    await source.client.callAll([write.words, ['INCR', 'writes']]);
    write.acknowledgedAt = Date.now();
    await sleep(randomInt(10));
  });
  await sleep(aroundMs);
  await s3.stop();
  await sleep(outageMs);
  const age = await ageAt(metrics);
  assert(age >= outageMs / 1000 - 0.01, `the archive's age is ${age} s after the outage`);
  await s3.start();
  const backAt = performance.now();
  await until('the archive catches up', PATIENCE_MS, async () => {
    return (await ageAt(metrics)) * 1000 < performance.now() - backAt;
  });
  const caughtUpMs = performance.now() - backAt;
  await sleep(aroundMs);
  await stop();
  const to = Date.now();
  await Promise.all(followers.map((it) => it.finish()));

  for (const place of places) {
    if (!isShort) assert.match(await source.kv(['backup', 'verify', ...place]), /^ok: [^\n]*\n$/);
    for (let turn = 0; turn < count; turn++) {
      const at = randomInt(from, to);
      await target.flush();
      await target.kv(['restore', ...place, '--at', timeText(at)]);
      const { writes: [done = 0] = [], ...state } = await stateOf(target);
      const [last, next] = [writes[Number(done) - 1], writes[Number(done)]];
      const moment = `${timeText(at)} from ${place[0]}`;
      assert((last?.sentAt ?? 0) <= at + slackMs, `${moment} has a later write`);
      assert((next?.acknowledgedAt ?? to) >= at - slackMs, `${moment} lacks an earlier write`);
      assert.deepEqual(state, stateAfter(writes.slice(0, Number(done))), moment);
    }
  }
  const parts = isShort ? '' : await inParts(source, target, s3);
  await s3.stop();
  const outage = `S3 was down for ${outageMs / 1000} s, and its archive caught up in ${(caughtUpMs / 1000).toFixed(1)} s`;
  return `${count} of each place, among ${writes.length} writes; ${outage}${parts}`;
}

/** A backup that needs a multipart upload. */
async function inParts(source: Site, target: Site, s3: S3Server): Promise<string> {
  const values = Array.from({ length: 400 }, () => crypto.getRandomValues(Buffer.alloc(65_536)));
  for (const [at, value] of values.entries()) await source.client.put(`big:${at}`, value);
  await source.kv(['backup', 'create', ...s3.place('big.apexkv')], ARCHIVER);
  await target.flush();
  await target.kv(['restore', ...s3.place('big.apexkv')]);
  for (const [at, value] of values.entries()) {
    assert(value.equals((await target.client.getBytes(`big:${at}`))!));
  }
  return '; a backup of 25 MiB came back from its parts';
}
