/** Faults of nodes and networks. These scripts judge only results, so they also run on real nodes. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, hex } from '../runner/driver.ts';
import {
  get,
  holdReplies,
  increment,
  LOSE_REPLY,
  LOSE_REQUEST,
  next,
  put,
  redirectTo,
  refuse,
  type Script,
  SERVE,
  SILENCE,
  sums,
  times,
  until,
  type World,
  warm,
} from '../runner/script.ts';

/** Each increment was applied exactly once if the sums are 1 to `count`, in any order. */
async function expectCounted(client: Client, key: string, answers: unknown[]): Promise<void> {
  assert.deepEqual(answers.toSorted(), sums(answers.length).sort());
  await client.expect(get(key), `${answers.length}`);
}

/** The fault strikes while increments are applied or on their way, and none has its reply. */
async function countThrough(world: World, fault: () => Promise<void>): Promise<void> {
  const { server, backend, key } = world;
  const client = await warm(world);
  holdReplies(server, 'INCREMENT');
  const answers = client.pipeline(times(50, () => increment(key)));
  await until('an increment arrives', () => server.all('INCREMENT').length > 0);
  await fault();
  server.rule = () => undefined;
  // After a chance election, the held replies are on a node that the fault has spared.
  server.cutConnections();
  await expectCounted(client, key, await answers);
  await until('the client finds the new leader', async () => {
    await client.must(get(key));
    return server.seen.at(-1)!.node === (await backend.leader());
  });
}

export const FAULTS: Script[] = [
  {
    name: 'failover',
    on: 'both',
    run: (world) => countThrough(world, () => world.backend.killLeader()),
  },
  {
    name: 'restart with another leader',
    on: 'both',
    run: (world) => countThrough(world, () => world.backend.restartWithAnotherLeader()),
  },
  {
    name: 'redirect loop',
    on: 'both',
    async run({ server, open, key }) {
      server.rule = ({ node, wantsRedirect, command }) =>
        wantsRedirect && command !== 'HELLO'
          ? redirectTo(server.addresses[(node + 1) % 3]!)
          : SERVE;
      const client = await open();
      await expectCounted(client, key, await client.pipeline(times(5, () => increment(key))));
    },
  },
  {
    name: 'a leader that the client cannot reach',
    on: 'both',
    async run({ server, open, key }) {
      server.rule = ({ wantsRedirect, command }) =>
        wantsRedirect && command !== 'HELLO' ? redirectTo(server.deadAddress) : SERVE;
      const client = await open({}, [server.addresses[1]!]);
      await expectCounted(client, key, await client.pipeline(times(5, () => increment(key))));
    },
  },
  {
    name: 'dead peer',
    on: 'both',
    async run({ server, open, key }) {
      // The first address refuses. The second accepts and is silent. The third falls silent later.
      const greet = next('HELLO', SILENCE);
      const count = next('INCREMENT', { ...SILENCE, isServed: true });
      server.rule = (request) => greet(request) ?? count(request);
      const addresses = [server.deadAddress, ...server.addresses];
      const client = await open({ connectTimeoutMs: 1500, stallTimeoutMs: 1500 }, addresses);
      await expectCounted(client, key, await client.pipeline(times(5, () => increment(key))));
    },
  },
  {
    name: 'slow server',
    on: 'both',
    async run({ server, open, key }) {
      server.rule = () => ({ ...SERVE, after: sleep(30), isByteByByte: true });
      const client = await open();
      await expectCounted(client, key, await client.pipeline(times(10, () => increment(key))));
    },
  },
  {
    name: 'lost answer',
    on: 'both',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const uncertain = { ...refuse('UNCERTAIN'), isServed: true };
      server.rule = next('INCREMENT', LOSE_REPLY, uncertain, refuse('OVERLOADED'), LOSE_REQUEST);
      await client.expect(increment(key), '1');
      server.rule = next('COMPARE_AND_SWAP', LOSE_REPLY);
      await client.expect({ op: 'compareAndSwap', key, expected: '1', value: '2' }, true);
      server.rule = next('GET', LOSE_REPLY);
      await client.expect(get(key), '2');
      server.rule = next('DEL', LOSE_REPLY);
      await client.expect({ op: 'delete', key }, true);
    },
  },
  {
    name: 'lost answer of a transaction',
    on: 'real',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      server.rule = next('TRANSACTION', LOSE_REPLY);
      const lock = { op: 'putIf', key, value: 'mine', condition: { is: 'absent' } };
      assert.notEqual(await client.must(lock), null);
      const large = `${key}large`;
      await client.must(put(large, 'v'.repeat(5000)));
      server.rule = next('TRANSACTION', LOSE_REPLY);
      const commands = [get(large), { op: 'delete', key }];
      await client.expect(
        { op: 'transaction', conditions: [], commands },
        { succeeded: true, values: [hex('v'.repeat(5000)), null] },
      );
      await client.expect(get(key), null);
    },
  },
  {
    name: 'reconnect storm',
    on: 'both',
    async run({ server, open, key }) {
      let requests = 0;
      server.rule = ({ command }) => {
        if (command !== 'INCREMENT' || ++requests > 600) return SERVE;
        return requests % 37 === 0 ? LOSE_REPLY : requests % 101 === 0 ? LOSE_REQUEST : SERVE;
      };
      const client = await open({ backoffMaxMs: 50 });
      const caller = async () => {
        const answers = [];
        for (let round = 0; round < 10; round++) {
          answers.push(...(await client.pipeline(times(5, () => increment(key)))));
        }
        return answers;
      };
      await expectCounted(client, key, (await Promise.all(times(8, caller))).flat());
      assert(server.connections > 5, 'the script cut too few connections');
    },
  },
];
