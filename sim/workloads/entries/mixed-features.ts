/**
 * Rounds of entries in which the features meet each other, proposed directly at a leader.
 *
 * 1. A round takes a hash tag, and so a group, and a database. It stores JSON documents, Bloom filters,
 *    queues and keys that the search indexes cover there, some with a deadline, under an index of ranges.
 * 2. Its steps follow within milliseconds. They run the commands of calls/mixed.ts, directly and in
 *    scripts, and pop the queues with tickets that belong to no node.
 * 3. Its last entry returns those pops. If that entry is lost, the leader returns them when they are overdue.
 *
 * cache-clients.ts lets the leader evict these keys, and the faults take them through snapshots. The entries
 * get no replies. The comparison with the reference store checks them.
 */
import { encodeCommand } from '../../../src/core/command.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { bytesOf } from '../../check/reference/commands.ts';
import { FAMILY, TAKE_DUE } from '../../check/reference/scripts/family.ts';
import { bigEndian } from '../../check/reference/values.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { MIXED_CALLS } from '../draws/calls/mixed.ts';
import { type CallSetting, drawCall, encodeCall, expand } from '../draws/random-calls.ts';
import { NO_SCRIPTS, scriptMixOf } from '../draws/random-scripts.ts';
import { drawKeyChange, SEARCH_TAG } from '../draws/random-searches.ts';
import { drawDatabase } from '../replies/checked-keys.ts';
import { proposeDrawn } from './leader-proposals.ts';

const MIXED_EVENT = eventKind('mixed');
/** The mean intervals between rounds, and between the steps of one. */
const ROUND_MS = 900;
const STEP_MS = 5;
const ROUNDS_MAX = 5;
const STEPS_PER_ROUND = 6;
const LINES_PER_STEP = 3;
const TAGS = [SEARCH_TAG, SEARCH_TAG, '{b}'];
/** The first 8 bytes of a ticket. They name the run of a node, and no node has this id. */
const HOLDER = 'no-node!';

const OPENING = [
  'INDEX ADD {',
  'JSON.SET key:j $ json-document',
  'JSON.SET key:j $.s json-long',
  'JSON.SET key:doc:j $ json-document',
  'BF.INSERT key:b CAPACITY bloom-capacity ITEMS 1 2 3 4 5 6 7 8',
  'HSET key:doc:h tags red n 1',
  'HSETEX key:h EX 60 FIELDS 1 text red',
  // In many runs, more keys expire here at once than one entry removes.
  `MSETEX 6${' key:x 1 key:y 1 key 1'.repeat(2)} PX 10`,
  // Eviction without a scope looks for the other keys of BullMQ's queues beside such a name.
  'HSET key:mail:job: data 1',
  'PEXPIRE key:j round-ms',
  'PEXPIRE key:b round-ms',
];
/** A pop that takes a queue's last element removes the key, and its deadline with it. */
const QUEUES = [
  'RPUSH list job job',
  'ZADD zset 1 job',
  'PEXPIRE list round-ms',
  'PEXPIRE zset round-ms',
];
const POPS = ['LPOP list', 'RPOP list 2', 'ZPOPMIN zset', 'EVAL script 1 zset +inf'];

interface Round {
  readonly prefix: string;
  readonly database: number;
  /** The tickets of its pops, back to back. */
  tickets: string;
}

