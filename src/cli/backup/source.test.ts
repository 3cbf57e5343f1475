/** Who may read a backup from the nodes. */
import { expect, test } from 'vitest';
import type { Access } from '../../client/access.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { closedStageOfAll } from '../testing/closed-stage.ts';
import { Source } from './source.ts';

const stage = closedStageOfAll(1);
const code = (name: string): unknown => expect.objectContaining({ code: name });

const open = (access: Access): Promise<Source> =>
  Source.open([{ host: HOST, port: stage.members[0]!.listeners.ports.httpPort }], access);

test('strangers, and users who may only read every key, are refused', async () => {
  await stage.run('ACL', 'SETUSER', 'reader', 'on', '~*', '+@read');
  await expect(open(await stage.access(null))).rejects.toEqual(code('AUTH_REQUIRED'));
  await expect(open(await stage.access('reader'))).rejects.toEqual(code('FORBIDDEN'));
});

test('the stream of the log ends when its reader loses the right', async () => {
  await stage.run('ACL', 'SETUSER', 'archiver', 'on', '+@backup');
  const source = await open(await stage.access('archiver'));
  const mark = await source.position(0);
  const { signal } = new AbortController();
  const stream = await source.log(mark, signal);
  await stage.run('ACL', 'SETUSER', 'archiver', '-@backup');
  await stage.run('SET', 'key', 'a secret');
  let text = '';
  const read = async () => {
    for await (const chunk of stream) text += chunk;
  };
  await read().catch(() => {});
  expect(text).not.toContain('a secret');
  for (const call of [source.log(mark, signal), source.snapshot(mark, () => {})].map((it) =>
    it.catch((error) => error),
  )) {
    expect(await call).toEqual(code('FORBIDDEN'));
  }
});

test("a log that is not the archive's is refused", async () => {
  const source = await open(await stage.access('admin'));
  const mark = await source.position(0);
  const { signal } = new AbortController();
  const diverged = source.log({ ...mark, term: mark.term + 1 }, signal);
  await expect(diverged).rejects.toEqual(code('BACKUP_DIVERGED'));
  source.cluster = 'f'.repeat(32);
  await expect(source.position(0)).rejects.toEqual(code('WRONG_CLUSTER'));
});
