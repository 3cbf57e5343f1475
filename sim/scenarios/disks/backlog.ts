/** A cluster whose values leave memory at once, with a queue of jobs in its files. */
import { expect } from 'vitest';
import { memoryUseOf } from '../../../src/node/storage/memory-use.ts';
import { textIn } from '../../check/reference/commands.ts';
import { startScenario } from '../directed.ts';
import { bulk, type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

export const KNOBS = {
  storeMemoryBytesMax: 1,
  valueFileBytes: 32_768,
  valueBatchBytes: 8_192,
  valueSettleMs: 100,
  trailingEntries: 0,
};
export const JOBS = 200;

export const jobOf = (n: number): string => `job ${n} `.padEnd(600, `${n}`);
export const useAt = (scenario: Scenario, id: number) => memoryUseOf(scenario.state(id));
const valueFiles = (scenario: Scenario, id: number) => scenario.files(id, '.values');
export const diskBytes = (scenario: Scenario, id: number): number =>
  scenario.files(id, 'values-').reduce((sum, { file }) => sum + file.size(), 0);

/** Starts a cluster, and waits until each node has all jobs of the list `queue` in files. */
export function withBacklog(nodes: number, knobs: object = {}) {
  const scenario = startScenario(nodes, { ...KNOBS, ...knobs }, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const leader = scenario.awaitLeader();
  const redis = new ScriptedRedisClient(scenario, leader);
  for (let n = 0; n < JOBS; n += 20) {
    redis.ask(['RPUSH', 'queue', ...Array.from({ length: 20 }, (_, at) => jobOf(n + at))]);
  }
  scenario.until(() => scenario.world.nodes.every((id) => useAt(scenario, id).coldValues === JOBS));
  return { scenario, leader, redis };
}

type Backlog = ReturnType<typeof withBacklog>;

export function expectJobs(scenario: Scenario, id: number, first = 0): void {
  const jobs = Array.from({ length: JOBS - first }, (_, n) => bulk(jobOf(first + n)));
  const [reply] = new ScriptedRedisClient(scenario, id).ask('LRANGE queue 0 -1');
  expect(reply).toBe(`*${jobs.length}\r\n${jobs.join('')}`);
}

/** Runs the writes, and waits until each node has so many values in files beside the jobs. */
export function addCold(
  { scenario, redis }: Backlog,
  count: number,
  ...writes: RedisCommand[]
): void {
  redis.ask(...writes);
  const isCold = (id: number): boolean => useAt(scenario, id).coldValues === JOBS + count;
  scenario.until(() => scenario.world.nodes.every(isCold));
}

/** Changes one byte of this text wherever it lies in a value file of the node. */
export function damage(scenario: Scenario, id: number, text: string): void {
  let count = 0;
  for (const { file } of valueFiles(scenario, id)) {
    const durable = file.durableBytes();
    const at = textIn(durable, 0, durable.length).indexOf(text);
    if (at < 0) continue;
    file.damageValue(at + 300, 1, (bytes) => bytes.fill(0x21));
    count++;
  }
  expect(count).toBeGreaterThan(0);
}
