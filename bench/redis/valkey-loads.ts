/** The loads of the benchmarks `valkey`, `writes` and `regressions`, and the targets of `valkey`. */
import type { Figures, Limits } from '../driver/contest.ts';
import { addressOf, call, callAt, connect, type Server } from '../driver/contestant.ts';
import { NUMBER, NUMBERS, runNative, sendBurst } from '../driver/loads.ts';
import { BULLMQ_JOBS_AT_ONCE, openBullMq } from './bullmq.ts';
import { LOCK_TOKEN, UNLOCK, UNLOCK_SHA } from './lock-script.ts';
import { MIXED_CONNECTIONS, openMixed } from './mixed.ts';
import { openIdleSidekiq, openSidekiq, SIDEKIQ_THREADS } from './sidekiq.ts';

/** `three` is the leader with a read lease. The last two have no leases. */
export const SETUPS = ['one', 'three', 'no-lease', 'follower'] as const;
export type Setup = (typeof SETUPS)[number];

/** The options of our nodes in a setup. */
export const nodesIn = (setup: Setup) => ({
  size: setup === 'one' ? 1 : 3,
  settings: setup === 'three' ? { 'read-leases': 'on' } : {},
  isAtFollower: setup === 'follower',
});

/** A load that is ready to send any number of requests to one server. */
export interface Opened {
  /** Runs before each `send`, and is not measured. */
  prepare?(requests: number): Promise<unknown>;
  /** `rate` is in requests per second. */
  send(requests: number): Promise<Figures & { readonly rate: number }>;
  close?(): unknown;
}

export interface ValkeyLoad {
  readonly name: string;
  readonly connections: number;
  readonly pipeline: number;
  /** The setups in which it runs. */
  readonly setups: readonly Setup[];
  readonly hasTls: boolean;
  /** Against Valkey. A target for CPU replaces that for the rate, which the generator may bound. */
  readonly targets: Partial<Record<Setup, Limits>>;
  /** Writes what the load reads. `program` is valkey-benchmark. */
  open(server: Server, program: string): Promise<Opened>;
}

const KEY = `key:${NUMBER}`;
const GET = ['GET', KEY];
const SET = ['SET', KEY, 'xxx'];
const HSET = ['HSET', 'hash', `element:${NUMBER}`, 'xxx'];
const SMALL_HASH = `object:${NUMBER}`;
const AT_CPU_LIMIT = { one: { cpuUs: { max: 2.5 } } };
const rateOf = (min: number): Limits => ({ rate: { min } });

/** Sends `words` once with each number below `requests`. */
async function sendEach(
  server: Server,
  program: string,
  words: readonly string[],
  requests = NUMBERS,
) {
  const burst = { program, words, connections: 50, pipeline: 16, requests };
  return await sendBurst(server, { ...burst, numbers: requests, inOrder: true });
}

export async function writeKeys(server: Server, program: string): Promise<void> {
  await sendEach(server, program, SET);
  const count = await callAt(server, 'DBSIZE');
  if (count !== `${NUMBERS}`) throw new Error(`${count} of ${NUMBERS} keys were written`);
}

/** The name's second part is connections × pipeline. */
function loadOf(
  name: string,
  words: readonly string[],
  targets: ValkeyLoad['targets'] = {},
): ValkeyLoad {
  const [connections, pipeline] = name.split('-')[1]!.split('x').map(Number) as [number, number];
  const open: ValkeyLoad['open'] = async (server, program) => ({
    send: (requests) => sendBurst(server, { program, words, connections, pipeline, requests }),
  });
  return { name, connections, pipeline, setups: SETUPS, hasTls: false, targets, open };
}

/** `write` is sent once with each number before the load begins. */
function filledBy(write: readonly string[], load: ValkeyLoad): ValkeyLoad {
  const open: ValkeyLoad['open'] = async (server, program) => {
    await sendEach(server, program, write);
    return load.open(server, program);
  };
  return { ...load, open };
}

const largeHashReads = (name: string, targets: ValkeyLoad['targets'] = {}): ValkeyLoad =>
  filledBy(HSET, loadOf(name, ['HGET', 'hash', `element:${NUMBER}`], targets));

/** Each key is a hash of five fields. `unleased` is the target of three nodes without a lease. */
function smallHashReads(name: string, words: readonly string[], unleased: number): ValkeyLoad {
  const fields = [1, 2, 3, 4, 5].flatMap((n) => [`field${n}`, 'xxx']);
  const targets = { one: rateOf(0.9), 'no-lease': rateOf(unleased), follower: rateOf(unleased) };
  return filledBy(['HSET', SMALL_HASH, ...fields], loadOf(name, words, targets));
}

