/** A thousand waiters on three nodes add no entry to the log, and are all served afterwards. */
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';
import { insist } from '../scripts/agreement.ts';
import { untilBlocked } from './shared.ts';

const PER_NODE = 334;
const COMMANDS = [
  'BLPOP idle:list 0',
  'BLMOVE idle:list idle:moved LEFT LEFT 0',
  'BZPOPMIN idle:zset 0',
  'XREAD BLOCK 0 STREAMS idle:stream $',
  'XREADGROUP GROUP g c COUNT 1 BLOCK 0 STREAMS idle:stream >',
];
const FILL = `for n = 1, ARGV[1] do
  redis.call('rpush', 'idle:list', n)
  redis.call('zadd', 'idle:zset', n, n)
  redis.call('xadd', 'idle:stream', '*', 'n', n)
end`;

async function position(cluster: Cluster) {
  for (;;) {
    const group = (await cluster.health(await cluster.untilLeader()))?.groups[0];
    if (group?.role === 'leader') return group;
  }
}

export async function idle(cluster: Cluster, seconds: number): Promise<string> {
  await insist(
    cluster,
    1,
    'EVAL',
    "redis.pcall('xgroup', 'create', 'idle:stream', 'g', '$', 'mkstream')",
    '0',
  );
  const waiters = cluster.ids.flatMap((id) =>
    Array.from({ length: PER_NODE }, () => connect(cluster.address(id))),
  );
  try {
    for (const [n, waiter] of waiters.entries()) {
      waiter.write(encodeCommands([COMMANDS[n % COMMANDS.length]!.split(' ')]));
    }
    for (const id of cluster.ids) await untilBlocked(cluster.address(id), PER_NODE);
    // An election adds an entry, so the time starts again.
    for (let isCalm = false; !isCalm;) {
      await insist(cluster, 1, 'DEL', 'idle:none');
      // The confirmation of an earlier test's last pop may still be under way.
      await sleep(1000);
      const before = await position(cluster);
      await sleep(seconds * 1000);
      const after = await position(cluster);
      isCalm = after.term === before.term;
      const added = after.commitIndex - before.commitIndex;
      demand(!isCalm || added === 0, `the log has grown by ${added} entries`);
    }
    await insist(
      cluster,
      1,
      'EVAL',
      FILL,
      '0',
      `${2 * Math.ceil(waiters.length / COMMANDS.length)}`,
    );
    for (const waiter of waiters) {
      const [reply] = await waiter.read(1);
      demand(reply?.kind === '$' || (reply?.items.length ?? 0) > 0, 'a waiter gets no element');
    }
  } finally {
    for (const waiter of waiters) waiter.close();
  }
  return `${waiters.length} waiters added no entry in ${seconds} s, and were then served`;
}
