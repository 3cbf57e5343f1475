/**
 * Sends the same random commands to Redis 7.2 and to a cluster, and compares the replies.
 * Commands that Redis lacks have a run of their own against Valkey 9.1. A run against Redis 8.8 has
 * the commands of 7.2, and what Redis 8 has added.
 *
 * Three pairs of connections are spread over the nodes. Only one pair is active at a time, so both
 * servers see the same order. After a difference or an outage it empties both servers and goes on.
 */

import { once } from 'node:events';
import net from 'node:net';
import type { Address } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { COMMAND_WORDS_MAX, latin1 } from '../../../src/core/commands/arguments.ts';
import { encodeCommands, type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { DATABASES, VALUE_BYTES_MAX } from '../../../src/core/types.ts';
import type { Cluster } from '../harness/cluster.ts';
import {
  connect,
  latestRedis,
  referenceRedis,
  referenceValkey,
  withRedis,
} from '../harness/redis-server.ts';
import { CheckFailed, demand } from '../harness/verdict.ts';
import { levelOf } from '../integration/feature-levels.ts';
import { isUnavailable } from '../scripts/agreement.ts';
import { Comparison, rawText, Tally } from './compare.ts';
import { KEYS, RandomCommands, type Reference, type Words } from './random-commands.ts';
import { VALKEY_TESTS } from './types/index.ts';
import { REDIS_8 } from './types/redis-8.ts';

const SLACK_MS = 2000;
const LONG_PIPELINE = 10_000;
const SHORT_PIPELINE = 4;
const SHOWN_COMMANDS = 8;
const DIFFERENCES_MAX = 10;
/** A busy machine may lose its leader. The commands of that pipeline do not count. */
const OUTAGES_MAX = 20;
const PAIRS = 3;
const PROGRESS_COMMANDS = 100_000;
/** Fewer commands may miss an option by chance. */
const COVERING_COMMANDS = 200_000;
const REDIS_VALUE_BYTES_MAX = 512 * 1024 * 1024;
const STRAY_BYTES = ['\r', '\n', '\r\n', '*', '$', '-', '0', '9', '"', "'", '\\', ' ', '\t', 'x'];
const LINES = [
  ...['ECHO "a\\x41\\n\\q"', "ECHO 'it\\'s \\n'", 'ECHO a"b c"', 'ECHO "\\xzz"', ' \tPING  x ', ''],
  ...[
    '*0',
    '*-5',
    '*99999999999',
    '*1\r\n$999999999999',
    '*1\r\n$-1',
    '*1\r\n:1',
    '*01',
    '*1\r\n$04',
  ],
];

interface Pair {
  readonly redis: RespConnection;
  readonly ours: RespConnection;
  readonly comparison: Comparison;
}

class Outage extends CheckFailed {}

function demandService(replies: readonly RespReply[]): void {
  const refusal = replies.find(isUnavailable);
  if (refusal !== undefined) throw new Outage(textOf(refusal)!);
}

const shown = (value: unknown): string => JSON.stringify(value).slice(0, 200);

/** Both replies, from a little before the first byte that differs. */
function bothAround(theirs: string, ours: string): string {
  let same = 0;
  while (same < theirs.length && theirs[same] === ours[same]) same++;
  const [wanted, got] = [theirs, ours].map((text) =>
    JSON.stringify(text.slice(Math.max(0, same - 80), same + 600)),
  );
  return `Redis: ${wanted}\nours:  ${got}`;
}

export interface Plan {
  readonly seed: number;
  readonly commands: number;
  /** The cluster's feature level. */
  readonly level: number;
  /** It splits each pipeline into short ones, and awaits this before each. */
  readonly pause?: () => Promise<void>;
}

export function differential(
  cluster: Cluster,
  { seed, commands, level, pause }: Plan,
  reference: Reference = 'Redis',
): Promise<string> {
  const compare = async (redis: Address): Promise<string> => {
    const nodes = cluster.ids.map((id) => cluster.address(id));
    const run = new Run(new RandomCommands(seed, level, reference), redis, nodes);
    run.pause = pause ?? null;
    const { differences, tally } = run;
    const forms = await run.until(commands).finally(() => run.close());
    demand(differences.length === 0, differences.join('\n\n'));
    const found = await levelOf(cluster, 1);
    demand(found === level, `the cluster is at feature level ${found}, not ${level}`);
    const parts = [
      `${tally.inResp3} in RESP3, ${tally.inMulti} in MULTI, ${tally.inScripts} in scripts`,
      `${tally.errors} errors, ${tally.failedWatches} failed watches`,
    ];
    if (level >= 4) {
      const { all, missed } = forms;
      demand(
        commands < COVERING_COMMANDS || missed.length === 0,
        `never ran: ${missed.join(', ')}`,
      );
      parts.push(`${all.length - missed.length} of ${all.length} commands and options`);
    }
    return `level ${level}, seed ${seed}: ${run.sent} commands (${parts.join(', ')}) and ${run.malformed} damaged streams agree`;
  };
  const databases = level < 4 ? 1 : DATABASES;
  const program = { Redis: referenceRedis, 'Redis 8': latestRedis, Valkey: referenceValkey }[
    reference
  ]();
  return withRedis(['--databases', `${databases}`], compare, program);
}

class Run {
  sent = 0;
  malformed = 0;
  pause: (() => Promise<void>) | null = null;
  #outages = 0;
  readonly tally = new Tally();
  readonly differences: string[] = [];
  readonly #draw: RandomCommands;
  readonly #redis: Address;
  readonly #nodes: readonly Address[];
  readonly #pairs: readonly Pair[];
  /** Grows if the machine is so slow that the servers run a pipeline at different times. */
  #slackMs = SLACK_MS;

  constructor(draw: RandomCommands, redis: Address, nodes: readonly Address[]) {
    this.#draw = draw;
    this.#redis = redis;
    this.#nodes = nodes;
    this.#pairs = Array.from({ length: PAIRS }, (_, n) => ({
      redis: connect(redis),
      ours: connect(nodes[n % nodes.length]!),
      comparison: new Comparison(this.tally, draw.reference),
    }));
  }

  async until(commands: number) {
    const draw = this.#draw;
    await this.#empty().catch(this.#startAgain);
    const long = Array.from({ length: Math.min(commands / 4, LONG_PIPELINE) }, () => draw.data());
    await this.#send(draw.pick(this.#pairs), long.flat()).catch(this.#startAgain);
    let shownAt = PROGRESS_COMMANDS;
    while (this.sent < commands && this.differences.length < DIFFERENCES_MAX) {
      await this.#round().catch(this.#startAgain);
      if (this.sent < shownAt) continue;
      console.log(
        `      ${shownAt} of ${commands} commands, ${this.differences.length} differences`,
      );
      shownAt += PROGRESS_COMMANDS;
    }
    const later = draw.reference === 'Valkey' ? VALKEY_TESTS : [REDIS_8];
    const names = draw.reference === 'Redis' ? null : later.flatMap((it) => it.names);
    return await this.tally.coverage.compareWith(this.#pairs[0]!.redis, names, this.#draw.level);
  }

  #round(): Promise<void> {
    const kind = this.#draw.below(10);
    if (kind < 4) return this.#pipeline();
    if (kind < 6) return this.#watchOther();
    return kind < 9 && this.#draw.reference === 'Redis'
      ? this.#damagedStream()
      : this.#compareAll();
  }

  readonly #startAgain = async (error: unknown): Promise<void> => {
    if (!(error instanceof CheckFailed)) throw error;
    if (!(error instanceof Outage)) this.differences.push(error.message);
    else demand(++this.#outages <= OUTAGES_MAX, `too many outages: ${error.message}`);
    await this.#empty().catch((next) => {
      return next instanceof Outage ? this.#startAgain(next) : Promise.reject(next);
    });
  };

  async #empty(): Promise<void> {
    // A lower level has no functions. A node that is not yet sure of its level refuses the command there.
    const functions = this.#draw.level >= 5 ? [['FUNCTION', 'FLUSH']] : [];
    for (const pair of this.#pairs) await this.#send(pair, [['RESET'], ['FLUSHALL'], ...functions]);
  }

  close(): void {
    for (const { redis, ours } of this.#pairs) for (const side of [redis, ours]) side.close();
  }

  async #pipeline(): Promise<void> {
    const draw = this.#draw;
    const commands = draw.some(300, () => draw.any()).flat();
    const pair = draw.pick(this.#pairs);
    await this.#send(pair, [...withoutUnseenKeys(commands), ['DISCARD'], ['UNWATCH']]);
    if (draw.reference === 'Redis') await this.#send(pair, [draw.alone()]);
  }

  /** The other connection often deletes keys after its changes, so that some come and go. */
  async #watchOther(): Promise<void> {
    const draw = this.#draw;
    const watcher = draw.pick(this.#pairs);
    const other = draw.pick(this.#pairs.filter((pair) => pair !== watcher));
    const changes = draw.some(4, () => draw.change());
    const deletes = draw.below(2) === 0 ? [['DEL', ...draw.some(8, draw.key)]] : [];
    const watches = draw.some(3, () => [draw.select(), ['WATCH', ...draw.some(8, draw.key)]]);
    await this.#send(watcher, watches.flat());
    await this.#send(other, [...changes.filter(({ length }) => length === 1).flat(), ...deletes]);
    await this.#send(watcher, draw.transaction());
  }

  async #send({ redis, ours, comparison }: Pair, commands: Words[]): Promise<void> {
    const since = performance.now();
    const [wanted, got]: [RespReply[], RespReply[]] = [[], []];
    const step = this.pause === null ? commands.length : SHORT_PIPELINE;
    for (let at = 0; at < commands.length; at += step) {
      await this.pause?.();
      const part = commands.slice(at, at + step);
      const replies = await Promise.all([redis.pipeline(part), ours.pipeline(part)]);
      wanted.push(...replies[0]);
      got.push(...replies[1]);
    }
    demandService(got);
    this.#slackMs = Math.max(this.#slackMs, 2 * (performance.now() - since));
    for (const [at, words] of commands.entries()) {
      const theirs = wanted[at]!;
      comparison.follow(words, theirs);
      if (comparison.isSame(words, theirs, got[at]!, this.#slackMs)) continue;
      const recent = commands.slice(Math.max(0, at - SHOWN_COMMANDS), at + 1).map(shown);
      const replies = bothAround(rawText(theirs), rawText(got[at]!));
      demand(false, `command ${this.sent + at} differs:\n${recent.join('\n')}\n${replies}`);
    }
    this.sent += commands.length;
  }

  /** Compares the values of every database, and a whole scan of one. */
  async #compareAll(): Promise<void> {
    const pair = this.#draw.pick(this.#pairs);
    const { redis, ours } = pair;
    const reads = this.#draw.databases.flatMap((database) => [
      ['SELECT', database],
      ['MGET', ...KEYS],
      ...this.#draw.types.flatMap(({ probes }) => probes),
    ]);
    await this.#send(pair, [...reads, this.#draw.select()]);
    const count = `${1 + this.#draw.below(12)}`;
    const [wanted, got] = await Promise.all([scanAll(redis, count), scanAll(ours, count)]);
    demand(wanted === got, `a whole scan differs:\nRedis: ${wanted}\nours:  ${got}`);
  }

  /** Inline commands and arrays with a few bytes changed, sent in pieces. */
  async #damagedStream(): Promise<void> {
    const draw = this.#draw;
    const array = (): string => latin1(encodeCommands([['ECHO', draw.pick(STRAY_BYTES)]]));
    let text = draw
      .some(4, () => (draw.below(3) === 0 ? `${draw.pick(LINES)}\r\n` : array()))
      .join('');
    for (let changes = draw.below(3); changes > 0; changes--) {
      const at = draw.below(text.length);
      text = text.slice(0, at) + draw.pick(STRAY_BYTES) + text.slice(at + draw.below(2));
    }
    const cut = draw.below(text.length);
    const node = draw.pick(this.#nodes);
    if (exceedsOnlyOurLimit(text)) return;
    const [wanted, got] = await Promise.all([
      exchange(this.#redis, text, 0),
      exchange(node, text, cut),
    ]);
    demand(
      wanted === got,
      `${shown(text)} differs:\nRedis: ${shown(wanted)}\nours:  ${shown(got)}`,
    );
    this.malformed++;
  }
}

