/** Every call, without faults. */
import assert from 'node:assert/strict';
import { hex } from '../runner/driver.ts';
import { get, increment, put, type Script, sums, times, until } from '../runner/script.ts';

const MIB = 1024 * 1024;
const HOUR_MS = 3_600_000;
const EVERY_BYTE = Buffer.from(times(256, (byte) => byte));

export const CALLS: Script[] = [
  {
    name: 'text, bytes and empty values',
    on: 'both',
    async run({ open, key }) {
      const client = await open();
      await client.expect(get(key), null);
      for (const text of ['', '\ufeffзначение 值 😀 \ufffd\0']) {
        await client.expect(put(key, text), null);
        await client.expect(get(key), text);
      }
      const binary = Buffer.concat([Buffer.from(key), EVERY_BYTE]);
      await client.must({ op: 'put', key: binary, value: EVERY_BYTE });
      await client.expect({ op: 'getBytes', key: binary }, hex(EVERY_BYTE));
      await client.expect({ op: 'get', key: binary }, 'NOT_TEXT not-applied');
      await client.expect({ op: 'delete', key }, true);
      await client.expect({ op: 'delete', key }, false);
      await client.expect({ op: 'getBytes', key }, null);
      await client.expect({ op: 'getEntry', key }, null);
      await client.expect({ op: 'append', key, value: 'ab' }, 2);
      await client.expect({ op: 'append', key, value: 'é' }, 4);
      await client.expect({ op: 'ping' }, null);
      const names = Object.keys(await client.must({ op: 'metrics' })).sort();
      assert.deepEqual(names, ['ops_get', 'ops_put', 'p99_get_us', 'p99_put_us']);
    },
  },
  {
    name: 'size limits and bad arguments',
    on: 'fake',
    async run({ open, key, server }) {
      const client = await open();
      await client.expect(get('k'.repeat(64 * 1024 + 1)), 'KEY_TOO_LARGE not-applied');
      await client.expect({ ...put(key, 'v'), ttlMs: 0 }, 'BAD_ARGUMENT not-applied');
      await client.expect({ op: 'expire', key, ttlMs: 0 }, 'BAD_ARGUMENT not-applied');
      assert.deepEqual(server.seen, []);
      const largest = 'v'.repeat(8 * MIB);
      const answers = await client.pipeline([put(key, largest), get(key), get('k'.repeat(65_536))]);
      assert(answers[1] === largest && answers[2] === null, 'a large key or value was refused');
      await assert.rejects(open({}, ['no port']), /BAD_ARGUMENT/);
      await assert.rejects(open({}, []), /BAD_ARGUMENT/);
      await assert.rejects(open({ poolSize: 65 }), /BAD_ARGUMENT/);
    },
  },
  {
    name: 'counters and compare-and-swap',
    on: 'both',
    async run({ open, key }) {
      const client = await open();
      const swap = (expected: string | null, value: string) =>
        client.must({ op: 'compareAndSwap', key, expected, value });
      assert.deepEqual([await swap('', 'a'), await swap(null, '')], [false, true]);
      assert.deepEqual([await swap(null, 'b'), await swap('', 'text')], [false, true]);
      await client.expect(increment(key), 'NOT_AN_INTEGER not-applied');
      await client.must(put(key, '-2'));
      await client.expect(increment(key, '9223372036854775807'), '9223372036854775805');
      await client.expect(increment(key, '3'), 'OUT_OF_RANGE not-applied');
      await client.expect(increment(key, '-9223372036854775808'), '-3');
    },
  },
  {
    name: 'a long pipeline',
    on: 'both',
    async run({ open, key }) {
      const client = await open();
      const answers = await client.pipeline(times(2500, () => increment(key)));
      assert.deepEqual(new Set(answers), new Set(sums(2500)));
    },
  },
  {
    name: 'stale reads',
    on: 'fake',
    async run({ open, key, server }) {
      await (await open()).must(put(key, 'v'));
      const client = await open({}, [server.addresses[1]!]);
      await client.expect({ ...get(key), stale: true }, 'v');
      await client.expect(get(key), 'v');
      const reads = server.all('GET').map(({ node, isStale }) => `${node} ${isStale}`);
      assert.deepEqual(reads, ['1 true', '1 false', '0 false']);
    },
  },
  {
    name: 'expiry',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      await client.expect({ op: 'ttl', key }, null);
      await client.expect({ op: 'expire', key, ttlMs: HOUR_MS }, false);
      await client.must({ ...put(key, 'v'), ttlMs: HOUR_MS });
      const leftMs = await client.must<number>({ op: 'ttl', key });
      assert(leftMs > HOUR_MS / 2 && leftMs <= HOUR_MS, `${leftMs} ms are left of an hour`);
      await client.expect({ op: 'persist', key }, true);
      await client.expect({ op: 'persist', key }, false);
      await client.expect({ op: 'ttl', key }, -1);
      await client.expect({ op: 'expire', key, ttlMs: 20 }, true);
      await until('the key expires', async () => (await client.must(get(key))) === null);
    },
  },
  {
    name: 'conditional writes',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      const putIf = (condition: object) =>
        client.must({ op: 'putIf', key, value: 'mine', condition, ttlMs: HOUR_MS });
      const deleteIf = (condition: object) => client.must({ op: 'deleteIf', key, condition });
      assert.equal(await putIf({ is: 'present' }), null);
      const revision = (await putIf({ is: 'absent' })) as number;
      await client.expect({ op: 'getEntry', key }, { value: hex('mine'), revision });
      assert((await client.must<number>({ op: 'ttl', key })) > 0, 'the key has no expiry');
      assert.equal(await putIf({ is: 'absent' }), null);
      assert.equal(await deleteIf({ is: 'value', value: 'yours' }), false);
      assert.equal(await deleteIf({ is: 'revision', revision: revision + 1 }), false);
      assert.notEqual(await putIf({ is: 'revision', revision }), null);
      assert.equal(await deleteIf({ is: 'value', value: 'mine' }), true);
    },
  },
  {
    name: 'float counters',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      await client.expect({ op: 'incrementFloat', key, by: 10.5 }, 10.5);
      await client.expect({ op: 'incrementFloat', key, by: -0.25 }, 10.25);
      await client.must(put(key, 'text'));
      await client.expect({ op: 'incrementFloat', key, by: 1.5 }, 'NOT_A_FLOAT not-applied');
    },
  },
  {
    name: 'scans and several keys',
    on: 'real',
    async run({ open, key, server }) {
      const client = await open();
      const keys = times(1200, (at) => `${key}${at}`);
      await client.pipeline(keys.map((one) => put(one, one)));
      const scan = async (filter: object) =>
        (await client.must<string[]>({ op: 'scan', prefix: key, ...filter })).sort();
      assert.deepEqual(await scan({}), keys.map(hex).sort());
      assert.deepEqual(await scan({ pattern: '*:7' }), [hex(keys[7]!)]);
      await client.expect({ op: 'getMany', keys: [keys[3], key, keys[1]] }, [
        keys[3],
        null,
        keys[1],
      ]);
      await client.expect({ op: 'getMany', keys: [] }, []);
      await client.must({ op: 'getMany', keys: [key], stale: true });
      assert(server.all('READ').at(-1)!.isStale, 'the stale read has no flag');
      assert((await client.must<number>({ op: 'count' })) >= keys.length, 'too few keys');
      assert.deepEqual(server.all('TRANSACTION'), []);
    },
  },
  {
    name: 'transactions',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      const [from, to] = [`${key}from`, `${key}to`];
      await client.must(put(from, '10'));
      const conditions = [
        { key: from, is: 'value', value: '10' },
        { key: to, is: 'absent' },
      ];
      const commands = [
        increment(from, '-3'),
        put(to, '3'),
        get(to),
        { op: 'delete', key },
        get(key),
      ];
      const transfer = { op: 'transaction', conditions, commands };
      const values = [hex('7'), null, hex('3'), null, null];
      await client.expect(transfer, { succeeded: true, values });
      await client.expect(transfer, { succeeded: false, values: [] });
      await client.expect({ op: 'getMany', keys: [from, to] }, ['7', '3']);
      // A write that fails undoes the others.
      const failing = [increment(from), put(to, 'text'), increment(to)];
      const undone = { op: 'transaction', conditions: [], commands: failing };
      await client.expect(undone, 'NOT_AN_INTEGER not-applied');
      await client.expect({ op: 'getMany', keys: [from, to] }, ['7', '3']);
    },
  },
  {
    name: 'unchanged sees a key that came and went',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      const [lock, other] = [`${key}lock`, `${key}other`];
      const commands = [put(key, 'mine')];
      const guarded = { op: 'transaction', conditions: [], commands, ifUnchanged: true };
      const rounds = [
        { calls: [put(other, 'v'), { op: 'delete', key: other }], succeeded: true },
        { calls: [put(lock, 'v'), { op: 'delete', key: lock }], succeeded: false },
        { calls: [put(key, 'theirs')], succeeded: false },
        { calls: [], succeeded: true },
      ];
      for (const { calls, succeeded } of rounds) {
        await client.must({ op: 'unchanged', keys: [key, lock] });
        for (const call of calls) await client.must(call);
        await client.expect(guarded, { succeeded, values: succeeded ? [null] : [] });
      }
    },
  },
];
