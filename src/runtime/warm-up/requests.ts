/**
 * What the scratch clients send: the common commands on each type, and the scripts of a job queue.
 *
 * V8 optimizes a function only for the branches that it has seen, and starts over at any other. So the
 * requests vary: keys exist or not, expire or not, and collections are small or trees. The number of keys
 * and the size of each are bounded.
 */
import { nextBelow, type Prng } from '../../base/prng.ts';
import { sha1Hex } from '../../base/sha1.ts';
import { asciiBytes } from '../../base/text.ts';

export type Command = readonly string[];

const VALUES = [3, 3, 3, 3, 20, 100, 100, 300].map((length) => 'v'.repeat(length));
const KEYS = 2000;
const ELEMENTS = 400;
const JOBS_WAITING_MAX = 1200;

/** KEYS: the counter, the list of waiting jobs, the events, the settings, the signal for workers. */
const ADD_JOB = `
local options = cmsgpack.unpack(ARGV[2])
if redis.call('LLEN', KEYS[2]) >= ${JOBS_WAITING_MAX} then return false end
local id = redis.call('INCR', KEYS[1]) .. ''
local job = options[1] .. id
if redis.call('EXISTS', job) == 1 then return redis.error_reply('the job exists') end
local fields = {'data', ARGV[1], 'options', cjson.encode(options[3]), 'added', options[2]}
table.insert(fields, 'delay')
table.insert(fields, options[3].delay or 0)
redis.call('HMSET', job, 'name', 'scratch', 'priority', 0, unpack(fields))
local length = redis.call('HGET', KEYS[4], 'events') or 100
local limits = redis.call('HMGET', KEYS[4], 'paused', 'rate', 'events')
redis.call('XADD', KEYS[3], 'MAXLEN', '~', length, '*', 'event', 'added', 'job', id)
redis.call('LPUSH', KEYS[2], id)
if not limits[1] then redis.call('ZADD', KEYS[5], 0, '0') end
redis.call('XADD', KEYS[3], '*', 'event', 'waiting', 'job', id)
return id`;

/** KEYS: the lists of waiting and of running jobs, the events, the delayed jobs, the stalled jobs. */
const RUN_JOB = `
local options = cmsgpack.unpack(ARGV[2])
local now = tonumber(options[2])
redis.call('ZRANGEBYSCORE', KEYS[4], 0, now * 4096, 'LIMIT', 0, 100)
redis.call('ZPOPMIN', KEYS[4])
local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
if not id then
  return {0, redis.call('ZRANGE', KEYS[4], 0, 0, 'WITHSCORES'), redis.call('ZCARD', KEYS[4])}
end
local job = options[1] .. id
redis.call('SET', job .. ':lock', ARGV[1], 'PX', 30000)
redis.call('XADD', KEYS[3], '*', 'event', 'running', 'job', id)
redis.call('HMSET', job, 'started', now)
redis.call('HINCRBY', job, 'attempts', 1)
local fields = redis.call('HGETALL', job)
if redis.call('LLEN', KEYS[2]) > 40 then
  local oldest = redis.call('LINDEX', KEYS[2], -1)
  local done = options[1] .. oldest
  if redis.call('EXISTS', done) == 1 and redis.call('GET', done .. ':lock') ~= '' then
    redis.call('DEL', done .. ':lock')
    redis.call('SREM', KEYS[5], oldest)
  end
  redis.call('SCARD', done .. ':children')
  redis.call('LREM', KEYS[2], -1, oldest)
  local stored = redis.call('HMGET', done, 'parent', 'options')
  redis.call('HSET', done, 'result', cjson.decode(stored[2]).size, 'ended', now)
  redis.call('DEL', done, done .. ':log', done .. ':children')
  redis.call('XTRIM', KEYS[3], 'MAXLEN', '~', 2000)
  redis.call('XADD', KEYS[3], '*', 'event', 'done', 'job', string.sub(done, 5))
end
return {fields, id, 0, 0}`;

const [ADD_SHA, RUN_SHA] = [ADD_JOB, RUN_JOB].map((source) => sha1Hex(asciiBytes(source)));