/**
 * Each request is a GET, or with a chance of one in ten a SET. valkey-benchmark would pipeline them,
 * so the native helper sends them. It names its keys in the same way.
 */
function readsAndWrites(name: string): ValkeyLoad {
  const load = loadOf(name, GET);
  const { connections, pipeline } = load;
  const mix = { get: 9, put: 1, del: 0 };
  const plan = { connections, pipeline, keys: NUMBERS, valueBytes: 3, mix, wire: 'resp' } as const;
  const open: ValkeyLoad['open'] = async (server) => ({
    send: async (operations) => ({
      rate: operations / (await runNative(server, { ...plan, operations })).seconds,
    }),
  });
  return { ...load, open };
}

/**
 * Valkey's replica reports its sync when the next writer asks, or else once a second. This asks every
 * 10 ms, so that the last writes of a run do not add that second to it.
 */
async function askReplicasDuring(run: Promise<unknown>, server: Server): Promise<void> {
  let isOver = false;
  void Promise.allSettled([run]).then(() => {
    isOver = true;
  });
  // There is no third replica, so each call lasts until its timeout.
  while (!isOver) await callAt(server, 'WAIT', '3', '10');
}

/** A SET that is on two disks. Three nodes promise that anyway, and Valkey needs WAITAOF for it. */
function writesToTwoDisks(name: string): ValkeyLoad {
  const load = loadOf(name, SET);
  const open: ValkeyLoad['open'] = async (server, program) => {
    if (server.kind === 'nodes') return load.open(server, program);
    const words = [...SET, ';', 'WAITAOF', '1', '1', '0'];
    // valkey-benchmark sends both commands together, and counts each as a request.
    const send = async (writes: number) => {
      const burst = { program, words, connections: load.connections, pipeline: 1 };
      const sent = sendBurst(server, { ...burst, requests: 2 * writes });
      if (load.connections > 1) await askReplicasDuring(sent, server);
      return { rate: (await sent).rate / 2 };
    };
    return { send };
  };
  return { ...load, setups: SETUPS.filter((setup) => setup !== 'one'), open };
}

/** Each request releases a lock that is held. */
function unlocks(): ValkeyLoad {
  const lock = ['SET', `lock:${NUMBER}`, LOCK_TOKEN, 'NX', 'PX', '600000'];
  const unlock = ['EVALSHA', UNLOCK_SHA, '1', `lock:${NUMBER}`, LOCK_TOKEN];
  const open: ValkeyLoad['open'] = async (server, program) => {
    await callAt(server, 'SCRIPT', 'LOAD', UNLOCK);
    return {
      prepare: (requests) => sendEach(server, program, lock, requests),
      send: (requests) => sendEach(server, program, unlock, requests),
    };
  };
  return { ...loadOf('unlock-50x16', unlock), open };
}

/** A window of a minute for each key, with the commands that rate-limiter-flexible's script has. */
const LIMITER = `redis.call('SET', KEYS[1], 0, 'EX', ARGV[2], 'NX')
return {redis.call('INCRBY', KEYS[1], ARGV[1]), redis.call('PTTL', KEYS[1])}`;

function rateLimits(name: string): ValkeyLoad {
  const loadWith = (sha: string) =>
    loadOf(name, ['EVALSHA', sha, '1', `limit:${NUMBER}`, '1', '60']);
  const open: ValkeyLoad['open'] = async (server, program) =>
    loadWith(await callAt(server, 'SCRIPT', 'LOAD', LIMITER)).open(server, program);
  return { ...loadOf(name, []), open };
}

/**
 * One more connection sends SETs, one at a time, while the reads last. Only the reads count as requests,
 * so the CPU of a request includes a share of the writes.
 */
function readsBesideWriter(load: ValkeyLoad): ValkeyLoad {
  const open: ValkeyLoad['open'] = async (server, program) => {
    const reads = await load.open(server, program);
    const writer = connect(addressOf(server));
    const send = async (requests: number) => {
      let [isReading, writes] = [true, 0];
      const startedAt = performance.now();
      const reading = reads.send(requests).finally(() => {
        isReading = false;
      });
      const write = async () => {
        for (; isReading; writes++) await call(writer, 'SET', 'written', 'xxx');
      };
      const [{ rate }] = await Promise.all([reading, write()]);
      return { rate, writerRate: (1000 * writes) / (performance.now() - startedAt) };
    };
    return { send, close: () => writer.close() };
  };
  return { ...load, open };
}

const PLACES_PER_CALL = 1000;

