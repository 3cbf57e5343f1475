/** Turns a row of registry.ts into the stage that runs it. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';

import type { Size } from '../../test/system/harness/size.ts';
import { type Check, SECONDS_WORD } from './check.ts';
import type { Report, Stage } from './stage.ts';
import { nodeTestTally, vitestTally } from './tallies.ts';

/** A search in the list `endless` runs for this long, and then the next check has its turn. */
const ENDLESS_SEARCH_SECONDS = 600;

export const IS_PRESENT = {
  cmake: () => spawnSync('cmake', ['--version']).status === 0,
  // The npm scripts build the addon first, if they can.
  'native helper': () => existsSync('native/build/apex.node'),
} as const;

/** What the runner's flags change about a check. */
export interface Choices {
  /** A pattern for the names of the tests that run. */
  readonly only?: string;
  readonly seed?: number;
  readonly seconds?: number;
}

const isVitest = ({ run }: Check): boolean => run.startsWith('vitest ');
const isNodeTest = ({ run }: Check): boolean => run.includes(' --test-reporter=');
const isVariable = (word: string): boolean => /^[A-Z_]+=/.test(word);

/** Names the choice that would have no effect on the check, if there is one. */
export function uselessChoice(check: Check, choices: Choices): keyof Choices | null {
  const isSearch = check.searchSeconds !== undefined;
  const readsVariables = isNodeTest(check) || (isVitest(check) && isSearch);
  if (choices.only !== undefined && !isVitest(check) && !isNodeTest(check)) return 'only';
  if (choices.seconds !== undefined && !isSearch) return 'seconds';
  return choices.seed !== undefined && !readsVariables ? 'seed' : null;
}

function argumentsOf(check: Check, size: Size): string | undefined {
  return size === 'large' ? check.large || check.full : check[size];
}

function searchSecondsOf(check: Check, size: Size, { seconds }: Choices): number | undefined {
  if (seconds !== undefined || check.searchSeconds === undefined) return seconds;
  if (size === 'large') return check.endlessSeconds ?? ENDLESS_SEARCH_SECONDS;
  return size === 'full' ? check.searchSeconds : undefined;
}

/** The words of the command line as one would type them, with the variables first. */
export function wordsOf(check: Check, size: Size, choices: Choices = {}): string[] {
  const seconds = searchSecondsOf(check, size, choices);
  const words = `${check.run} ${argumentsOf(check, size) ?? ''}`.match(/"[^"]*"|\S+/g)!;
  if (isNodeTest(check)) words.push(`APEX_TEST_SIZE=${size}`);
  if (choices.seed !== undefined) words.push(`APEX_TEST_SEED=${choices.seed}`);
  if (seconds !== undefined && !words.includes(SECONDS_WORD)) {
    words.push(`APEX_TEST_SECONDS=${seconds}`);
  }
  const command = words.filter((word) => !isVariable(word));
  const budget = `${seconds ?? check.seconds?.[0]}`;
  return [...words.filter(isVariable), ...command.map((it) => (it === SECONDS_WORD ? budget : it))];
}

export function stageOf(check: Check, size: Size, choices: Choices = {}): Stage {
  const { name, needs, programs } = check;
  // A budget of wall time would run out while the search waits in the background.
  const isTimed = searchSecondsOf(check, size, choices) !== undefined;
  const turn = isTimed ? 'alone' : (check.turn ?? 'alone');
  if (needs !== undefined && !IS_PRESENT[needs]()) {
    return { name, command: ['true'], turn, report: null, skipped: `no ${needs}` };
  }
  const words = wordsOf(check, size, choices).map((word) => word.replaceAll('"', ''));
  const { PATH } = process.env;
  if (programs !== undefined) words.unshift(`PATH=${resolve(programs)}${delimiter}${PATH}`);
  const report = addReport(check, words, choices);
  const isResized = size === 'large' || choices.seconds !== undefined;
  const budget = isResized ? undefined : check.seconds?.[size === 'full' ? 1 : 0];
  return {
    ...check,
    command: ['env', ...words],
    turn,
    report,
    flags: flagsOf(size, choices),
    ...(budget === undefined ? {} : { budgetSeconds: budget }),
  };
}

function flagsOf(size: Size, { only, seed, seconds }: Choices): string[] {
  const flags = size === 'short' ? [] : [`--size ${size}`];
  if (only !== undefined) flags.push(`--only '${only.replaceAll("'", "'\\''")}'`);
  if (seconds !== undefined) flags.push(`--seconds ${seconds}`);
  return seed === undefined ? flags : [...flags, `--seed ${seed}`];
}

/** Adds the flags that choose the tests and make the runner count them. */
function addReport(check: Check, words: string[], { only }: Choices): Report | null {
  if (isVitest(check)) {
    const file = join(tmpdir(), `apex-kv-${check.name}-${process.pid}.json`);
    if (only !== undefined) words.push('--testNamePattern', only);
    // The minimal reporter prints only failures, so they stand first in a log that is cut.
    words.push('--reporter=minimal', '--reporter=json', `--outputFile.json=${file}`);
    return { file, tally: vitestTally };
  }
  if (isNodeTest(check)) {
    const at = words.findIndex((word) => word.startsWith('--test-reporter='));
    if (only !== undefined) words.splice(at, 0, `--test-name-pattern=${only}`);
    return { file: null, tally: nodeTestTally, isShown: true };
  }
  return check.tally === undefined ? null : { file: null, tally: check.tally };
}
