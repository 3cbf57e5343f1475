/** How calls and clients end: deadlines, attempts, cancellation, close. Also pools and hooks. */
import assert from 'node:assert/strict';
import { brief } from '../runner/driver.ts';
import {
  get,
  holdReplies,
  increment,
  LOSE_REPLY,
  next,
  put,
  refuse,
  type Script,
  SERVE,
  SILENCE,
  sums,
  times,
  until,
  warm,
} from '../runner/script.ts';

/** Long enough for a slow machine to send the request. */
const timeoutMs = 2000;

export const LIMITS: Script[] = [
  {
    name: 'one deadline for all attempts',
    on: 'fake',
    async run(world) {
      const { server, open, key } = world;
      const [reader, writer] = [await warm(world), await warm(world, { timeoutMs })];
      const [refused, nowhere] = [
        await warm(world),
        await open({ timeoutMs }, [server.deadAddress]),
      ];
      // The pause outlasts the deadline, so no attempt is in flight when it passes.
      const INCREMENT = refuse('OVERLOADED', 600_000);
      server.rule = ({ command }) => ({ INCREMENT, PUT: SILENCE, GET: SILENCE })[command];
      await Promise.all([
        reader.expect({ ...get(key), timeoutMs }, 'UNAVAILABLE not-applied'),
        writer.expect(put(key, 'v'), 'UNCERTAIN unknown'),
        refused.expect({ ...increment(key), timeoutMs }, 'OVERLOADED not-applied'),
        nowhere.expect(put(key, 'v'), 'UNAVAILABLE not-applied'),
      ]);
      assert.equal(server.all('INCREMENT').length, 1, 'the client ignored "retry after"');
    },
  },
  {
    name: 'a late reply',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const release = holdReplies(server, 'INCREMENT');
      await client.expect({ ...increment(key), timeoutMs }, 'UNCERTAIN unknown');
      release();
      await client.expect(increment(key), '2');
      const { floor, sequence } = server.seen.at(-1)!;
      assert.equal(floor, sequence, 'the floor must pass a call that has ended');
    },
  },
  {
    name: 'a limit on attempts',
    on: 'fake',
    async run(world) {
      const { server, open, key } = world;
      const client = await warm(world, { attempts: 3, redirects: false });
      server.rule = ({ command }) => (command === 'PUT' ? refuse('NO_LEADER') : SERVE);
      await client.expect(put(key, 'v'), 'NO_LEADER not-applied');
      assert.deepEqual(
        server.all('PUT').map(({ node }) => node),
        [0, 1, 2],
      );
      server.rule = next('PUT', LOSE_REPLY, refuse('NO_LEADER'), refuse('NO_LEADER'));
      await client.expect(put(key, 'v'), 'UNCERTAIN unknown');
      const { error } = await (await open({ attempts: 1 }, [server.deadAddress])).start(get(key));
      assert.equal(error?.code, 'UNAVAILABLE');
      assert(error.message.includes(server.deadAddress), `no address in "${error.message}"`);
    },
  },
  {
    name: 'backoff',
    on: 'fake',
    async run({ server, open, key }) {
      server.rule = ({ command }) => (command === 'GET' ? refuse('NO_LEADER') : SERVE);
      // The second pause is at least 5 minutes.
      const client = await open({ backoffMinMs: 600_000, backoffMaxMs: 600_000 });
      await client.expect({ ...get(key), timeoutMs: 2 * timeoutMs }, 'NO_LEADER not-applied');
      assert.equal(server.connections, 2);
    },
  },
  {
    name: 'a bound on unfinished calls',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world, { pendingMax: 3 });
      const release = holdReplies(server, 'INCREMENT');
      const answers = client.pipeline(times(3, () => increment(key)));
      await until('the calls arrive', () => server.all('INCREMENT').length === 3);
      await client.expect(increment(key), 'OVERLOADED not-applied');
      release();
      assert.deepEqual(await answers, sums(3));
    },
  },
  {
    name: 'cancellation',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      for (const [call, command, expected] of [
        [increment(key), 'INCREMENT', /^(UNCERTAIN|CANCELLED) unknown$/],
        [get(key), 'GET', /^CANCELLED /],
      ] as const) {
        const release = holdReplies(server, command);
        const answer = client.start(call);
        await until('the call arrives', () => server.all(command).length > 0);
        const isCancelled = await client.must({ op: 'cancel', target: answer.id });
        if (isCancelled) assert.match(`${brief(await answer)}`, expected);
        release();
        if (!isCancelled) return 'absent';
      }
      return await client.expect(increment(key), '2');
    },
  },
  {
    name: 'a close that drains',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const { promise: after, resolve: release } = Promise.withResolvers<void>();
      server.rule = next('INCREMENT', { ...LOSE_REPLY, after });
      const answers = client.pipeline(times(5, () => increment(key)));
      await until('the calls arrive', () => server.all('INCREMENT').length === 5);
      const closed = client.must({ op: 'close' });
      await until('new calls are refused', async () => {
        const answer = await client.start({ op: 'ping', timeoutMs: 20 });
        return brief(answer) === 'CLOSED not-applied';
      });
      release();
      assert.deepEqual(await answers, sums(5));
      await closed;
      assert.equal(server.all('CLOSE_SESSION').length, 1);
      await until('the connections are closed', () => server.sockets.size === 0);
      await client.expect({ op: 'close' }, null);
    },
  },
  {
    name: 'a pool',
    on: 'fake',
    async run({ server, open }) {
      const client = await open({ poolSize: 4 });
      // FNV-1a puts these keys in lanes 0, 1, 2, 3 and 0.
      const keys = ['a', 'b', 'c', 'd', 'e'];
      const answers = await client.pipeline(keys.flatMap((key) => times(3, () => increment(key))));
      assert.deepEqual(
        answers,
        keys.flatMap(() => sums(3)),
      );
      const sessions = server.all('INCREMENT').map(({ session }) => session);
      assert.deepEqual([server.connections, new Set(sessions).size], [4, 4]);
    },
  },
  {
    name: 'hooks',
    on: 'fake',
    async run({ server, open, key }) {
      const [leader, follower] = server.addresses;
      const client = await open({}, [follower!]);
      server.rule = next('PUT', refuse('OVERLOADED'), SERVE, refuse('QUOTA_EXCEEDED'));
      await client.must(put(key, 'v'));
      await client.start(put(key, 'w'));
      const addresses = async (kind: string) =>
        (await client.events(kind)).map((one) => one.address);
      assert.deepEqual(await addresses('connect'), [follower, leader]);
      assert.deepEqual(await addresses('disconnect'), [follower]);
      assert.deepEqual(await addresses('redirect'), [leader]);
      assert.equal((await client.events('session')).length, 1);
      assert.equal((await client.events('retry')).at(-1)?.code, 'OVERLOADED');
      const calls = (await client.events('call')).map(({ attempts, code }) => [
        attempts,
        code || null,
      ]);
      assert.deepEqual(calls, [
        [2, null],
        [1, 'QUOTA_EXCEEDED'],
      ]);
    },
  },
];
