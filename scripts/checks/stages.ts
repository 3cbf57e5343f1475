/** Turns the rows of registry.ts into the stages of one run. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';

import type { Check, Form, ListName } from './check.ts';
import { CHECKS } from './registry.ts';
import type { Stage } from './stage.ts';
import { vitestTally } from './tallies.ts';

const NESTED_LISTS: readonly ListName[] = ['test', 'ci', 'full'];

export const IS_PRESENT = {
  cmake: () => spawnSync('cmake', ['--version']).status === 0,
  // The npm scripts build the addon first, if they can.
  'native helper': () => existsSync('native/build/apex.node'),
} as const;

export function listsOf({ list = 'ci', isCore }: Check): ListName[] {
  const at = NESTED_LISTS.indexOf(list);
  const lists = at < 0 ? [list] : NESTED_LISTS.slice(at);
  return isCore ? ['core', ...lists] : lists;
}

export function stagesOf(list: ListName, isFull = false): Stage[] {
  const usual = list === 'test' || list === 'full' ? list : 'short';
  const checks = CHECKS.filter((check) => listsOf(check).includes(list));
  return checks.map((check) => stageOf(check, isFull ? 'full' : usual));
}

/** The checks run one at a time in this order, each after the build that it uses. */
export function stagesNamed(names: readonly string[], form: Form): Stage[] {
  const withBuild = (name: string): Check[] => {
    const check = CHECKS.find((it) => it.name === name)!;
    return check.after === undefined ? [check] : [...withBuild(check.after), check];
  };
  const checks = [...new Set(names.flatMap(withBuild))];
  return checks.map((check) => ({ ...stageOf(check, form), turn: 'alone' }));
}

const isVariable = (word: string): boolean => /^[A-Z_]+=/.test(word);

/** The words of the command line as one would type them, with the variables first. */
export function wordsOf(check: Check, form: Form): string[] {
  const added = form === 'test' ? (check.test ?? check.short) : check[form];
  const words = `${check.run} ${added ?? ''}`.match(/"[^"]*"|\S+/g)!;
  return [...words.filter(isVariable), ...words.filter((word) => !isVariable(word))];
}

function stageOf(check: Check, form: Form): Stage {
  const { name, needs, programs, tally, turn = 'alone' } = check;
  if (needs !== undefined && !IS_PRESENT[needs]()) {
    return { name: `${name}: skipped, no ${needs}`, command: ['true'], turn, report: null };
  }
  const words = wordsOf(check, form).map((word) => word.replaceAll('"', ''));
  const { PATH } = process.env;
  if (programs !== undefined) words.unshift(`PATH=${resolve(programs)}${delimiter}${PATH}`);
  if (!check.run.startsWith('vitest ')) {
    const report = tally === undefined ? null : { file: null, tally };
    return { ...check, command: ['env', ...words], turn, report };
  }
  const file = join(tmpdir(), `apex-kv-${name}-${process.pid}.json`);
  // The minimal reporter prints only failures, so they stand first in a log that is cut.
  words.push('--reporter=minimal', '--reporter=json', `--outputFile.json=${file}`);
  return { ...check, command: ['env', ...words], turn, report: { file, tally: vitestTally } };
}
