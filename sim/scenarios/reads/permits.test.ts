/** The reader answers only while its table is the answer. Each test would get an old value otherwise. */
import { expect, test } from 'vitest';
import { isInsideEntry } from '../../../src/node/direct/state.ts';
import { PLACES, startLent } from '../lent-client.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';

const OLD = bulk('old');
const NEW = bulk('new');

test.each(['stall', 'suspend'] as const)('a permit ends with its lease during a %s', (verb) => {
  const { scenario, leader, reader } = startLent('leader with a lease');
  scenario.isolate(leader);
  scenario[verb](leader);
  scenario.writeAtNewLeader(leader);
  if (verb === 'suspend') scenario.resume(leader);
  expect(reader.askWithin('GET k', 20)).toEqual([]);
  scenario.finish();
});

test('a permit ends before the leader hands over', () => {
  const knobs = { electionTimeoutMs: 1_000, readLeaseMs: 1_000 };
  const { scenario, leader, writer, reader } = startLent('leader with a lease', knobs);
  const leading = scenario.leaderState()!.leading!;
  // With a request to finish, the transfer begins in a turn that has already renewed the permit.
  writer.send(['SET other v']);
  scenario.pass(0.2);
  scenario.transfer(leader, scenario.follower());
  scenario.until(() => leading.hasSentTimeoutNow, { stepUs: 5 });
  scenario.stall(leader);
  scenario.writeAtNewLeader(leader);
  expect(reader.askWithin('GET k', 20)).toEqual([]);
  scenario.resume(leader);
  expect(reader.texts(1)[0]).not.toBe(OLD);
  scenario.finish();
});

test('a permit ends before the leader announces a commit that it cannot apply yet', () => {
  const { scenario, leader, writer, reader } = startLent('leader with a lease');
  const witness = scenario.client(scenario.follower());
  scenario.stallDisk(leader, 80);
  writer.send(['SET k new']);
  scenario.until(() => {
    witness.getStale('k');
    return witness.answer()?.value === 'new';
  });
  expect(reader.askWithin('GET k', 1)).toEqual([]);
  expect(reader.texts(1)).toEqual([NEW]);
  scenario.finish();
});

test.each(PLACES)('the reader of a %s shows no half of an entry', (place) => {
  const { scenario, node, writer, reader } = startLent(place, { turnWorkMax: 1_500 });
  const keys = Array.from({ length: 200 }, (_, n) => `m${n}`);
  const { store } = scenario.replica(node)!;
  scenario.world.process(node).slow(100_000);
  writer.send([['MSET', ...keys.flatMap((key) => [key, 'new'])]]);
  scenario.until(() => isInsideEntry(store), { stepUs: 5 });
  const replies: string[] = [];
  while (isInsideEntry(store)) replies.push(...reader.askWithin('MGET m0 m199', 0.5));
  scenario.pass(20);
  expect(new Set([...replies, ...reader.texts()])).toEqual(new Set([`*2\r\n${NEW}${NEW}`]));
  scenario.finish();
});

test('a ticket waits until the follower has applied its index', () => {
  const { scenario, node, writer, reader } = startLent('follower');
  scenario.stallDisk(node, 20);
  writer.ask('SET k new');
  const direct = reader.countDirect(() => expect(reader.ask('GET k')).toEqual([NEW]));
  expect(direct).toBe(1);
  scenario.finish();
});

test('a connection is not lent in the middle of a command', () => {
  const { scenario, reader } = startLent('sole voter');
  const get = '*2\r\n$3\r\nGET\r\n$1\r\nk\r\n';
  reader.sendRaw(`PING\r\n*2\r\n$4\r\nECHO\r\n$${get.length}\r\n`);
  scenario.pass(5);
  reader.sendRaw(`${get}\r\n`);
  expect(reader.texts(2)).toEqual(['+PONG\r\n', bulk(get)]);
  scenario.finish();
});

test('a loan is void if more input is on its way to the core', () => {
  const { scenario, node, reader } = startLent('sole voter');
  scenario.world.config.process.turnInputsMax = 1;
  scenario.stall(node);
  for (const command of ['PING', 'SET k new']) reader.askWithin(command, 1);
  scenario.resume(node);
  expect(reader.ask('GET k')).toEqual(['+PONG\r\n']);
  expect(reader.texts(2)).toEqual(['+OK\r\n', NEW]);
  expect(scenario.cluster.probes.summary({})['loan-void']).toBeGreaterThan(0);
  scenario.finish();
});

test.each(PLACES)('a read at a %s does not overtake its connection’s uncertain write', (place) => {
  const { scenario, node, reader } = startLent(place, { requestTimeoutMs: 300 });
  const other = new ScriptedRedisClient(scenario, node);
  for (const id of scenario.world.nodes) scenario.stallDisk(id, 520);
  expect(reader.ask('SET k new')[0]).toMatch(/^-UNCERTAIN/);
  expect(reader.ask('GET k')[0]).not.toBe(OLD);
  scenario.pass(300);
  expect(other.ask('GET k')).toEqual([NEW]);
  reader.awaitLoan();
  scenario.finish();
});
