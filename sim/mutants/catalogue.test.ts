import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { describe, expect, test } from 'vitest';
import { CANARY } from './canary.ts';
import { ALL_MUTANTS, findMutant } from './catalogue.ts';
import { changedFunctions, isTrivial, type Mutant, mutate, statedAt } from './mutant.ts';

const ROOT = new URL('../../', import.meta.url);
const sourceOf = (file: string): string => readFileSync(new URL(file, ROOT), 'utf8');

describe.each(ALL_MUTANTS)('$id: $note', (mutant) => {
  const files = [...new Set(mutant.edits.map(({ file }) => file))];

  test('its patterns occur in the sources exactly once', () => {
    for (const file of files) expect(mutate(mutant, file, sourceOf(file))).not.toBe(sourceOf(file));
  });

  test('the mutated sources still parse', () => {
    for (const file of files) {
      expect(() => stripTypeScriptTypes(mutate(mutant, file, sourceOf(file)))).not.toThrow();
    }
  });

  test('it names its checkers, and its edits are inside functions', () => {
    expect(mutant.expected.length).toBeGreaterThan(0);
    for (const edit of mutant.edits) {
      const isImport = edit.find.startsWith('import ');
      expect(changedFunctions(edit, sourceOf(edit.file)).length > 0).toBe(!isImport);
    }
  });
});

test('no two mutants have one id', () => {
  expect(new Set(ALL_MUTANTS.map(({ id }) => id)).size).toBe(ALL_MUTANTS.length);
});

test('a pattern that is missing or occurs twice is refused', () => {
  const edit = { file: 'src/x.ts', find: 'once', replace: '' };
  const mutant: Mutant = { ...CANARY, edits: [edit] };
  expect(mutate(mutant, 'src/x.ts', 'once!')).toBe('!');
  expect(() => mutate(mutant, 'src/x.ts', 'never')).toThrow('0 times');
  expect(() => mutate(mutant, 'src/x.ts', 'once, once')).toThrow('2 times');
});

describe('a failure is trivial', () => {
  const edit = { file: 'src/core/x.ts', find: 'return 2;', replace: 'return 3;' };
  const mutant: Mutant = { ...CANARY, edits: [edit] };
  const source = 'function before(): void {}\n\nfunction changed(): number {\n  return 2;\n}\n';
  const stack = (name: string, file: string): string =>
    `Error: x\n    at assert (file:///r/src/base/assert.ts:9:9)\n    at ${name} (file:///r/${file}:4:2)`;

  test('when the assertion is in the function that was changed', () => {
    expect(isTrivial(mutant, stack('changed', 'src/core/x.ts'), () => source)).toBe(true);
  });

  test('and not when it is in another one, or elsewhere', () => {
    expect(isTrivial(mutant, stack('before', 'src/core/x.ts'), () => source)).toBe(false);
    expect(isTrivial(mutant, stack('changed', 'src/core/y.ts'), () => source)).toBe(false);
    expect(isTrivial(mutant, '', () => source)).toBe(false);
  });

  test('methods are identified by their own names', () => {
    const frame = stack('OnlineCheck.#inspect', 'sim/check/online/check.ts');
    expect(statedAt(frame)?.name).toBe('#inspect');
  });
});

test('mutants are found by their ids, however they are written', () => {
  expect(findMutant('e01')?.id).toBe('E01');
  expect(findMutant('canary')).toBe(CANARY);
  expect(findMutant('E99')).toBe(null);
});
