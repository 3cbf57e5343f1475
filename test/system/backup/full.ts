/** Full backups: under load and a failover, their cost by size, and what writers notice of them. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { ADMIN } from '../harness/closed-cluster.ts';
import { until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Started } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import type { Site } from '../harness/site.ts';
import { IS_SHORT, sized } from '../harness/size.ts';
import { residentBytesMax } from '../storms/figures.ts';
import { AS_ARCHIVER, flush, grant, leaderOf, type Sites } from './sites.ts';

const DATABASES = [0, 3, 15];
const BATCH = 1000;
const SCRIPT = "return redis.call('GET', KEYS[1])";
/** So that no key expires during a run. */
const FIRST_DEADLINE = Date.now() + 86_400_000;

const keyOf = (at: number): string => `key:${at}`;
const textOf = (at: number): string => `${Math.sin(at)}:${Math.cos(at)}`;
const deadlineOf = (at: number): number => (at % 10 === 0 ? -1 : FIRST_DEADLINE + at);

/** Works on the numbers below `keys`, a batch at a time. */
async function inBatches(keys: number, work: (batch: number[], db: number) => Promise<unknown>) {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next * BATCH < keys) {
      const turn = next++;
      const batch = Array.from({ length: BATCH }, (_, at) => turn * BATCH + at);
      await work(batch, DATABASES[turn % DATABASES.length]!);
    }
  };
  await Promise.all([worker(), worker(), worker()]);
}

function fill({ client }: Site, keys: number): Promise<void> {
  const expiry = (at: number) => (deadlineOf(at) < 0 ? [] : ['PXAT', deadlineOf(at)]);
  const set = (at: number) => ['SET', keyOf(at), textOf(at), ...expiry(at)];
  return inBatches(keys, (batch, db) => client.callAll(batch.map(set), { db }));
}

/** The same over plain RESP, which costs far less. It cannot retry, so it is for a lone node. */
async function fillLone({ cluster }: Site, keys: number): Promise<void> {
  const { host, port } = cluster.address(1);
  const socket = connect({ host, port, ca: readFileSync(cluster.authority.ca) });
  function* requests() {
    yield `AUTH admin "${ADMIN.password}"\r\n`;
    for (let turn = 0; turn * BATCH < keys; turn++) {
      let text = `SELECT ${DATABASES[turn % DATABASES.length]}\r\n`;
      for (let at = turn * BATCH; at < (turn + 1) * BATCH; at++) {
        const expiry = deadlineOf(at) < 0 ? [] : ['PXAT', `${deadlineOf(at)}`];
        const words = ['SET', keyOf(at), textOf(at), ...expiry];
        text += `*${words.length}\r\n`;
        for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
      }
      yield text;
    }
  }
  Readable.from(requests()).pipe(socket, { end: false });
  let left = '+OK\r\n'.length * (1 + keys + keys / BATCH);
  for await (const replies of socket as AsyncIterable<Buffer>) {
    assert(!replies.includes('-'), `${replies.subarray(replies.indexOf('-')).subarray(0, 200)}`);
    left -= replies.length;
    if (left === 0) return;
  }
  assert.fail('the node has closed the connection');
}

async function compare(site: Site, keys: number, everyNthBatch = 1): Promise<void> {
  const counts = await Promise.all(DATABASES.map((db) => site.client.count({ db })));
  assert.equal(counts[0]! + counts[1]! + counts[2]!, keys);
  await inBatches(keys, async (batch, db) => {
    if ((batch[0]! / BATCH) % everyNthBatch !== 0) return;
    const deadlines = batch.map((at) => ['PEXPIRETIME', keyOf(at)]);
    const replies = await site.client.callAll([['MGET', ...batch.map(keyOf)], ...deadlines], {
      db,
    });
    assert.deepEqual(replies, [batch.map(textOf), ...batch.map(deadlineOf)]);
  });
}

