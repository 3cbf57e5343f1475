/**
 * Large values take every way between Redis and clusters whose nodes have 1 GiB, and keep their bytes.
 * The bitmap has 512 MiB in the large size.
 */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import {
  encodeCommands,
  type RespReply,
  textOf,
  type Word,
} from '../../../src/core/protocol/resp/client.ts';
import { until } from '../harness/cluster.ts';
import { type Fixture, systemTest } from '../harness/fixture.ts';
import { ask, connect, latestRedis, withRedis } from '../harness/redis-server.ts';
import type { Site } from '../harness/site.ts';
import { sized } from '../harness/size.ts';
import { Move } from './move.ts';
import { demandEnd } from './refusals.ts';

const MIB = 1024 * 1024;
const BITMAP_BYTES = sized(20, 20, 512) * MIB;
const VALUE_BYTES = 17 * MIB;
/** Only catches hangs. */
const COPY_MS_MAX = 900_000;
const PATIENT = { flags: ['--timeout', `${COPY_MS_MAX / 1000}s`] };
const NOISE = randomBytes(VALUE_BYTES);
/** Redis sends nothing while it tries to compress the large bitmap, which a busy machine makes look like an outage. */
const REDIS_FLAGS = [
  ...['--repl-diskless-sync-delay', '0', '--repl-timeout', '900'],
  ...['--rdbcompression', sized('yes', 'yes', 'no')],
];

const textOfLength = (bytes: number): string => 'large '.repeat(bytes / 6);

async function send(address: Address, ...commands: Word[][]): Promise<RespReply[]> {
  const connection = connect(address);
  const replies = await connection.pipeline(commands).finally(() => connection.close());
  for (const reply of replies) if (reply.kind === '-') assert.fail(textOf(reply)!);
  return replies;
}

/** No block of the bitmap is empty, and no two are equal. Redis compresses the text and the sparse string. */
async function writeStrings(address: Address, bitmapBytes: number): Promise<void> {
  for (let at = 0; at < bitmapBytes; at += MIB) {
    const bytes = NOISE.subarray(at / MIB, at / MIB + MIB);
    await send(address, ['SETRANGE', 'bitmap', `${at}`, bytes]);
  }
  await send(
    address,
    ['SET', 'text', textOfLength(9 * MIB), 'PXAT', '4000000000000'],
    ['SETBIT', 'sparse', `${8 * 20 * MIB - 9}`, '1'],
    ['SETBIT', 'sparse', '70000', '1'],
    ['SETRANGE', 'zeros', `${9 * MIB}`, '\0'],
  );
}

/** Each call writes other values. */
function othersOf(round: number): Word[][] {
  const value = NOISE.subarray(round);
  return [
    ['HSET', 'hash', `small${round}`, 'value', 'large', value],
    ['RPUSH', 'list', 'small', value],
    ['XADD', 'stream', `${round + 1}-0`, 'large', value],
  ];
}

/** The reference Redis has no JSON module, so only clusters get the document. */
const writeDocument = (address: Address, round: number) =>
  send(address, [
    'JSON.SET',
    'document',
    '$',
    JSON.stringify({ round, text: textOfLength(9 * MIB) }),
  ]);

const STRINGS = ['bitmap', 'text', 'sparse', 'zeros', 'later'];
const OTHER_READS = [
  ['HMGET', 'hash', 'small0', 'large'],
  ['LLEN', 'list'],
  ['LINDEX', 'list', '1'],
  ['LINDEX', 'list', '-1'],
  ['XREVRANGE', 'stream', '+', '-', 'COUNT', '1'],
];
const ALL_READS = [...OTHER_READS, ['JSON.GET', 'document']];

