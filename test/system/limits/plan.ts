/**
 * Draws a run from its seed: the cluster's settings and features, and a list of steps.
 *
 * No draw depends on a reply or on a clock, so a seed always sends the same bytes, and any step
 * can be left out.
 */

import type { EtcdRequest } from '../../../sim/check/etcd-replies.ts';
import { drawCall } from '../../../sim/workloads/draws/random-calls.ts';
import { NO_SCRIPTS } from '../../../sim/workloads/draws/random-scripts.ts';
import { RandomRequests } from '../../../sim/workloads/etcd/random-requests.ts';
import { type Stream, Streams } from '../../../sim/world/streams.ts';
import { COMMAND, hasFlag } from '../../../src/core/commands/row.ts';
import { SOURCE_BYTES_MAX } from '../../../src/core/features/scripts/forms.ts';
import type { Word } from '../../../src/core/protocol/resp/client.ts';
import { SCRIPT_BUDGET_DEFAULT } from '../../../src/core/settings.ts';
import { TX_BYTES_MAX } from '../../../src/core/transaction.ts';
import { MIB } from '../heavy/data.ts';
import { ABSOLUTE_MS_MIN, RandomCommands } from '../redis/random-commands.ts';
import { RandomValues, VALUE_TYPES } from '../redis/random-values.ts';
import { drawCount, drawKeySize, drawNumber, drawSize } from './edges.ts';
import { drawEtcd, drawEtcdPair } from './etcd.ts';
import type { Formation } from './node.ts';
import { drawPayload } from './payloads.ts';
import { drawTrial } from './rows.ts';
import {
  bytesOf,
  commandsOf,
  LUA_START,
  literal,
  luaOf,
  type Shape,
  shapeOf,
  single,
  textOf,
} from './shapes.ts';

export type Action =
  | { readonly kind: 'redis' | 'native'; readonly commands: () => Word[][] }
  | { readonly kind: 'etcd'; readonly requests: readonly EtcdRequest[] }
  | { readonly kind: 'settings'; readonly change: object }
  | { readonly kind: 'restart' | 'subscribe' | 'copy' };

export interface Step {
  /** The entrance of a request, or the name of a feature. */
  readonly label: string;
  readonly text: string;
  /** The row of the table that the step takes to a limit, if any. */
  readonly row: string | null;
  readonly action: Action;
  /** The final checks depend on it, so `--steps` cannot leave it out. */
  readonly isNeeded: boolean;
  /** It has up to a million words or rounds, and takes seconds. */
  readonly isHuge: boolean;
}

type Entrance = 'plain' | 'MULTI' | 'native' | 'script' | 'function';

const DRAWS = 60;
/** The requests of a pipeline are limited one by one, so more of them would only cost time. */
const PIPELINE_MAX = 64;
const POLICIES = ['allkeys-lru', 'allkeys-lfu', 'allkeys-random', 'volatile-ttl', 'noeviction'];
const QUOTAS = [MIB, 16 * MIB, 64 * MIB, 64 * MIB, 64 * MIB, 256 * MIB, 256 * MIB];

const stepOf = (label: string, text: string, action: Action): Step => ({
  label,
  text,
  row: null,
  action,
  isNeeded: false,
  isHuge: false,
});

const needed = (step: Step): Step => ({ ...step, isNeeded: true });

const lineStep = (label: string, ...lines: string[]): Step =>
  stepOf(label, lines.join('; '), {
    kind: 'redis',
    commands: () => lines.map((it) => it.split(' ')),
  });

const settingsStep = (label: string, change: object): Step =>
  stepOf(label, JSON.stringify(change), { kind: 'settings', change });

export class Plan {
  readonly formation: Formation;
  /** The number of groups of the cluster that the backup is restored to. */
  readonly restoredGroups: number;
  /** The feature level after the steps that were drawn so far. */
  level: number;
  /** Whether the run begins with an importer's requests. */
  hasFollowed = false;
  readonly #stream: Stream;
  readonly #levelMax: number;
  readonly #tag: string;
  #isFollowing = false;
  #hasUser = false;
  #attempts = 0;
  #database = 0;

