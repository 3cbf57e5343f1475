/** The loads of `npm run bench -- valkey`, and the ratios that they should reach. */
import { sharesOf } from '../../src/cli/bench/plan.ts';
import { NO_NATIVE_LOAD, nativeLoad, planFor, runOrThrow } from '../compare/contestant.ts';
import { RANDOM_MAX, sendBurst } from '../compare/redis-benchmark.ts';
import { LOCK_TOKEN, UNLOCK, UNLOCK_SHA } from '../lock-script.ts';
import { callAt, type Entrance, SETUPS, type Setup } from './contestants.ts';
import { MIXED_CONNECTIONS, openMixed } from './mixed.ts';

/** A load that is ready to run against one server. */
export interface Sender extends Disposable {
  /** Runs before each `send`, and is not measured. */
  prepare(requests: number): Promise<unknown>;
  /** Returns the requests per second. */
  send(requests: number): Promise<number>;
}

/** Rate and CPU are ratios to Valkey's. */
export interface Target {
  readonly rateMin?: number;
  readonly cpuMax?: number;
  /** The share of reads that need no turn. */
  readonly directMin?: number;
}

export interface Load {
  readonly name: string;
  readonly connections: number;
  readonly pipeline: number;
  /** The setups in which it runs. */
  readonly setups: readonly Setup[];
  /** It uses TLS. */
  readonly isSecure: boolean;
  readonly targets: Partial<Record<Setup, Target>>;
  /** Writes what the load reads. `server` is Valkey's program. */
  open(server: string, entrance: Entrance): Promise<Sender>;
}

/** valkey-benchmark replaces it by a number of twelve digits. */
const NUMBER = '__rand_int__';
const KEY = `key:${NUMBER}`;
const GET = ['GET', KEY];
const SET = ['SET', KEY, 'xxx'];
const HSET = ['HSET', 'hash', `element:${NUMBER}`, 'xxx'];
const SMALL_HASH = `object:${NUMBER}`;
const AT_CPU_LIMIT: Load['targets'] = { one: { cpuMax: 2.5 } };

/** Sends `words` once with each number below `count`. */
const sendEach = (server: string, port: number, words: readonly string[], count: number) =>
  sendBurst(server, port, { words, connections: 50, pipeline: 16, requests: count, inOrder: true });

export async function writeKeys(server: string, entrance: Entrance): Promise<void> {
  await sendEach(server, entrance.port, SET, RANDOM_MAX);
  const count = await callAt(entrance, ['DBSIZE']);
  if (count !== `${RANDOM_MAX}`) throw new Error(`${count} of ${RANDOM_MAX} keys were written`);
}

const senderOf = (send: Sender['send']): Sender => ({
  prepare: async () => {},
  send,
  [Symbol.dispose]() {},
});

/** The name ends with connections × pipeline. */
function loadOf(name: string, words: readonly string[], targets: Load['targets'] = {}): Load {
  const [connections, pipeline] = name.split('-')[1]!.split('x').map(Number) as [number, number];
  const open: Load['open'] = async (server, { port }) =>
    senderOf((requests) => sendBurst(server, port, { words, connections, pipeline, requests }));
  return { name, connections, pipeline, setups: SETUPS, isSecure: false, targets, open };
}

/** `write` is sent once with each number before the load begins. */
function filledBy(write: readonly string[], load: Load): Load {
  const open: Load['open'] = async (server, entrance) => {
    await sendEach(server, entrance.port, write, RANDOM_MAX);
    return load.open(server, entrance);
  };
  return { ...load, open };
}

const largeHashReads = (name: string): Load =>
  filledBy(HSET, loadOf(name, ['HGET', 'hash', `element:${NUMBER}`]));

/** Each key is a hash of five fields. `unleased` is the target of three nodes without a lease. */
function smallHashReads(name: string, words: readonly string[], unleased: number): Load {
  const fields = [1, 2, 3, 4, 5].flatMap((n) => [`field${n}`, 'xxx']);
  const without = { rateMin: unleased };
  const targets = { one: { rateMin: 0.9 }, 'no-lease': without, follower: without };
  return filledBy(['HSET', SMALL_HASH, ...fields], loadOf(name, words, targets));
}

/**
 * Each request is a GET, or with a chance of one in ten a SET. valkey-benchmark would pipeline them,
 * so the native helper sends them. It names its keys in the same way.
 */
function readsAndWrites(name: string): Load {
  const load = loadOf(name, GET);
  const open: Load['open'] = async (_, { port }) => {
    const addon = nativeLoad();
    if (addon === null) throw new Error(NO_NATIVE_LOAD);
    const shape = { ...load, keys: RANDOM_MAX, valueBytes: 3 };
    const mix = { get: 9, put: 1, del: 0 };
    return senderOf(async (operations) => {
      const plan = planFor({ port, wire: 'resp' }, shape, { mix, operations });
      return operations / (await runOrThrow(addon, plan, sharesOf(plan))).seconds;
    });
  };
  return { ...load, open };
}

/**
 * Valkey's replica reports its sync when the next writer asks, or else once a second. This asks every
 * 10 ms, so that the last writes of a run do not add that second to it.
 */
async function askReplicasDuring(run: Promise<unknown>, entrance: Entrance): Promise<void> {
  let isOver = false;
  void Promise.allSettled([run]).then(() => {
    isOver = true;
  });
  // There is no third replica, so each call lasts until its timeout.
  while (!isOver) await callAt(entrance, ['WAIT', '3', '10']);
}

