/** The loads of `npm run bench -- cost`. All are in RESP, on keys and elements that exist. */
import { LOCK_TOKEN, UNLOCK, UNLOCK_SHA } from '../redis/lock-script.ts';
import { CONNECTIONS, type Exchange } from './world.ts';

const PIPELINE = 16;
const BATCH_REQUESTS = CONNECTIONS * PIPELINE;
/** So many keys, and elements of the hash and of the sorted set. */
const KEYS = 4000;
/** It has no factor in common with KEYS, so it visits all of them, in a scattered order. */
const STRIDE = 1237;

type Batch = readonly Exchange[];

export interface CostLoad {
  readonly name: string;
  /** In each batch. */
  readonly requests: number;
  readonly warmUpBatches: number;
  readonly windowBatches: number;
  /** What must be written before the batches [from, to). It is not counted. */
  before(from: number, to: number): Batch[];
  batch(number: number): Batch;
}

/** The tree's own encoder would change how V8 optimizes the code that it shares with the node. */
const encoded = (words: readonly string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

const exchangeOf = (commands: readonly string[][], replies: string): Exchange => ({
  request: Buffer.from(commands.map(encoded).join('')),
  replies: new RegExp(`^${replies}$`),
});

const digits = (n: number): string => `${n}`.padStart(12, '0');
const scattered = (n: number): string => digits((n * STRIDE) % KEYS);
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);

const OK = '\\+OK\r\n';
const INTEGER = ':\\d+\r\n';
const VALUE = '\\$\\d+\r\n\\w+\r\n';

/** The words of the load's request number `n`, and the pattern of its reply. */
type Requests = readonly [wordsOf: (n: number) => string[], reply: string];

function batchOf([wordsOf, reply]: Requests, number: number, hasPing = false): Batch {
  return range(number * CONNECTIONS, (number + 1) * CONNECTIONS).map((at) => {
    const commands = range(at * PIPELINE, (at + 1) * PIPELINE).map(wordsOf);
    const replies = `(?:${reply}){${PIPELINE}}`;
    return hasPing
      ? exchangeOf([['PING'], ...commands], `\\+PONG\r\n${replies}`)
      : exchangeOf(commands, replies);
  });
}

const SET: Requests = [(n) => ['SET', `key:${scattered(n)}`, 'xxx'], OK];
const SET_EX: Requests = [(n) => ['SET', `timed:${scattered(n)}`, 'xxx', 'EX', '3600'], OK];
const GET: Requests = [(n) => ['GET', `key:${scattered(n)}`], VALUE];
const TTL: Requests = [(n) => ['TTL', `timed:${scattered(n)}`], INTEGER];
const HSET: Requests = [(n) => ['HSET', 'hash', `element:${scattered(n)}`, digits(n)], INTEGER];
const HGET: Requests = [(n) => ['HGET', 'hash', `element:${scattered(n)}`], VALUE];
const LPUSH: Requests = [() => ['LPUSH', 'list', 'xxx'], INTEGER];
const ZADD: Requests = [
  (n) => ['ZADD', 'zset', `${(n * 7919) % 100_003}`, `element:${scattered(n)}`],
  INTEGER,
];
const LOCK: Requests = [(n) => ['SET', `lock:${digits(n)}`, LOCK_TOKEN, 'NX', 'PX', '600000'], OK];
const RELEASE: Requests = [
  (n) => ['EVALSHA', UNLOCK_SHA, '1', `lock:${digits(n)}`, LOCK_TOKEN],
  ':1\r\n',
];

const filling = (requests: Requests) => (from: number) =>
  range(0, from === 0 ? KEYS / BATCH_REQUESTS : 0).map((number) => batchOf(requests, number));

function pipelined(name: string, requests: Requests, before: CostLoad['before']): CostLoad {
  const batch = (number: number) => batchOf(requests, number);
  return { name, requests: BATCH_REQUESTS, warmUpBatches: 20, windowBatches: 1, before, batch };
}

function locks(from: number, to: number): Batch[] {
  const taken = range(from, to).map((number) => batchOf(LOCK, number));
  return [[exchangeOf([['SCRIPT', 'LOAD', UNLOCK]], VALUE)], ...taken];
}

/** The lone SET comes first: its many turns also optimize the code that runs once in a turn. */
export const COST_LOADS: readonly CostLoad[] = [
  {
    name: 'lone-set',
    requests: 1,
    warmUpBatches: 1000,
    windowBatches: 8,
    before: filling(SET),
    batch: (number) => [exchangeOf([SET[0](number)], OK)],
  },
  pipelined('set', SET, filling(SET)),
  // The native helper leaves a connection's input to the core from its first other command on.
  { ...pipelined('get', GET, filling(SET)), batch: (number) => batchOf(GET, number, true) },
  pipelined('setex', SET_EX, filling(SET_EX)),
  pipelined('hset', HSET, filling(HSET)),
  pipelined('hget', HGET, filling(HSET)),
  pipelined('lpush', LPUSH, filling(LPUSH)),
  pipelined('zadd', ZADD, filling(ZADD)),
  pipelined('unlock', RELEASE, locks),
  pipelined('ttl', TTL, filling(SET_EX)),
];
