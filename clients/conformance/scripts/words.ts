/** The generic call, databases, and sessions that keep whole results. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { STATUS } from '../../../src/core/types.ts';
import { hex } from '../runner/driver.ts';
import { result } from '../runner/frames.ts';
import {
  answer,
  bytes,
  call,
  get,
  holdReplies,
  increment,
  integer,
  LOSE_REPLY,
  next,
  put,
  refuse,
  type Script,
  SERVE,
  SILENCE,
  times,
  until,
  warm,
} from '../runner/script.ts';

const MIB = 1024 * 1024;

/** RESP3 with one character for each byte, and what the driver makes of it. */
const REPLIES: [resp: string, described: unknown][] = [
  ['+OK\r\n', 'OK'],
  ['_\r\n', null],
  ['$0\r\n\r\n', bytes('')],
  ['$4\r\n\xff\r\n\0\r\n', bytes(Buffer.of(0xff, 13, 10, 0))],
  ['=8\r\ntxt:a:\r\n\r\n', 'a:\r\n'],
  [':9223372036854775807\r\n', integer('9223372036854775807')],
  [':-9223372036854775808\r\n', integer('-9223372036854775808')],
  ['(-18446744073709551617\r\n', integer('-18446744073709551617')],
  ['*2\r\n,1.5\r\n,-2.5e-3\r\n', [1.5, -0.0025]],
  ['*3\r\n,inf\r\n,-inf\r\n,nan\r\n', ['inf', '-inf', 'nan'].map((double) => ({ double }))],
  ['*3\r\n#t\r\n#f\r\n*0\r\n', [true, false, []]],
  ['*2\r\n-ERR inner\r\n*1\r\n_\r\n', [{ error: 'ERR inner' }, [null]]],
  ['~2\r\n$1\r\na\r\n$1\r\nb\r\n', { set: [bytes('a'), bytes('b')] }],
  [
    '%2\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n%0\r\n',
    {
      map: [
        [bytes('a'), integer(1)],
        [bytes('b'), { map: [] }],
      ],
    },
  ],
  ['-WRONGTYPE not this\r\n', 'COMMAND_FAILED not-applied'],
];