  constructor(seed: string, levelMax: number) {
    const streams = new Streams(seed);
    const stream = streams.stream('limits');
    this.#stream = stream;
    this.#levelMax = levelMax;
    this.level = streams.stream('level').between(4, levelMax);
    this.formation = {
      featureLevel: this.level,
      groupCount: stream.pick([1, 1, 1, 1, 3]),
      quotaBytes: stream.pick(QUOTAS),
      // From level 5 on, a script gets 64 budgets, so the largest one would last for minutes.
      scriptBudget: SCRIPT_BUDGET_DEFAULT * stream.pick([1, 1, 4, this.level < 5 ? 50 : 10]),
      isNative: stream.permille(700),
      entropy: stream.word(),
    };
    this.restoredGroups = stream.pick([1, 1, 1, 3]);
    this.#tag = this.formation.groupCount > 1 ? '{k}' : '';
  }

  /** The steps can be taken once. */
  *steps(): Generator<Step> {
    const stream = this.#stream;
    const [hugeAt, copyAt] = [stream.below(2 * DRAWS), stream.below(2 * DRAWS)];
    const followsUntil =
      this.level >= 5 && this.#tag === '' && stream.permille(350) ? stream.below(DRAWS) : 0;
    this.hasFollowed = followsUntil > 0;
    for (let count = stream.below(6); count > 0; count--) yield this.#feature();
    for (let draw = 0; draw < DRAWS; draw++) {
      if (this.#isFollowing && draw === followsUntil)
        yield needed(lineStep('cut-over', 'FOLLOW BEGIN 0 last', 'FOLLOW END 0 last'));
      this.#isFollowing = draw < followsUntil;
      if (draw === copyAt)
        yield stepOf('copy', 'a second store loads a snapshot, and follows the log', {
          kind: 'copy',
        });
      this.#database = stream.permille(50) ? 1 : 0;
      const isHuge = draw === hugeAt;
      for (const step of this.#draw(isHuge)) yield { ...step, isHuge };
    }
  }

  #draw(isHuge: boolean): Step[] {
    const level5 = this.level >= 5 ? 1 : 0;
    const choices: [weight: number, draw: () => Step[]][] = [
      [60, () => this.#trial(isHuge)],
      [8 * level5, () => [this.#restore(isHuge)]],
      [15, () => this.#mixture()],
      [6 * level5, () => [this.#isFollowing ? this.#mirroredEtcd() : this.#etcd()]],
      [2, () => [this.#sources()]],
      [this.#isFollowing ? 0 : 5, () => [this.#feature()]],
      [
        this.level < this.#levelMax ? 1 : 0,
        () => [needed(settingsStep('raised level', { featureLevel: ++this.level }))],
      ],
    ];
    const weights = choices.slice(0, isHuge ? 2 : choices.length).map(([weight]) => weight);
    return choices[this.#stream.weighted(weights)]![1]();
  }

  #feature(): Step {
    const stream = this.#stream;
    switch (stream.weighted([4, 4, 3, 3, 1, 1, this.level >= 5 ? 3 : 0])) {
      case 0:
        return lineStep(
          'index',
          `INDEX ADD ${stream.pick(['', '', `${this.#tag}s`, `${this.#tag}h`])}`,
        );
      case 1:
        return lineStep(
          'notifications',
          `CONFIG SET notify-keyspace-events ${stream.pick(['KEA', 'KEAn', 'Ex'])}`,
        );
      case 2:
        return stepOf('subscriber', 'a client subscribes to all channels and tracks all keys', {
          kind: 'subscribe',
        });
      case 3:
        this.#hasUser = true;
        return lineStep('user', 'ACL SETUSER app on nopass ~* &* +@all -@admin');
      case 4:
        return settingsStep('quota', { quota: stream.pick(QUOTAS) });
      case 5:
        return stepOf('restart', 'the node restarts', { kind: 'restart' });
      default:
        return settingsStep('eviction', {
          maxmemoryPolicy: stream.pick(POLICIES),
          maxmemory: stream.pick([0, 0, 0, 16 * MIB]),
        });
    }
  }

  #entrance(isHuge: boolean): Entrance {
    const entrances = ['plain', 'MULTI', 'native', 'script', 'function'] as const;
    const entrance = entrances[this.#stream.weighted(isHuge ? [3, 1, 1, 6, 3] : [3, 2, 1, 3, 2])]!;
    return entrance === 'function' && this.level < 5 ? 'script' : entrance;
  }

  #trial(isHuge: boolean): Step[] {
    const drawn = this.#entrance(isHuge);
    const isInScript = drawn === 'script' || drawn === 'function';
    const { row, preparation, shapes } = drawTrial(this.#stream, {
      level: this.level,
      levelMax: this.#levelMax,
      tag: this.#tag,
      isInScript,
      isHuge,
    });
    const shape = shapes.at(-1)!;
    const isLong =
      drawn === 'plain' &&
      (shape.rounds > PIPELINE_MAX || (shape.rounds > 1 && hasFlag(row, COMMAND.BLOCKS)));
    // Only a script can create the keys that only a script can name.
    const isShort = preparation.every(({ rounds }) => rounds === 1);
    const prepared =
      preparation.length === 0 ? [] : [this.#enter(isShort ? drawn : 'plain', preparation)];
    return [...prepared, { ...this.#enter(isLong ? 'MULTI' : drawn, shapes), row: row.name }];
  }

  /** Small commands of the other generators fill keys of all types. Then a few get one extreme word. */
  #mixture(): Step[] {
    const stream = this.#stream;
    const reference = this.level >= 5 && stream.permille(400) ? 'Valkey' : 'Redis';
    const random = new RandomCommands(stream.word(), this.level, reference);
    const setting = {
      prefix: '{k}',
      wall: ABSOLUTE_MS_MIN,
      revisions: new Map(),
      mayFlush: false,
      isOneGroup: this.#tag === '',
      scripts: NO_SCRIPTS,
      level: this.level,
    };
    const generators: (() => (readonly string[])[])[] = [
      () => random.some(60, () => random.data()).flat(),
      () =>
        random
          .some(30, () => drawCall(stream, setting, true).commands)
          .flat()
          .map(({ words }) => words),
      () =>
        new RandomValues(random, this.level < 5).commands(
          `${this.#tag}v${stream.below(9)}`,
          stream.pick(VALUE_TYPES),
        ),
    ];
    const drawn = stream
      .pick(generators)()
      .filter(([name]) => !/^(multi|exec)$/i.test(name!));
    const shapes = drawn.map((words) => single(words.map(literal)));
    const stretched = (shapes.length === 0 ? [] : [0, 1, 2]).map(() => {
      const { head } = stream.pick(shapes);
      const at = stream.between(Math.min(1, head.length - 1), head.length - 1);
      const bytes = at === 1 ? drawKeySize(stream) : drawSize(stream);
      const isNumber = /^-?\d/.test(head[at]!.text) && stream.permille(800);
      return single(
        head.with(at, isNumber ? literal(drawNumber(stream)) : { ...head[at]!, bytes }),
      );
    });
    // A blocking command does not wait in a script or in MULTI.
    return [
      this.#enter('script', shapes),
      ...stretched.map((it) => this.#enter(stream.pick(['script', 'MULTI']), [it])),
    ];
  }

  #restore(isHuge: boolean): Step {
    const stream = this.#stream;
    const { text, encode } = drawPayload(stream, isHuge);
    const key = {
      text: this.#tag + stream.pick([...'shltzx']),
      bytes: stream.permille(200) ? drawKeySize(stream) : null,
      isNumbered: false,
    };
    const head = single([
      literal('RESTORE'),
      key,
      literal(stream.permille(200) ? drawNumber(stream) : '0'),
    ]);
    return this.#redis('RESTORE', `${textOf(head)} <${text}> REPLACE`, () => [
      [...commandsOf(head)[0]!, encode(), 'REPLACE'],
    ]);
  }

  /** Loads many scripts or libraries, or large ones. */
  #sources(): Step {
    const stream = this.#stream;
    const bytes = drawSize(stream, SOURCE_BYTES_MAX);
    const kind = stream.pick([
      'SCRIPT LOAD',
      'EVAL',
      ...(this.level >= 5 ? ['FUNCTION LOAD'] : []),
    ]);
    const count = drawCount(stream, Math.max(bytes, 1024), TX_BYTES_MAX);
    const commandOf = (n: number): Word[] => {
      const library = `#!lua name=l${n}\nredis.register_function('f${n}',function() end)`;
      const source = `${kind === 'FUNCTION LOAD' ? library : `return ${n}`} --`.padEnd(bytes, '-');
      return [...kind.split(' '), source, ...(kind === 'EVAL' ? ['0'] : [])];
    };
    return this.#redis('plain', `${count} times ${kind} <n><${bytes} bytes>`, () =>
      Array.from({ length: count }, (_, n) => commandOf(n)),
    );
  }

  #etcd(): Step {
    const stream = this.#stream;
    const random = new RandomRequests(stream, 'limits', 20);
    random.revision = stream.between(1, 100);
    const { text, requests } = stream.permille(700)
      ? drawEtcd(stream)
      : { text: '50 small requests', requests: Array.from({ length: 50 }, () => random.next()) };
    return stepOf('etcd', text, { kind: 'etcd', requests });
  }

  #mirroredEtcd(): Step {
    const pair = drawEtcdPair(this.#stream);
    const [attempt, revision] = [`a${++this.#attempts}`, `${1000 * this.#attempts}`];
    const shape = {
      ...shapeOf('FOLLOW', 'ETCDAPPLY', '0', attempt, revision),
      repeated: [literal('PUT'), ...pair, ...[revision, revision, '1', '0'].map(literal)],
      times: drawCount(this.#stream, bytesOf(pair), TX_BYTES_MAX),
    };
    return stepOf('FOLLOW', textOf(shape), {
      kind: 'redis',
      commands: () => [['FOLLOW', 'BEGIN', '0', attempt], ...commandsOf(shape)],
    });
  }

  #enter(entrance: Entrance, shapes: readonly Shape[]): Step {
    const text =
      shapes.slice(0, 3).map(textOf).join('; ') +
      (shapes.length > 3 ? `; and ${shapes.length - 3} more` : '');
    const commands = (): Word[][] => shapes.flatMap(commandsOf);
    if (entrance === 'native' && !this.#isFollowing)
      return stepOf(entrance, text, { kind: 'native', commands });
    if (entrance !== 'script' && entrance !== 'function')
      return this.#redis(entrance, text, commands);
    const call = shapes.length > 3 || this.#stream.permille(200) ? 'redis.pcall' : 'redis.call';
    const body = [LUA_START, ...shapes.map((it) => luaOf(it, call)), 'return reply'].join('\n');
    const keys = this.#tag === '' ? ['0'] : ['1', this.#tag];
    const library = `#!lua name=search\nredis.register_function('run',function() ${body} end)`;
    const calling =
      entrance === 'script'
        ? [['EVAL', body, ...keys]]
        : [
            ['FUNCTION', 'LOAD', 'REPLACE', library],
            ['FCALL', 'run', ...keys],
          ];
    return this.#redis(entrance, `${call} ${text}`, () => calling);
  }

  /** In a group that follows, every request is a transaction of the importer. */
  #redis(label: string, text: string, commands: () => Word[][]): Step {
    const stream = this.#stream;
    const before = [
      ...(this.#hasUser && !this.#isFollowing && stream.permille(500) ? ['AUTH app any'] : []),
      ...(stream.permille(200) ? ['HELLO 3'] : []),
      ...(this.#database > 0 ? [`SELECT ${this.#database}`] : []),
    ];
    const shown = [...before, text].join('; ');
    const attempt = `a${++this.#attempts}`;
    if (this.#isFollowing)
      before.push(`FOLLOW BEGIN 0 ${attempt}`, 'MULTI', `FOLLOW APPLY 0 ${attempt} 0 1 position`);
    else if (label === 'MULTI') before.push('MULTI');
    const after = before.includes('MULTI') ? [['EXEC']] : [];
    return stepOf(this.#isFollowing ? 'FOLLOW' : label, shown, {
      kind: 'redis',
      commands: () => [...before.map((it) => it.split(' ')), ...commands(), ...after],
    });
  }
}
