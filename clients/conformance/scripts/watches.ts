/** Watches: their rules against a fake that speaks RESP3, and then real changes. */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Client, hex, later } from '../runner/driver.ts';
import {
  call,
  direct,
  increment,
  put,
  type Script,
  sums,
  times,
  UPDATE,
  until,
} from '../runner/script.ts';
import { cursorAt, events, watchPush } from '../runner/subscribers.ts';

interface Change {
  readonly kind: string;
  readonly key: string;
  readonly value: string | null;
  readonly revision: number;
  readonly type: string | null;
}

interface Update {
  readonly changes: Change[];
  readonly cursor: string;
}

const written = (
  revision: number,
  key: string | Buffer,
  value: string | null,
  type = 'string',
) => ({
  kind: 'put',
  key: hex(key),
  value: value === null ? null : hex(value),
  revision,
  type,
});
const removed = (kind: string, revision: number, key: string) => ({
  kind,
  key: hex(key),
  value: null,
  revision,
  type: null,
});
const update = (revision: number, ...changes: Change[]) => ({
  changes,
  cursor: cursorAt(revision),
});
const ending = (code: string) => `+OK\r\n${watchPush('end', code, 'No.')}`;

/** The next changes. A gap fails. */
async function take(client: Client, count: number): Promise<Update> {
  const changes: Change[] = [];
  for (;;) {
    const item = await client.must<Update | 'gap'>(UPDATE);
    assert(item !== 'gap', 'the watch reports a gap');
    if (changes.push(...item.changes) >= count) return { changes, cursor: item.cursor };
  }
}

