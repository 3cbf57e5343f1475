/** etcd's health probes, deadlines, and the limit of streams. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { ETCD_ERROR } from '../../../src/core/etcd/errors.ts';
import { ENUMERATIONS } from '../../../src/core/protocol/grpc/messages.ts';
import { type Knobs, startScenario } from '../directed.ts';
import { bytes, ScriptedEtcdClient, under } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

function start(nodes: number, knobs: Knobs = {}) {
  const scenario = startScenario(nodes, knobs, { clients: 0 });
  scenario.converge();
  const leader = scenario.awaitLeader();
  /** Returns the status and the body. */
  const get = (path: string): string => {
    let text = '';
    const connection = scenario.world.net.connect(leader as NodeId, 'probe', {
      connected: () => connection.send(bytes(`GET ${path} HTTP/1.0\r\n\r\n`)),
      received: (received) => {
        text += latin1(received);
      },
    });
    scenario.until(() => connection.isClosed);
    return `${text.split(' ')[1]} ${text.split('\r\n\r\n')[1]}`;
  };
  return { scenario, leader, get, client: new ScriptedEtcdClient(scenario, leader) };
}

const nameOf = ({ status }: { status: number }) => ENUMERATIONS.ServingStatus[status];

test('without a quorum a node is alive and not ready, and no probe needs a login', () => {
  const { scenario, leader, get, client } = start(3);
  new ScriptedRedisClient(scenario, leader).ask('ACL SETUSER default resetpass >secret');
  expect([get('/health'), get('/readyz')]).toEqual([
    '200 {"health":"true","reason":""}',
    '200 ok\n',
  ]);
  scenario.isolate(leader);
  expect(get('/health')).toMatch(/^503 .*RANGE ERROR/);
  scenario.pass(scenario.timeouts(8));
  expect(get('/health')).toBe('503 {"health":"false","reason":"RAFT NO LEADER"}');
  expect(get('/readyz')).toMatch(/^503 .*\[-]linearizable_read failed: etcdserver: no leader/s);
  expect(nameOf(client.ask('HealthCheck', {}))).toBe('SERVING');
  scenario.powerCycle([leader]);
  scenario.pass(1000);
  for (const path of ['/health?serializable=true', '/livez']) expect(get(path)).toMatch(/^200/);
});

test("gRPC's health service knows only the empty name, and tells its watches of a stop", () => {
  const { scenario, leader, client } = start(3);
  expect(client.start('HealthCheck', { service: 'other' }).end()).toBe('unknown service');
  expect(client.ask('HealthList', {}).statuses).toEqual([{ key: '', value: { status: 1 } }]);
  const other = client.start('HealthWatch', { service: 'other' });
  expect(nameOf(other.next())).toBe('SERVICE_UNKNOWN');
  other.cancel();
  const watch = client.start('HealthWatch', {});
  expect([nameOf(watch.next()), scenario.state(leader).etcd!.health.watches.size]).toEqual([
    'SERVING',
    1,
  ]);
  scenario.shutDown(leader);
  expect([nameOf(watch.next()), watch.end()]).toEqual(['NOT_SERVING', ETCD_ERROR.STOPPED.text]);
});

test('calls end at their deadline, and a contender then leaves the queue of its lock', () => {
  const { scenario, client } = start(1);
  client.ask('Lock', { name: bytes('l') });
  client.headers.timeout = '1S';
  const calls = [client.start('Lock', { name: bytes('l') }), client.watch(under('/'))];
  scenario.pass(900);
  expect([client.list('l/').length, ...calls.map(({ error }) => error)]).toEqual([2, null, null]);
  scenario.pass(200);
  expect(calls.map(({ error }) => error)).toEqual(Array(2).fill('context deadline exceeded'));
  expect([client.list('l/').length, scenario.state(1).etcd!.streamBytes]).toEqual([1, 0]);
});

test('at the limit of streams a watch is refused and logged, and writes and renewals go on', () => {
  const { scenario, client } = start(1, { watcherBytesMax: 4096 });
  const logged: string[] = [];
  scenario.state(1).ports.access.limited = (limit) => logged.push(limit);
  const watches = Array.from({ length: 8 }, () => client.watch(under('/')));
  expect([client.start('Watch', {}).end(), logged]).toEqual([
    ETCD_ERROR.TOO_MANY_REQUESTS.text,
    ['etcd-streams'],
  ]);
  const { id } = client.ask('LeaseGrant', { ttl: 60 });
  expect(client.ask('LeaseKeepAlive', { id }).ttl).toBe(60);
  for (const watch of watches) watch.cancel();
  client.watch(under('/'));
});
