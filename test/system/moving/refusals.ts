/** What a move says when it cannot go on, and what the check and the comparison find. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import { VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import type { Ran } from '../harness/programs.ts';
import { ask, connect } from '../harness/redis-server.ts';
import { withMaster } from './following.ts';
import { LONE, Move } from './move.ts';

const LIBRARY = "#!lua name=tools\nredis.register_function('one', function() return 1 end)";

export function demandEnd(
  { status, stdout, stderr }: Ran,
  wanted: number,
  ...patterns: RegExp[]
): void {
  for (const pattern of patterns) assert.match(stdout + stderr, pattern);
  assert.equal(status, wanted, stdout + stderr);
}

export const refusals = (fixture: Fixture): Promise<void> =>
  withMaster(fixture.folder, { flags: ['--notify-keyspace-events', 'KA'] }, async (redis) => {
    const cluster = await fixture.cluster(LONE);
    await beforeFollowing(redis, cluster);
    await whileFollowing(redis, cluster);
  });

async function beforeFollowing(redis: Address, cluster: Cluster): Promise<void> {
  const node = cluster.address(1);
  const connection = connect(redis);
  await connection.pipeline([
    ['SET', 'video', new Uint8Array(VALUE_BYTES_MAX + 1)],
    ['SADD', 'tags', new Uint8Array(VALUE_BYTES_MAX + 1)],
    ['PFADD', 'visitors', 'ada'],
    ['HSET', 'user', 'name', 'Ada'],
    ['SET', 'counter', '0', 'EX', '3600'],
    ['FUNCTION', 'LOAD', LIBRARY],
    ['ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '+@all', '-psync', '-function'],
    ['CONFIG', 'SET', 'maxmemory', '2gb', 'maxmemory-policy', 'volatile-lru'],
    ['ACL', 'SETUSER', 'odd', '~*:cache', '(~a* +get)'],
    ['XINFO', 'HELP'],
    ['LOLWUT'],
    ['PFDEBUG', 'ENCODING', 'visitors'],
  ]);
  connection.close();
  const move = new Move(redis, cluster);
  const limited = new Move(`redis://app:secret@${addressText(redis)}`, cluster);
  const [checked, forbidden] = await Promise.all([move.try('--check'), limited.try('--follow')]);
  demandEnd(
    checked,
    EXIT.ERROR,
    /^stays +the set tags: member or field name over 8 MiB$/m,
    /^stays +the command PFDEBUG, with 1 call$/m,
    /^stays +the user app;/m,
    /^refused +of the user odd, the rule ~\*:cache: /m,
    /^refused +of the user odd, the rule \(~a\*.*: There are no selectors$/m,
    /^moves +1 key of the type HyperLogLog/m,
    /^moves +the library tools/m,
    /^settings +CONFIG SET notify-keyspace-events AK$/m,
    /^settings +CONFIG SET maxmemory 2147483648 maxmemory-policy volatile-lru$/m,
    /^quota +the keys need about [\d.]+ KiB.* 2048 MiB or more$/m,
    /^memory +keys and small values stay in memory/m,
  );
  assert.doesNotMatch(checked.stdout, /secret|#[0-9a-f]{64}|XINFO HELP/);
  demandEnd(await limited.try('--check'), EXIT.ERROR, /^unknown +libraries of functions/m);
  demandEnd(forbidden, EXIT.NOT_AUTHORISED, /refused PSYNC.*kv import URL.*kv import dump\.rdb/);
  assert.equal(await ask(node, 'SET', 'old', '1'), 'OK');
  demandEnd(await move.try('--follow'), EXIT.ERROR, /holds keys already/);
  await ask(node, 'DEL', 'old');
  await ask(node, 'CONFIG', 'SET', 'proto-max-bulk-len', '8mb');
  demandEnd(
    await move.try('--follow'),
    EXIT.ERROR,
    /^video\tstring\tvalue over 8MiB \(proto-max-bulk-len\)$/m,
    /stays closed/,
  );
  await ask(redis, 'DEL', 'video', 'tags');
}

async function whileFollowing(redis: Address, cluster: Cluster): Promise<void> {
  const node = cluster.address(1);
  const rights = ['~*', '+@read', '+psync', '+replconf', '+info'];
  await ask(redis, 'ACL', 'SETUSER', 'mover', 'on', '>secret', ...rights);
  using move = new Move(`redis://mover:secret@${addressText(redis)}`, cluster);
  await move.follow();
  await ask(redis, 'PUBLISH', 'news', 'x'.repeat(VALUE_BYTES_MAX + 1));
  let isWriting = true;
  const writing = (async () => {
    for (; isWriting; await sleep(5)) await ask(redis, 'INCR', 'counter');
  })();
  const early = await move.try('--cut-over', '--timeout', '2s');
  isWriting = false;
  await writing;
  demandEnd(early, EXIT.UNAVAILABLE, /no cut-over: Redis at \S+ still takes writes/);
  // The next command takes the rest of its batch with it.
  await move.step('--compare');
  // The command is short, but its result is too long. Its position must not be stored.
  await ask(redis, 'SETRANGE', 'grown', `${VALUE_BYTES_MAX}`, 'x');
  assert.equal(await move.ended(), EXIT.ERROR);
  assert.match(
    move.said,
    /the key grown is too large: the cluster takes strings up to 8MiB \(proto-max/,
  );
  demandEnd(await move.try('--follow'), EXIT.ERROR, /going on from.*the key grown/s);
  demandEnd(await move.try('--cut-over', '--force'), EXIT.OK, /may lack changes/);
  assert.equal(await ask(node, 'FCALL', 'one', '0'), '1');
  await ask(node, 'SET', 'surplus', '1');
  await ask(node, 'HSET', 'user', 'name', 'Bob');
  await ask(node, 'PERSIST', 'counter');
  const compared = await move.try('--compare');
  demandEnd(compared, EXIT.ERROR, /compared 4 keys; 4 differ/);
  assert.deepEqual(compared.stdout.trimEnd().split('\n').sort(), [
    'counter\tanother expiry',
    'grown\tmissing in the cluster',
    'surplus\tonly in the cluster',
    'user\tanother value',
  ]);
}