export class MixedFeatures {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  /** Each group's revision at its last round. A group that commits nothing uses up no more rounds. */
  readonly #revisions = new Map<number, number>();
  #roundsLeft = ROUNDS_MAX;
  #pops = 0;
  #mayFlush = false;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('mixed');
  }

  /** `haste` multiplies the rate and the number of the rounds. */
  start(haste = 1): void {
    this.#roundsLeft *= haste;
    const { world, cluster } = this.#scenario;
    const timing = { scheduler: world.scheduler, kind: MIXED_EVENT, stream: this.#stream };
    recur({ ...timing, meanMs: ROUND_MS / haste }, () => {
      if (this.#roundsLeft === 0) return 'over';
      const round = this.#drawRound();
      const group = this.#scenario.groupOf(round.prefix);
      const revision = cluster.reference(group)?.revision ?? 0;
      if (revision === (this.#revisions.get(group) ?? 0) || !this.#open(round)) return 'again';
      this.#revisions.set(group, revision);
      this.#roundsLeft--;
      let stepsLeft = STEPS_PER_ROUND;
      recur({ ...timing, meanMs: STEP_MS }, () => {
        if (stepsLeft > 0) this.#step(round);
        else this.#close(round);
        return stepsLeft-- > 0 ? 'again' : 'over';
      });
      return 'again';
    });
  }

  end(): void {
    this.#roundsLeft = 0;
  }

  /** Plays one round at once. With `mayFlush` it may also flush database 0, which has the keys of all clients. */
  playRound({ mayFlush }: { readonly mayFlush: boolean }): void {
    const round = this.#drawRound();
    this.#mayFlush = mayFlush;
    this.#open(round);
    for (let step = 0; step < STEPS_PER_ROUND; step++) {
      this.#scenario.pass(STEP_MS);
      this.#step(round);
    }
    this.#close(round);
  }

  #drawRound(): Round {
    return { prefix: this.#stream.pick(TAGS), database: drawDatabase(this.#stream), tickets: '' };
  }

  /** Returns whether the round's group has a leader. */
  #open(round: Round): boolean {
    return this.#propose(round, (setting) => {
      const lines = [...OPENING, ...QUEUES].map((it) => this.#expand(setting, it));
      return [encodeLines(lines, round.database)];
    });
  }

  #step(round: Round): void {
    const stream = this.#stream;
    this.#propose(round, (setting) => {
      const value = encodeCall(drawCall(stream, setting, true));
      const hasScript = setting.scripts !== NO_SCRIPTS && stream.permille(500);
      return [
        ...(stream.permille(400) ? [this.#drawPop(round, setting)] : []),
        this.#drawLines(round, setting),
        encodeCommand({ operation: OPERATION.COMMANDS, value }),
        ...(hasScript ? [this.#drawScript(round, setting)] : []),
      ];
    });
  }

  #drawLines({ database }: Round, setting: CallSetting): Uint8Array {
    const isAllowed = (template: string): boolean =>
      this.#mayFlush || (template === 'FLUSHDB' ? database > 0 : template !== 'FLUSHALL');
    const templates = MIXED_CALLS.templates.filter(isAllowed);
    const draw = (): string[] => expand(this.#stream, setting, this.#stream.pick(templates));
    const range = ['RANGE', setting.prefix, 'KEYSONLY', 'WITHCOUNT'];
    return encodeLines([...Array.from({ length: LINES_PER_STEP }, draw), range], database);
  }

  /** It is alone in its request, so followers may replay its effects instead of running it. */
  #drawScript({ database }: Round, setting: CallSetting): Uint8Array {
    const stream = this.#stream;
    const words = stream.permille(300)
      ? [FAMILY.move.source, ...expand(stream, setting, '2 key key value')]
      : [FAMILY.call.source, '0', ...drawKeyChange(stream)];
    return encodeLines([['EVAL', ...words]], database);
  }

  #close(round: Round): void {
    this.#propose(round, () => [encodeLines([['REDELIVER', 'RETURN', round.tickets]], 0)]);
  }

  #drawPop(round: Round, setting: CallSetting): Uint8Array {
    const pops = POPS.filter((it) => setting.scripts !== NO_SCRIPTS || !it.startsWith('EVAL'));
    const words = this.#expand(setting, this.#stream.pick(pops));
    const ticket = HOLDER + bigEndian(++this.#pops, 8);
    round.tickets += ticket;
    // The zeros say that it confirms no earlier pop.
    return encodeLines([words], round.database, ticket + bigEndian(0, 8));
  }

  #expand(setting: CallSetting, template: string): string[] {
    const { prefix } = setting;
    const named = new Map([
      ['list', `${prefix}l0`],
      ['zset', `${prefix}z0`],
      ['script', TAKE_DUE.source],
    ]);
    return template.split(' ').flatMap((it) => named.get(it) ?? expand(this.#stream, setting, it));
  }

  #propose({ prefix, database }: Round, draw: (setting: CallSetting) => Uint8Array[]): boolean {
    const { cluster, knobs } = this.#scenario;
    const scripts = scriptMixOf(knobs.settings);
    return proposeDrawn(cluster, this.#scenario.groupOf(prefix), (_, wall) =>
      draw({
        prefix,
        wall,
        revisions: new Map(),
        database,
        mayFlush: this.#mayFlush,
        isOneGroup: true,
        keysPerType: 1,
        favourite: MIXED_CALLS,
        scripts: scripts === NO_SCRIPTS ? scripts : { ...scripts, hasRunaways: false },
      }),
    );
  }
}

function encodeLines(lines: readonly string[][], database: number, key = ''): Uint8Array {
  const commands = lines.map((words) => ({ database, protocol: 2, words }) as const);
  const value = encodeCall({ conditions: [], commands });
  return encodeCommand({ operation: OPERATION.COMMANDS, key: bytesOf(key), value });
}