/** Returns a hash of each value. It uses none of the tools' ways to read or compare. */
async function contentsOf(address: Address, reads = ALL_READS): Promise<string[]> {
  const contents: string[] = [];
  for (const key of STRINGS) {
    const [length, hash] = [Number(await ask(address, 'STRLEN', key)), createHash('sha1')];
    for (let at = 0; at < length; at += 4 * MIB)
      hash.update(
        (await send(address, ['GETRANGE', key, `${at}`, `${at + 4 * MIB - 1}`]))[0]!.value!,
      );
    contents.push(
      `${key} ${length} ${hash.digest('hex')} ${await ask(address, 'PEXPIRETIME', key)}`,
    );
  }
  for (const words of reads) {
    const [reply] = await send(address, words);
    contents.push(`${words} ${createHash('sha1').update(reply!.bytes).digest('hex')}`);
  }
  return contents;
}

const siteOf = (fixture: Fixture, ...flags: string[]): Promise<Site> =>
  fixture.site({ size: 1, flags: ['--memory-limit', '1GiB', '--quota', '2GiB', ...flags] });
const nodeOf = (site: Site): Address => site.cluster.address(1);
const sparseBytesAt = (site: Site) => ask(nodeOf(site), 'MEMORY', 'USAGE', 'sparse').then(Number);

/** Writes while an importer follows: a long SET, single bits, a block that becomes empty, and other values. */
const changeAll = (address: Address, round: number) =>
  send(
    address,
    ['SET', 'later', NOISE.subarray(round)],
    ['SETBIT', 'bitmap', `${8 * BITMAP_BYTES - round}`, `${round % 2}`],
    ['SETRANGE', 'bitmap', `${round * MIB}`, new Uint8Array(10_000)],
    ['APPEND', 'text', `${round}`],
    ['SETBIT', 'sparse', `${round * MIB}`, '1'],
    ...othersOf(round),
  );

systemTest(
  'journey: from Redis through a standby and a restore, and back by RDB',
  async (fixture) => {
    const [first, standby] = [await siteOf(fixture), await siteOf(fixture)];
    const fromRedis = async (redis: Address): Promise<void> => {
      await writeStrings(redis, BITMAP_BYTES);
      await send(redis, ...othersOf(0));
      using move = new Move(redis, first.cluster, PATIENT);
      await move.follow(COPY_MS_MAX);
      await changeAll(redis, 1);
      await move.cutOver();
      assert.equal(move.repairs, 0, move.said);
      assert.deepEqual(
        await contentsOf(nodeOf(first), OTHER_READS),
        await contentsOf(redis, OTHER_READS),
      );
    };
    await fixture.step('following Redis', () => withRedis(REDIS_FLAGS, fromRedis, latestRedis()));
    let wanted: string[] = [];
    await fixture.step('a standby', async () => {
      await writeDocument(nodeOf(first), 1);
      using move = new Move(first.cluster, standby.cluster, PATIENT);
      await move.follow(COPY_MS_MAX);
      await changeAll(nodeOf(first), 2);
      await writeDocument(nodeOf(first), 2);
      await move.cutOver();
      wanted = await contentsOf(nodeOf(first));
      assert.deepEqual(await contentsOf(nodeOf(standby)), wanted);
    });
    const sparseBytes = await sparseBytesAt(first);
    assert.ok(sparseBytes < MIB && (await sparseBytesAt(standby)) <= sparseBytes);
    await first.cluster.close();
    const restored = await siteOf(fixture);
    await fixture.step('a restore', async () => {
      const file = join(fixture.folder, 'all.apexkv');
      await standby.kv(['backup', 'create', file]);
      await standby.cluster.close();
      await restored.kv(['backup', 'verify', file]);
      await restored.kv(['restore', file]);
      assert.deepEqual(await contentsOf(nodeOf(restored)), wanted);
      assert.ok((await sparseBytesAt(restored)) <= sparseBytes);
    });
    await fixture.step('an RDB file', async () => {
      await send(nodeOf(restored), ['DEL', 'document']);
      await restored.kv(['export', join(fixture.folder, 'back.rdb')]);
      const compare = async (redis: Address): Promise<void> => {
        await until('Redis has loaded', COPY_MS_MAX, async () =>
          /^\d/.test(await ask(redis, 'DBSIZE')),
        );
        assert.deepEqual(await contentsOf(redis, OTHER_READS), wanted.slice(0, -1));
      };
      await withRedis(
        ['--dir', fixture.folder, '--dbfilename', 'back.rdb'],
        compare,
        latestRedis(),
      );
    });
  },
);

