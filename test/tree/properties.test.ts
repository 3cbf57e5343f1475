/** fast-check runs a property asynchronously, so a test that does not wait for it checks nothing. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { sourceFiles } from './sources.ts';

const FOLDERS = ['src', 'sim', 'bench', 'test', 'ui/src'];
const NOT_AWAITED = /(?<!await )\bfc\.assert\(/;

test('every assertion of fast-check is awaited', () => {
  const files = FOLDERS.flatMap(sourceFiles);
  expect(files.filter((file) => NOT_AWAITED.test(readFileSync(file, 'utf8')))).toEqual([]);
});
