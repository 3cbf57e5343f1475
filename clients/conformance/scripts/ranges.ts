/** Ordered ranges, against real nodes. */
import assert from 'node:assert/strict';
import { type Client, hex } from '../runner/driver.ts';
import { call, direct, put, type Script, UPDATE, until } from '../runner/script.ts';

interface Page {
  readonly items: { key: string; value: string | null; revision: number; type: string }[];
  readonly count: number | null;
  readonly cursor: string;
}

export async function addIndex(client: Client, prefix: string): Promise<void> {
  await client.must(call('INDEX', 'ADD', prefix));
  await until('the index is complete', async () => {
    const { error } = await client.start({ op: 'range', range: { prefix } });
    assert(error === undefined || error.code === 'INDEX_BUILDING', `${error?.message}`);
    return error === undefined;
  });
}

export const RANGES: Script[] = [
  {
    name: 'ordered ranges',
    on: 'real',
    async run(world) {
      const [client, prefix] = [await direct(world, { db: 4 }), world.key];
      const read = (range: object) =>
        client.must<Page[]>({ op: 'range', range: { prefix, ...range } });
      const nameOf = (key: string) => `${Buffer.from(key, 'hex')}`.slice(prefix.length);
      const names = async (range: object) =>
        (await read(range))
          .map(({ items }) => items.map(({ key }) => nameOf(key)).join(''))
          .join(' ');
      await client.expect({ op: 'range', range: { prefix } }, 'NO_INDEX not-applied');
      await client.expect(
        { op: 'range', range: { prefix, limit: 10_001 } },
        'BAD_ARGUMENT not-applied',
      );
      await client.pipeline(
        [...'dacb'].map((name) => put(prefix + name, name === 'a' ? '' : name)),
      );
      await client.must(call('SADD', `${prefix}e`, 'x'));
      await addIndex(client, prefix);
      assert.equal(await names({ limit: 2 }), 'ab cd e');
      assert.equal(await names({ limit: 2, reverse: true }), 'ed cb a');
      assert.equal(await names({ from: `${prefix}b`, before: `${prefix}e`, limit: 2 }), 'bc d');
      assert.equal(await names({ after: `${prefix}b`, to: `${prefix}d`, reverse: true }), 'dc');
      assert.equal(await names({ after: `${prefix}e` }), '');
      const [{ items, count, cursor }] = (await read({ withCount: true })) as [Page];
      const { revision } = await client.must<{ revision: number }>({
        op: 'getEntry',
        key: `${prefix}a`,
      });
      assert.deepEqual(items[0], { key: hex(`${prefix}a`), value: '', revision, type: 'string' });
      assert.deepEqual(
        [count, items[1]!.value, items[4]!.value, items[4]!.type],
        [5, hex('b'), null, 'set'],
      );
      const [bare] = (await read({ keysOnly: true })) as [Page];
      assert.deepEqual([bare.count, bare.items[1]!.value], [null, null]);
      await client.must(put(`${prefix}f`, ''));
      await client.must({ op: 'watch', prefix, cursor });
      const { changes } = await client.must<{ changes: { key: string }[] }>(UPDATE);
      assert.deepEqual(
        changes.map(({ key }) => nameOf(key)),
        ['f'],
      );
      await client.must({ op: 'unwatch' });
      await client.must(call('INDEX', 'REMOVE', prefix));
    },
  },
];
