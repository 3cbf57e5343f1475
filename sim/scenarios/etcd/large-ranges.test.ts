/** Responses of etcd's API that are larger than the node's room for unsent replies. */
import { expect, test } from 'vitest';
import { TOO_MANY_COPIES } from '../../../src/core/features/etcd/public.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { spaceOf } from '../../../src/node/etcd/state.ts';
import { startScenario } from '../directed.ts';
import { bytes, pairOf, ScriptedEtcdClient, under } from '../etcd-client.ts';

const VALUE = 'v'.repeat(10_000);
const KEYS = Array.from({ length: 100 }, (_, n) => `/k/${100 + n}`);
const PAIRS = KEYS.map((key) => `${key}=${VALUE}`);
const LIMITS = { ...NODE_DEFAULTS.limits, unsentTotalBytesMax: 400_000 };
const DESCEND = 2;

function start(knobs: Parameters<typeof startScenario>[1] = {}) {
  const scenario = startScenario(
    3,
    { rangePartBytes: 20_000, limits: LIMITS, ...knobs },
    { clients: 0 },
  );
  scenario.converge();
  const id = scenario.follower()!;
  const connect = () => new ScriptedEtcdClient(scenario, id);
  const writer = connect();
  for (const key of KEYS) writer.put(key, VALUE);
  const node = scenario.state(id);
  const stalledRange = () => {
    const { stalled } = node.etcd!.reads;
    const before = stalled.size;
    const call = connect().start('Range', under('/k/'));
    call.stall(true);
    scenario.until(() => stalled.size > before);
    return call;
  };
  const removeAll = (): void => {
    writer.ask('DeleteRange', under('/k/'));
    writer.ask('Compact', { revision: writer.put('/other', '') });
    scenario.until(() => spaceOf(node).historyBytes < 1_000);
  };
  return { scenario, node, connect, writer, stalledRange, removeAll };
}

test('three ranges at a follower keep their revision through a compaction', () => {
  const { node, stalledRange, removeAll } = start();
  const calls = [stalledRange(), stalledRange(), stalledRange()];
  removeAll();
  expect(node.connections.flow.totalBytes).toBeLessThan(LIMITS.unsentTotalBytesMax);
  for (const call of calls) call.stall(false);
  for (const call of calls) {
    const { kvs, count, header } = call.next();
    expect([kvs.map(pairOf), count, header!.revision, call.end()]).toEqual([PAIRS, 100, 101, '']);
  }
  expect(spaceOf(node).frozen).toEqual([]);
});

test('at the limit of copies one range ends with a status, and a cancelled one frees its copies', () => {
  const { scenario, node, stalledRange, removeAll } = start({ rangeKeptBytesMax: 2_000_000 });
  const others = [stalledRange(), stalledRange()];
  const cancelled = stalledRange();
  removeAll();
  for (const call of others) call.stall(false);
  const ends = others.map((call) => call.end());
  expect(ends.toSorted()).toEqual(['', TOO_MANY_COPIES.text]);
  expect(spaceOf(node).keptRangeBytes).toBeGreaterThan(0);
  cancelled.cancel();
  scenario.until(() => spaceOf(node).frozen.length === 0);
  expect(spaceOf(node).keptRangeBytes).toBe(0);
});

test('many reads of one client wait while they fill the node, and all arrive', () => {
  const { node, connect } = start({ turnWorkMax: 100_000 });
  const client = connect();
  const range = { key: bytes('/k/'), rangeEnd: bytes('/k/120'), sortOrder: DESCEND };
  const calls = Array.from({ length: 12 }, () => client.start('Range', range));
  for (const call of calls) expect(call.next().kvs.length).toBe(20);
  expect(node.connections.evicted).toBe(0);
});

test('a sorted range and a Txn beyond request-memory get a status that names it', () => {
  const { writer } = start({ requestMemoryBytes: 900_000 });
  const sorted = writer.start('Range', { ...under('/k/'), sortOrder: DESCEND });
  const txn = writer.start('Txn', { success: [{ requestRange: under('/k/') }] });
  for (const call of [sorted, txn]) expect(call.end()).toContain('the limit of request-memory');
  expect(writer.list('/k/')).toEqual(PAIRS);
});
