/** Run it once, on the commit that releases a feature level: node test/released-levels/record.ts */
import { drawCall, GROWING_CALLS } from '../../sim/run/random-calls.ts';
import { drawTransaction } from '../../sim/run/random-transactions.ts';
import { Streams } from '../../sim/world/streams.ts';
import { COMMANDS } from '../../src/core/protocol/resp/table.ts';
import { FEATURE_LEVEL_MAX } from '../../src/core/settings.ts';
import { textOf } from '../../src/core/store/testing/fixture.ts';
import { encodeTransaction } from '../../src/core/transaction-objects.ts';
import type { Settings } from '../../src/core/types.ts';
import { RandomCommands } from '../system/redis/random-commands.ts';
import { RandomScripts } from '../system/redis/random-scripts.ts';
import {
  digestOf,
  newStore,
  type Request,
  rowsUpTo,
  type Series,
  writeRecording,
} from './recording.ts';

type Commands = Request['commands'];

const level = FEATURE_LEVEL_MAX;
const stream = new Streams('1').stream('recording');
const START_MS = 1_800_000_000_000;

const lone = (words: readonly string[]): Commands => [
  { database: 0, protocol: stream.pick([2, 3]), words },
];
const inScript = (words: readonly string[]): string[] => [
  ...['EVAL', 'return redis.pcall(unpack(ARGV))', '0'],
  ...words,
];
/** Only a script shows the work that a command counts. */
const maybeInScript = (words: readonly string[]) =>
  stream.permille(500) ? inScript(words) : words;

function series(
  name: string,
  own: Partial<Settings>,
  rounds: number,
  draw: (stamp: number) => Commands[],
): Series {
  const requests: Request[] = [];
  for (let round = 0, stamp = START_MS; round < rounds; round++) {
    stamp += stream.pick([0, 0, 1, 10, 100]);
    for (const commands of draw(stamp)) requests.push({ stamp, commands });
  }
  const settings = { ...own, featureLevel: level, scriptBudget: 1_000_000 };
  return { name, settings, requests, digests: requests.map(newStore(settings)).map(digestOf) };
}

function calls(stamp: number, isGrowing: boolean): Commands[] {
  const setting = {
    ...{ prefix: '{k}', wall: stamp, revisions: new Map(), isOneGroup: true },
    ...{ mayFlush: !isGrowing, isGrowing, scripts: { permille: 100, hasRunaways: false } },
    favourite: isGrowing ? stream.pick(GROWING_CALLS) : null,
  };
  const { commands } = drawCall(stream, setting, true);
  return [commands.map((command) => ({ ...command, words: maybeInScript(command.words) }))];
}

function steps(stamp: number): Commands[] {
  const setting = { prefix: '{k}', wall: stamp, revisions: new Map(), cursor: 0n };
  const { commands, conditions } = drawTransaction(stream, { ...setting, mayFlush: 'all' }, true);
  return [textOf(encodeTransaction(commands, conditions))];
}

/** Every name with few words, which mostly gives errors, and scripts with a first line of flags. */
const names = (): Commands[] => [
  ...COMMANDS.flatMap(({ name }) =>
    [[], ['0'], ['0', '0']].map((rest) => lone(inScript([...name.split('|'), ...rest]))),
  ),
  ...['', ' flags=no-writes', ' flags="no-writes"', ' flags=allow-oom', ' name=a'].map((rest) =>
    lone(['EVAL', `#!lua${rest}\nreturn redis.call('incr', 'n')`, '0']),
  ),
];

const commands = new RandomCommands(1, level);
const scripts = new RandomScripts(1);

writeRecording(level, {
  rows: rowsUpTo(level),
  series: [
    series('valid and invalid commands', {}, 6_000, () =>
      commands.data().map((words) => lone(maybeInScript(words))),
    ),
    series('transactions of commands', {}, 2_000, (stamp) => calls(stamp, false)),
    series('a small quota', { quotaBytes: 3_000 }, 500, (stamp) => calls(stamp, false)),
    series('large collections', {}, 600, (stamp) => calls(stamp, true)),
    series('native transactions', {}, 600, steps),
    series('Lua', {}, 500, () => [lone(scripts.next())]),
    series('every name in a script', {}, 1, names),
  ],
});
