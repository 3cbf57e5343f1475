/** All that a cluster of level 4 or higher holds, as digests that any version can give. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Address } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { DATABASES } from '../../../src/core/types.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { etcdKeysOf } from '../moving/etcd-writer.ts';
import { type Release, releasedFile } from './released.ts';
import { nodesOf, type Stage } from './scenario.ts';

/** By name: the keys of one database and type, or the reply to one command. */
export type Contents = Record<string, string>;

const READS: Readonly<Record<string, (key: string) => string[]>> = {
  string: (key) => ['GET', key],
  list: (key) => ['LRANGE', key, '0', '-1'],
  hash: (key) => ['HGETALL', key],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  stream: (key) => ['XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'],
};

const OTHERS = [
  'ACL LIST',
  'INDEX LIST',
  'CONFIG GET notify-keyspace-events',
  'SCRIPT EXISTS c0bab3ec43d95a966863227f62eaa57f717e9057',
];
const OTHERS_OF_LEVEL_5 = [
  'FUNCTION LIST WITHCODE',
  'CONFIG GET maxmemory-policy',
  'CONFIG GET maxmemory-prefixes',
];
/** These keys belong to leases, which outlive a stop of the cluster from level 5 on. */
const ATTACHED = ['{before}attached', '{after}attached'];
/** A restore keeps the keys of etcd's leases, and leaves out those of ours. */
const LEASED = 'keys with a lease';
const INDEXED = ['before:ordered/', 'after:ordered/'];
/**
 * These counts of a stream fall to 0 a day after the data was written. So
 * test/released-levels/idempotence.real.test.ts checks them, with a clock that is set back.
 */
const COUNTS_THAT_EXPIRE = ['pids-tracked', 'iids-tracked'];

const digestOf = (lines: readonly string[]): string =>
  `${lines.length} ${createHash('sha1').update(JSON.stringify(lines)).digest('hex')}`;

function leavesOf(reply: RespReply): string[] {
  demand(reply.kind !== '-', `a read failed: ${textOf(reply)}`);
  return reply.items.length > 0 ? reply.items.flatMap(leavesOf) : [`${textOf(reply)}`];
}

/** The order of a large hash or set depends on the cluster's seed. */
function partsOf(type: string, reply: RespReply): string[] {
  const leaves = leavesOf(reply);
  if (type === 'set') return leaves.sort();
  if (type === 'stream') {
    const lasting = leaves.filter((_, at) => !COUNTS_THAT_EXPIRE.includes(leaves[at - 1] ?? ''));
    // A restore sets the times at which consumers were seen.
    return lasting.filter((leaf) => !/^\d{13}$/.test(leaf));
  }
  if (type !== 'hash') return leaves;
  return leaves.flatMap((field, at) => (at % 2 === 0 ? [`${field}=${leaves[at + 1]}`] : [])).sort();
}

async function keysOf(redis: RespConnection, type: string): Promise<string[]> {
  const keys = new Set<string>();
  let cursor = '0';
  do {
    const page = await redis.call('SCAN', cursor, 'COUNT', '1000', 'TYPE', type);
    cursor = leavesOf(page)[0]!;
    for (const key of page.items[1]!.items) keys.add(textOf(key)!);
  } while (cursor !== '0');
  return [...keys].sort();
}

async function fieldDeadlines(redis: RespConnection): Promise<string[]> {
  const lines: string[] = [];
  for (const key of await keysOf(redis, 'hash')) {
    const fields = leavesOf(await redis.call('HKEYS', key)).sort();
    const times = await redis.call('HPEXPIRETIME', key, 'FIELDS', `${fields.length}`, ...fields);
    for (const [at, time] of leavesOf(times).entries()) {
      if (Number(time) > 0) lines.push(`${key} ${fields[at]} ${time}`);
    }
  }
  return lines;
}

async function contentsOfLevel5(address: Address, redis: RespConnection): Promise<Contents> {
  const keys = await etcdKeysOf(address);
  const etcdLines = (isLeased: boolean) =>
    keys.filter((it) => Object.hasOwn(it, 'lease') === isLeased).map((it) => JSON.stringify(it));
  const attached = await redis.pipeline(ATTACHED.map((key) => ['GET', key]));
  return {
    "etcd's keys": digestOf(etcdLines(false)),
    [LEASED]: digestOf([...etcdLines(true), ...attached.flatMap((it) => textOf(it) ?? [])]),
    'deadlines of fields': digestOf(await fieldDeadlines(redis)),
  };
}

/** It reads what feature level `level` can hold, and leaves out the keys that contain `skipped`. */
export async function contentsOf(
  address: Address,
  skipped: string,
  level: number,
): Promise<Contents> {
  const redis = connect(address);
  const contents: Contents = {};
  const apart = level >= 5 ? ATTACHED : [];
  try {
    if (level >= 5) Object.assign(contents, await contentsOfLevel5(address, redis));
    for (const line of level >= 5 ? [...OTHERS, ...OTHERS_OF_LEVEL_5] : OTHERS)
      contents[line] = digestOf(leavesOf(await redis.call(...line.split(' '))));
    for (const prefix of INDEXED) {
      const leaves = leavesOf(await redis.call('RANGE', prefix));
      contents[`RANGE ${prefix}`] = digestOf(leaves.filter((leaf) => leaf.startsWith(prefix)));
    }
    for (let database = 0; database < DATABASES; database++) {
      await redis.call('SELECT', `${database}`);
      for (const [type, read] of Object.entries(READS)) {
        const keys = (await keysOf(redis, type)).filter(
          (key) => !key.includes(skipped) && !apart.includes(key),
        );
        if (keys.length === 0) continue;
        const values = await redis.pipeline(keys.map(read));
        const expiries = await redis.pipeline(keys.map((key) => ['PEXPIRETIME', key]));
        const lines = keys.map((key, at) =>
          JSON.stringify([key, textOf(expiries[at]!), partsOf(type, values[at]!)]),
        );
        contents[`${type} in database ${database}`] = digestOf(lines);
      }
    }
  } finally {
    redis.close();
  }
  return contents;
}

/** The nodes have what the release itself found in its data `name`, beside the keys of the load. */
export async function demandContents(
  stage: Stage,
  release: Release,
  name: 'data' | 'groups' | 'backup',
  ids = nodesOf(stage),
): Promise<void> {
  const recorded = JSON.parse(readFileSync(releasedFile(release, 'contents.json'), 'utf8'));
  const wanted: Contents = recorded[name === 'backup' ? 'data' : name];
  const { cluster } = stage;
  for (const id of ids) {
    const found = await contentsOf(cluster.address(id), cluster.name, release.featureLevel);
    if (name === 'backup' && LEASED in wanted) {
      const count = Number.parseInt(wanted[LEASED]!, 10) - ATTACHED.length;
      if (found[LEASED]!.startsWith(`${count} `)) found[LEASED] = wanted[LEASED]!;
      const redis = connect(cluster.address(id));
      const held = await redis.call('EXISTS', ...ATTACHED).finally(() => redis.close());
      demand(textOf(held) === '0', `node ${id} has the keys of our leases`);
    }
    for (const part of Object.keys({ ...wanted, ...found })) {
      demand(found[part] === wanted[part], `at node ${id}, ${part} differs from the release's`);
    }
  }
}
