/**
 * Pairs of Redis connections (connection-pair.ts) that play one episode after another: long pipelines over
 * a few keys, transactions under WATCH, blocking pops (blocking-episodes.ts), and reads of another pair's keys.
 *
 * SELECT, HELLO and RESET come in the middle of all of them. Many values are large, so that they leave
 * memory, and requests wait for them.
 */
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { stampIn } from '../../check/connection-order.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { blockingEpisode, type Episode, PAIR_DATABASES } from './blocking-episodes.ts';
import { ConnectionPair, type Side, type Words } from './connection-pair.ts';

const PAIR_EVENT = eventKind('pairs');
const PAIRS = 2;
const STEP_MS = 2;
const REWRITES = 6;
/** The largest is longer than the four blocks above which a request keeps only a cold string's CRCs. */
const VALUE_BYTES = [0, 0, 30, 300, 300, 300, 1_000, 3_000];
const LARGE_VALUE = { bytes: 70_000, permille: 4 };

/**
 * `string`, `mark`, `blob`, `list`, `hash` and `zset` stand for keys. `stamped` is a new value with a stamp, and
 * `filler` one of a few values without one. Only these SETs change a mark.
 */
// biome-ignore format: a list
const WRITES = [
  'SET string stamped', 'SET string stamped', 'SET mark stamped', 'SET mark stamped', 'SET string stamped GET',
  'SET string stamped NX', 'SETEX string 1000000 stamped', 'APPEND string stamped', 'APPEND string stamped',
  'GETSET string stamped', 'GETDEL string', 'DEL string', 'DEL string list', 'RENAME string string',
  'COPY string string REPLACE', 'EXPIRE string 1000000', 'PERSIST string', 'SET blob filler', 'SET blob filler',
  'SETRANGE blob 20 filler', 'SETBIT blob 77 1', 'INCR counter', 'INCRBY counter 10', 'RPUSH list filler',
  'LPUSH list filler filler', 'LPOP list', 'LMOVE list list LEFT RIGHT', 'LTRIM list 0 3', 'HSET hash field filler',
  'HDEL hash field', 'ZINCRBY zset 1.5 field', 'ZPOPMIN zset',
];
// biome-ignore format: a list
const READS = [
  'GET string', 'GET string', 'GET mark', 'GET blob', 'GET counter', 'MGET string mark string', 'STRLEN string',
  'GETRANGE string -20 -1', 'BITCOUNT blob', 'EXISTS string list', 'TYPE string', 'LRANGE list 0 -1', 'LINDEX list -1',
  'HGET hash field', 'HGETALL hash', 'ZRANGE zset 0 -1 WITHSCORES', 'ZSCORE zset field',
];
const ACROSS_DATABASES = ['MOVE string database', 'COPY string string DB database REPLACE'];
const SWITCHES = ['SELECT database', 'SELECT database', 'HELLO 2', 'HELLO 3', 'HELLO', 'RESET'];
/** What happens to a watched key. Some leave it as it was, and some touch only its namesake in another database. */
const WATCHED_CHANGES = [
  ...[[], [], ['GET it'], ['SET it filler'], ['DEL it'], ['APPEND it filler']],
  ...[['EXPIRE it 1000000'], ['RENAME it blob'], ['SET it filler NX']],
  ...new Array<string[]>(3).fill(['SET it filler', 'DEL it']),
];
const MARKS = 3;
const KEYS: Readonly<Record<string, number>> = {
  ...{ string: 4, mark: MARKS, blob: 2, counter: 1, list: 2, hash: 1, zset: 1 },
};

class Player {
  readonly pair: ConnectionPair;
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #others: readonly (Player | null)[];
  #episode: Episode | null = null;
  #isReady = (): boolean => this.pair.isIdle;
  #episodes = 0;
  /** The database that the next drawn command will run in. */
  #database = 0;

  constructor(scenario: Scenario, prefix: string, others: readonly (Player | null)[]) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream(`pair:${prefix}`);
    this.#others = others;
    this.pair = new ConnectionPair(scenario, this.#stream, prefix);
  }

