/** Lua scripts: the fallback from EVALSHA to EVAL, and that they run exactly once. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  answer,
  bytes,
  evaluate,
  get,
  integer,
  LOSE_REPLY,
  next,
  type Script,
  SERVE,
  times,
} from '../runner/script.ts';

const NOSCRIPT = '-NOSCRIPT No matching script. Please use EVAL.\r\n';

export const LUA: Script[] = [
  {
    name: 'a script is sent only if it is missing',
    on: 'fake',
    async run({ server, open, key }) {
      const client = await open();
      const source = 'return "é"';
      const sha = createHash('sha1').update(source).digest('hex');
      for (const [command, suffix, readOnly] of [
        ['CALL', '', false],
        ['READ_CALL', '_RO', true],
      ] as const) {
        server.rule = next(command, answer(NOSCRIPT), answer(':1\r\n'), answer(':2\r\n'));
        for (const sum of [1, 2]) {
          await client.expect({ ...evaluate(source, [key], ['arg']), readOnly }, integer(sum));
        }
        // Lengths have a zero byte, which no word here has.
        const sent = server
          .all(command)
          .map(({ payload }) => `${payload.subarray(20)}`.split(/\0{3}./s));
        const bySha = ['', `EVALSHA${suffix}`, sha, '1', key, 'arg'];
        assert.deepEqual(sent, [bySha, ['', `EVAL${suffix}`, source, '1', key, 'arg'], bySha]);
        assert(server.all(command).every(({ session }) => (session === 0) === readOnly));
      }
      server.rule = next('CALL', answer(NOSCRIPT, 7));
      await client.expect(evaluate(source), 'COMMAND_FAILED applied');
      assert.equal(server.all('CALL').length, 4, 'a script that wrote does not run again');
    },
  },
  {
    name: 'scripts',
    on: 'real',
    async run({ server, open, key }) {
      const client = await open({ db: 2 });
      // The comment makes it new to the cluster.
      const add = evaluate(`return redis.call('INCRBY', KEYS[1], ARGV[1]) -- ${key}`, [key], ['5']);
      server.rule = next('CALL', LOSE_REPLY, SERVE, LOSE_REPLY);
      await client.expect(add, integer(5));
      server.rule = next('CALL', LOSE_REPLY);
      await client.expect(add, integer(10));
      const read = evaluate(
        `return {redis.call('GET', KEYS[1]), ARGV[1]}`,
        [key],
        [Buffer.of(255)],
      );
      await client.expect({ ...read, readOnly: true }, [bytes('10'), bytes(Buffer.of(255))]);
      await client.expect({ ...evaluate('return 1'), readOnly: true, stale: true }, integer(1));
      await client.expect({ ...add, readOnly: true }, 'COMMAND_FAILED not-applied');
      await client.expect(evaluate('not Lua'), 'COMMAND_FAILED not-applied');
      const half = "redis.call('INCR', KEYS[1]) return redis.error_reply('NOSCRIPT not really')";
      for (const _ of ['new', 'known'])
        await client.expect(evaluate(half, [key]), 'COMMAND_FAILED applied');
      const endless = evaluate("redis.call('INCR', KEYS[1]) while true do end", [key]);
      await client.expect(endless, 'SCRIPT_WORK_LIMIT not-applied');
      await client.expect(get(key), '12');
    },
  },
  {
    name: 'scripts through a failover',
    on: 'real',
    async run({ backend, open, key }) {
      const client = await open();
      const add = evaluate(`return redis.call('INCR', KEYS[1]) -- ${key}`, [key]);
      const run = () => Promise.all(times(50, () => client.must(add)));
      const sums = await Promise.all([run(), backend.killLeader().then(run), run()]);
      assert.deepEqual(new Set(sums.flat()), new Set(times(150, (at) => integer(at + 1))));
    },
  },
];
