/**
 * The time limits of tests are in vitest.config.ts. CI runs some projects at a low priority, where a
 * test takes many times as long as it does alone. A test's own limit would not allow for that.
 */
import { readFileSync } from 'node:fs';
import * as ts from 'typescript/ast';
import { expect, test } from 'vitest';
import { sourceFiles } from './sources.ts';
import { parse } from './syntax.ts';

const FOLDERS = ['src', 'sim', 'bench', 'test', 'deploy', 'ui/src', 'clients/js'];

/** These need more time than their project allows, and never run at a low priority. */
const WITH_LONGER_LIMIT = [
  'src/backup/large-pairs.real.test.ts',
  'src/backup/archiving/upkeep.real.test.ts',
  'src/daemon/long-values.real.test.ts',
];

const DECLARES_TEST = /^(test|describe)\b/;
const DECLARES_HOOK = /^(before|after)(All|Each)$/;

/** Vitest takes a limit after the body, or in the options before it. */
function hasOwnLimit(call: ts.CallExpression, source: ts.SourceFile): boolean {
  if (call.arguments.length < 2) return false;
  const callee = call.expression.getText(source);
  if (DECLARES_HOOK.test(callee)) return true;
  if (!DECLARES_TEST.test(callee) || call.arguments.length < 3) return false;
  const second = call.arguments[1]!;
  return !ts.isObjectLiteralExpression(second) || /\btimeout\b/.test(second.getText(source));
}

function linesWithOwnLimit(text: string): number[] {
  const source = parse(text);
  const lines: number[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && hasOwnLimit(node, source)) {
      lines.push(source.getLineAndCharacterOfPosition(node.getStart(source)).line + 1);
    }
    node.forEachChild(visit);
  };
  visit(source);
  return lines;
}

test.each([
  ["test('a', () => {}, 60_000)", [1]],
  ["test.each([1])('a', run, LIMIT)", [1]],
  ["describe('a', { timeout: 1 }, () => {})", [1]],
  ['beforeAll(start, 1)', [1]],
  ["test('a', { concurrent: true }, () => expect.poll(read, { timeout: 1 }))", []],
])('%s sets a limit in the lines %j', (text, lines) => {
  expect(linesWithOwnLimit(text)).toEqual(lines);
});

test('no other test sets a time limit of its own', () => {
  const files = FOLDERS.flatMap(sourceFiles).filter(
    (file) => file.endsWith('.test.ts') && !WITH_LONGER_LIMIT.includes(file),
  );
  const found = files.flatMap((file) =>
    linesWithOwnLimit(readFileSync(file, 'utf8')).map((line) => `${file}:${line}`),
  );
  expect(found).toEqual([]);
});
