/** Streams of etcd's API when a turn's budget is small, or their client does not read. */
import { expect, test } from 'vitest';
import { startScenario } from '../directed.ts';
import { bytes, type ScriptedCall, ScriptedEtcdClient, under } from '../etcd-client.ts';

const LARGE = 'v'.repeat(20_000);

function start() {
  const scenario = startScenario(1, { turnWorkMax: 20_000 }, { clients: 0 });
  scenario.converge();
  return { scenario, client: new ScriptedEtcdClient(scenario, 1) };
}

function fill(client: ScriptedEtcdClient, hundreds: number, value = ''): void {
  for (let batch = 0; batch < hundreds; batch++) {
    const success = Array.from({ length: 100 }, (_, n) => ({
      requestPut: { key: bytes(`/k/${batch}/${n}`), value: bytes(value) },
    }));
    client.ask('Txn', { success });
  }
}

/** The revisions of its events, until the progress that it asks for, and then that. */
function drain(watch: ScriptedCall<'Watch'>): number[] {
  const revisions: number[] = [];
  watch.send({ progressRequest: {} });
  for (;;) {
    const { events, watchId, header } = watch.next();
    if (watchId === -1n) return [...revisions, header!.revision];
    revisions.push(...events.map(({ kv }) => kv!.modRevision));
  }
}

test('a revision that takes many turns comes in one response, live and from the history', () => {
  const { client } = start();
  fill(client, 7);
  const live = client.watch(under('/k/'));
  const { revision } = client.ask('DeleteRange', under('/k/')).header!;
  const createRequest = { ...under('/k/'), startRevision: revision };
  const late = [1, 2].map(() => client.start('Watch', { createRequest }));
  expect(late.map((watch) => watch.next().created)).toEqual([true, true]);
  expect([live, ...late].map((watch) => watch.next().events.length)).toEqual([700, 700, 700]);
});

test('progress waits for a watcher whose client did not read, and others go on meanwhile', () => {
  const { scenario, client } = start();
  const [slow, fast] = [client.watch(under('/')), client.watch(under('/'))];
  slow.stall(true);
  const revisions = Array.from({ length: 80 }, () => client.put('/a', LARGE));
  expect(drain(fast)).toEqual([...revisions, 81]);
  expect([...scenario.state(1).etcd!.watchers.all].map(({ cursor }) => cursor === null)).toEqual([
    false,
    true,
  ]);
  slow.stall(false);
  expect(drain(slow)).toEqual([...revisions, 81]);
});

test('a compaction cancels the watcher that is behind, and not the idle one', () => {
  const { scenario, client } = start();
  const [slow, idle] = [client.watch(under('/a')), client.watch(under('/b'))];
  slow.stall(true);
  for (let n = 0; n < 80; n++) client.put('/a', LARGE);
  client.ask('Compact', { revision: 81 });
  client.put('/b', '');
  slow.stall(false);
  scenario.until(() => slow.responses.at(-1)?.canceled === true);
  expect([slow.responses.at(-1)!.compactRevision, ...drain(idle)]).toEqual([81, 82, 82]);
});

test('a watch from the compacted revision gets its events without previous values', () => {
  const { client } = start();
  for (const value of '123') client.put('/a', value);
  client.ask('Compact', { revision: 3 });
  const { events } = client.watch({ ...under('/a'), startRevision: 3, prevKv: true }).next();
  expect(events.map(({ prevKv }) => prevKv?.modRevision)).toEqual([undefined, 3]);
});

test('progress is never below a named start, and an idle watcher gets it by itself', () => {
  const { scenario, client } = start();
  const watch = client.watch({ ...under('/a'), startRevision: 3, progressNotify: true });
  watch.send({ progressRequest: {} });
  client.put('/other', '');
  scenario.pass(11_000);
  expect(watch.responses).toEqual([]);
  client.put('/other', '');
  const told = [watch.next(), watch.next()].map(({ watchId, header }) => [
    watchId,
    header!.revision,
  ]);
  expect(told).toEqual([
    [-1n, 3],
    [0n, 3],
  ]);
});

test('RangeStream keeps its revision while its client does not read and others write', () => {
  const { scenario, client } = start();
  fill(client, 10, 'v'.repeat(2000));
  const stream = client.start('RangeStream', under('/k/'));
  stream.stall(true);
  scenario.until(() => scenario.state(1).etcd!.reads.stalled.size === 1);
  expect(client.ask('DeleteRange', under('/k/')).deleted).toBe(1000);
  stream.stall(false);
  expect(stream.end()).toBe('');
  const parts = stream.responses.map(({ rangeResponse }) => rangeResponse!);
  const { count, header } = parts.at(-1)!;
  expect([parts.flatMap(({ kvs }) => kvs).length, count, header!.revision]).toEqual([
    1000, 1000, 11,
  ]);
});

test('resumed watchers share their passes over the history, also within a large revision', () => {
  const { scenario, client } = start();
  fill(client, 10);
  const { revision: deleted } = client.ask('DeleteRange', under('/k/')).header!;
  const keys = Array.from({ length: 40 }, (_, n) => `/k/${n % 10}/${50 + n}`);
  const watches = keys.map((key, n) =>
    client.start('Watch', { createRequest: { key: bytes(key), startRevision: 2 + (n % 3) } }),
  );
  const last = client.put(keys[0]!, '');
  for (const [n, watch] of watches.entries()) {
    const put = n % 10 >= n % 3 ? [2 + (n % 10)] : [];
    expect(drain(watch)).toEqual([...put, deleted, ...(n === 0 ? [last] : []), last]);
  }
  const { ownReads, search } = scenario.state(1).etcd!.watchers;
  expect(ownReads + search.reads).toBeLessThan(3 * 2000);
});

test('a compaction that passes the search cancels its watcher', () => {
  const { scenario, client } = start();
  fill(client, 20);
  const { watchers } = scenario.state(1).etcd!;
  const { searchHistory } = watchers;
  // The search is much faster than a write, so it is held back until the compaction is applied.
  watchers.searchHistory = (space, budget) => {
    if (space.compacted > 2) searchHistory.call(watchers, space, budget);
  };
  const watch = client.start('Watch', { createRequest: { ...under('/k/5/'), startRevision: 2 } });
  client.ask('Compact', { revision: 20 });
  expect([watch.next().created, watch.next().compactRevision]).toEqual([true, 20]);
});
