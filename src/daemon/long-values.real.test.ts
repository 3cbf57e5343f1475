/** Each kind of value above the size of an entry, on three real nodes. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { RespConnection } from '../client/resp-connection.ts';
import { encodeCommands, type RespReply, textOf, type Word } from '../core/protocol/resp/client.ts';
import { DEFAULT_SETTINGS } from '../core/settings.ts';
import { type BootOptions, until } from '../runtime/testing/cluster.ts';
import { stageOfTest } from '../runtime/testing/stage.ts';

const stage = stageOfTest();
const TIMEOUT = { timeout: 600_000 };
const KNOBS = { electionTimeoutMs: 3_000, requestTimeoutMs: 60_000 };

/** It is a JSON string too. */
const VALUE = Buffer.from(`"${randomBytes(15_000_000).toString('base64')}"`);
/** What BullMQ does with the result of a job. */
const FINISH = `redis.call('HSET', KEYS[1], 'result', ARGV[1])
  return redis.call('XADD', KEYS[2], '1-1', 'event', 'completed', 'result', ARGV[1])`;

function connect(node: number): RespConnection {
  const client = new RespConnection(stage.address(node), { timeoutMs: 120_000 });
  onTestFinished(() => client.close());
  return client;
}

async function boot(options: BootOptions): Promise<void> {
  // A journal would hash and keep every byte.
  await stage.boot(3, { ...options, daemon: () => ({ journal: null }) });
  for (const node of [1, 2, 3]) {
    const url = `http://127.0.0.1:${stage.address(node, 'httpPort').port}/readyz`;
    // A restart applies 100 MB on each node, which may take longer than `until` waits.
    while (!(await fetch(url)).ok) await pause(100);
  }
}

/** The texts of a reply, with VALUE in place of its bytes. */
function shown(reply: RespReply): string {
  if (reply.items.length > 0) return reply.items.map(shown).join(' ');
  if (reply.value === null || reply.value.length < 1000) return `${textOf(reply)}`;
  return VALUE.equals(reply.value) ? 'VALUE' : `${reply.value.length} other bytes`;
}

const ask = async (client: RespConnection, ...commands: Word[][]): Promise<string[]> =>
  (await client.pipeline(commands)).map(shown);

test('a follower takes each kind of long value, and a restart keeps them', TIMEOUT, async () => {
  await boot({ knobs: KNOBS });
  const roles = stage.members.map(({ daemon }) => daemon.node.state.groups[0]!.raft.role);
  const follower = 1 + roles.findIndex((role) => role !== 'leader');
  expect(
    await ask(
      connect(follower),
      ['HSET', 'hash', 'field', VALUE],
      ['RPUSH', 'waiting', VALUE],
      ['LMOVE', 'waiting', 'list', 'LEFT', 'LEFT'],
      ['XADD', 'stream', '1-1', 'field', VALUE],
      ['JSON.SET', 'json', '$', VALUE],
      ['EVAL', FINISH, '2', 'job', 'events', VALUE],
    ),
  ).toEqual(['1', '1', 'VALUE', '1-1', 'OK', '1-1']);
  const ports = stage.members.map(({ listeners }) => listeners.ports);
  await stage.stop();
  await boot({ knobs: KNOBS, ports });
  expect(
    await ask(
      connect(follower),
      ['HGETALL', 'hash'],
      ['LINDEX', 'list', '0'],
      ['XRANGE', 'stream', '-', '+'],
      ['JSON.GET', 'json'],
      ['EVAL', "return redis.call('HGET', KEYS[1], 'result')", '1', 'job'],
      ['XREAD', 'STREAMS', 'events', '0'],
    ),
  ).toEqual([
    'field VALUE',
    'VALUE',
    '1-1 field VALUE',
    'VALUE',
    'VALUE',
    'events 1-1 event completed result VALUE',
  ]);
});

// With one replica of each group, two of the nodes get the messages and the pops from another.
test.each([
  ['one group', {}],
  ['several groups', { settings: { ...DEFAULT_SETTINGS, groupCount: 3 }, replicas: 1 }],
])(
  'subscribers and blocked clients of other nodes get a long value: %s',
  TIMEOUT,
  async (_, knobs) => {
    await boot({ knobs: { ...KNOBS, ...knobs } });
    const [writer, subscribers] = [connect(1), [1, 2, 3].map(connect)];
    for (const subscriber of subscribers) await subscriber.call('SUBSCRIBE', 'result');
    // Celery stores and publishes a result together.
    const celery = [['MULTI'], ['SET', 'result', VALUE], ['PUBLISH', 'result', VALUE]];
    expect((await ask(writer, ...celery, ['PUBLISH', 'result', 'next'], ['EXEC']))[4]).toMatch(
      /^OK \d \d$/,
    );
    for (const subscriber of subscribers) {
      const messages = (await subscriber.read(2)).map(shown);
      expect(messages).toEqual(['message result VALUE', 'message result next']);
    }
    for (const node of [2, 3]) {
      const [worker, observer] = [connect(node), connect(node)];
      worker.write(encodeCommands([['BLPOP', 'queue', '0']]));
      await until(async () =>
        /blocked_clients:1/.test(textOf(await observer.call('INFO', 'clients'))!),
      );
      await writer.call('RPUSH', 'queue', VALUE);
      expect((await worker.read(1)).map(shown)).toEqual(['queue VALUE']);
      expect(await ask(worker, ['LLEN', 'queue'])).toEqual(['0']);
    }
  },
);
