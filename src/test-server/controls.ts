/**
 * The controls: `TEST name words…` as a command, and `/test/name/words…` over HTTP.
 *
 * Each returns when its effect is complete. docs/develop/testing.md describes them.
 */

import { parseSeed } from '../../sim/world/streams.ts';
import { type Failure, failure } from '../base/errors.ts';
import { parseDuration } from '../base/quantities.ts';
import type { NodeId } from '../base/units.ts';
import { CommandError } from '../client/access.ts';
import { durationText } from './durations.ts';
import { FAULT_KINDS, type Fault, ORDERS_MAX, parseKinds } from './faults.ts';
import { CLOCK_MODES, type ClockMode, HostClock } from './host-clock.ts';
import type { Run, RunOptions } from './run.ts';

export interface Controlled {
  readonly run: Run;
  /** What is not given is as at the start. */
  reset(options: Partial<RunOptions>): void;
  status(): object;
}

interface Row {
  readonly syntax: string;
  /** It takes all its words before it changes anything. Without a text, the answer is the status. */
  // biome-ignore lint/suspicious/noConfusingVoidType: most controls return nothing
  readonly act: (words: Words, cluster: Controlled) => string | void;
}

interface Kind<Value> {
  readonly expected: string;
  readonly parse: (text: string) => Value | null;
}

/** A hundred years. */
const DURATION_MS_MAX = 36_500 * 86_400_000;
const DURATION: Kind<number> = {
  expected: 'a duration such as 90s or 1h',
  parse(text) {
    const ms = parseDuration(text, 'ms');
    return ms !== null && ms <= DURATION_MS_MAX ? ms : null;
  },
};
const SEED: Kind<string> = { expected: 'a seed, which is a whole number', parse: parseSeed };
const TEXT: Kind<string> = { expected: 'a part of a command', parse: (text) => text };
const KINDS = { expected: `all, none, or some of ${FAULT_KINDS.join()}`, parse: parseKinds };
const TIMES: Kind<number> = {
  expected: 'a count from 1',
  parse: (text) => (/^[1-9]\d{0,8}$/.test(text) ? Number(text) : null),
};
const MODE: Kind<ClockMode> = {
  expected: CLOCK_MODES.join(' or '),
  parse: (text) => CLOCK_MODES.find((mode) => mode === text.toLowerCase()) ?? null,
};

class Words {
  readonly #rest: string[];

  constructor(words: readonly string[]) {
    this.#rest = [...words];
  }

  get isEmpty(): boolean {
    return this.#rest.length === 0;
  }

  take<Value>({ expected, parse }: Kind<Value>): Value {
    const word = this.#rest.shift();
    const value = word === undefined ? null : parse(word);
    if (value === null) throw new CommandError('MALFORMED', `expected ${expected}`);
    return value;
  }

  /** Takes all the rest: names, each with a value. */
  options<Values>(kinds: { [Name in keyof Values]: Kind<Values[Name]> }): Partial<Values> {
    const values: Partial<Values> = {};
    while (!this.isEmpty) {
      const word = this.#rest.shift()!;
      const name = word.toLowerCase() as keyof Values;
      if (!Object.hasOwn(kinds, name))
        throw new CommandError('MALFORMED', `unexpected word ${word}`);
      values[name] = this.take(kinds[name]);
    }
    return values;
  }

  end(): void {
    this.options({});
  }

  /** The last word. */
  only<Value>(kind: Kind<Value>): Value {
    const value = this.take(kind);
    this.end();
    return value;
  }
}

/** The node that the words name. Without a word, the leader. */
function nodeOf(words: Words, { nodes }: Run): NodeId {
  const parse = (text: string) => nodes.ids.find((id) => `${id}` === text) ?? null;
  const kind = { expected: `a node from 1 to ${nodes.ids.length}`, parse };
  const id = words.isEmpty ? nodes.leader() : words.only(kind);
  if (id === null) throw new CommandError('NO_LEADER', 'no node leads, so name one');
  return id;
}

function stop(run: Run, id: NodeId): void {
  if (run.nodes.state(id) !== null) run.stop(id);
}

function start(run: Run, ids: readonly NodeId[]): void {
  for (const id of ids) if (run.nodes.state(id) === null) run.start(id);
  run.nodes.recover();
}