export const WORDS: Script[] = [
  {
    name: 'the generic call',
    on: 'real',
    async run({ server, open, key }) {
      const client = await open();
      await client.expect(call('SET', key, '9223372036854775806'), 'OK');
      server.rule = next('CALL', LOSE_REPLY);
      await client.expect(call('incr', key), integer('9223372036854775807'));
      await client.expect(call('MGET', key, `${key}none`), [bytes('9223372036854775807'), null]);
      const { error } = await client.start(call('INCR', key));
      assert.equal(error?.code, 'COMMAND_FAILED');
      assert.match(error.message, /ERR increment or decrement would overflow/);
      for (const words of [['NO-SUCH-COMMAND'], ['GET'], ['MULTI']]) {
        await client.expect(call(...words), 'COMMAND_FAILED not-applied');
      }
      await client.expect(call('PING'), 'PONG');
      await client.expect({ ...call('EXISTS', `${key}none`), stale: true }, integer(0));
      await client.expect({ ...call('DEL', key), stale: true }, 'MALFORMED not-applied');
    },
  },
  {
    name: 'every type of reply',
    on: 'fake',
    async run({ server, open, key }) {
      const client = await open({ redirects: false });
      await client.expect(call(), 'BAD_ARGUMENT not-applied');
      for (const [resp, described] of REPLIES) {
        server.rule = next('CALL', answer(resp));
        await client.expect(call('X'), described);
      }
      for (const resp of ['', '+OK', '$9\r\na\r\n', '*2\r\n:1\r\n', '?1\r\n']) {
        server.rule = next('CALL', answer(resp, 1));
        assert.equal((await client.start(call('X'))).error?.outcome, 'applied', resp);
      }
      assert(server.all('CALL').every(({ session }) => session !== 0));
      server.rule = next('CALL', LOSE_REPLY, answer('_\r\n'));
      await client.expect({ ...call('GET', key), stale: true }, null);
      const { isStale, session } = server.seen.at(-1)!;
      assert.deepEqual({ isStale, session }, { isStale: true, session: 0 });
    },
  },
  {
    name: 'a generic read behind a refused write',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const after = until('the read arrives', () => server.all('CALL').length > 0);
      const writes = next('PUT', { ...refuse('OVERLOADED'), after });
      const reads = next('CALL', answer('+before\r\n'), answer('+after\r\n'));
      server.rule = (request) => writes(request) ?? reads(request);
      const written = client.must(put(key, 'v'));
      await until('the write arrives', () => server.all('PUT').length > 0);
      await client.expect(call('GET', key), 'after');
      await written;
    },
  },
  {
    name: 'databases',
    on: 'real',
    async run({ open, key }) {
      const [zero, last] = [await open(), await open({ db: 15 })];
      await last.must(put(key, '1'));
      await last.expect(increment(key), '2');
      await last.expect({ op: 'append', key, value: '0' }, 2);
      await last.expect({ op: 'compareAndSwap', key, expected: '20', value: '3' }, true);
      await last.expect({ op: 'incrementFloat', key, by: 0.5 }, 3.5);
      await last.expect({ op: 'scan', prefix: key }, [hex(key)]);
      await last.expect(call('GET', key), bytes('3.5'));
      await last.expect({ op: 'ping' }, null);
      await zero.expect(get(key), null);
      await zero.expect({ op: 'scan', prefix: key }, []);
      await last.expect(call('COPY', key, key, 'DB', '0'), integer(1));
      await last.expect({ op: 'delete', key }, true);
      await last.expect(get(key), null);
      await zero.expect(get(key), '3.5');
      await last.must({ op: 'close' });
      await assert.rejects(open({ db: 16 }), /BAD_ARGUMENT/);
    },
  },
  {
    name: 'a dropped result',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const dropped = { ...refuse('APPLIED_RESULT_DROPPED'), isServed: true };
      const lost = 'APPLIED_RESULT_DROPPED applied';
      server.rule = next('INCREMENT', dropped, dropped);
      await client.expect(increment(key), '1');
      server.rule = next('INCREMENT', dropped, dropped, dropped);
      await client.expect(increment(key), lost);
      // The client knows that the write was applied, whatever happens to the retry.
      server.rule = next('INCREMENT', dropped, refuse('SESSION_EXPIRED'));
      await client.expect(increment(key), lost);
      await client.expect(increment(key), '4');
      server.rule = next('INCREMENT', dropped, SILENCE);
      const { error } = await client.start({ ...increment(key), timeoutMs: 1000 });
      // On a busy machine the deadline may pass before the first answer.
      if (server.all('INCREMENT').length === 11) assert.equal(error?.outcome, 'applied');
      server.rule = next('INCREMENT', dropped);
      await (await world.open({ sessions: false })).expect(increment(key), lost);
    },
  },
  {
    name: 'a pipeline of large results',
    on: 'fake',
    async run(world) {
      const { server, key } = world;
      const client = await warm(world);
      const large = { status: STATUS.OK, revision: 1, value: 'v'.repeat(2000) };
      const applied: number[] = [];
      let late: Promise<void> | null = null;
      // The session keeps 300 results. The first refusal is slow, so the client could send more.
      server.rule = ({ sequence, floor }) => {
        if (applied.filter((kept) => kept >= floor).length >= 300) {
          late ??= sleep(300);
          return { ...refuse('OVERLOADED'), after: late };
        }
        applied.push(sequence);
        return { ...SERVE, reply: (seq) => result(seq, large) };
      };
      const answers = await client.pipeline(times(1100, () => put(key, 'v')));
      assert.deepEqual(new Set(answers), new Set([null]));
      assert(
        applied.every((sequence, at) => sequence === applied[0]! + at),
        'a write ran out of order',
      );
    },
  },
  {
    name: 'replies of 1 MiB through a failover',
    on: 'real',
    async run(world) {
      const { server, backend, key } = world;
      const client = await warm(world);
      const values = times(3, (at) => `${at}`.repeat(MIB));
      await client.pipeline(values.map((value, at) => put(key + at, value)));
      holdReplies(server, 'CALL');
      const replies = Promise.all(values.map((_, at) => client.must(call('GETDEL', key + at))));
      const witness = await world.open();
      // After a chance election only the first call is sent.
      await until('a value is deleted', async () => {
        const left = await Promise.all(
          values.map((_, at) => witness.must({ op: 'ttl', key: key + at })),
        );
        return left.includes(null);
      });
      await backend.killLeader();
      server.rule = () => undefined;
      server.cutConnections();
      for (const [at, reply] of (await replies).entries()) {
        assert((reply as { bytes: string } | null)?.bytes === hex(values[at]!), 'a reply is wrong');
        await client.expect(get(key + at), null);
      }
    },
  },
];