/** Each write of the load changes two keys at once, so a backup must show them equal. */
export async function underLoad(fixture: Fixture, { source, target }: Sites): Promise<string> {
  const { folder } = fixture;
  const keys = sized(6000, 200_000, 1_000_000);
  const { cluster, client } = source;
  await fill(source, keys);
  const sha = (await client.call(['SCRIPT', 'LOAD', SCRIPT])) as string;
  await client.call(['INDEX', 'ADD', 'key:99']);
  const attach = ['LEASE', 'ATTACH', 'lease', await grant(source, 'lease'), 1, 'service'];
  await client.callAll([attach, ['SET', 'service', 'up']]);
  let acknowledged = -1;
  const stop = fixture.repeat(async (turn) => {
    await client.call(['MSET', 'left', turn, 'right', turn], { db: 1 });
    acknowledged = turn;
  });
  while (acknowledged < 0) await sleep(10);
  const [file, before] = [join(folder, 'full.apexkv'), acknowledged];
  const leader = await leaderOf(source);
  const backup = source.start(['backup', 'create', file], AS_ARCHIVER);
  const isBegun = () => readdirSync(folder).some((name) => name.includes('partial'));
  while (backup.isRunning && !isBegun()) await sleep(5);
  await sleep(sized(0, 40, 200));
  const when = backup.isRunning ? 'during' : 'after';
  assert(IS_SHORT || when === 'during', 'the backup had ended before the kill');
  await cluster.end(leader, 'SIGKILL');
  await backup.succeed();
  cluster.start(leader);
  await stop();

  const restoring = await target.attempt(['restore', file]);
  assert.equal(restoring.status, 0, restoring.stderr);
  assert.match(restoring.stderr, /leases lose their holders .*; there are 2/);
  assert.equal(await grant(target, 'lease'), null, 'the lease stays taken');
  await target.client.call(['DEL', 'lease']);
  await compare(target, keys);
  await until('the index is built', PATIENCE_MS, async () => {
    const [index] = (await target.client.call(['INDEX', 'LIST'])) as Map<string, unknown>[];
    return index!.get('percent') === 100;
  });
  const page = await target.client.call(['RANGE', 'key:99', 'AFTER', 'key:99', 'LIMIT', 1]);
  const [first] = (page as Map<string, unknown[][]>).get('keys')!;
  assert.deepEqual(first!.slice(0, 2), [keyOf(990), textOf(990)]);
  await client.call(['INDEX', 'REMOVE', 'key:99']);
  const [left, right] = await target.client.getMany(['left', 'right'], { db: 1 });
  assert.equal(left, right);
  assert(
    Number(left) >= before,
    `write ${before} was acknowledged, and the backup ends at ${left}`,
  );
  assert.equal(await target.client.call(['EVALSHA', sha, 1, keyOf(1)]), textOf(1));
  const usersOf = (site: Site) => site.client.call(['ACL', 'LIST']);
  assert.deepEqual(await usersOf(target), await usersOf(source));
  const restored = target.connect(AS_ARCHIVER);
  assert.equal(await restored.get(keyOf(1)), textOf(1));

  if (!IS_SHORT) {
    const again = await target.attempt(['restore', file]);
    assert.match(again.stderr, /CLUSTER_NOT_EMPTY/);
  }
  await cluster.untilReady(cluster.ids, PATIENCE_MS);
  return `${keys} keys; the leader was killed ${when} the backup`;
}

interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly peakMiB: number;
}

const TICKS_PER_SECOND = 100;

