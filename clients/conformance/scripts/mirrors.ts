/** Mirrors: their rules against the fake, and then real nodes that are killed. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Call, type Client, hex, later } from '../runner/driver.ts';
import {
  answer,
  call,
  direct,
  increment,
  put,
  realOf,
  refuse,
  type Script,
  times,
  until,
} from '../runner/script.ts';
import { cursorAt, events, type Resp, resp, watchPush } from '../runner/subscribers.ts';
import { addIndex } from './ranges.ts';

interface Mirrored {
  readonly entries: Record<string, string>;
  readonly staleMs: number;
  readonly error: string | null;
}

const MIRRORED: Call = { op: 'mirrored' };
const KEYS = 17;
const LARGE = 'x'.repeat(5000);

const hexOf = (entries: Record<string, string>) =>
  Object.fromEntries(Object.entries(entries).map((pair) => pair.map(hex)));
const page = (more: number, ...keys: Resp[]) =>
  answer(resp({ keys, more, count: null, revisions: [0, 1] }));

/** The mirror, once it claims to have every write so far. */
async function fresh(client: Client): Promise<Mirrored> {
  const since = performance.now();
  let mirrored!: Mirrored;
  await until('the mirror is fresh', async () => {
    const askedAt = performance.now();
    mirrored = await client.must<Mirrored>(MIRRORED);
    return askedAt - mirrored.staleMs >= since;
  });
  return mirrored;
}

async function stored(client: Client, prefix: string): Promise<Record<string, string>> {
  const keys = await client.must<string[]>({ op: 'scan', prefix });
  const values = await client.must<string[]>({
    op: 'getMany',
    keys: keys.map((key) => Buffer.from(key, 'hex')),
  });
  return Object.fromEntries(keys.map((key, at) => [key, hex(values[at]!)]));
}

/** One round of writes of every kind. Its transaction keeps two counters equal. */
async function write(client: Client, prefix: string, round: number): Promise<void> {
  const key = (step: number) => `${prefix}${(round * step) % KEYS}`;
  const commands = [increment(`${prefix}left`), increment(`${prefix}right`)];
  await Promise.all([
    client.must({ op: 'transaction', conditions: [], commands }),
    client.must(put(key(1), `${round}`)),
    client.must(put(key(7), LARGE + round)),
    client.must({ op: 'delete', key: key(11) }),
    client.must({ ...put(key(13), 'brief'), ttlMs: 20 }),
  ]);
}

