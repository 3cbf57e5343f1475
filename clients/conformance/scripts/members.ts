/** Learning the members from MEMBER LIST. test/system/members does it with real nodes. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  get,
  increment,
  LOSE_REQUEST,
  message,
  RECEIVE,
  refuse,
  type Script,
  subscribe,
  until,
} from '../runner/script.ts';
import type { ScriptedServer } from '../runner/server.ts';
import { listing, push } from '../runner/subscribers.ts';

const QUICK = { backoffMaxMs: 10 };
const APP = { ...QUICK, user: 'app', password: 'secret' };
/** A stale read needs no leader, so no redirect names an address. */
const read = (key: string) => ({ ...get(key), stale: true });

/** The other nodes end every connection at once. */
function keepOnly(server: ScriptedServer, kept: number): void {
  server.rule = ({ node }) => (node === kept ? undefined : LOSE_REQUEST);
  server.subscriberRule = (_, node) => (node === kept ? undefined : 'gone\r\n');
  server.cutConnections();
}

export const MEMBERS: Script[] = [
  {
    name: 'a client outlives its addresses',
    on: 'fake',
    async run({ server, open, key }) {
      const [first, second, third] = server.addresses as [string, string, string];
      server.members = () => listing([first, second]);
      const client = await open({ ...APP, poolSize: 4 }, [first]);
      await client.expect(increment(key), '1');
      keepOnly(server, 1);
      await client.expect(read(key), '1');

      // The list changes under an open connection.
      server.members = () => listing([second, third]);
      server.asked.length = 0;
      await until('the client asks again', async () => {
        const wasAsked = server.asked.length > 0;
        await client.expect(read(key), '1');
        return wasAsked;
      });
      keepOnly(server, 2);
      // Lanes that have never connected know it too, and so does a new subscription.
      for (const other of 'abcd') await client.expect(read(other), null);
      await client.expect(read(key), '1');
      await client.must(subscribe(['a']));
      await client.must({ op: 'unsubscribe' });
    },
  },
  {
    name: 'learned addresses that reject the client',
    on: 'fake',
    async run({ server, open, key }) {
      server.members = () => listing(server.addresses);
      const client = await open(QUICK, [server.addresses[0]!]);
      await client.expect(read(key), null);
      // As when the certificates lack the listed names, and the given node restarts.
      let losses = 4;
      server.rule = ({ node }) =>
        node > 0 ? refuse('TLS_FAILED') : losses-- > 0 ? LOSE_REQUEST : undefined;
      await client.expect(read(key), null);
    },
  },
  {
    name: 'a removed node names the members',
    on: 'fake',
    async run({ server, open, key }) {
      const [removed, second, third] = server.addresses as [string, string, string];
      const refuseAt = (...nodes: number[]) => {
        server.rule = ({ node, command }) =>
          nodes.includes(node) && command === 'GET' ? refuse('UNAVAILABLE') : undefined;
      };
      server.members = (node) => listing([node === 0 ? server.deadAddress : third, second]);
      refuseAt(0);
      const client = await open(QUICK, [removed]);
      await client.expect(read(key), null);

      // Its old list lacks the third node. The client comes by it, and must not forget that one.
      refuseAt(0, 1, 2);
      server.seen.length = 0;
      const answer = client.start(read(key));
      await until('it was asked again', () => server.all('GET').some(({ node }) => node === 0));
      keepOnly(server, 2);
      assert.deepEqual(await answer, { result: null });
    },
  },
  {
    name: 'members that the client cannot reach',
    on: 'fake',
    async run({ server, open, key }) {
      const hidden = [2, 3, 4].map((host) => server.deadAddress.replace('.2:', `.${host}:`));
      server.members = () => listing(hidden);
      const client = await open(QUICK);
      let refusals = 9;
      server.rule = ({ command }) =>
        command === 'GET' && refusals-- > 0 ? refuse('NO_LEADER') : undefined;
      await client.expect(read(key), null);
      // Each round tries the given addresses, and only one of the others.
      const left = (await client.events('disconnect')).map(({ address }) => address);
      assert.deepEqual(
        left,
        hidden.flatMap((one) => [...server.addresses, one]),
      );
    },
  },
  {
    name: 'lists that teach nothing',
    on: 'fake',
    async run({ server, open, key }) {
      const [first, second] = server.addresses as [string, string];
      const lists = [null, listing([second]), '-ERR no\r\n', '*2\r\n:1\r\n_\r\n'];
      for (const list of [...lists, listing(server.addresses)]) {
        server.members = () => list;
        const client = await open({ ...QUICK, attempts: 4, redirects: lists.includes(list) }, [
          first,
        ]);
        keepOnly(server, 0);
        await client.must(subscribe(['a']));
        await client.must({ op: 'unsubscribe' });
        await client.expect(read(key), null);
        if (list === null) {
          server.asked.length = 0;
          await sleep(1100);
          await client.expect(read(key), null);
          assert.deepEqual(server.asked, [], 'a node of an earlier version is asked only once');
        }
        keepOnly(server, 1);
        await client.expect(read(key), 'UNAVAILABLE not-applied');
      }
    },
  },
  {
    name: 'a subscription outlives its addresses',
    on: 'fake',
    async run({ server, open }) {
      const [first, second, third] = server.addresses as [string, string, string];
      server.members = () => listing([first, second]);
      const client = await open(APP, [first]);
      await client.must(subscribe(['a']));
      keepOnly(server, 1);
      await client.expect(RECEIVE, 'gap');

      server.members = () => listing([second, third]);
      server.asked.length = 0;
      await until('the subscription asks again', async () => {
        const wasAsked = server.asked.length > 0;
        server.subscribers.at(-1)!.send(push('message', 'a', 'm'));
        await client.expect(RECEIVE, message('a', 'm'));
        return wasAsked;
      });
      keepOnly(server, 2);
      await client.expect(RECEIVE, 'gap');
      assert.equal(server.subscribers.at(-1)!.commands[1], 'HELLO 3 AUTH app secret');
      await client.must({ op: 'unsubscribe' });
    },
  },
];
