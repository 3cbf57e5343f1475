/** docs/develop/clients.md and the clients' table of errors agree with the code. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import ERRORS from '../../clients/conformance/errors.json' with { type: 'json' };
import { errorRow, isErrorCode } from '../../src/base/errors.ts';

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const linesOf = (text: string): string[] => text.split('\n').map((line) => line.trim());

test.each([
  ['js', 'quickstart.mjs'],
  ['go', 'quickstart/main.go'],
  ['python', 'quickstart.py'],
  ['rust', 'quickstart.rs'],
])('the quick start in %s is taken from the program that is tested', (language, file) => {
  const [, excerpt] = new RegExp(`\`\`\`${language}\n([^\`]+)`).exec(
    read('docs/develop/clients.md'),
  )!;
  const program = linesOf(read(`clients/${language}/examples/${file}`));
  expect(linesOf(excerpt!).filter((line) => !program.includes(line))).toEqual([]);
});

test("the JavaScript client's union of codes has those of the table, and only real ones", () => {
  const [, union] = /type ErrorCode =([^;]+)/.exec(read('clients/js/apex_kv.d.ts'))!;
  const codes = union!.match(/\w+/g)!;
  const missing = ERRORS.map(({ code }) => code).filter((code) => !codes.includes(code));
  expect(missing).toEqual(['A_FUTURE_CODE']);
  const own = codes.filter((code) => !isErrorCode(code));
  expect(own).toEqual([
    'LEASE_LOST',
    'BAD_ARGUMENT',
    'CANCELLED',
    'CLOSED',
    'COMMAND_FAILED',
    'NOT_TEXT',
  ]);
});

test("the clients' table of errors has the server's codes and outcomes", () => {
  const differing = ERRORS.filter(
    ({ code, outcome }) => !isErrorCode(code) || errorRow(code).outcome !== outcome,
  );
  expect(differing.map(({ code }) => code)).toEqual(['A_FUTURE_CODE']);
});