systemTest(
  'open cluster: imports, files and an undo carry them, or name the limit',
  async (fixture) => {
    const site = await siteOf(fixture, '--groups', '2');
    const [node, pathOf] = [nodeOf(site), (name: string) => join(fixture.folder, name)];
    const importing = (source: string) => ['import', source, '--to', site.nodes];
    let wanted: string[] = [];
    const refill = (name: string, words: string[], reads = ALL_READS) =>
      fixture.step(name, async () => {
        await send(node, ['FLUSHALL']);
        await site.kv(words);
        assert.deepEqual(
          await contentsOf(node, reads),
          wanted.slice(0, STRINGS.length + reads.length),
        );
        assert.ok((await sparseBytesAt(site)) < MIB);
      });
    const fromRedis = async (redis: Address): Promise<void> => {
      await writeStrings(redis, 20 * MIB);
      await send(redis, ...othersOf(0), ['SAVE']);
      wanted = await contentsOf(redis, OTHER_READS);
      await refill('a copy of Redis', importing(`redis://${addressText(redis)}`), OTHER_READS);
      await refill('its RDB file', importing(pathOf('dump.rdb')), OTHER_READS);
    };
    await withRedis([...REDIS_FLAGS, '--dir', fixture.folder], fromRedis, latestRedis());
    await writeDocument(node, 0);
    wanted = await contentsOf(node);
    await site.kv(['export', pathOf('all.rdb')]);
    await site.kv(['backup', 'create', pathOf('all.apexkv')]);
    await site.kv(['export', pathOf('all.jsonl')]);
    await site.kv(['export', pathOf('scanned.jsonl'), '--db', '0']);
    await site.kv(['export', pathOf('strings.csv'), '--allow-missing', 'keys']);
    await refill('CSV', importing(pathOf('strings.csv')), []);
    await refill('JSON lines', importing(pathOf('all.jsonl')));
    await refill('JSON lines of a scan', importing(pathOf('scanned.jsonl')));
    await refill('an RDB file of the cluster', importing(pathOf('all.rdb')));
    const undo = ['restore', pathOf('all.apexkv'), '--match', '*'];
    await refill('an undo', undo);
    assert.doesNotMatch((await site.kv(undo)).stdout, /conflict/);

    await send(node, ['FLUSHALL']);
    await site.kv(importing(fixture.write('long.aof', encodeCommands([['SET', 'k', NOISE]]))));
    assert.ok(NOISE.equals((await send(node, ['GET', 'k'], ['FLUSHALL']))[0]!.value!));
    await site.kv(['config', 'set', 'proto-max-bulk-len', '18MiB']);
    const limit = /over 18MiB \(proto-max-bulk-len\)/;
    const isNamed = /bitmap|sparse/;
    demandEnd(await site.attempt(importing(pathOf('all.jsonl'))), EXIT.ERROR, limit, isNamed);
    assert.equal(await ask(node, 'DBSIZE'), '0');
    demandEnd(await site.attempt(importing(pathOf('dump.rdb'))), EXIT.ERROR, limit, isNamed);
    demandEnd(await site.attempt(undo), EXIT.ERROR, limit, isNamed);
    await send(node, ['FLUSHALL']);
    const restoring = await site.attempt(['restore', pathOf('all.apexkv')]);
    demandEnd(restoring, EXIT.ERROR, /the key (bitmap|sparse) is too large.* 18MiB \(proto-max/);
  },
);
