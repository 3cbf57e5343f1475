/**
 * Writes to Redis until it is stopped: the differential test's random commands, and beside them keys
 * that show a change that ran twice, or a key that expired before Redis had deleted it.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Address } from '../../../src/client/address.ts';
import { FEATURE_LEVEL_MAX } from '../../../src/core/capabilities.ts';
import { until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { RandomCommands, type Words } from '../redis/random-commands.ts';
import { I64_MIN } from '../redis/types/shared.ts';

const PIPELINE = 40;
const PAUSE_MS = 10;
const SHORT_MS_MAX = 60;
/** Far less than a restart of the importer takes. */
const RENEWED_MS = 200;
/** The random commands do not use it. */
const OWN_DATABASE = '7';
const SCRIPT = `
  local n = redis.call('INCR', KEYS[1])
  redis.call('RPUSH', KEYS[2], n)
  redis.call('LTRIM', KEYS[2], -50, -1)
  redis.call('PEXPIRE', KEYS[2], 3600000 + n)`;

const libraryOf = (n: number): string =>
  `#!lua name=own\nredis.register_function('own', function() return ${n} end)`;

/** Valkey 9.1 rewrites only the last of them, and so sends its replicas a syntax error. */
const repeatsTime = (words: Words): boolean =>
  words.filter((word) => /^[ep]x(at)?$/i.test(word)).length > 1;

/** Valkey 9.1 counts a negative offset in a large sorted set from the end, while Redis finds nothing. */
const storesFromEnd = (words: Words): boolean =>
  /^zrangestore$/i.test(words[0]!) &&
  words.some((word, at) => /^limit$/i.test(word) && words[at + 1]?.startsWith('-'));

export interface WriterPlan {
  readonly seed: number;
  readonly server: 'redis' | 'latest' | 'valkey' | 'old' | 'cluster';
  /** Leave out what would stop a move to several groups. */
  readonly isForGroups: boolean;
}

export class Writer {
  /** The random commands so far. */
  sent = 0;
  readonly #plan: WriterPlan;
  readonly #draws: RandomCommands[];
  #running: Promise<void> | null = null;
  #isWanted = false;
  /** Random commands stop here, or a busy machine might never catch up. The others go on. */
  #sentMax = 0;
  #rounds = 0;

  constructor(plan: WriterPlan) {
    this.#plan = plan;
    const references =
      plan.server === 'valkey'
        ? (['Redis', 'Valkey'] as const)
        : ([plan.server === 'latest' ? 'Redis 8' : 'Redis'] as const);
    this.#draws = references.map((it) => new RandomCommands(plan.seed, FEATURE_LEVEL_MAX, it));
  }

  /** Every master gets every command. In a Redis Cluster all but one refuse it. */
  start(masters: readonly Address[]): void {
    this.#isWanted = true;
    this.#running = this.#write(masters);
    // `stop` and `more` report it.
    this.#running.catch(() => {});
  }

  async more(commands: number): Promise<void> {
    const wanted = this.sent + commands;
    this.#sentMax = wanted + commands;
    const sending = until('more commands', PATIENCE_MS, async () => this.sent >= wanted);
    await Promise.race([sending, this.#running]);
  }

  async stop(): Promise<void> {
    this.#isWanted = false;
    await this.#running;
  }

  async #write(masters: readonly Address[]): Promise<void> {
    const connections = masters.map(connect);
    const send = (commands: Words[]) => Promise.all(connections.map((it) => it.pipeline(commands)));
    try {
      for (; this.#isWanted; await sleep(PAUSE_MS)) {
        const random = this.sent < this.#sentMax ? this.#random() : [];
        await send([...random, ['DISCARD'], ['UNWATCH'], ...this.#own()]);
        this.sent += random.length;
        this.#rounds++;
      }
      // No key may expire while the two sides are read.
      await send([
        ['SELECT', OWN_DATABASE],
        ['PERSIST', 'own:renewed'],
      ]);
      await sleep(2 * SHORT_MS_MAX);
    } finally {
      for (const connection of connections) connection.close();
    }
  }

  #random(): Words[] {
    const { server, isForGroups } = this.#plan;
    const [first] = this.#draws;
    const commands = Array.from({ length: PIPELINE }, () => {
      const draw = first!.pick(this.#draws);
      return isForGroups ? draw.change() : draw.any();
    });
    const unwanted = [
      // They would hide what has gone wrong before, and may stop the importer.
      ...['flushall', 'flushdb'],
      // They change nothing, and Redis 6.2 crashes on some counts.
      ...['srandmember', 'hrandfield', 'zrandmember'],
      // Valkey 9.1 crashes on one of the faulty libraries.
      ...(server === 'valkey' ? ['function'] : []),
      // Redis 6.2 merges damaged HyperLogLogs, and its SWAPDB needs a new snapshot.
      ...(server === 'old' ? ['pfmerge', 'swapdb'] : []),
      // It overflows in DECRBY, and ZRANGESTORE crashes it.
      ...(server === 'old' ? [I64_MIN, 'zrangestore'] : []),
      // It lets a deleted entry be claimed. Redis 7 does not, so the importer would copy the stream again.
      ...(server === 'old' ? ['xclaim', 'xautoclaim'] : []),
      ...(server === 'cluster' ? ['script', 'restore-asking'] : []),
      ...(isForGroups ? ['multi', 'sort', 'fcall'] : []),
    ];
    const isWanted = (words: Words) =>
      !words.some((it) => unwanted.includes(it.toLowerCase())) &&
      !repeatsTime(words) &&
      !(server === 'valkey' && storesFromEnd(words));
    return [first!.select(), ...commands.filter((all) => all.every(isWanted)).flat()];
  }

  #own(): Words[] {
    const [draw] = this.#draws;
    const n = draw!.below(20);
    return [
      ['SELECT', OWN_DATABASE],
      ['INCR', `own:counter:${n}`],
      ['EVAL', SCRIPT, '2', `own:{${n}}:count`, `own:{${n}}:list`],
      ...[
        ['MULTI'],
        ['APPEND', `own:{${n}}:text`, 'x'],
        ['HINCRBY', `own:{${n}}:hash`, 'f', '1'],
        ['EXEC'],
      ],
      ...(n === 0 ? [['FUNCTION', 'LOAD', 'REPLACE', libraryOf(this.#rounds)]] : []),
      ['INCR', 'own:renewed'],
      ['PEXPIRE', 'own:renewed', `${RENEWED_MS}`],
      ['SET', `own:short:${n}`, 'x', 'PX', `${1 + draw!.below(SHORT_MS_MAX)}`],
      ['SET', `own:kept:${this.#rounds % 500}`, 'x', 'PX', `${SHORT_MS_MAX}`],
      ['EXPIRE', `own:kept:${this.#rounds % 500}`, '7200'],
      ...(this.#plan.server === 'latest' ? this.#queue() : []),
    ];
  }

  /** A capped queue in which some jobs stay pending, so that trimming must pass over them. */
  #queue(): Words[] {
    const [draw] = this.#draws;
    const [key, id] = ['own:queue', this.#rounds + 1];
    const acknowledged = [`${id}`, `${draw!.below(id)}`].filter(() => draw!.below(4) > 0);
    return [
      ['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM'],
      ['XADD', key, 'ACKED', 'MAXLEN', '~', `${20 + (id >> 2)}`, `${id}`, 'f', 'v'.repeat(300)],
      ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', key, '>'],
      ...acknowledged.map((it) => ['XACK', key, 'g', it]),
    ];
  }
}
