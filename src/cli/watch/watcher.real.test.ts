import { expect, test } from 'vitest';
import { ANONYMOUS } from '../../client/access.ts';
import { closeCluster, until } from '../../runtime/testing/cluster.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { openClient } from '../client/connect.ts';
import { jsonLine, textLines } from './lines.ts';
import { Watcher } from './watcher.ts';

const stage = stageOfAll(3);
const PATIENCE_MS = 60_000;

function follow(after: string | null, given = 3) {
  const nodes = stage.members.map(({ listeners }) => ({ host: HOST, port: listeners.ports.port }));
  const stop = new AbortController();
  const lines: string[] = [];
  const follower = new Watcher(
    { nodes: nodes.slice(0, given), access: ANONYMOUS, timeoutMs: PATIENCE_MS },
    { name: 'app/', isPrefix: true, database: 0, after, hasValues: true },
    {
      signal: stop.signal,
      note: () => {},
      print: async (changes) => void lines.push(...changes.map(textLines)),
    },
  );
  return { nodes, stop, lines, follower, ended: follower.run() };
}

test('a cursor of another cluster ends it', async () => {
  expect(await follow('00000000:1').ended).toMatchObject({ code: 'BAD_CURSOR' });
});

test('it goes on at a member that it was not given, without a gap or a repetition', async () => {
  const { nodes, stop, lines, follower, ended } = follow(null, 1);
  const client = openClient(nodes.slice(1), PATIENCE_MS);
  // An election may hide the outcome of a write. The condition makes a retry safe.
  const create = (key: string) =>
    until(() =>
      client.transaction([{ key, is: 'absent' }], [{ op: 'put', key, value: 'v' }]).then(
        () => true,
        () => false,
      ),
    );
  await until(() => follower.cursor !== null);
  await create('app/1');
  await closeCluster(stage.members.splice(0, 1));
  await create('app/2');
  await until(() => lines.length >= 2);
  stop.abort();
  await client.close();
  expect(await ended).toBe(null);
  expect(lines.join('')).toMatch(/^\d+\tput\tapp\/1\tstring\tv\n\d+\tput\tapp\/2\tstring\tv\n$/);
});

test('bytes that could mislead are escaped in text, and base64 in JSON', () => {
  const put = { kind: 'put', key: Buffer.from('a\tb'), type: 'string' } as const;
  const flush = { kind: 'flush', key: Buffer.of(), type: null, value: null } as const;
  const events = [flush, { ...put, value: Buffer.of(0xff) }];
  const change = { kind: 'change', cursor: 'c', group: 0, revision: 7, events } as const;
  expect(textLines(change)).toBe('7\tflush\n7\tput\t"a\\tb"\tstring\t"\\xff"\n');
  expect(JSON.parse(jsonLine(change)).events).toEqual([
    { kind: 'flush' },
    { kind: 'put', key: 'a\tb', type: 'string', valueBase64: '/w==' },
  ]);
});
