/**
 * `npm run bench -- follow`: how fast `kv import --follow` is.
 *
 * It first measures the SETs a second that the cluster takes from clients. Then Redis gets half of that
 * rate for some seconds while the cluster follows it. At last the importer works off a backlog. It ends
 * with 1 if the lag at the end of the steady load is above a second.
 *
 * Its second part is the pause of a cut-over (cut-over.ts).
 */
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { ANONYMOUS } from '../../src/client/access.ts';
import { addressText } from '../../src/client/address.ts';
import { bytesBehind } from '../../src/core/switch-over/marks.ts';
import { Fence } from '../../src/transfer/follow/fence.ts';
import { RedisOrigin } from '../../src/transfer/redis/origin.ts';
import { parseRedisUrl } from '../../src/transfer/redis/url.ts';
import { defineBenchmark, joinReports, type Report } from '../driver/benchmark.ts';
import { addressOf, type Server, start } from '../driver/contestant.ts';
import * as flag from '../driver/flags.ts';
import { PUTS, STANDARD, sendNative } from '../driver/loads.ts';
import { KV, NATIVE, nodes } from '../driver/nodes.ts';
import { redis } from '../driver/redis.ts';
import { tableOf } from '../driver/table.ts';
import { measurePauses } from './cut-over.ts';

const TIMEOUT_MS = 30_000;
const LAG_SECONDS_MAX = 1;
const SOURCE_SETTINGS = { appendonly: 'no', 'client-output-buffer-limit': 'replica 0 0 0' };

const FLAGS = {
  nodes: flag.integer('nodes', 3, [1, 99]),
  ops: flag.ops(1_000_000),
  seconds: flag.integer('the length of the steady load', 10),
  only: flag.names(['rate', 'pause']),
  keys: flag.integer('keys at the cut-over', 100_000, [4, 50_000_000]),
  writes: flag.integer('writes a second before the cut-over', 5000, [100, 1_000_000]),
  against: flag.TREES,
};

/** Empties the target, and starts the importer. */
async function follow(source: Server, target: Server, cleanup: AsyncDisposableStack) {
  const [url, to] = [`redis://${addressText(addressOf(source))}`, addressOf(target)];
  const fence = cleanup.adopt(await Fence.open([to], TIMEOUT_MS, ANONYMOUS), (it) => it.close());
  const access = { url: parseRedisUrl(url)!, tls: null, timeoutMs: TIMEOUT_MS, password: '' };
  const origin = cleanup.adopt(new RedisOrigin(access), (it) => it.close());
  await fence.demand(['FLUSHALL']);
  const args = ['import', url, '--to', addressText(to), '--follow'];
  const importer = spawn(KV, args, { stdio: ['ignore', process.stderr, 'inherit'] });
  cleanup.defer(() => void importer.kill('SIGKILL'));
  async function secondsToCatchUp(): Promise<number> {
    const since = performance.now();
    while (bytesBehind(await fence.statuses(), await origin.tips()) !== 0) {
      if (importer.exitCode !== null) throw new Error('the importer has ended');
      await sleep(20);
    }
    return (performance.now() - since) / 1000;
  }
  return { importer, secondsToCatchUp };
}

async function measureRates({
  nodes: size,
  ops,
  seconds,
}: flag.ValuesOf<typeof FLAGS>): Promise<Report> {
  await using cleanup = new AsyncDisposableStack();
  const source = cleanup.use(
    await start(redis('source', { program: 'redis-server', settings: SOURCE_SETTINGS })),
  );
  const target = cleanup.use(await start(nodes('target', { size, flags: NATIVE })));
  const sets = { ...STANDARD, mix: PUTS, wire: 'resp', operations: ops } as const;
  // The first run warms it up.
  await sendNative(target, sets);
  const own = (await sendNative(target, sets)).rate;

  const { importer, secondsToCatchUp } = await follow(source, target, cleanup);
  await secondsToCatchUp();
  const rate = Math.round(own / 2);
  const steady = (await sendNative(source, { ...sets, rate, operations: rate * seconds })).rate;
  const lagSeconds = await secondsToCatchUp();

  importer.kill('SIGSTOP');
  await sendNative(source, sets);
  importer.kill('SIGCONT');
  const backlog = ops / (await secondsToCatchUp());

  const row = (name: string, each: number) => [name, each.toFixed(0), (each / own).toFixed(2)];
  const text = tableOf([
    ['', 'SETs/s', 'share'],
    row('from clients', own),
    row(`followed, with ${lagSeconds.toFixed(2)} s of lag at the end`, steady),
    row('followed from a backlog', backlog),
  ]);
  return {
    text,
    json: { own, steady, lagSeconds, backlog },
    isPassed: lagSeconds <= LAG_SECONDS_MAX,
  };
}

export const benchmark = defineBenchmark(FLAGS, async (values) =>
  joinReports({
    rate: values.only.includes('rate') && (await measureRates(values)),
    pause: values.only.includes('pause') && (await measurePauses(values, SOURCE_SETTINGS)),
  }),
);