export const MIRRORS: Script[] = [
  {
    name: 'a mirror starts over',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ backoffMaxMs: 10 });
      const node = () => server.subscribers.at(-1)!;
      const untilSync = () =>
        until('SYNC', () => server.subscribers.at(-1)?.commands.at(-1) === 'CHANGES SYNC w');
      const synced = async () => {
        await untilSync();
        node().commands.push('(synced)');
        node().send(watchPush('synced', cursorAt(9)));
      };
      const holds = async (entries: Record<string, string>) =>
        assert.deepEqual((await client.must<Mirrored>(MIRRORED)).entries, hexOf(entries));
      const pages = [
        page(1, ['a', 'listed', 5, 'string'], ['b', 'listed', 1, 'string']),
        page(0, ['c', null, 1, 'list']),
      ];
      server.rule = ({ command }) =>
        command === 'READ_CALL' ? (pages.shift() ?? refuse('FORBIDDEN')) : undefined;
      const opened = later(client.must({ op: 'mirror', prefix: '' }));
      await untilSync();
      node().send(events(4, ['put', 3, 'a', 'string', 'older'], ['delete', 4, 'b', null, null]));
      node().send(events(6, ['put', 6, 'd', 'string', '']));
      await synced();
      await opened;
      await holds({ a: 'listed', d: '' });

      // A program that already waits hears of a transaction once, however many keys it changes.
      const updated = later(client.expect({ op: 'changed' }, true));
      await client.must(put('large', LARGE));
      node().send(events(7, ['put', 7, 'large', 'string', null], ['put', 7, 'd', 'hash', null]));
      await updated;
      await holds({ a: 'listed', large: LARGE });

      server.subscriberRule = (words) =>
        words.includes('AFTER') ? `+OK\r\n${watchPush('end', 'COMPACTED', 'No.')}` : undefined;
      server.cutConnections();
      await until(
        'the listing fails',
        async () => (await client.must<Mirrored>(MIRRORED)).error === 'FORBIDDEN',
      );
      const replaced = later(client.expect({ op: 'changed' }, true));
      pages.push(page(0, ['e', 'new', 1, 'string']));
      await untilSync();
      await holds({ a: 'listed', large: LARGE });
      await synced();
      await replaced;
      await holds({ e: 'new' });
      assert.equal((await client.must<Mirrored>(MIRRORED)).error, null);

      // Progress alone does not make it fresh: it may have waited in a buffer.
      const since = performance.now();
      node().send(watchPush('progress', cursorAt(9), 0));
      await sleep(50);
      const elapsedMs = performance.now() - since;
      assert((await client.must<Mirrored>(MIRRORED)).staleMs >= elapsedMs);

      const changed = later(client.expect({ op: 'changed' }, false));
      await client.must({ op: 'close' });
      node().send(watchPush('progress', cursorAt(9), 0));
      await changed;
      await until('the connections are closed', () => server.sockets.size === 0);
      await holds({ e: 'new' });
    },
  },
  {
    name: 'a mirror with and without an index',
    on: 'real',
    async run(world) {
      const [client, prefix] = [await direct(world, { db: 5 }), world.key];
      const [lone, gone] = [`${prefix}lone`, `${prefix}gone`];
      await client.pipeline([
        put(gone, ''),
        ...times(1100, (at) => put(`${prefix}${at}`, at === 0 ? LARGE : `${at}`)),
      ]);
      const expected = await stored(client, prefix);
      await client.must(call('RPUSH', `${prefix}list`, 'x'));
      await client.must({ op: 'mirror', prefix });
      assert.deepEqual((await client.must<Mirrored>(MIRRORED)).entries, expected);
      await client.must({ op: 'unmirror' });
      await addIndex(client, prefix);
      await client.must({ op: 'mirror', prefix });
      assert.deepEqual((await client.must<Mirrored>(MIRRORED)).entries, expected);
      await client.must(call('RENAME', gone, lone));
      await client.expect({ op: 'changed' }, true);
      await client.expect({ op: 'mirrorGet', key: gone }, null);
      await client.expect(
        { op: 'mirrorGet', key: lone },
        await client.must({ op: 'getEntry', key: lone }),
      );
      await client.must({ op: 'unmirror' });
      await client.must(call('INDEX', 'REMOVE', prefix));
    },
  },
  {
    name: 'a mirror through a flush',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      const pages = [page(0, ['a', '', 1, 'string']), page(0, ['b', '', 3, 'string'])];
      server.rule = ({ command }) => (command === 'READ_CALL' ? pages.shift() : undefined);
      server.subscriberRule = ([, verb]) =>
        verb === 'SYNC' ? `:1\r\n${watchPush('synced', cursorAt(1))}` : undefined;
      await client.must({ op: 'mirror', prefix: '' });
      server.subscribers[0]!.send(events(2, ['flush', 2, '', null, null]));
      await client.expect({ op: 'changed' }, true);
      assert.deepEqual((await client.must<Mirrored>(MIRRORED)).entries, hexOf({ b: '' }));
      await client.must({ op: 'unmirror' });
    },
  },
  {
    name: 'a mirror whose node is killed every 3 s',
    on: 'real',
    async run(world) {
      const [nodes, prefix] = [realOf(world), world.key];
      const client = await world.open({}, nodes.addresses());
      await client.must({ op: 'mirror', prefix });
      let isKilling = true;
      const kills = later(
        nodes.killInTurn(world.seconds).finally(() => {
          isKilling = false;
        }),
      );
      const acknowledgedAt: number[] = [];
      while (isKilling) {
        const began = performance.now();
        await write(client, prefix, acknowledgedAt.length);
        const askedAt = performance.now();
        acknowledgedAt.push(askedAt);
        const { entries, staleMs } = await client.must<Mirrored>(MIRRORED);
        const [left, right] = ['left', 'right'].map((name) =>
          Number(`${Buffer.from(entries[hex(prefix + name)] ?? '', 'hex')}`),
        );
        assert.equal(left, right, 'the mirror shows half a transaction');
        const promised = acknowledgedAt.filter((at) => at < askedAt - staleMs).length;
        assert(
          left! >= promised,
          `the mirror has ${left} rounds, but its freshness promises ${promised}`,
        );
        // On a busy machine, the writers leave a killed node time to start.
        await sleep(Math.min(1000, 50 + 2 * (performance.now() - began)));
      }
      await kills;
      // The last keys with a time to live must be gone before the two are compared.
      await until('the brief keys have expired', async () => {
        const values = await client.must<unknown[]>({
          op: 'getMany',
          keys: times(KEYS, (at) => `${prefix}${at}`),
        });
        return !values.includes('brief');
      });
      assert.deepEqual((await fresh(client)).entries, await stored(client, prefix));
      await client.must({ op: 'unmirror' });
    },
  },
];
