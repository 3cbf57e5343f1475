/** Strings above the 8 MiB of a record. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type Client, hex } from '../runner/driver.ts';
import {
  call,
  direct,
  get,
  integer,
  LOSE_REPLY,
  next,
  put,
  type Script,
} from '../runner/script.ts';
import { addIndex } from './ranges.ts';

const MIB = 1024 * 1024;

const textOf = (bytes: number): string => randomBytes(bytes / 2).toString('hex');

/** A failed comparison must not print megabytes. */
async function expectValue(client: Client, key: string, value: string): Promise<void> {
  assert((await client.must(get(key))) === value, `${key} has another value`);
}

export const LONG_STRINGS: Script[] = [
  {
    name: 'a long string is put once',
    on: 'real',
    async run({ server, open, key }) {
      const client = await open({ redirects: false });
      const value = textOf(16 * MIB);
      // A second application would find the key present.
      server.rule = next('TRANSACTION', LOSE_REPLY);
      const putIf = { op: 'putIf', key, value, condition: { is: 'absent' }, ttlMs: 3_600_000 };
      assert((await client.must<number>(putIf)) > 0, 'the retry has run again');
      assert(server.all('TRANSACTION').length >= 2, 'the reply was not lost');
      await expectValue(client, key, value);
      assert((await client.must<number>({ op: 'ttl', key })) > 0, 'the expiry is lost');
      await client.expect({ op: 'getMany', keys: [key] }, 'TRANSACTION_TOO_LARGE not-applied');
    },
  },
  {
    name: 'a long string among other calls',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      const other = textOf(8 * MIB + 2);
      await client.expect({ op: 'append', key, value: other }, 'VALUE_TOO_LARGE not-applied');
      await client.must(put(key, 'old'));
      const retries = (await client.events('retry')).length;
      const answers = await client.pipeline([put(key, other), get(key), put(key, 'v'), get(key)]);
      // An election may make a later write overtake a read or a refused write.
      const isDisturbed = (await client.events('retry')).length > retries;
      assert(isDisturbed || answers[1] === other, 'the calls have run out of order');
      assert(answers[3] === 'v', 'the last write is lost');
    },
  },
  {
    name: 'a long string under a lease',
    on: 'real',
    async run({ open, key }) {
      const client = await open();
      await client.must({ op: 'lock', key: `${key} lock`, ttlMs: 3_600_000 });
      const value = textOf(8 * MIB + 2);
      await client.must({ op: 'attach', key, value });
      await expectValue(client, key, value);
      await client.must({ op: 'release' });
      await client.expect(call('EXISTS', key), integer(0));
    },
  },
  {
    name: 'a long string in a range and a mirror',
    on: 'real',
    async run(world) {
      const [client, prefix] = [await direct(world, { db: 6 }), world.key];
      const key = `${prefix}long`;
      const value = textOf(8 * MIB + 2);
      await client.must(put(key, value));
      await addIndex(client, prefix);
      await client.must({ op: 'mirror', prefix });
      const entry = await client.must<{ value: string } | null>({ op: 'mirrorGet', key });
      assert(entry?.value === hex(value), 'the mirror lacks a value that no page carries');
      await client.must({ op: 'unmirror' });
      await client.must(call('INDEX', 'REMOVE', prefix));
      await client.must({ op: 'delete', key });
    },
  },
  {
    name: 'a long string for an old node',
    on: 'fake',
    async run({ server, open, key }) {
      const client = await open();
      await client.expect(put(key, Buffer.alloc(64 * MIB)), 'VALUE_TOO_LARGE not-applied');
      assert.deepEqual(server.all('PUT'), []);
      await client.expect(put(key, 'v'), null);
    },
  },
];
