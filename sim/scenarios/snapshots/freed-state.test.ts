/** A follower frees its old state before it loads its leader's snapshot. */

import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { clientKeys } from '../../../src/core/engine/totals.ts';
import { snapshotFile } from '../../../src/core/snapshots/names.ts';
import { findFile, isSaving } from '../../../src/core/snapshots/state.ts';
import { isCatchingUp } from '../../../src/node/group.ts';
import { logLimitBytes } from '../../../src/node/storage/log-limits.ts';
import { ScriptedEtcdClient, under } from '../etcd-client.ts';
import { FarBehind, FREEING, KEYS, NEW, OLD, slowFiles } from '../far-behind.ts';
import { sendBurst } from '../final/forwarding.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const OK = '+OK\r\n';

function readStale({ scenario, late }: FarBehind, key = 'k1') {
  const client = scenario.client(late);
  client.getStale(key);
  return client.answer()!;
}

function finish(it: FarBehind): void {
  it.scenario.finish();
  expect([readStale(it).value, readStale(it, 'logged').value]).toEqual([NEW, 'v']);
  it.scenario.cluster.checkWhole();
}

/** Returns at the start of a load that takes about two seconds. */
function loadSlowly(it: FarBehind, meanwhile?: () => void) {
  const ms = { snapshot: 400, segment: 0.1 };
  slowFiles(it.scenario, it.late, ms);
  it.fallBehind(meanwhile);
  it.reach('loading');
  return ms;
}

/** Waits for the next install, and returns the number of regions that the store maps until then. */
function newRegions(it: FarBehind): number {
  const { store, install } = it.group;
  const known = new Set(store.slab.blocks.regions);
  const { size } = known;
  it.afterTurns(() => {
    for (const region of store.slab.blocks.regions) known.add(region);
    return install.lastIndex > 0;
  });
  return known.size - size;
}

test('the new state reuses the memory of the old one', () => {
  const it = new FarBehind();
  it.fallBehind();
  it.afterTurns(() => {
    if (it.group.files.load === null) return false;
    expect(it.group.store.retired).toHaveLength(0);
    return true;
  });
  expect(newRegions(it)).toBe(0);
  finish(it);
});

test('with users, a loading node refuses stale reads and holds other requests', () => {
  const it = new FarBehind();
  const { scenario, late } = it;
  expect(new ScriptedRedisClient(scenario, it.leader).ask('ACL SETUSER app on')).toEqual([OK]);
  scenario.converge();
  const client = new ScriptedRedisClient(scenario, late);
  client.ask('PING');
  loadSlowly(it);
  expect(readStale(it).code).toBe('UNAVAILABLE');
  const stream = scenario.world.streams.stream('test');
  const bursts = [...'abcdef'].map((name) => sendBurst(scenario, stream, nodeId(late), name));
  expect(client.ask('GET k1')).toEqual([`$${NEW.length}\r\n${NEW}\r\n`]);
  for (const awaitReplies of bursts) awaitReplies();
  finish(it);
});

test('a state that has diverged is freed too', () => {
  const it = new FarBehind({ hashMs: 50 });
  it.scenario.cluster.corrupted.add(nodeId(it.late));
  it.group.store.chainLow = (it.group.store.chainLow ^ 1) >>> 0;
  it.scenario.appendEntry('none');
  expect(newRegions(it)).toBe(0);
  it.scenario.cluster.corrupted.clear();
  it.write(NEW);
  finish(it);
});

test('a small state serves until the new one is complete', () => {
  const it = new FarBehind({ oldStateBytesMax: 1_000_000 });
  loadSlowly(it);
  expect(readStale(it).value).toBe(OLD);
  expect(newRegions(it)).toBeGreaterThan(0);
  finish(it);
});

