/** Who may read a backup from the nodes, and at which of them. */
import { describe, expect, test } from 'vitest';
import { MemberApi } from '../cli/member/cluster.ts';
import { closedStageOfAll } from '../cli/testing/closed-stage.ts';
import { type Access, ANONYMOUS } from '../client/access.ts';
import { MEMBERS_PATH } from '../operator/membership/types.ts';
import {
  gossipPortOf,
  httpPortOf,
  type Listeners,
  openListeners,
} from '../runtime/net/listeners.ts';
import { bootOn, closeCluster, good, until } from '../runtime/testing/cluster.ts';
import { freePort, HOST } from '../runtime/testing/ports.ts';
import { stageOfTest } from '../runtime/testing/stage.ts';
import { Source } from './source.ts';

const stage = closedStageOfAll(1);
const code = (name: string): unknown => expect.objectContaining({ code: name });

const open = (access: Access): Promise<Source> =>
  Source.open([stage.address(1, 'httpPort')], access);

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

describe('with one group', () => {
  const three = stageOfTest();

  test('it goes on at the other members when the given node is removed', async () => {
    const taken = new Set<number>();
    const listeners: Listeners[] = [];
    while (listeners.length < 3) {
      const port = await freePort(taken);
      const others = { gossipPort: gossipPortOf(port), httpPort: httpPortOf(port) };
      listeners.push(good(await openListeners(HOST, { port, peerPort: null, ...others })));
    }
    three.members = await bootOn(three.directory, listeners);
    await three.settle();
    const nodes = listeners.map(({ ports }) => ({ host: HOST, port: ports.httpPort }));
    const openAtFirst = () => Source.open(nodes.slice(0, 1), ANONYMOUS);
    const early = await openAtFirst();
    const api = new MemberApi(nodes.slice(1), ANONYMOUS);
    await until(() => api.post(MEMBERS_PATH, { remove: [1] }).then(Boolean, () => false));
    await until(() => three.members[0]!.daemon.node.state.roster.standing === 'removed');
    const late = await openAtFirst();
    await closeCluster(three.members.splice(0, 1));
    for (const source of [early, late]) {
      const stop = new AbortController();
      const read = async () => source.log(await source.position(0), stop.signal);
      await until(() => read().then(Boolean, () => false));
      stop.abort();
    }
  });
});
