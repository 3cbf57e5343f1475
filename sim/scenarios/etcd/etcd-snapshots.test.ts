/** Maintenance.Snapshot. A file has exactly the keys of its revision, and every key's lease. */

import { expect, test } from 'vitest';
import { concatBytes } from '../../../src/base/bytes.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { ETCD_ERROR } from '../../../src/core/etcd/errors.ts';
import { stampOf } from '../../../src/core/features/etcd/copy.ts';
import { COPYING } from '../../../src/core/features/follow/fence.ts';
import {
  SAVES_MAX,
  STALLED,
  STALLED_MS_MAX,
  UNCONFIRMED,
} from '../../../src/node/etcd/snapshots.ts';
import { fieldsOf } from '../../../src/transfer/etcd/keys.ts';
import { readBytes } from '../../../src/transfer/etcd-file/testing/files.ts';
import { startWithTrail } from '../directed.ts';
import { bytes, type ScriptedCall, ScriptedEtcdClient, under } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const LEASE = -5n;
const VALUE_BYTES = 40_000;

function start(keyCount: number, groupCount = 1) {
  const knobs = { electionTimeoutMs: 2000, heartbeatMs: 500, requestTimeoutMs: 5000 };
  const scenario = startWithTrail(3, { ...knobs, settings: { groupCount } });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const follower = scenario.others(leader)[0]!;
  const at = (node: number = follower) => new ScriptedEtcdClient(scenario, node);
  const writer = at(leader);
  writer.ask('LeaseGrant', { id: LEASE, ttl: 600 });
  for (let n = 0; n < keyCount; n++)
    writer.put(`/${n}`, `${n}`.padEnd(VALUE_BYTES), n % 3 === 0 ? LEASE : 0n);
  writer.ask('DeleteRange', { key: bytes('/1') });
  const { header, kvs } = writer.ask('Range', under('/'));
  const keys = new Map(kvs.map((kv) => [latin1(kv.key), stampOf(fieldsOf(kv))]));
  const state = {
    revision: header!.revision,
    keys,
    leases: [{ id: LEASE, ttlSeconds: 600, leftMs: 600_000 }],
  };
  const startStalled = () => {
    const call = at().start('Snapshot', {});
    call.stall(true);
    scenario.pass(500);
    return call;
  };
  return { scenario, leader, follower, at, writer, state, startStalled };
}

function stateIn(call: ScriptedCall<'Snapshot'>) {
  expect(call.end()).toBe('');
  const { revision, keys, leases } = readBytes(
    concatBytes(call.responses.map(({ blob }) => blob)),
    false,
  );
  return { revision, keys: new Map(keys.map((it) => [latin1(it.key), stampOf(it)])), leases };
}

test.each([1, 4])(
  'every node saves the same state, and none without a quorum (%i groups)',
  (groupCount) => {
    const { scenario, follower, at, state } = start(5, groupCount);
    for (const node of scenario.world.nodes)
      expect(stateIn(at(node).start('Snapshot', {}))).toEqual(state);
    for (const node of scenario.others(follower)) scenario.kill(node);
    expect(at().start('Snapshot', {}).end()).toBe(UNCONFIRMED.text);
  },
);

test('a node that has restarted saves nothing until a leader has told it what is committed', () => {
  const { scenario, follower, at, state } = start(5);
  for (const node of scenario.world.nodes) scenario.kill(node);
  scenario.start(follower);
  scenario.pass(1000);
  expect(at().start('Snapshot', {}).end()).not.toBe('');
  for (const node of scenario.others(follower)) scenario.start(node);
  scenario.converge();
  scenario.kill(follower);
  scenario.start(follower);
  scenario.pass(100);
  expect(stateIn(at().start('Snapshot', {}))).toEqual(state);
});

test('a stalled save outlasts a compaction, and gives way only when its place is needed', () => {
  const { scenario, at, writer, state, startStalled } = start(50);
  const [oldest, cancelled, kept] = Array.from({ length: SAVES_MAX }, startStalled);
  expect(at().start('Snapshot', {}).end()).toBe(ETCD_ERROR.TOO_MANY_REQUESTS.text);
  cancelled!.cancel();
  scenario.pass(100);
  expect(startStalled().error).toBe(null);
  writer.put('/47', 'later');
  writer.ask('LeaseRevoke', { id: LEASE });
  writer.ask('DeleteRange', under('/'));
  writer.ask('Compact', { revision: writer.put('/new', 'later') });
  scenario.pass(STALLED_MS_MAX);
  expect([...stateIn(at().start('Snapshot', {})).keys.keys()]).toEqual(['/new']);
  for (const call of [oldest!, kept!]) call.stall(false);
  expect(oldest!.end()).toBe(STALLED.text);
  expect(stateIn(kept!)).toEqual(state);
});

test('a save needs the right backup or the role root', () => {
  const { scenario, leader, at, writer, state } = start(2);
  const admin = new ScriptedRedisClient(scenario, leader);
  expect(admin.ask('ACL SETUSER saver reset on >secret -@all +@backup')).toEqual(['+OK\r\n']);
  writer.ask('RoleAdd', { name: 'app' });
  writer.ask('RoleGrantPermission', {
    name: 'app',
    perm: { key: bytes('\0'), rangeEnd: bytes('\0') },
  });
  for (const name of ['root', 'app']) {
    writer.ask('UserAdd', { name, password: 'secret' });
    writer.ask('UserGrantRole', { user: name, role: name });
  }
  writer.ask('AuthEnable', {});
  const saveAs = (name: string) => {
    const client = at();
    client.headers.token = client.ask('Authenticate', { name, password: 'secret' }).token;
    return client.start('Snapshot', {});
  };
  for (const name of ['root', 'saver']) expect(stateIn(saveAs(name))).toEqual(state);
  expect(saveAs('app').end()).toBe(ETCD_ERROR.PERMISSION_DENIED.text);
  expect(at().start('Snapshot', {}).end()).toBe(ETCD_ERROR.USER_EMPTY.text);
});

test.each([
  ['a stored position', ['MULTI', 'FOLLOW APPLY 0 one 0 1 here', 'EXEC']],
  ['the end of the import', ['FOLLOW END 0 one']],
])('a cluster that is being filled refuses a save until %s', (_, lines) => {
  const { scenario, leader, at, writer } = start(0);
  writer.ask('LeaseRevoke', { id: LEASE });
  const importer = new ScriptedRedisClient(scenario, leader);
  for (const line of ['FOLLOW BEGIN 0 one', 'FOLLOW ETCDCOPY 0 one 9 CLEAR PUT /a 1 5 9 3 0']) {
    expect(importer.ask(line)).toEqual(['+OK\r\n']);
    expect(at().start('Snapshot', {}).end()).toBe(COPYING.text);
  }
  importer.ask(...lines);
  expect([...stateIn(at().start('Snapshot', {})).keys.keys()]).toEqual(['/a']);
});
