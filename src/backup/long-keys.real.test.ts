import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import * as exporting from '../cli/export.ts';
import { runCaptured } from '../cli/testing/captured.ts';
import { ANONYMOUS } from '../client/access.ts';
import { headersOf } from '../client/http.ts';
import { encodeCommands, textOf } from '../core/protocol/resp/client.ts';
import { until } from '../runtime/testing/cluster.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { ClusterConnection } from '../transfer/connection.ts';
import { restoreMatching } from './restore/match.ts';
import { cutOverFrom } from './standby/switch-over.ts';
import { LoneNode, Transcript } from './testing/backup-stage.ts';
import { start, TIMEOUT_MS } from './testing/standby-stage.ts';

const LONG = 'k'.repeat(70_000);
const NOTE =
  /the key that starts with "?k+"? in database 0 is left out, because its name has 70000 bytes/;

const storeLongKey = (node: LoneNode) =>
  node.run(['EVAL', "return redis.call('set', ARGV[1], 'v')", 0, LONG], 'SET kept 1');

async function raiseLevel(node: LoneNode): Promise<void> {
  const url = node.url('/api/v1/config');
  const raise = { method: 'POST', headers: headersOf('config'), body: '{"featureLevel":8}' };
  expect((await fetch(url, raise)).status).toBe(200);
}

test('both kinds of restore name a key above the limit, and bring the other keys back', async () => {
  const source = await LoneNode.boot({ featureLevel: 4 });
  await storeLongKey(source);
  const [plan, node, progress] = [await source.backUp(), await LoneNode.boot(), new Transcript()];
  expect(await node.restore(plan, { account: progress.account })).toMatchObject({
    keys: 1,
    tooLong: 1,
  });
  expect(await node.run('DEL kept')).toBe(1);
  const choices = { database: null, overwrites: false, move: null, isDryRun: false };
  const job = {
    plan,
    account: progress.account,
    target: node.asTarget(),
    pattern: Buffer.from('k*'),
  };
  expect(await restoreMatching({ ...job, ...choices })).toMatchObject({ restored: 1, tooLong: 1 });
  expect(progress.lines.filter((line) => NOTE.test(line))).toHaveLength(2);
});

test('a standby names such a key and goes on, and gets it once it is renamed', async () => {
  const source = await LoneNode.boot({ featureLevel: 4 });
  await storeLongKey(source);
  await raiseLevel(source);
  const { target, sides, progress, follow, differences } = await start(source, 1);
  await follow();
  await source.run('SET later 1');
  expect(await differences()).toHaveLength(1);
  expect(await target.run('DBSIZE')).toBe(2);
  expect(progress.lines.filter((line) => NOTE.test(line))).toHaveLength(1);
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /Missing or changed: keys \(1\)\. There was no switch-over/,
  );

  const old = new ClusterConnection([source.address()], TIMEOUT_MS, ANONYMOUS);
  onTestFinished(() => old.close());
  const replies = await old.send([
    ['GET', LONG],
    ['RENAME', LONG, 'saved'],
    ['GET', LONG],
  ]);
  expect(replies.map(textOf)).toEqual(['v', 'OK', expect.stringMatching(/^ERR KEY_TOO_LARGE/)]);
  expect(await differences()).toEqual([]);
  expect(await target.run('EXISTS saved')).toBe(1);
});

test('an export goes on past a lease whose name is above the limit', async () => {
  const node = await LoneNode.boot({ featureLevel: 4 });
  const grant = "return redis.call('lease', 'grant', ARGV[1], '600000', 'value', 'v')";
  await node.run(['EVAL', grant, 0, LONG], 'SET kept 1');
  const nodes = node.hostPort;
  const file = join(node.directory, 'keys.jsonl');
  const { text } = await runCaptured([exporting], ['export', file, '--db=0', '--nodes', nodes]);
  expect(text).toMatch(/exported 1 key\n.*Missing or changed: keys \(1\)/);
});

test('a client that has cached such a key hears of its removal', async () => {
  const node = await LoneNode.boot({ featureLevel: 4 });
  await storeLongKey(node);
  await raiseLevel(node);
  const socket = connect(node.ports.port, HOST);
  let received = '';
  socket.on('data', (chunk) => {
    received += chunk;
  });
  socket.write(
    encodeCommands([
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON'],
      ['MGET', LONG, 'kept'],
    ]),
  );
  await until(() => received.endsWith('$1\r\nv\r\n$1\r\n1\r\n'));
  await node.run(['DEL', LONG], 'DEL kept');
  await until(() => received.includes('kept'));
  socket.destroy();
  expect(received.includes(LONG)).toBe(true);
});
