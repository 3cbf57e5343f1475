/** Restores, exports and standbys put back the elements that were under way in their source. */
import { expect, onTestFinished, test } from 'vitest';
import { kv } from '../cli/testing/file-commands.ts';
import { RespConnection } from '../client/resp-connection.ts';
import { heldElements } from '../core/features/redelivery/draft-pops.ts';
import { USUAL_NAMED } from '../core/named-settings.ts';
import { NO_REVISIONS } from '../core/switch-over/history.ts';
import { until } from '../runtime/testing/cluster.ts';
import { LostWrites } from './standby/lost-writes.ts';
import { cutOverFrom, promote } from './standby/switch-over.ts';
import { LoneNode } from './testing/backup-stage.ts';
import { numbers, start, TIMEOUT_MS } from './testing/standby-stage.ts';

/** The pops empty the key that has it. */
const EXPIRY = Date.UTC(2200, 0);
const READS = [
  'LRANGE qa 0 -1',
  'LRANGE qgone 0 -1',
  'EXPIRETIME qgone',
  'LRANGE qlong 0 -1',
  'ZRANGE qz 0 -1 WITHSCORES',
];
const POPS = ['LPOP qa', 'LPOP qa', 'RPOP qa 2', 'RPOP qgone 9', 'BLPOP qlong 0', 'ZPOPMIN qz 2'];

const contentsOf = (node: LoneNode) => Promise.all(READS.map((line) => node.run(line)));

const heldBy = ({ members }: LoneNode): number =>
  members[0]!.daemon.node.state.groups.reduce((sum, { store }) => sum + heldElements(store), 0);

/** Its silent clients stay unconfirmed for as long as a test runs. */
async function bootSource(groupCount: number) {
  const named = { ...USUAL_NAMED, redeliverPrefixes: ['q'] };
  const node = await LoneNode.boot({ groupCount, named }, { redeliverMs: 1e7, trailingEntries: 0 });
  // The second element of qgone needs several records.
  await node.run('RPUSH qa 1 2 3 4 5', ['RPUSH', 'qgone', 'a', 'b'.repeat(300_000)]);
  await node.run(`PEXPIREAT qgone ${EXPIRY}`);
  await node.run(['RPUSH', 'qlong', ...numbers(2500)], 'ZADD qz 0.1 a 2 b 3 c');
  const pop = async (...lines: string[]): Promise<RespConnection> => {
    const connection = new RespConnection(node.address(), { timeoutMs: 30_000 });
    onTestFinished(() => connection.close());
    for (const line of lines) await connection.call(...line.split(' '));
    return connection;
  };
  const popAll = async (): Promise<void> => {
    for (const line of POPS) await pop(line);
  };
  return { node, before: await contentsOf(node), pop, popAll };
}

test.each(['a.rdb', 'a.jsonl'])('an export to %s has them', async (name) => {
  const { node, before, popAll } = await bootSource(3);
  await popAll();
  expect((await kv(node, `export ${name}`)).said).toMatch(/exported 4 keys\n$/);
  expect((await kv(node, `export some-${name} --prefix qg`)).said).toBe('exported 1 key\n');
  await node.run('FLUSHALL');
  expect(await kv(node, `import ${name}`)).toMatchObject({ exit: 0 });
  expect(await contentsOf(node)).toEqual(before);
});

test.each([
  [1, 3],
  [3, 1],
])(
  'a standby holds them, and puts them back when it opens, from %d groups to %d',
  async (from, to) => {
    const { node, before, pop, popAll } = await bootSource(from);
    const { target, progress, sides, follow, differences, miss, ended } = await start(node, to);
    const confirm = async (connection: RespConnection): Promise<void> => {
      const held = heldBy(node);
      connection.end(1000);
      await until(() => heldBy(node) < held);
    };
    await node.run('RPUSH qdone 1 2 3');
    const [copied, missed] = [await pop('LPOP qdone'), await pop('LPOP qdone')];
    await follow();
    const followed = await pop('LPOP qdone');
    expect([await differences(), heldBy(target)]).toEqual([[], 3]);
    for (const connection of [copied, followed]) await confirm(connection);
    expect([await differences(), heldBy(target)]).toEqual([[], 1]);
    await miss(() => confirm(missed).then(popAll));
    await follow();
    expect([await differences(), heldBy(target)]).toEqual([[], 9]);
    if (from === 1) await promote({ ...sides, isForced: false }, progress.account);
    else await cutOverFrom(sides, progress.account, TIMEOUT_MS);
    await ended();
    expect([await contentsOf(target), heldBy(target)]).toEqual([before, 0]);
    expect(await target.run('EXISTS qdone')).toBe(0);
  },
);

test('a standby gets a returned element before it forgets the pop', async () => {
  const { node, pop } = await bootSource(1);
  const { sides, follow, caughtUp } = await start(node, 1);
  await pop('CLIENT SETNAME worker', 'LPOP qa');
  await follow();
  await caughtUp();
  const call = sides.fence.call.bind(sides.fence);
  let sent = '';
  sides.fence.call = (bytes) => {
    sent += Buffer.from(bytes).toString('latin1');
    return call(bytes);
  };
  const [, id] = /id=(\d+) .* name=worker /.exec(`${await node.run('CLIENT LIST')}`)!;
  await node.run(`CLIENT KILL ID ${id}`);
  await until(() => heldBy(node) === 0);
  await caughtUp();
  expect(sent.match(/qa|CONFIRM/g)!.slice(-2)).toEqual(['qa', 'CONFIRM']);
});

test('the saved writes of an old site list the pops that its standby never got', async () => {
  const { node, pop } = await bootSource(1);
  const { store } = node.members[0]!.daemon.node.state.groups[0]!;
  await pop('RPOP qa');
  const shared = [{ ...NO_REVISIONS, revision: store.revision }];
  for (const line of ['LPOP qa 2', 'ZPOPMIN qz']) await pop(line);
  const lost = new LostWrites([store], { shared, unverified: [], opened: NO_REVISIONS });
  expect([...lost.written()].map((line) => JSON.parse(line)).filter((it) => it.lost)).toEqual([
    { lost: 'popped', db: 0, key: 'qa', value: '1' },
    { lost: 'popped', db: 0, key: 'qa', value: '2' },
    { lost: 'popped', db: 0, key: 'qz', value: 'a', score: '0.1' },
  ]);
});