export const WATCHES: Script[] = [
  {
    name: 'a watch',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ db: 2, redirects: false });
      await client.expect({ op: 'watch', key: 'a', cursor: 'now' }, 'BAD_ARGUMENT not-applied');
      await client.must({ op: 'watch', key: 'a', cursor: '7', values: false });
      await client.must({ op: 'unwatch' });
      await client.must({ op: 'watch', prefix: 'a/' });
      assert.deepEqual(
        server.subscribers.map(({ commands }) => commands.slice(2)),
        [
          ['SELECT 2', 'CHANGES WATCH w KEY a NOVALUES AFTER 7'],
          ['SELECT 2', 'CHANGES WATCH w PREFIX a/'],
        ],
      );
      const pushes = [
        events(3, ['put', 2, 'a/\xff', 'string', ''], ['put', 3, 'a/large', 'string', null]),
        events(null, ['flush', 4, '', null, null], ['put', 4, 'a/list', 'list', null]),
        events(4, ['expire', 4, 'a/b', null, null], ['delete', 4, 'a/c', null, null]),
        watchPush('progress', cursorAt(9), 12),
      ];
      for (const byte of pushes.join('')) {
        server.subscribers[1]!.send(byte);
        await nextTurn();
      }
      const binary = Buffer.from('a/\xff', 'latin1');
      await client.expect(UPDATE, update(3, written(2, binary, ''), written(3, 'a/large', null)));
      const first = [removed('flush', 4, ''), written(4, 'a/list', null, 'list')];
      await client.expect(
        UPDATE,
        update(4, ...first, removed('expire', 4, 'a/b'), removed('delete', 4, 'a/c')),
      );
      await client.expect(UPDATE, update(9));
      await client.must({ op: 'unwatch' });
      await until('the connections are closed', () => server.sockets.size === 0);
      await client.must({ op: 'close' });
      await client.expect({ op: 'watch', key: 'a' }, 'CLOSED not-applied');
    },
  },
  {
    name: 'a watch resumes behind its last cursor',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ backoffMaxMs: 10 });
      await client.must({ op: 'watch', key: 'a' });
      const ends = [
        '',
        '>5\r\n$5\r\nwat',
        'nonsense\r\n',
        watchPush('end', 'NO_LEADER', 'No.'),
        watchPush('novel', 'x'),
      ];
      let revision = 1;
      for (const end of ends) {
        const node = server.subscribers.at(-1)!;
        const next = later(
          client.expect(UPDATE, update(revision + 1, written(revision + 1, 'a', 'whole'))),
        );
        node.send(events(null, ['put', revision + 1, 'a', 'string', 'half']) + end);
        if (!end.endsWith('\n')) node.socket.end();
        const resumed = `CHANGES WATCH w KEY a AFTER ${cursorAt(revision)}`;
        await until(resumed, () => server.subscribers.at(-1)!.commands.at(-1) === resumed);
        assert.notEqual(server.subscribers.at(-1)!.node, node.node);
        server.subscribers
          .at(-1)!
          .send(events(++revision, ['put', revision, 'a', 'string', 'whole']));
        await next;
        server.subscribers.at(-1)!.send(watchPush('progress', cursorAt(++revision), 0));
        await client.expect(UPDATE, update(revision));
      }
      await client.must({ op: 'unwatch' });
    },
  },
  {
    name: 'a watch reports a lost cursor',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ backoffMaxMs: 10 });
      server.subscriberRule = ([name], node) =>
        name === 'CHANGES' && node < 2 ? ending('COMPACTED') : undefined;
      await client.must({ op: 'watch', key: 'a', cursor: '5' });
      server.subscribers.at(-1)!.send(events(6, ['put', 6, 'a', 'string', '']));
      await client.expect(UPDATE, update(6, written(6, 'a', '')));
      for (const code of ['COMPACTED', 'BAD_CURSOR']) {
        server.subscriberRule = (words) => (words.includes('AFTER') ? ending(code) : undefined);
        server.cutConnections();
        await client.expect(UPDATE, 'gap');
        assert.equal(server.subscribers.at(-1)!.commands.at(-1), 'CHANGES WATCH w KEY a');
        server.subscribers.at(-1)!.send(events(2, ['put', 2, 'a', 'string', '']));
        await client.expect(UPDATE, update(2, written(2, 'a', '')));
      }
      await client.must({ op: 'unwatch' });
      await client.must({ op: 'watch', key: 'a', cursor: '5' });
      await client.expect(UPDATE, 'gap');
      await client.must({ op: 'unwatch' });
    },
  },
  {
    name: 'a watch leaves a node that makes no progress',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ stallTimeoutMs: 300 });
      await client.must({ op: 'watch', key: 'a' });
      const resumed = `+OK\r\n${watchPush('start', cursorAt(1))}${watchPush('progress', cursorAt(2), 0)}`;
      server.subscriberRule = (words) => (words.includes(cursorAt(1)) ? resumed : undefined);
      await client.expect(UPDATE, update(2));
      await client.must({ op: 'unwatch' });
    },
  },
  {
    name: 'a refused watch',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ backoffMaxMs: 10 });
      for (const [reply, code, tries] of [
        ["-ERR unknown command 'CHANGES'\r\n", 'FEATURE_LEVEL_TOO_LOW', 3],
        [ending('FEATURE_LEVEL_TOO_LOW'), 'FEATURE_LEVEL_TOO_LOW', 3],
        [ending('WATCH_DISABLED'), 'WATCH_DISABLED', 3],
        [ending('FORBIDDEN'), 'FORBIDDEN', 1],
        ['-NOPERM No.\r\n', 'FORBIDDEN', 1],
      ] as const) {
        server.subscribers.length = 0;
        server.subscriberRule = ([name]) => (name === 'CHANGES' ? reply : undefined);
        await client.expect({ op: 'watch', key: 'a' }, `${code} not-applied`);
        assert.equal(server.subscribers.length, tries);
      }
      server.subscriberRule = ([name]) => (name === 'CHANGES' ? ending('NO_LEADER') : undefined);
      await client.expect({ op: 'watch', key: 'a', timeoutMs: 100 }, 'UNAVAILABLE not-applied');
    },
  },
  {
    name: 'watching real changes',
    on: 'real',
    async run(world) {
      const [client, { key }] = [await direct(world, { db: 3 }), world];
      const [a, b] = [`${key}a`, `${key}b`];
      await client.must({ op: 'watch', prefix: key });
      await client.must({
        op: 'transaction',
        conditions: [],
        commands: [put(a, ''), put(b, 'x'.repeat(5000))],
      });
      const first = await take(client, 1);
      const { revision } = first.changes[0]!;
      assert.deepEqual(first.changes, [written(revision, a, ''), written(revision, b, null)]);
      await client.must(put(`other ${key}`, ''));
      await client.must({ op: 'delete', key: b });
      await client.must(call('RPUSH', b, 'x'));
      await client.must({ ...put(a, 'brief'), ttlMs: 1 });
      const { changes } = await take(client, 4);
      const at = changes.map((it) => it.revision) as [number, number, number, number];
      assert.deepEqual(changes, [
        removed('delete', at[0], b),
        written(at[1], b, null, 'list'),
        written(at[2], a, 'brief'),
        removed('expire', at[3], a),
      ]);
      await client.must({ op: 'unwatch' });
      await client.must({ op: 'watch', key: a, cursor: first.cursor });
      assert.deepEqual((await take(client, 2)).changes, changes.slice(2));
      await client.must({ op: 'unwatch' });
    },
  },
  {
    name: 'a watch through a failover',
    on: 'real',
    async run(world) {
      const [client, { key }] = [await direct(world), world];
      const add = () => client.pipeline(times(100, () => increment(key)));
      await client.must({ op: 'watch', key });
      await add();
      await Promise.all([add(), world.backend.killLeader()]);
      await add();
      const { changes } = await take(client, 300);
      assert.deepEqual(
        changes.map(({ value }) => value),
        sums(300).map(hex),
      );
      await client.must({ op: 'unwatch' });
    },
  },
];