/** `["job:", 1800000000000, {"size": 300, "keep": true, "limit": null}]` in MessagePack. */
const JOB_OPTIONS =
  '\x93\xa4job:\xcb\x42\x7a\x31\x85\xc5\x00\x00\x00\x83\xa4size\xcd\x01\x2c\xa4keep\xc3\xa5limit\xc0';

const MANY_KEYS = Array.from({ length: 100 }, (_, at) => `many:${at}`);
const ADD_KEYS = ['jobs:id', 'jobs:waiting', 'jobs:events', 'jobs:settings', 'jobs:signal'];
const RUN_KEYS = ['jobs:waiting', 'jobs:running', 'jobs:events', 'jobs:delayed', 'jobs:stalled'];

/** One client's pipelines. They load the scripts, and make the buffers for requests and replies grow. */
export const VISIT: readonly (readonly Command[])[] = [
  [
    ['hello', '3'],
    ['client', 'SETINFO', 'LIB-NAME', 'scratch'],
    ['CLIENT', 'SETNAME', 'scratch'],
    ['INFO'],
    ['PING'],
  ],
  [['HMSET', 'jobs:settings', 'events', '2000']],
  [['EVAL', RUN_JOB, '5', ...RUN_KEYS, 'token', JOB_OPTIONS]],
  [['EVAL', ADD_JOB, '5', ...ADD_KEYS, 'data', JOB_OPTIONS]],
  MANY_KEYS.map((key) => ['SET', key, key.repeat(20)]),
  [...MANY_KEYS, ...MANY_KEYS, ...MANY_KEYS].map((key) => ['GET', key]),
  [
    ['ZRANGE', 'zset', '0', '0', 'WITHSCORES'],
    ['SELECT', '0'],
  ],
  [['DEL', ...MANY_KEYS]],
];

const drawKey = (prng: Prng, prefix: string, count = KEYS): string =>
  `${prefix}:${`${nextBelow(prng, count)}`.padStart(12, '0')}`;

const drawValue = (prng: Prng): string => VALUES[nextBelow(prng, VALUES.length)]!;

/** Each draws the commands that a client sends together. */
export type Draw = (prng: Prng) => readonly Command[];

export const drawSet: Draw = (prng) => [['SET', drawKey(prng, 'key'), drawValue(prng)]];

export const drawAddedJob: Draw = (prng) => {
  return [['EVALSHA', ADD_SHA!, '5', ...ADD_KEYS, drawValue(prng), JOB_OPTIONS]];
};

export const drawRunJob: Draw = (prng) => {
  if (nextBelow(prng, 32) === 0) return [['BZPOPMIN', 'jobs:signal', '0.01']];
  return [['evalsha', RUN_SHA!, '5', ...RUN_KEYS, drawKey(prng, 'token'), JOB_OPTIONS]];
};

const OTHERS: readonly Draw[] = [
  (prng) => [['get', drawKey(prng, 'key')]],
  (prng) => [['DEL', drawKey(prng, 'key')]],
  (prng) => [['SET', drawKey(prng, 'key'), drawValue(prng), 'EX', '1']],
  (prng) => [['set', drawKey(prng, 'key'), drawValue(prng), 'nx', 'px', '500']],
  (prng) => [['INCR', drawKey(prng, 'counter', 50)]],
  (prng) => [['HSET', 'hash', drawKey(prng, 'field', ELEMENTS), drawValue(prng)]],
  (prng) => [['HGET', 'hash', drawKey(prng, 'field', ELEMENTS)]],
  (prng) => [['ZADD', 'zset', `${nextBelow(prng, KEYS)}`, drawKey(prng, 'member', ELEMENTS)]],
  (prng) => [
    ['MULTI'],
    ['SADD', 'set', drawKey(prng, 'member', ELEMENTS)],
    ['LPUSH', 'list', drawValue(prng)],
    ['EXEC'],
  ],
  () => [['BRPOP', 'list', '0.01']],
  (prng) => [...drawSet(prng), ...drawSet(prng), ...drawSet(prng), ...drawSet(prng)],
];

export const drawOther: Draw = (prng) => OTHERS[nextBelow(prng, OTHERS.length)]!(prng);
