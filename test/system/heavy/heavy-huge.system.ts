/**
 * Collections of up to ten million elements. Commands that run through one, a snapshot under random
 * writes, and deleting it must not cost the leader its place.
 */
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { shared, systemTest } from '../harness/fixture.ts';
import { sized } from '../harness/size.ts';
import { demand } from '../harness/verdict.ts';
import { flush, shortKey, storeElements } from './data.ts';
import { exchange, repeated, SILENCE_MS_MAX, succeed, type Words } from './exchange.ts';
import { Target } from './target.ts';

const ELEMENTS = sized(1_000_000, 1_500_000, 10_000_000);
const WRITES_PER_BATCH = 2_000;
/** Large values in a few keys make the log long, so that a snapshot is due. */
const FILLER = new Uint8Array(64 * 1024);
const FILLERS_PER_BATCH = 16;
const KEY = 'huge';

interface Case {
  /** Each visits all elements, or ends at the limit of a request. */
  readonly linear: readonly Words[];
  write(n: number): Words;
  readonly ending: Words;
}

const COPY = ['COPY', KEY, 'copy'];

const CASES: Readonly<Record<string, Case>> = {
  hash: {
    linear: [['HGETALL', KEY], ['HRANDFIELD', KEY, '900000'], COPY],
    write: (n) => ['HSET', KEY, shortKey(n), 'w'],
    ending: ['DEL', KEY],
  },
  list: {
    linear: [
      ['LPOS', KEY, 'none'],
      ['LREM', KEY, '-1', 'none'],
      ['LREM', KEY, '900000', 'v'],
      COPY,
    ],
    write: (n) => ['LSET', KEY, `${n >>> 1}`, 'w'],
    ending: ['LTRIM', KEY, '5', '200'],
  },
  set: {
    linear: [
      ['SUNION', KEY],
      ['SUNIONSTORE', 'copy', KEY],
      ['SINTERCARD', '1', KEY],
    ],
    write: (n) => ['SADD', KEY, `+${n}`],
    ending: ['PEXPIRE', KEY, '1'],
  },
  'sorted-set': {
    linear: [
      ['ZUNION', '1', KEY],
      ['ZRANGESTORE', 'copy', KEY, '0', '-1'],
      ['SORT', KEY, 'ALPHA', 'LIMIT', '0', '1'],
      ['ZREMRANGEBYRANK', KEY, '1', '900000'],
    ],
    write: (n) => ['ZADD', KEY, `${n}`, shortKey(n)],
    ending: ['DEL', KEY],
  },
  stream: {
    linear: [['XRANGE', KEY, '-', '+'], ['XINFO', 'STREAM', KEY, 'FULL', 'COUNT', '0'], COPY],
    write: (n) => ['XADD', KEY, '*', shortKey(n), 'w'],
    ending: ['XTRIM', KEY, 'MAXLEN', '20'],
  },
};

async function metric(cluster: Cluster, id: number, name: string): Promise<number> {
  const line = new RegExp(`^${name}\\S* (\\S+)$`, 'm').exec(
    (await cluster.get(id, '/metrics')) ?? '',
  );
  return Number(line?.[1]);
}

/** Returns the number of writes. */
async function writeUntilSnapshot(cluster: Cluster, target: Target, { write }: Case) {
  const leader = await cluster.untilLeader();
  const begin = (await cluster.health(leader))!.groups[0]!.appliedIndex;
  const since = performance.now();
  let writes = 0;
  while (!((await metric(cluster, leader, 'apex_raft_snapshot_index')) > begin)) {
    demand(performance.now() - since < 5 * SILENCE_MS_MAX, 'no snapshot has finished');
    const batch = Array.from({ length: WRITES_PER_BATCH }, () =>
      write((++writes * 7_919_993) % ELEMENTS),
    );
    const fillers = repeated(['SET', 'filler', FILLER], FILLERS_PER_BATCH);
    await succeed(target.address, [encodeCommands(batch), ...fillers]);
  }
  return writes;
}

async function runCase(cluster: Cluster, group: string): Promise<string> {
  const target = await Target.find(cluster, 'leader');
  const { address } = target;
  const own = CASES[group]!;
  await flush(address);
  await target.watch(`${ELEMENTS} elements`, () => storeElements(address, group, KEY, ELEMENTS));
  const writes = await target.watch('a snapshot', () => writeUntilSnapshot(cluster, target, own));
  for (const words of own.linear) {
    const { error, lost } = await target.watch(words.join(' '), () =>
      exchange(address, repeated(words, 1)),
    );
    demand(lost === null && (error?.includes('TRANSACTION_TOO_LARGE') ?? true), `${lost ?? error}`);
    await succeed(address, repeated(['DEL', 'copy'], 1));
  }
  await target.watch(own.ending.join(' '), () => succeed(address, repeated(own.ending, 1)));
  await target.watch('freeing its pages, with no client', () =>
    until('the pages are free', SILENCE_MS_MAX, async () => {
      const pages = await Promise.all(
        cluster.ids.map((id) => metric(cluster, id, 'apex_store_pages')),
      );
      return pages.every((left) => left < 20);
    }),
  );
  await target.settle();
  for (const { what, ms } of target.timings)
    console.log(`${(ms / 1000).toFixed(2).padStart(12)} s  ${what}`);
  return `${writes} writes until the snapshot`;
}

const threeNodes = shared((fixture) => fixture.cluster());

for (const group of Object.keys(CASES)) {
  systemTest(`${group}: the leader keeps its place`, async () =>
    runCase(await threeNodes(), group),
  );
}
