import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../embedded/node.ts';
import { ClusterConnector } from './connect.ts';
import { Console } from './console.ts';

test('with several groups the prompt reads, counts and deletes keys of all, but sets none', async () => {
  const node = await startNode({ groups: 4 });
  onTestFinished(() => node.stop());
  const connector = new ClusterConnector([{ host: '127.0.0.1', port: node.port }], 60_000);
  onTestFinished(() => connector.client.close());
  const console = new Console(connector);
  const answerTo = async (line: string) => (await console.run(line)).text;
  const keys = Array.from({ length: 20 }, (_, at) => `key${at}`);
  const all = keys.join(' ');
  for (const key of keys) await answerTo(`SET ${key} of-${key}`);

  expect((await answerTo(`MGET ${all}`)).match(/of-\w+/g)).toEqual(keys.map((it) => `of-${it}`));
  expect(await answerTo(`MSET ${all}`)).toContain('CROSSSLOT');
  expect(await answerTo(`EXISTS ${all} missing`)).toBe('20');
  expect(await answerTo('DBSIZE')).toBe('20');
  expect(await answerTo(`DEL ${all} missing`)).toBe('20');
  expect(await console.run(`DEL ${all}`)).toEqual(await console.run('DEL {one}a {one}b'));
});