test.each(['powerOff', 'kill'] as const)(
  'a crash after any turn of an install loses nothing: %s',
  (crash) => {
    const stages = new Set<string>();
    for (let turns = 0; !stages.has('done'); turns++) {
      const it = new FarBehind();
      const { scenario, late, group } = it;
      const { lastIndex } = scenario.log(late);
      it.fallBehind();
      let left = turns;
      it.afterTurns(() => {
        const { install, files } = group;
        if ((install.incoming === null && install.lastIndex === 0) || left-- > 0) return false;
        const isDone = files.files.length === 1 && files.removals.length === 0;
        stages.add(install.incoming?.stage ?? (isDone ? 'done' : 'installed'));
        scenario[crash](late);
        return true;
      });
      // No peer helps it to start.
      scenario.isolate(late);
      scenario.start(late);
      scenario.until(() => scenario.replica(late) !== null);
      expect(it.group.rebuild).toBe(null);
      expect(clientKeys(it.group.store)).toBeGreaterThanOrEqual(KEYS);
      expect(scenario.log(late).lastIndex).toBeGreaterThanOrEqual(lastIndex);
      finish(it);
    }
    expect([...stages]).toEqual(['freeing', 'loading', 'installed', 'done']);
  },
);

test('during the load, no read sees the empty store, and the limit of the log stays', () => {
  const it = new FarBehind({ logDiskBytesMax: 300_000 });
  const { scenario, late } = it;
  const client = new ScriptedRedisClient(scenario, late);
  for (let n = 0; n < 50; n++) client.ask('GET logged');
  expect(scenario.directReads(late)).toBeGreaterThan(0);
  const limitBytes = logLimitBytes(scenario.state(late));
  loadSlowly(it);
  scenario.pass(100);
  expect(readStale(it)).toMatchObject({ value: NEW, staleMs: 0 });
  expect(client.ask('GET logged')).toEqual(['$1\r\nv\r\n']);
  expect(client.ask('DBSIZE', 'SET more v')).toEqual([`:${KEYS + 1}\r\n`, OK]);
  expect(logLimitBytes(scenario.state(late))).toBe(limitBytes);
  scenario.isolate(late);
  scenario.pass(scenario.timeouts(3));
  expect(clientKeys(it.group.store)).toBe(0);
  expect(readStale(it).code).toBe('UNAVAILABLE');
  finish(it);
});

test('logins and settings outlast the load, and a stranger stays out', () => {
  const it = new FarBehind();
  const { scenario, late, leader } = it;
  const admin = new ScriptedRedisClient(scenario, leader);
  const setUp = ['ACL SETUSER a reset on >pw ~* &* +@all', 'AUTH a pw', 'ACL SETUSER default off'];
  for (const line of setUp) expect(admin.ask(line)).toEqual([OK]);
  scenario.converge();
  const user = new ScriptedRedisClient(scenario, late);
  expect(user.ask('AUTH a pw')).toEqual([OK]);
  const { settings } = it.group.store;
  slowFiles(scenario, late, { snapshot: 100 });
  const rule = scenario.world.net.drop(({ target }) => target === late);
  expect(admin.ask('SET k1 w', 'SET k2 w')).toEqual([OK, OK]);
  it.snapshot(leader);
  scenario.release(rule);
  it.reach('loading');
  expect(it.group.store.settings).toBe(settings);
  expect(new ScriptedRedisClient(scenario, late).ask('GET k1')[0]).toMatch(/^-/);
  expect(isCatchingUp(it.group)).toBe(true);
  expect(user.ask('GET k1')).toEqual(['$1\r\nw\r\n']);
  scenario.finish();
});

test("etcd's watch ends, and resumes after the load without a gap", () => {
  const it = new FarBehind();
  const writer = new ScriptedEtcdClient(it.scenario, it.leader);
  const client = new ScriptedEtcdClient(it.scenario, it.late);
  const revision = client.put('/a', '1');
  const watch = client.watch(under('/'));
  loadSlowly(it, () => writer.put('/b', '2'));
  expect(watch.end()).toContain('no current state');
  const resumed = client.watch({ ...under('/'), startRevision: revision + 1 });
  expect(resumed.next().events.map(({ kv }) => kv!.modRevision)).toEqual([revision + 1]);
  expect(client.list('/', true)).toHaveLength(2);
  finish(it);
});

test("the follower's own snapshot is aborted, and the file that a backup reads stays", () => {
  const it = new FarBehind();
  const { scenario, late, group } = it;
  const index = group.raft.snapshotIndex;
  scenario.cluster.admin(nodeId(late), { kind: 'pin', group: group.id, index, isPinned: true });
  it.fallBehind();
  slowFiles(scenario, late, { tmp: 20 });
  it.afterTurns(() => group.files.incoming.tempFile?.stage === 'verify');
  scenario.snapshot(late);
  scenario.until(() => isSaving(group.files));
  it.reach('loading');
  expect([isSaving(group.files), group.raft.snapshotIndex]).toEqual([false, index]);
  finish(it);
  expect(findFile(group.files, index)).not.toBe(null);
});