/** Places lie evenly in one degree by one. A search finds about 40, and returns the ten nearest. */
function searches(): ValkeyLoad {
  const search = `GEOSEARCH places FROMMEMBER place:${NUMBER} BYRADIUS 1 KM ASC COUNT 10 WITHDIST`;
  const load = loadOf('geosearch-50x16', search.split(' '), AT_CPU_LIMIT);
  const place = (n: number): string[] => [
    (13 + ((n * Math.SQRT2) % 1)).toFixed(6),
    (52 + n / NUMBERS).toFixed(6),
    `place:${`${n}`.padStart(NUMBER.length, '0')}`,
  ];
  const open: ValkeyLoad['open'] = async (server, program) => {
    for (let from = 0; from < NUMBERS; from += PLACES_PER_CALL) {
      const places = Array.from({ length: PLACES_PER_CALL }, (_, n) => place(from + n));
      await callAt(server, 'GEOADD', 'places', ...places.flat());
    }
    return load.open(server, program);
  };
  return { ...load, open };
}

function readTargets(cpuMax: number, leased: number, unleased: number) {
  const one = { cpuUs: { max: cpuMax } };
  return { one, three: rateOf(leased), 'no-lease': rateOf(unleased), follower: rateOf(unleased) };
}

const READS: readonly ValkeyLoad[] = [
  loadOf('get-1x1', GET, readTargets(1.1, 0.85, 0.35)),
  loadOf('get-50x1', GET, readTargets(0.9, 0.95, 0.8)),
  loadOf('get-50x16', GET, readTargets(0.85, 0.95, 0.85)),
  loadOf('mget-50x16', ['MGET', ...Array(10).fill(KEY)], readTargets(0.55, 1.3, 1.1)),
  smallHashReads('hget-1x1', ['HGET', SMALL_HASH, 'field3'], 0.35),
  smallHashReads('hget-50x1', ['HGET', SMALL_HASH, 'field3'], 0.8),
  smallHashReads('hgetall-50x1', ['HGETALL', SMALL_HASH], 0.8),
  readsAndWrites('mix-50x1'),
  {
    name: 'mixed',
    connections: MIXED_CONNECTIONS,
    pipeline: 1,
    setups: ['one'],
    hasTls: true,
    targets: { one: { directPercent: { min: 95 } } },
    open: openMixed,
  },
];

/** Each collection is one key, as in valkey-benchmark's own tests. */
const WRITES: readonly ValkeyLoad[] = [
  loadOf('set-1x1', SET),
  loadOf('set-2x1', SET),
  loadOf('set-5x1', SET),
  loadOf('set-50x1', SET),
  loadOf('set-50x16', SET),
  writesToTwoDisks('waitaof-1x1'),
  writesToTwoDisks('waitaof-50x1'),
  loadOf('setex-50x16', [...SET, 'EX', '3600']),
  loadOf('hset-50x16', ['HSET', 'hash', `element:${NUMBER}`, NUMBER]),
  largeHashReads('hgetlarge-1x1', { 'no-lease': rateOf(0.27) }),
  largeHashReads('hgetlarge-50x1'),
  largeHashReads('hget-50x16'),
  loadOf('lpush-50x16', ['LPUSH', 'list', 'xxx']),
  loadOf('zadd-50x16', ['ZADD', 'zset', NUMBER, `element:${NUMBER}`]),
  unlocks(),
  rateLimits('limiter-50x1'),
  readsBesideWriter(loadOf('get-1x1-writer', GET)),
  readsBesideWriter(loadOf('get-50x1-writer', GET)),
  readsBesideWriter(largeHashReads('hgetlarge-50x1-writer')),
  // Nearly every element is new.
  loadOf('pfadd-50x16', ['PFADD', 'visitors', `${NUMBER}:${NUMBER}`], AT_CPU_LIMIT),
  searches(),
];

const QUEUE = { pipeline: 1, setups: SETUPS, hasTls: false, targets: {} };

const QUEUES: readonly ValkeyLoad[] = [
  { ...QUEUE, name: 'bullmq', connections: BULLMQ_JOBS_AT_ONCE, open: openBullMq },
  { ...QUEUE, name: 'sidekiq', connections: SIDEKIQ_THREADS, open: openSidekiq },
  { ...QUEUE, name: 'idle-workers', connections: 1, open: openIdleSidekiq },
];

const SETS = Object.entries({ reads: READS, writes: WRITES, queues: QUEUES });

export const LOAD_NAMES = [
  ...SETS.map(([set]) => set),
  ...SETS.flatMap(([, loads]) => loads.map(({ name }) => name)),
];

/** Always in the same order, so that no write changes the keys of a later read. */
export const loadsNamed = (names: readonly string[]): ValkeyLoad[] =>
  SETS.flatMap(([set, loads]) =>
    loads.filter(({ name }) => names.includes(name) || names.includes(set)),
  );