  step(): void {
    if (!this.#isReady()) return;
    this.#episode ??= this.#drawEpisode();
    const { done, value } = this.#episode.next();
    if (done === true) this.#episode = null;
    this.#isReady = value ?? (() => this.pair.isIdle);
  }

  #drawEpisode(): Episode {
    const [scenario, stream, { pair }] = [this.#scenario, this.#stream, this];
    const episodes = [
      () => this.#pipeline(),
      () => this.#transaction(),
      () => this.#rewrite(),
      () => blockingEpisode({ scenario, stream, pair, serial: ++this.#episodes }),
      () => this.#readOthers(),
    ];
    return episodes[stream.weighted([6, 3, 1, 3, 2])]!();
  }

  *#pipeline(): Episode {
    const stream = this.#stream;
    const draw = (): string =>
      stream.pick([WRITES, READS, SWITCHES, ACROSS_DATABASES][stream.weighted([10, 7, 2, 1])]!);
    this.#send(this.pair.main, Array.from({ length: stream.pick([2, 6, 12]) }, draw));
    yield;
  }

  /** A value is written again and again while it leaves memory, each time with the same bytes. */
  *#rewrite(): Episode {
    const words = this.#wordsOf(this.#stream.pick(['SET blob filler', 'HSET hash field filler']));
    for (let left = REWRITES; left > 0; left--) {
      this.pair.send(this.pair.main, [words]);
      yield;
    }
  }

  *#transaction(): Episode {
    const stream = this.#stream;
    const { main, rival } = this.pair;
    const some = (most: number, from: readonly string[]): string[] =>
      Array.from({ length: stream.below(most + 1) }, () => stream.pick(from));
    const key = this.#expand(stream.pick(['string', 'blob', 'lock', 'lock']));
    const watching = [`WATCH ${key}`, ...some(1, ['WATCH list', 'GET string', 'SELECT database'])];
    const database = stream.permille(800) ? main.model.database : 'database';
    const changes = stream.pick(WATCHED_CHANGES).map((it) => it.replace(' it', ` ${key}`));
    const ending = [
      ...(stream.permille(150) ? [stream.pick(['UNWATCH', ...SWITCHES])] : []),
      ...['MULTI', ...some(3, [...WRITES, ...READS]), ...some(1, ['SELECT database'])],
      ...[...some(1, WRITES), stream.permille(900) ? 'EXEC' : stream.pick(['DISCARD', 'RESET'])],
    ];
    if (stream.permille(300)) this.#send(main, [...watching, ...changes, ...ending]);
    else {
      this.#send(main, watching);
      yield;
      this.#send(rival, [`SELECT ${database}`, ...changes]);
      yield;
      this.#send(main, ending);
    }
    yield;
  }

  /** The other pair goes on writing meanwhile. */
  *#readOthers(): Episode {
    const { pair } = this;
    const other = this.#others.find((it) => it !== null && it !== this)?.pair;
    if (other === undefined) return;
    const { database } = pair.main.model;
    const keyOf = (): string => `${other.prefix}mark${this.#stream.below(MARKS)}`;
    const reads = Array.from({ length: 8 }, () => ['GET', keyOf()]);
    let seen = 0;
    pair.main.caller.sendAll(reads, ([, key], reply) => {
      if (reply.kind === '-') return;
      const found = stampIn(textOf(reply));
      other.order.checkRead(database, key!, { found, seen });
      seen = Math.max(seen, found);
    });
    yield;
  }

  #send(side: Side, templates: readonly string[]): void {
    this.#database = side.model.database;
    this.pair.send(
      side,
      templates.map((template) => this.#wordsOf(template)),
    );
  }

  #wordsOf(template: string): Words {
    const words = template.split(' ').map((word) => this.#expand(word));
    if (words[0] === 'SELECT' || words[0] === 'RESET') this.#database = Number(words[1] ?? 0);
    const at = words.indexOf('stamped');
    if (at < 0) return words;
    const filler = this.#expand('filler');
    return this.pair.order.stamp(this.#database, (stamp) => words.with(at, filler + stamp));
  }

  #expand(word: string): string {
    const stream = this.#stream;
    const { prefix } = this.pair;
    if (word === 'database') return `${stream.pick(PAIR_DATABASES)}`;
    if (word === 'field') return `f${stream.below(3)}`;
    if (word === 'lock') return `${prefix}lock`;
    if (word !== 'filler') return word in KEYS ? prefix + word + stream.below(KEYS[word]!) : word;
    const isLarge = stream.permille(LARGE_VALUE.permille);
    return 'v'.repeat(isLarge ? LARGE_VALUE.bytes : stream.pick(VALUE_BYTES));
  }
}

export class ConnectionPairs {
  readonly #scenario: Scenario;
  readonly #players: (Player | null)[] = new Array(PAIRS).fill(null);
  /** Every pair that there has been. The writes of a lost one may still commit. */
  readonly #pairs: ConnectionPair[] = [];
  #isOver = false;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  get served(): number {
    return this.#pairs.reduce((sum, { served }) => sum + served, 0);
  }

  start(): void {
    const { scheduler, streams } = this.#scenario.world;
    recur({ scheduler, kind: PAIR_EVENT, stream: streams.stream('pairs'), meanMs: STEP_MS }, () => {
      if (this.#isOver) return 'over';
      for (const at of this.#players.keys()) this.#step(at);
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    for (const player of this.#players) player?.pair.disconnect();
  }

  finish(): void {
    for (const { order } of this.#pairs) order.followLog();
  }

  #step(at: number): void {
    const scenario = this.#scenario;
    const player = this.#players[at] ?? null;
    player?.pair.order.followLog();
    if (player !== null && !player.pair.isLost) {
      player.step();
      return;
    }
    if (player?.pair.isCutOff === true)
      player.pair.checkCause('a connection is closed or gets no reply');
    player?.pair.disconnect();
    this.#players[at] = null;
    const prefix = `{pair${this.#pairs.length}}`;
    const group = scenario.groupOf(prefix);
    if (scenario.cluster.reference(group) === null || scenario.leader(group) === null) return;
    this.#players[at] = new Player(scenario, prefix, this.#players);
    this.#pairs.push(this.#players[at].pair);
  }
}