const ordering = (faultOf: (words: Words) => Fault, syntax = ''): Row => ({
  syntax: `${syntax}[ON text] [TIMES count]`,
  act(words, { run: { faults } }) {
    const fault = faultOf(words);
    const { on = null, times = 1 } = words.options({ on: TEXT, times: TIMES });
    if (faults.orders.length === ORDERS_MAX) {
      throw new CommandError('OVERLOADED', `${ORDERS_MAX} faults wait for their commands`);
    }
    faults.orders.push({ fault, on, times });
  },
});

const plain = (act: (cluster: Controlled) => ReturnType<Row['act']>): Row => ({
  syntax: '',
  act(words, cluster) {
    words.end();
    return act(cluster);
  },
});

export const CONTROLS: Readonly<Record<string, Row>> = {
  status: plain(() => {}),
  story: plain(({ run }) => `${run.story}`),
  advance: {
    syntax: 'duration',
    act(words, { run }) {
      const ms = words.only(DURATION);
      run.story.tell(`the clock moves on by ${durationText(ms)}`);
      run.advance(ms);
    },
  },
  clock: {
    syntax: 'running|stopped',
    act(words, { run }) {
      run.clock = new HostClock(words.only(MODE));
    },
  },
  stop: { syntax: '[node]', act: (words, { run }) => stop(run, nodeOf(words, run)) },
  start: {
    syntax: '[node]',
    act: (words, { run }) => start(run, words.isEmpty ? run.nodes.ids : [nodeOf(words, run)]),
  },
  restart: {
    syntax: '[node]',
    act(words, { run }) {
      const id = nodeOf(words, run);
      stop(run, id);
      start(run, [id]);
    },
  },
  isolate: {
    syntax: '[node]',
    act(words, { run }) {
      const id = nodeOf(words, run);
      if (run.nodes.ids.length === 1)
        throw new CommandError('MALFORMED', 'a lone node has no peers');
      run.story.tell(`node ${id} is cut off from the other nodes`);
      run.nodes.isolate(id);
      run.nodes.recover();
    },
  },
  close: plain(({ run }) => {
    run.story.tell('all connections close');
    for (const relay of run.relays) relay.close();
  }),
  'fill-disk': plain(({ run }) => {
    run.story.tell('the disks are full');
    run.nodes.setDisksFull(true);
  }),
  'lose-answer': ordering(() => ({ kind: 'lose-answer' })),
  'lose-request': ordering(() => ({ kind: 'lose-request' })),
  'lose-leader': ordering(() => ({ kind: 'lose-leader', isReplicated: true })),
  'expire-lock': ordering(() => ({ kind: 'expire-lock' })),
  refuse: ordering(() => ({ kind: 'refuse' })),
  delay: ordering((words) => ({ kind: 'delay', ms: words.take(DURATION) }), 'duration '),
  faults: {
    syntax: 'kinds',
    act(words, { run }) {
      run.faults.kinds = words.only(KINDS);
    },
  },
  heal: plain(({ run }) => {
    run.story.tell('all faults end');
    run.faults.orders = [];
    run.faults.kinds = [];
    run.nodes.reconnect();
    start(run, run.nodes.ids);
    run.nodes.setDisksFull(false);
    run.release(true);
  }),
  reset: {
    syntax: '[SEED seed] [FAULTS kinds] [CLOCK running|stopped]',
    act: (words, cluster) =>
      cluster.reset(words.options({ seed: SEED, faults: KINDS, clock: MODE })),
  },
};

/** Returns the answer: the story, or the status as JSON. */
export function runControl(cluster: Controlled, words: readonly string[]): string | Failure {
  const name = words[0]?.toLowerCase() ?? '';
  if (!Object.hasOwn(CONTROLS, name)) {
    return failure('UNKNOWN_COMMAND', `the controls are ${Object.keys(CONTROLS).join(', ')}`);
  }
  const { syntax, act } = CONTROLS[name]!;
  try {
    return act(new Words(words.slice(1)), cluster) ?? JSON.stringify(cluster.status());
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return failure(error.code, `${error.detail}: TEST ${name.toUpperCase()} ${syntax}`.trim());
  }
}