/** Waits for the tool's success. The figures are those of the last look. */
async function costOf(tool: Started): Promise<Cost> {
  const [startedAt, pid] = [performance.now(), tool.child.pid!];
  let [cpuSeconds, peakMiB] = [0, 0];
  const look = (): void => {
    if (!existsSync(`/proc/${pid}`)) return;
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
    cpuSeconds = (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
    peakMiB = Math.max(peakMiB, residentBytesMax(pid) / 2 ** 20);
  };
  const timer = setInterval(look, 20);
  await tool.succeed().finally(() => clearInterval(timer));
  return { seconds: (performance.now() - startedAt) / 1000, cpuSeconds, peakMiB };
}

const costText = ({ seconds, cpuSeconds, peakMiB }: Cost): string =>
  `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of CPU, ${peakMiB.toFixed(0)} MiB`;

/** On lone nodes, because three copies of ten million keys need much memory. */
export async function bySize(fixture: Fixture): Promise<string> {
  const { folder } = fixture;
  const costs: Cost[][] = [];
  for (const keys of [1_000_000, 10_000_000]) {
    const [file, nodes] = [join(folder, `${keys}.apexkv`), join(folder, `${keys}`)];
    const onNode = async (use: (site: Site) => Promise<Cost>): Promise<Cost> => {
      const site = await fixture.site({
        folder: nodes,
        size: 1,
        isClosed: true,
        flags: ['--quota', '4GiB'],
      });
      return await use(site).finally(async () => {
        await site.client.close();
        await site.cluster.close();
        rmSync(nodes, { recursive: true });
      });
    };
    const backup = await onNode(async (site) => {
      await flush(site);
      await fillLone(site, keys);
      return await costOf(site.start(['backup', 'create', file]));
    });
    const restore = await onNode(async (site) => {
      const cost = await costOf(site.start(['restore', file]));
      await compare(site, keys, 50);
      return cost;
    });
    const size = `${(statSync(file).size / 2 ** 20).toFixed(0)} MiB`;
    console.log(
      `    ${keys} keys, ${size}: backup ${costText(backup)}; restore ${costText(restore)}`,
    );
    costs.push([backup, restore]);
  }
  const growthOf = (figure: keyof Cost) =>
    Math.max(...[0, 1].map((at) => costs[1]![at]![figure] / costs[0]![at]![figure]));
  const [cpu, memory] = [growthOf('cpuSeconds'), growthOf('peakMiB')];
  const text = `ten times the keys take ${cpu.toFixed(1)} times the CPU and ${memory.toFixed(1)} times the memory`;
  assert(cpu <= 11 && memory <= 11, text);
  return text;
}

const TURNS = 3;
const CALM_MS = 6000;
const WRITERS = 8;
const median = (list: number[]): number => list.toSorted((a, b) => a - b)[list.length >> 1]!;

/** Each backup is followed by a time without one. */
export async function latency(fixture: Fixture, { source }: Sites): Promise<string> {
  await fill(source, sized(0, 500_000, 1_000_000));
  const value = randomBytes(64);
  let times: number[] = [];
  const write = (writer: number) => async (turn: number) => {
    const start = performance.now();
    await source.client.put(`load:${writer}:${turn % 1000}`, value);
    times.push(performance.now() - start);
  };
  const stops = Array.from({ length: WRITERS }, (_, writer) => fixture.repeat(write(writer)));
  const p99During = async (what: () => Promise<unknown>): Promise<number> => {
    times = [];
    await what();
    return times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)]!;
  };
  await sleep(3000);
  const [busy, calm]: [number[], number[]] = [[], []];
  const words = ['backup', 'create', join(fixture.folder, 'latency.apexkv'), '--force'];
  for (let turn = 0; turn < TURNS; turn++) {
    const start = performance.now();
    busy.push(await p99During(() => source.kv(words, AS_ARCHIVER)));
    const backup = `${times.length} writes in ${((performance.now() - start) / 1000).toFixed(1)} s`;
    calm.push(await p99During(() => sleep(CALM_MS)));
    const [during, without] = [busy, calm].map((list) => list.at(-1)!.toFixed(1));
    console.log(`    a backup with ${backup}: p99 ${during} ms, then ${without} ms`);
  }
  await Promise.all(stops.map((stop) => stop()));
  const ratio = median(busy) / median(calm);
  const text = `the median p99 during a backup is ${ratio.toFixed(2)} times that without`;
  assert(ratio <= 2, text);
  return text;
}
