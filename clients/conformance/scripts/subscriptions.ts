/** Subscriptions, against a fake that speaks RESP3. test/system/clients has them with real nodes. */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { message, RECEIVE, type Script, subscribe, until } from '../runner/script.ts';
import { push } from '../runner/subscribers.ts';

const MIB = 1024 * 1024;

export const SUBSCRIPTIONS: Script[] = [
  {
    name: 'a subscription',
    on: 'fake',
    async run({ server, open }) {
      // A request for the members would get its reply in the middle of the slow push below.
      const client = await open({ user: 'app', password: 'secret', redirects: false });
      await client.expect(subscribe([]), 'BAD_ARGUMENT not-applied');
      server.subscriberRule = ([name]) => (name === 'PING' ? '-NOAUTH Log in.\r\n' : undefined);
      await client.must(subscribe(['a', 'b'], ['c*']));
      const [node] = server.subscribers;
      assert.deepEqual(node!.commands.slice(0, 2), ['PING', 'HELLO 3 AUTH app secret']);
      assert.deepEqual(node!.commands.slice(2).sort(), ['PSUBSCRIBE c*', 'SUBSCRIBE a b']);
      for (const byte of push('message', 'a', '\xff\r\n') + push('pmessage', 'c*', 'cd', '')) {
        node!.send(byte);
        await nextTurn();
      }
      node!.send(push('message', 'b', 'x'.repeat(MIB)));
      await client.expect(RECEIVE, message('a', Buffer.of(255, 13, 10)));
      await client.expect(RECEIVE, message('cd', '', 'c*'));
      await client.expect(RECEIVE, message('b', 'x'.repeat(MIB)));
      await client.must({ op: 'unsubscribe' });
      await until('the connection is closed', () => server.sockets.size === 0);
      await client.must({ op: 'close' });
      await client.expect(subscribe(['a']), 'CLOSED not-applied');
    },
  },
  {
    name: 'a subscription reports every gap',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ backoffMaxMs: 10 });
      await client.must(subscribe(['a']));
      const ends = [
        '',
        '>3\r\n$7\r\nmess',
        'nonsense\r\n',
        '-ERR too slow\r\n',
        push('unsubscribe', 'a', 0),
      ];
      for (const [at, end] of ends.entries()) {
        const node = server.subscribers.at(-1)!;
        node.send(push('message', 'a', `${at}`) + end);
        if (!end.endsWith('\n')) node.socket.end();
        await client.expect(RECEIVE, message('a', `${at}`));
        await client.expect(RECEIVE, 'gap');
        assert.notEqual(server.subscribers.at(-1)!.node, node.node);
        assert.equal(server.subscribers.at(-1)!.commands.at(-1), 'SUBSCRIBE a');
      }
      server.subscriberRule = ([name]) => (name === 'HELLO' ? '-WRONGPASS No.\r\n' : undefined);
      server.cutConnections();
      await client.expect(RECEIVE, 'AUTH_FAILED not-applied');
      server.subscriberRule = () => undefined;
      // Go's next round may have begun before the rule changed.
      await until(
        'a gap after the error',
        async () => (await client.start(RECEIVE)).result === 'gap',
      );
      await client.must({ op: 'unsubscribe' });
    },
  },
  {
    name: 'a subscription notices a silent node',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ stallTimeoutMs: 300 });
      await client.must(subscribe(['a']));
      const first = server.subscribers.at(-1)!;
      server.subscriberRule = (_, node) => (node === first.node ? '' : undefined);
      await client.expect(RECEIVE, 'gap');
      await until('the silent node got a PING', () =>
        server.subscribers.some(({ commands }) => commands[3] === 'PING'),
      );
      await client.must({ op: 'unsubscribe' });
    },
  },
  {
    name: 'a refused subscription',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ password: 'secret', backoffMaxMs: 10 });
      for (const [command, error, code, tries] of [
        ['PING', 'TLS_REQUIRED No.', 'TLS_REQUIRED', 3],
        ['HELLO', 'WRONGPASS No.', 'AUTH_FAILED', 3],
        ['HELLO', 'DENIED No.', 'PROTECTED_MODE', 3],
        ['SUBSCRIBE', "ERR unknown command 'SUBSCRIBE'", 'FEATURE_LEVEL_TOO_LOW', 3],
        ['SUBSCRIBE', 'NOPERM No.', 'FORBIDDEN', 1],
      ] as const) {
        server.subscribers.length = 0;
        server.subscriberRule = ([name]) => (name === command ? `-${error}\r\n` : undefined);
        await client.expect(subscribe(['a']), `${code} not-applied`);
        const lasts = server.subscribers.map(({ commands }) => commands.at(-1)!.split(' ')[0]);
        assert.deepEqual(lasts, Array(tries).fill(command));
      }
      server.subscriberRule = (_, node) => (node < 2 ? '-CLUSTERDOWN Later.\r\n' : undefined);
      await client.must(subscribe(['a']));
      await client.must({ op: 'unsubscribe' });
      server.subscriberRule = () => '';
      await client.expect({ ...subscribe(['a']), timeoutMs: 100 }, 'UNAVAILABLE not-applied');
    },
  },
  {
    name: 'a subscription buffers little',
    on: 'fake',
    async run({ server, open }) {
      const client = await open();
      await client.must(subscribe(['a']));
      const { socket } = server.subscribers[0]!;
      const one = Buffer.from(push('message', 'a', 'x'.repeat(64 * 1024)));
      const write = () => new Promise((resolve) => socket.write(one, () => resolve(true)));
      // The kernel's buffers take some. A slow machine only makes this stop earlier.
      let count = 0;
      while (await Promise.race([write(), sleep(200, false)])) {
        assert(++count * one.length < 64 * MIB, 'the client reads without a bound');
      }
      await client.expect(RECEIVE, message('a', 'x'.repeat(64 * 1024)));
      await client.must({ op: 'unsubscribe' });
    },
  },
];