/** A SET that is on two disks. Three nodes promise that anyway, and Valkey needs WAITAOF for it. */
function writesToTwoDisks(name: string): Load {
  const load = loadOf(name, SET);
  const open: Load['open'] = async (server, entrance) => {
    if (!entrance.isValkey) return load.open(server, entrance);
    const words = [...SET, ';', 'WAITAOF', '1', '1', '0'];
    // valkey-benchmark sends both commands together, and counts each as a request.
    return senderOf(async (writes) => {
      const burst = { words, connections: load.connections, pipeline: 1, requests: 2 * writes };
      const rate = sendBurst(server, entrance.port, burst);
      if (load.connections > 1) await askReplicasDuring(rate, entrance);
      return (await rate) / 2;
    });
  };
  return { ...load, setups: SETUPS.filter((setup) => setup !== 'one'), open };
}

/** Each request releases a lock that is held. */
function unlocks(): Load {
  const lock = ['SET', `lock:${NUMBER}`, LOCK_TOKEN, 'NX', 'PX', '600000'];
  const unlock = ['EVALSHA', UNLOCK_SHA, '1', `lock:${NUMBER}`, LOCK_TOKEN];
  const open: Load['open'] = async (server, entrance) => {
    await callAt(entrance, ['SCRIPT', 'LOAD', UNLOCK]);
    return {
      prepare: (requests) => sendEach(server, entrance.port, lock, requests),
      send: (requests) => sendEach(server, entrance.port, unlock, requests),
      [Symbol.dispose]() {},
    };
  };
  return { ...loadOf('unlock-50x16', unlock), open };
}

const PLACES_PER_CALL = 1000;

/** Places lie evenly in one degree by one. A search finds about 40, and returns the ten nearest. */
function searches(): Load {
  const search = `GEOSEARCH places FROMMEMBER place:${NUMBER} BYRADIUS 1 KM ASC COUNT 10 WITHDIST`;
  const load = loadOf('geosearch-50x16', search.split(' '), AT_CPU_LIMIT);
  const place = (n: number): string[] => [
    (13 + ((n * Math.SQRT2) % 1)).toFixed(6),
    (52 + n / RANDOM_MAX).toFixed(6),
    `place:${`${n}`.padStart(NUMBER.length, '0')}`,
  ];
  const open: Load['open'] = async (server, entrance) => {
    for (let from = 0; from < RANDOM_MAX; from += PLACES_PER_CALL) {
      const places = Array.from({ length: PLACES_PER_CALL }, (_, n) => place(from + n));
      await callAt(entrance, ['GEOADD', 'places', ...places.flat()]);
    }
    return load.open(server, entrance);
  };
  return { ...load, open };
}

function readTargets(rateMin: number, cpuMax: number, leased: number, unleased: number) {
  const without = { rateMin: unleased };
  const one = { rateMin, cpuMax };
  return { one, three: { rateMin: leased }, 'no-lease': without, follower: without };
}

const READS: readonly Load[] = [
  loadOf('get-1x1', GET, readTargets(0.9, 1.1, 0.85, 0.35)),
  loadOf('get-50x1', GET, readTargets(0.95, 0.9, 0.95, 0.8)),
  loadOf('get-50x16', GET, readTargets(0.95, 0.85, 0.95, 0.85)),
  loadOf('mget-50x16', ['MGET', ...Array(10).fill(KEY)], readTargets(1.4, 0.55, 1.3, 1.1)),
  smallHashReads('hget-1x1', ['HGET', SMALL_HASH, 'field3'], 0.35),
  smallHashReads('hget-50x1', ['HGET', SMALL_HASH, 'field3'], 0.8),
  smallHashReads('hgetall-50x1', ['HGETALL', SMALL_HASH], 0.8),
  readsAndWrites('mix-50x1'),
  {
    name: 'mixed',
    connections: MIXED_CONNECTIONS,
    pipeline: 1,
    setups: ['one'],
    isSecure: true,
    targets: { one: { directMin: 0.95 } },
    open: (_, entrance) => openMixed(entrance),
  },
];

/** Each collection is one key, as in valkey-benchmark's own tests. */
const WRITES: readonly Load[] = [
  loadOf('set-1x1', SET),
  loadOf('set-2x1', SET),
  loadOf('set-50x1', SET),
  loadOf('set-50x16', SET),
  writesToTwoDisks('waitaof-1x1'),
  writesToTwoDisks('waitaof-50x1'),
  loadOf('setex-50x16', [...SET, 'EX', '3600']),
  loadOf('hset-50x16', ['HSET', 'hash', `element:${NUMBER}`, NUMBER]),
  largeHashReads('hgetlarge-1x1'),
  largeHashReads('hget-50x16'),
  loadOf('lpush-50x16', ['LPUSH', 'list', 'xxx']),
  loadOf('zadd-50x16', ['ZADD', 'zset', NUMBER, `element:${NUMBER}`]),
  unlocks(),
  // Nearly every element is new.
  loadOf('pfadd-50x16', ['PFADD', 'visitors', `${NUMBER}:${NUMBER}`], AT_CPU_LIMIT),
  searches(),
];

const LOADS = [...READS, ...WRITES];

export const LOAD_NAMES = ['reads', 'writes', ...LOADS.map(({ name }) => name)];

/** Always in the same order, so that no write changes the keys of a later read. */
export const loadsNamed = (names: readonly string[]): Load[] =>
  LOADS.filter(
    (load) =>
      names.includes(load.name) || names.includes(READS.includes(load) ? 'reads' : 'writes'),
  );
