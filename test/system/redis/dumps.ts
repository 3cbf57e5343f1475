/**
 * Random values of every type go through DUMP and RESTORE, to and from Redis 7.2 and Valkey 9.1.
 *
 * Each is built on one side, and goes to the other and back. The real server checks every byte of
 * what it gets. OTHER_REDIS may name one more program, such as a Redis 8.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Address } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect, referenceRedis, referenceValkey, withRedis } from '../harness/redis-server.ts';
import { RandomCommands } from './random-commands.ts';
import { contentOf, RandomValues, VALUE_TYPES } from './random-values.ts';

const STRICT = ['--sanitize-dump-payload', 'yes'];
const ITEMS_PER_COMMAND = 50_000;

type Commands = readonly (readonly Word[])[];
type Sides = readonly [RespConnection, RespConnection];

function many(name: string, count: number, item: (n: number) => string[]): Commands {
  return Array.from({ length: count / ITEMS_PER_COMMAND }, (_, part) => {
    const items = Array.from({ length: ITEMS_PER_COMMAND }, (_, n) =>
      item(part * ITEMS_PER_COMMAND + n),
    );
    return [name, 'k', ...items.flat()];
  });
}

const largest = (): Commands[] => [
  [['SETBIT', 'k', `${8 * VALUE_BYTES_MAX - 1}`, '1']],
  [['SET', 'k', randomBytes(VALUE_BYTES_MAX - 16)]],
  [1, 2, 3].map((byte) => ['RPUSH', 'k', new Uint8Array(VALUE_BYTES_MAX).fill(byte)]),
  [['XADD', 'k', '1-1', 'f', new Uint8Array(VALUE_BYTES_MAX)]],
  many('RPUSH', 1_000_000, (n) => [`${n}`]),
  many('SADD', 500_000, (n) => [`m${n}`]),
  many('HSET', 500_000, (n) => [`f${n}`, `${n}`]),
  many('ZADD', 250_000, (n) => [`${n / 8}`, `m${n}`]),
];

async function move([from, to]: Sides, source: string, target: string): Promise<void> {
  const dumped = await from.call('DUMP', source);
  assert.equal(dumped.kind === '$' ? null : textOf(dumped), null);
  assert.equal(textOf(await to.call('RESTORE', target, '0', dumped.value!, 'REPLACE')), 'OK');
}

/** The commands build the key `k` on the first side. */
async function thereAndBack([first, second]: Sides, commands: Commands): Promise<void> {
  const replies = await first.pipeline([['DEL', 'k'], ...commands]);
  assert.deepEqual(replies.filter(({ kind }) => kind === '-').map(textOf), []);
  const wanted = await contentOf(first, 'k');
  await move([first, second], 'k', 'k');
  assert.deepEqual(await contentOf(second, 'k'), wanted);
  await move([second, first], 'k', 'back');
  assert.deepEqual(await contentOf(first, 'back'), wanted);
}

type Exchange = (orders: readonly [Sides, Sides], program: string, at: number) => Promise<void>;

export async function dumps(cluster: Cluster, seed: number, count: number): Promise<string> {
  const servers = await withEachServer(cluster, async (orders, program, at) => {
    const draw = new RandomCommands(seed + at, FEATURE_LEVEL_MAX);
    const values = new RandomValues(draw, program !== referenceValkey());
    for (let n = 0; n < count; n++) {
      const type = VALUE_TYPES[(n >>> 1) % VALUE_TYPES.length]!;
      await thereAndBack(orders[n % 2]!, values.commands('k', type)).catch((error) => {
        throw new Error(`value ${n}, a ${type}: ${error.message}`);
      });
    }
  });
  return `seed ${seed}: ${count} values go to and from each of ${servers} servers`;
}

export async function largestDumps(cluster: Cluster): Promise<void> {
  await withEachServer(cluster, async (orders) => {
    for (const commands of largest()) {
      for (const order of orders) await thereAndBack(order, commands);
    }
  });
}

/** Returns the number of servers. */
async function withEachServer(cluster: Cluster, exchange: Exchange): Promise<number> {
  const { OTHER_REDIS } = process.env;
  const programs = [referenceRedis(), referenceValkey(), ...(OTHER_REDIS ? [OTHER_REDIS] : [])];
  for (const [at, program] of programs.entries()) {
    const use = async (address: Address): Promise<void> => {
      const sides = [connect(address), connect(cluster.address(cluster.ids.at(-1)!))] as const;
      try {
        await exchange([sides, [sides[1], sides[0]]], program, at);
        await sides[1].call('FLUSHALL');
      } catch (error) {
        throw new Error(`${program}: ${(error as Error).message.slice(0, 3000)}`);
      } finally {
        for (const side of sides) side.close();
      }
    };
    await withRedis(STRICT, use, program);
  }
  return programs.length;
}
