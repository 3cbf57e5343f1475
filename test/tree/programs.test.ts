/** Holds src/core/programs.ts against the system tests, and keeps the names of programs out of the other sources. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { describe, expect, test } from 'vitest';

import { PROGRAMS } from '../../src/core/programs.ts';
import { productFiles } from './sources.ts';

interface Row {
  readonly programs: readonly string[];
  readonly untested?: readonly string[];
  readonly test: string;
  readonly why: string;
  readonly releasedIn?: string;
}

const TABLE = 'src/core/programs.ts';
const ROWS: Readonly<Record<string, Row>> = PROGRAMS;
/** Other spellings of the table's programs, and well-known libraries that have no row. */
const OTHER_NAMES = [
  ...['bull', 'kombu', 'jid', 'ioredis', 'iovalkey', 'Redisson', 'rueidis', 'hiredis', 'phpredis'],
  ...['Predis', 'RedisVL', 'LangChain', 'Dramatiq', 'Huey', 'Django', 'Rails', 'jetcd', 'Patroni'],
];
/** Each rule of a released level that names a program. No file may join them. */
const RELEASED_RULES = [
  ...['aggregate/request', 'aggregate/rows', 'hybrid/request', 'query/parser', 'text/words'],
  ...['definitions/changes', 'definitions/definition', 'definitions/schema'],
].map((name) => `${PROGRAMS.searchesNamespaces.releasedIn}${name}.ts`);

const read = (file: string): string => readFileSync(file, 'utf8');

/** Puts spaces between all words, also those of `isBullCounter` and `BULL_COUNTER`. */
const wordsOf = (text: string): string =>
  ` ${text.replace(/([a-z])([A-Z])/g, '$1 $2').replace(/[^A-Za-z0-9]+/g, ' ')} `.toLowerCase();

function namesIn(text: string, names: readonly string[]): string[] {
  const words = wordsOf(text);
  return names.filter(
    (name) => words.includes(wordsOf(name)) || words.includes(wordsOf(name.toLowerCase())),
  );
}

/** The text of a system test, and of the files of its folder that it imports, however indirectly. */
function textOfTest(file: string): string {
  const files = new Set([file]);
  for (const it of files) {
    for (const [, path] of read(it).matchAll(/from '(\.\/[^']+)'/g))
      files.add(join(dirname(it), path!));
  }
  return [...files].map(read).join('\n');
}

describe.each(Object.entries(ROWS))('the row %s', (_, row) => {
  const [path, ...title] = row.test.split(' ');
  const file = `test/system/${path}.system.ts`;

  test('says why it exists, and names a test that exists', () => {
    expect(row.why).toMatch(/^\S+( \S+){5,}\.$/);
    expect(read(file)).toMatch(new RegExp(`\\(\\s*['"]${RegExp.escape(title.join(' '))}`));
  });

  test("has its programs named in that test's sources", () => {
    expect(namesIn(textOfTest(file), row.programs)).toEqual(row.programs);
  });
});

test('a name is found in code, in a string and in a comment, but not inside another word', () => {
  const names = ['BullMQ', 'bull', 'RQ', 'redis-py', 'Jedis'];
  const text = "isBullCounter('rq:') // bullmq, redis-py\nconst JEDIS_NAME = 1;";
  expect(namesIn(text, names)).toEqual(names);
  expect(namesIn('a bullet, the torque, redis', names)).toEqual([]);
});

test('only the table and the rules of released levels name a program', () => {
  const listed = Object.values(ROWS).flatMap((row) => [...row.programs, ...(row.untested ?? [])]);
  const names = [...new Set([...listed, ...OTHER_NAMES])];
  const found = ['src/core', 'src/node']
    .flatMap(productFiles)
    .filter((file) => file !== TABLE && !file.includes('/testing/'))
    .map((file) => ({ file, names: namesIn(read(file), names) }))
    .filter((it) => it.names.length > 0);
  expect(found.filter(({ file }) => !RELEASED_RULES.includes(file))).toEqual([]);
  expect(found).toHaveLength(RELEASED_RULES.length);
});
