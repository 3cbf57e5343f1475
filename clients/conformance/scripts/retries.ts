/** The rules of retries and sessions, frame by frame. */
import assert from 'node:assert/strict';
import ERRORS from '../errors.json' with { type: 'json' };
import { brief } from '../runner/driver.ts';
import { pong, result } from '../runner/frames.ts';
import {
  get,
  holdReplies,
  increment,
  LOSE_REPLY,
  LOSE_REQUEST,
  next,
  put,
  refuse,
  type Script,
  SERVE,
  sums,
  times,
  until,
  type World,
  warm,
} from '../runner/script.ts';
import type { Fate } from '../runner/server.ts';

/** Runs one PUT whose attempts meet `fates`, and says what the client did after the last. */
async function reaction(world: World, fates: Fate[]): Promise<unknown> {
  const { server, key } = world;
  // Without redirects, every node of the fake serves.
  const client = await warm(world, { redirects: false, backoffMaxMs: 10 });
  server.rule = next('PUT', ...fates);
  const before = server.all('PUT').length;
  const answer = brief(await client.start(put(key, 'v')));
  const [refused, retry] = server.all('PUT').slice(before + fates.length - 1);
  if (answer !== null || retry === undefined) return answer;
  if (retry.session !== refused!.session) return 'renew';
  assert.equal(retry.sequence, refused!.sequence);
  return retry.connection === refused!.connection ? 'wait' : retry.node !== refused!.node && 'move';
}

export const RETRIES: Script[] = [
  {
    name: 'the table of errors',
    on: 'fake',
    async run(world) {
      for (const { code, outcome, action } of ERRORS) {
        const error = `${code} ${outcome}`;
        const [fresh, inDoubt] = {
          renew: ['renew', error],
          settle: [error, error],
          refuse: [error, 'UNCERTAIN unknown'],
          'wait-if-in-doubt': [error, 'wait'],
        }[action] ?? [action, action];
        const first = await reaction(world, [refuse(code)]);
        const second = await reaction(world, [LOSE_REQUEST, refuse(code)]);
        assert.deepEqual([code, first, second], [code, fresh, inDoubt]);
      }
    },
  },
  {
    name: 'the leader is cached',
    on: 'fake',
    async run({ server, open, key }) {
      const client = await open({}, [server.addresses[2]!]);
      for (const sum of sums(3)) await client.expect(increment(key), sum);
      const frames = server.seen.map(
        (one) => `${one.node} ${one.command} ${one.sequence}/${one.floor}`,
      );
      assert.deepEqual(frames, [
        ...['2 HELLO 0/0', '2 OPEN_SESSION 0/0', '0 HELLO 0/0', '0 OPEN_SESSION 0/0'],
        ...['0 INCREMENT 1/1', '0 INCREMENT 2/2', '0 INCREMENT 3/3'],
      ]);
      const forwarded = await open({ redirects: false }, [server.addresses[2]!]);
      await forwarded.must(get(key));
      assert.equal(server.seen.at(-1)!.node, 2);
    },
  },
  {
    name: 'the window of a session',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const release = holdReplies(server, 'INCREMENT');
      const answers = client.pipeline(times(1500, () => increment(key)));
      await until('the window is full', () => server.all('INCREMENT').length >= 1024);
      release();
      assert.deepEqual(await answers, sums(1500));
      assert.equal(Math.max(...server.seen.map(({ behind }) => behind)), 1023);
    },
  },
  {
    name: 'retries keep their order',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world, { redirects: false });
      server.rule = ({ node }) => (node === 0 ? refuse('NO_LEADER') : SERVE);
      const calls = ['a', 'b', 'c'].flatMap((value) => [put(key, value), get(key)]);
      assert.deepEqual(await client.pipeline(calls), [null, 'a', null, 'b', null, 'c']);
      const [, first, second] = server.seen.filter(({ node }) => node === 1);
      assert.deepEqual([first!.behind, second!.behind], [0, 0], 'the first request goes alone');
      // The node answers the read, but the read must see the write before it.
      server.rule = next('PUT', refuse('OVERLOADED'));
      assert.deepEqual(await client.pipeline([put(key, 'd'), get(key)]), [null, 'd']);
    },
  },
  {
    name: 'the option ordered',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      for (const ordered of [false, true]) {
        const client = await warm(world, { ordered });
        const before = server.all('PUT').length;
        const after = until('both writes arrive', () => server.all('PUT').length >= before + 2);
        server.rule = next('PUT', { ...refuse('OVERLOADED'), after });
        const answers = await client.pipeline([put(key, 'a'), put(key, 'b')]);
        assert.deepEqual(answers, [ordered ? 'OVERLOADED not-applied' : null, null]);
        await client.expect(get(key), ordered ? 'b' : 'a');
      }
    },
  },
  {
    name: 'an expired session',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const expired = server.seen.at(-1)!.session;
      server.rule = ({ session }) => (session === expired ? refuse('SESSION_EXPIRED') : SERVE);
      assert.deepEqual(await client.pipeline(times(5, () => increment(key))), sums(5));
      assert.equal(server.all('OPEN_SESSION').length, 2);
      server.rule = next('INCREMENT', LOSE_REPLY, refuse('SESSION_EXPIRED'));
      await client.expect(increment(key), 'SESSION_EXPIRED unknown');
      await client.expect(increment(key), '7');
    },
  },
  {
    name: 'writes without a session',
    on: 'fake',
    async run({ server, open, key }) {
      const client = await open({ sessions: false });
      server.rule = next('INCREMENT', refuse('OVERLOADED'), LOSE_REPLY);
      await client.expect(increment(key), 'UNCERTAIN unknown');
      await client.expect(get(key), '1');
      assert.deepEqual(server.all('OPEN_SESSION'), []);
      server.rule = ({ command }) => (command === 'OPEN_SESSION' ? refuse('DISK_FULL') : SERVE);
      await (await open()).expect({ op: 'delete', key }, true);
    },
  },
  {
    name: 'replies that make no sense',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world, { redirects: false, backoffMaxMs: 10 });
      const nine = { status: 1, revision: 1, value: '9' };
      const replies = [
        () => Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'),
        (seq: number) => result(seq + 1000, nine),
        (seq: number) => result(seq, nine).fill(0x7f, 32, 36),
        (seq: number) => pong(seq).fill(0x7f, 4, 5),
      ];
      server.rule = next('INCREMENT', ...replies.map((reply) => ({ ...SERVE, reply })));
      await client.expect(increment(key), '1');
      assert.equal(server.connections, 1 + replies.length);
    },
  },
];