test('after a failed load, the follower gets a snapshot from a new leader', () => {
  const it = new FarBehind();
  const { scenario, late, leader, group } = it;
  loadSlowly(it);
  const { file } = scenario.files(
    late,
    snapshotFile(group.id, group.install.incoming!.meta.index),
  )[0]!;
  file.damage(file.size() - 8, 8, (bytes) => bytes.fill(0xee));
  scenario.powerOff(leader);
  scenario.until(() => group.rebuild?.code === 'SNAPSHOT_DAMAGED');
  expect(readStale(it).code).toBe('SNAPSHOT_DAMAGED');
  expect(newRegions(it)).toBe(0);
  finish(it);
});

test('the follower votes and acknowledges during the load, and then applies what it got', () => {
  const it = new FarBehind();
  const { scenario, leader, group } = it;
  loadSlowly(it);
  const { index } = group.install.incoming!.meta;
  scenario.powerOff(leader);
  scenario.request((client) => client.put('more', 'v'));
  expect(isCatchingUp(group)).toBe(true);
  finish(it);
  expect(group.install.lastIndex).toBe(index);
});

test('a loaded snapshot waits until the entries that overtook it are durable', () => {
  const it = new FarBehind();
  const { scenario, leader, late, group } = it;
  const ms = loadSlowly(it);
  const { index } = group.install.incoming!.meta;
  scenario.cut(leader, late);
  scenario.transfer(leader, scenario.others(leader).find((id) => id !== late)!);
  it.afterTurns(() => {
    if (group.raft.leader !== leader && group.raft.leader !== 0) ms.segment = 3000;
    return group.install.incoming?.stage === 'loaded';
  });
  ms.segment = 0.1;
  finish(it);
  expect(group.install.lastIndex).toBe(index);
});

test("a follower whose log has the snapshot's entries applies them instead", () => {
  const it = new FarBehind();
  const { scenario, leader, late, group } = it;
  // The follower gets the entry, but neither its acknowledgement nor the commit arrives.
  const { lastIndex } = scenario.log(late);
  const rule = scenario.world.net.drop(
    ({ source, target }) =>
      [source, target].includes(nodeId(late)) && scenario.log(late).lastIndex > lastIndex,
  );
  scenario.request((client) => client.put('k1', NEW));
  it.snapshot(leader);
  scenario.exit(late);
  scenario.release(rule);
  scenario.start(late);
  it.afterTurns(() => (scenario.replica(late)?.files.receiving ?? null) !== null);
  finish(it);
  expect([it.group.install.lastIndex, it.group.raft.snapshotIndex]).toEqual([
    0,
    group.raft.snapshotIndex,
  ]);
});

test('with several groups, the node serves every key while one group loads', () => {
  const cluster = new SpreadCluster(FREEING);
  const { scenario, group, leader, outsider } = cluster;
  const late = scenario.others(leader).find((id) => id !== outsider)!;
  const keys = cluster.keysOfAll();
  const writer = cluster.connect(leader);
  for (const key of keys) expect(writer.ask(`SET ${key} v`)).toEqual([OK]);
  scenario.converge();
  slowFiles(scenario, late, { snapshot: 2000 });
  const rule = scenario.world.net.drop(
    ({ source, target }) => source === leader && target === late,
  );
  expect(writer.ask(`SET ${cluster.tag} v`)).toEqual([OK]);
  scenario.takeFirstSnapshot(leader, group);
  scenario.release(rule);
  scenario.until(() => isCatchingUp(scenario.replica(late, group)!));
  const reader = cluster.connect(late);
  for (const key of [...keys, cluster.tag])
    expect(reader.ask(`GET ${key}`)).toEqual(['$1\r\nv\r\n']);
  expect(
    scenario
      .state(late)
      .groups.filter(isCatchingUp)
      .map(({ id }) => id),
  ).toEqual([group]);
  scenario.finish();
});