/**
 * SWAPDB may bring a watched key that a flush or another swap takes away again. Only Redis notices
 * that (docs/reference/differences.md), so the watch ends there.
 */
function withoutUnseenKeys(commands: readonly Words[]): Words[] {
  let hasSwapped = false;
  return commands.flatMap((words) => {
    const has = (name: RegExp): boolean => words.some((word) => name.test(word));
    const endsWatch = hasSwapped && has(/^(swapdb|flushdb|flushall)$/i);
    hasSwapped ||= has(/^swapdb$/i);
    return endsWatch ? [words, ['UNWATCH']] : [words];
  });
}

/** Whether `text` announces a string or an array that we refuse at once, while Redis waits for it. */
function exceedsOnlyOurLimit(text: string): boolean {
  const lengths = [...text.matchAll(/\$(\d+)\r/g)].map(([, digits]) => Number(digits));
  const counts = [...text.matchAll(/\*(\d+)\r/g)].map(([, digits]) => Number(digits));
  if (counts.some((words) => words > COMMAND_WORDS_MAX && words < 2 ** 31)) return true;
  return lengths.some((bytes) => bytes > VALUE_BYTES_MAX && bytes <= REDIS_VALUE_BYTES_MAX);
}

async function scanAll(connection: RespConnection, count: string): Promise<string> {
  const keys = new Set<string>();
  let cursor = '0';
  do {
    const reply = await connection.call('SCAN', cursor, 'COUNT', count);
    demandService([reply]);
    const { items } = reply;
    cursor = textOf(items[0]!)!;
    for (const key of items[1]!.items) keys.add(textOf(key)!);
  } while (cursor !== '0');
  return JSON.stringify([...keys].sort());
}

/** Sends `text` in two pieces, closes that direction, and returns all that the server sends. */
async function exchange(address: Address, text: string, cut: number): Promise<string> {
  const socket = net.connect({ ...address, noDelay: true }).setEncoding('latin1');
  let received = '';
  socket.on('data', (piece: string) => {
    received += piece;
  });
  socket.write(text.slice(0, cut), 'latin1', () => socket.end(text.slice(cut), 'latin1'));
  await once(socket, 'close');
  return received;
}
