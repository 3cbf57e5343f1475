/** The reader confirms the reads that only the core can run. */
import { describe, expect, test } from 'vitest';
import { decodeConfirmFrame } from '../../../src/node/direct/frames.ts';
import { MANY_READS, REST_MS } from '../../../src/node/reads/confirmed-reads.ts';
import { type Knobs, startWritten } from '../directed.ts';
import { LentClient } from '../lent-client.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';

const READ = 'GETRANGE k 0 -1';
const [OLD, NEW] = [bulk('old'), bulk('new')];

function start(role: 'leader' | 'follower', nodes = 3, knobs: Knobs = {}) {
  const scenario = startWritten(nodes, knobs);
  const leader = scenario.awaitLeader();
  const node = role === 'leader' ? leader : scenario.follower();
  const writer = new ScriptedRedisClient(scenario, leader);
  const client = new LentClient(scenario, node);
  writer.ask('PING');
  for (let n = 0; n < 8; n++) client.askWithin(READ, scenario.knobs.heartbeatMs / 2);
  return { scenario, node, writer, client };
}

describe.each([
  ['leader', 3],
  ['follower', 3],
  ['leader', 5],
  ['follower', 5],
] as const)('at a %s of %i', (role, nodes) => {
  test('reads need no other core', () => {
    const { scenario, node, client } = start(role, nodes);
    for (const id of scenario.others(node)) scenario.stall(id);
    client.send([READ, 'GET k', 'STRLEN k']);
    scenario.pass(10);
    expect(client.texts()).toEqual([OLD, OLD, ':3\r\n']);
    scenario.finish();
  });

  test('a confirmation serves no later read', () => {
    const { scenario, node, client } = start(role, nodes);
    scenario.stall(node);
    client.askWithin(READ, 10);
    scenario.isolate(node);
    client.askWithin(READ, 10);
    scenario.resume(node);
    scenario.pass(30);
    expect(client.texts()).toEqual([OLD]);
    scenario.finish();
  });
});

describe.each(['leader', 'follower'] as const)('at a %s', (role) => {
  test('the requests that follow a confirmed read into its turn keep their order', () => {
    const { scenario, node, client } = start(role);
    scenario.stall(node);
    client.askWithin(READ, 10);
    client.send([READ, 'SET k new', READ]);
    scenario.pass(10);
    scenario.resume(node);
    expect(client.texts(4)).toEqual([OLD, OLD, '+OK\r\n', NEW]);
    scenario.finish();
  });

  test('a confirmed read has the time of the leader, and sees no key that is due', () => {
    const { scenario, node, writer, client } = start(role);
    writer.ask('SET k old PX 100');
    scenario.pass(10);
    const left = Number(writer.ask('PTTL k')[0]!.slice(1));
    for (const id of scenario.others(node)) scenario.stall(id);
    const seen = Number(client.ask('PTTL k')[0]!.slice(1));
    expect(left).toBeGreaterThan(50);
    expect(left - seen).toBeGreaterThanOrEqual(0);
    expect(left - seen).toBeLessThan(6);
    scenario.pass(100);
    expect(client.askWithin(READ, 10)).toEqual([]);
    for (const id of scenario.others(node)) scenario.resume(id);
    expect(client.texts(1)).toEqual([bulk('')]);
    scenario.finish();
  });

  test('the slow log and the latencies have the time that a read has waited in the reader', () => {
    const { scenario, node, client } = start(role);
    client.ask('CONFIG RESETSTAT', 'SLOWLOG RESET');
    scenario.pass(1);
    for (const id of scenario.others(node)) scenario.pause(id);
    expect(client.askWithin(READ, 30)).toEqual([]);
    for (const id of scenario.others(node)) scenario.resume(id);
    expect(client.texts(1)).toEqual([OLD]);
    const [stats, slowLog] = client.ask('INFO commandstats', 'SLOWLOG GET');
    const micros = /cmdstat_getrange:calls=1,usec=(\d+)/.exec(stats!)![1];
    expect(Number(micros)).toBeGreaterThanOrEqual(29_000);
    expect(slowLog).toMatch(/GETRANGE.*stage=read/s);
    scenario.finish();
  });

  test('after a large batch, the core makes the rounds for a while', () => {
    const { scenario, node, client } = start(role);
    const { loans } = scenario.state(node).connections;
    const borrowersAfter = (reads: number): number => {
      client.ask(...new Array<string>(reads).fill(READ));
      client.ask(READ);
      return loans.borrowers;
    };
    expect(borrowersAfter(MANY_READS - 1)).toBe(1);
    expect(borrowersAfter(MANY_READS)).toBe(0);
    scenario.pass(REST_MS);
    expect(borrowersAfter(1)).toBe(1);
    scenario.finish();
  });

  test('a ticket confirms the reads if the readers cannot', () => {
    const { scenario, client } = start(role);
    scenario.world.net.drop(({ bytes }) => decodeConfirmFrame(bytes) !== null);
    expect(client.askWithin(READ, 2 * scenario.knobs.heartbeatMs)).toEqual([OLD]);
    expect(client.askWithin(READ, 10)).toEqual([OLD]);
    scenario.finish();
  });
});

test('a confirmed read does not wait for the write of another connection', () => {
  const { scenario, node, writer, client } = start('leader');
  for (const id of scenario.world.nodes) scenario.stallDisk(id, 100);
  scenario.stall(node);
  writer.send(['SET k new']);
  client.askWithin(READ, 10);
  scenario.resume(node);
  scenario.pass(10);
  expect(client.texts()).toEqual([OLD]);
  scenario.finish();
});

test.each([
  ['a search', 'leader', [READ], 'FT.SEARCH index *'],
  ['a read that will be forwarded', 'follower', [READ, 'SET k old'], READ],
] as const)('%s could use no confirmation, and waits for none', (_, role, before, read) => {
  const { scenario, client } = start(role);
  let frames = 0;
  scenario.world.net.drop(({ bytes }) => {
    if (decodeConfirmFrame(bytes) !== null) frames++;
    return false;
  });
  client.ask(READ);
  expect(frames).toBeGreaterThan(0);
  client.ask(...before);
  scenario.pass(10);
  frames = 0;
  client.ask(read);
  expect(frames).toBe(0);
  scenario.finish();
});

test.each([
  ['a sole voter', 1, false],
  ['a leader with a lease', 3, true],
])('%s lends no connection for such reads', (_, nodes, readLeases) => {
  const { scenario, node } = start('leader', nodes, { settings: { readLeases } });
  expect(scenario.state(node).connections.loans.borrowers).toBe(0);
});
