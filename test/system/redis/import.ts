/** Runs `kv import` against a real redis-server that has a password and keys of many kinds. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import { textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import type { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { type Ran, run } from '../harness/programs.ts';
import { connect, withRedis } from '../harness/redis-server.ts';

const PASSWORD = 'p@ss/word';
const SMALL_KEYS = 5000;

const STRINGS: Word[][] = [
  ...Array.from({ length: SMALL_KEYS }, (_, n) => [`key:${n}`, `value ${n}`]),
  ['', ''],
  ['\xff\0\r\n', '\0\xfe\r\n'],
  ['session', 'soon gone', 'EX', '3600'],
  ['exact', 'x', 'PXAT', '4000000000123'],
  ...['large:1', 'large:2', 'large:3'].map((key) => [key, new Uint8Array(VALUE_BYTES_MAX).fill(7)]),
];
const OTHERS: Word[][] = [
  ['RPUSH', 'queue', 'job', new Uint8Array(VALUE_BYTES_MAX + 1)],
  ['HSET', 'a\thash', 'field', new Uint8Array(VALUE_BYTES_MAX + 1)],
  ['SET', 'huge', new Uint8Array(VALUE_BYTES_MAX + 1)],
];
const SKIPPED = [
  '"a\\thash"\thash\telement over 8MiB (proto-max-bulk-len)',
  'huge\tstring\tvalue over 8MiB (proto-max-bulk-len)',
  'queue\tlist\telement over 8MiB (proto-max-bulk-len)',
  'tags\tset\tmember or field name over 8 MiB\tdatabase 2',
];

export const importFromRedis = (cluster: Cluster): Promise<string> =>
  withRedis(['--requirepass', PASSWORD], async (address) => {
    const redis = connect(address);
    const ours = connect(cluster.address(1));
    try {
      await ours.call('FLUSHALL');
      await redis.pipeline([
        ['AUTH', PASSWORD],
        ['SELECT', '2'],
        ['SET', 'other', '2'],
        ['SADD', 'tags', new Uint8Array(VALUE_BYTES_MAX + 1)],
        ['SELECT', '0'],
      ]);
      await redis.pipeline([...STRINGS.map((words) => ['SET', ...words]), ...OTHERS]);
      await ours.call('CONFIG', 'SET', 'proto-max-bulk-len', '8mb');
      await checkRuns(cluster, address);
      await ours.call('CONFIG', 'SET', 'proto-max-bulk-len', '512mb');
      const reads = STRINGS.flatMap(([key]) => [
        ['GET', key!],
        ['PEXPIRETIME', key!],
      ]);
      const [wanted, got] = await Promise.all([redis.pipeline(reads), ours.pipeline(reads)]);
      const differing = wanted.findIndex(
        ({ bytes }, at) => Buffer.compare(bytes, got[at]!.bytes) !== 0,
      );
      assert.equal(differing, -1, `${reads[differing]} differs`);
      assert.equal(textOf(await ours.call('DBSIZE')), `${STRINGS.length + 1}`);
      for (const database of ['0', '2', '9']) {
        const [, other] = await ours.pipeline([
          ['SELECT', database],
          ['GET', 'other'],
        ]);
        assert.equal(textOf(other!), '2', `database ${database}`);
      }
      await ours.call('FLUSHALL');
    } finally {
      redis.close();
      ours.close();
    }
    return `${STRINGS.length} strings arrive with their expiry, ${SKIPPED.length} keys are named`;
  });

async function checkRuns(cluster: Cluster, address: Address): Promise<void> {
  const closed = `${HOST}:${await freePort(new Set())}`;
  const to = [closed, ...cluster.ids.map((id) => addressText(cluster.address(id)))].join(',');
  const kvImport = (...args: string[]): Promise<Ran> =>
    run([LAUNCHER, 'import', '--to', to, '--allow-open-copy', ...args]);
  const url = `redis://:${encodeURIComponent(PASSWORD)}@${addressText(address)}`;
  for (const _ of ['first', 'repeated']) {
    const { status, stdout, stderr } = await kvImport(url);
    assert.deepEqual(stdout.trimEnd().split('\n').sort(), SKIPPED, stderr);
    assert.match(stderr, /^database 2: 2 keys$/m);
    assert.match(stderr, new RegExp(`copied ${STRINGS.length + 1} keys, skipped 4\n.*not whole`));
    assert.equal(status, EXIT.ERROR);
  }
  const outcomes: [args: string[], status: number, message: RegExp][] = [
    [[`${url}/2`], EXIT.ERROR, /copied 1 key, skipped 1/s],
    [[`${url}/2`, '--db', '9', '--match', 'o*'], EXIT.OK, /copied 1 key, skipped 0/],
    [[url, '--match', 'key:1?'], EXIT.OK, /copied 10 keys, skipped 0/],
    [[`redis://${addressText(address)}`], EXIT.NOT_AUTHORISED, /NOAUTH.*REDISCLI_AUTH/],
    [[`redis://${closed}`], EXIT.UNAVAILABLE, /cannot read from Redis at .*ECONNREFUSED/],
    [[url, '--to', closed], EXIT.UNAVAILABLE, /no node can be reached/],
    [[url.replace('redis', 'http')], EXIT.USAGE, /the source must be redis:/],
  ];
  for (const [args, status, message] of outcomes) {
    const ran = await kvImport(...args);
    assert.match(ran.stderr, message);
    assert.doesNotMatch(ran.stderr, /p(@|%40)ss/);
    assert.equal(ran.status, status);
  }
}
