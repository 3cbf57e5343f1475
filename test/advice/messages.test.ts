/**
 * Every `kv …` command that a message advises is one that `kv` accepts. A new message is found by
 * itself. pasted.real.test.ts runs the commands that messages print ready to paste.
 */
import { expect, test } from 'vitest';
import { withTarget } from '../../src/terminal/advice.ts';
import { adviceIn, collectAdvice } from './collect.ts';
import { faultOf } from './parse.ts';

const ADVICE = collectAdvice();

test('kv accepts each command that a message advises', () => {
  const faults = ADVICE.flatMap((advice) => faultOf(advice) ?? []);
  if (faults.length > 0) expect.fail(`Correct these messages:\n\n${faults.join('\n\n')}\n`);
});

test.each(['src/base/error-rows/', 'src/cli/', 'src/operator/', 'ui/src/', 'deploy/prometheus/'])(
  'the search finds the advice in %s',
  (folder) =>
    expect(ADVICE.filter(({ place }) => place.startsWith(folder)).length).toBeGreaterThan(5),
);

/** `#{` stands for `${`. */
const faultsIn = (code: string, file = 'a.tsx'): string =>
  adviceIn(file, code.replaceAll('#{', '$' + '{'))
    .map(faultOf)
    .join('');

test.each([
  ["'See `kv stauts`.'", /unknown command/],
  ["'Run kv backup lsit, and wait.'", /unknown command/],
  ["'Use `kv member ' + 'add --lerner`.'", /unknown option '--lerner'/],
  ["'Use `kv standby promote --forse`.'", /unknown option/],
  ["'Use `kv audit --kind flushes`.'", /Allowed choices/],
  ["'Then run kv config set durability safe, or wait.'", /it is one of/],
  ["'Change it with `kv config set groups`.'", /groups cannot be set/],
  ["'Run `kv backup list` to see them.'", /must be whole/],
  ['`Run \\`kv inspect #{folder}\\`.`', /Write shellWord\(folder\)/],
  ['<p>See <code>kv index ad</code></p>', /unknown command/],
])('it finds the fault in %s', (code, fault) => expect(faultsIn(code)).toMatch(fault));

test('it finds a fault in an alert that goes on in the next line', () => {
  const alert = '  remedy: >-\n    Run kv group\n    lst: it says why.\n';
  expect(faultsIn(alert, 'alerts.yml')).toMatch(/unknown command/);
});

test.each([
  "'Without a file, kv reads the variable. See kv status for more.'",
  "'Run `kv restore` again, or run `kv backup list PLACE`.'",
  '`Run \\`kv config set quota #{bytes / MIB}MiB\\` or \\`kv inspect #{shellWord(folder)}\\`.`',
])('it accepts %s', (code) => expect(faultsIn(code)).toBe(''));

test('advice that changes a cluster gets its flags, once', () => {
  const target = { to: '[::1]:7001', http: null, access: ['--password-file', "Ann's file"] };
  const flags = `--to '[::1]:7001' --password-file 'Ann'\\''s file'`;
  const text = withTarget('Run `kv config set replicas 3`, not `kv config set quota`.', target);
  expect(text).toBe(`Run \`kv config set replicas 3 ${flags}\`, not \`kv config set quota\`.`);
  expect(withTarget(text, target)).toBe(text);
  expect(withTarget('kv member remove 4', { ...target, http: 'a:1', access: [] })).toBe(
    'kv member remove 4 --http a:1',
  );
});
