/** The cursors of FT.AGGREGATE in a cluster. */
import { expect, test } from 'vitest';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient, shown } from '../redis-client.ts';

const OPEN = 'FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 2';
const NOT_FOUND = /^-ERR Cursor not found/;

/** The index has five documents, and `connect` reaches one follower. */
function start() {
  const scenario = startWritten(3, {}, 'string', 'v');
  const follower = scenario.follower()!;
  const connect = (node: number = follower) => new ScriptedRedisClient(scenario, node);
  const writes = [1, 2, 3, 4, 5].map((n) => `HSET k:${n} n ${n}`);
  connect().ask('FT.CREATE i PREFIX 1 k: SCHEMA n NUMERIC', ...writes);
  return { scenario, follower, connect };
}

function page(client: ScriptedRedisClient, command: string): { rows: string; id: string } {
  client.send([command]);
  const [result, id] = client.read(1)[0]!.items as [RespReply, RespReply];
  return { rows: shown(result), id: textOf(id)! };
}

test('a cursor gives the rows of one moment, on any connection and after a failover', () => {
  const { scenario, connect } = start();
  const { rows, id } = page(connect(), OPEN);
  expect(rows).toBe('5 n 1 n 2');
  connect().ask('DEL k:3', 'HSET k:4 n 40', 'HSET k:6 n 6', 'FT.DROPINDEX i');
  expect(page(connect(), `FT.CURSOR READ i ${id} COUNT 1`)).toEqual({ rows: '5 n 3', id });
  scenario.kill(scenario.leader()!);
  scenario.pass(scenario.timeouts(5));
  expect(page(connect(), `FT.CURSOR READ i ${id}`)).toEqual({ rows: '5 n 4 n 5', id: '0' });
  expect(connect().ask(`FT.CURSOR READ i ${id}`)[0]).toMatch(NOT_FOUND);
});

test('in RESP3 each page is a whole map, which a RESP2 connection cannot read', () => {
  const { connect } = start();
  const client = connect();
  client.ask('HELLO 3');
  const { id } = page(client, OPEN.replace('COUNT 2', 'COUNT 4'));
  expect(connect().ask(`FT.CURSOR READ i ${id}`)[0]).toMatch(/other version of RESP/);
  const [last, same] = client.ask(`FT.CURSOR READ i ${id}`, 'FT.AGGREGATE i * LOAD 1 n LIMIT 4 1');
  expect(last).toBe(`*2\r\n${same}:0\r\n`);
});

test('another node, a restarted node, DEL and MAXIDLE all give an error, never an early end', () => {
  const { scenario, follower, connect } = start();
  const client = connect();
  const [deleted, idle, kept] = ['', ' MAXIDLE 500.0', ''].map((it) => page(client, OPEN + it).id);
  expect(client.ask(`FT.CURSOR DEL i ${deleted}`)).toEqual(['+OK\r\n']);
  scenario.pass(600);
  for (const id of [deleted, idle])
    expect(client.ask(`FT.CURSOR READ i ${id}`)[0]).toMatch(NOT_FOUND);
  expect(connect(scenario.leader()!).ask(`FT.CURSOR READ i ${kept}`)[0]).toMatch(NOT_FOUND);
  expect(page(client, `FT.CURSOR READ i ${kept}`).id).toBe(kept);
  scenario.kill(follower);
  scenario.start(follower);
  scenario.converge();
  expect(page(connect(), OPEN).id).not.toBe(kept);
  expect(connect().ask(`FT.CURSOR READ i ${kept}`)[0]).toMatch(NOT_FOUND);
});

test('inside MULTI the first page is the whole result, and an error opens no cursor', () => {
  const client = start().connect();
  client.send(['MULTI', OPEN, 'EXEC']);
  expect(shown(client.read(3)[2]!)).toBe('5 n 1 n 2 n 3 n 4 n 5 0');
  expect(client.ask(`${OPEN} FILTER @m`)[0]).toMatch(/^-ERR Property `m`/);
  expect(client.ask('FT.AGGREGATE i * LIMIT 0 0 WITHCURSOR')).toEqual(['*2\r\n*1\r\n:5\r\n:0\r\n']);
});
