/** Rules against the whole table of commands. test/system/redis/rights.ts compares them with Redis. */

import { expect, test } from 'vitest';
import { CLASS_CATEGORIES, categoriesOf, classOf } from '../../src/core/access/categories.ts';
import { mayMonitor } from '../../src/core/access/check.ts';
import { accountOf, rightsOf } from '../../src/core/access/rules.ts';
import { STORE_COMMANDS } from '../../src/core/apply/table.ts';
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import { Arguments, latin1Bytes } from '../../src/core/commands/arguments.ts';
import { callableAmong } from '../../src/core/features/scripts/callable.ts';
import { COMMANDS, isCommandName, mayRun } from '../../src/core/protocol/resp/table.ts';

const rights = (rules: string) => rightsOf(accountOf(rules.split(' '))!);
const allowed = (rules: string) => {
  const own = rights(rules);
  return COMMANDS.filter((row) => own.allows(row)).map(({ name }) => name);
};

test('a rule can name every command, and then decides it', () => {
  for (const { name } of COMMANDS) {
    const verdicts = [`+@all -${name}`, `-@connection +${name}`].map((it) =>
      mayRun(rights(it), name),
    );
    expect([name, isCommandName(name), ...verdicts]).toEqual([name, true, false, true]);
  }
});

test("a command on keys has its type's category; a new group needs a line in categories.ts", () => {
  const isTopic = (name: string) => !['read', 'write', 'fast', 'slow', 'blocking'].includes(name);
  const lacking = COMMANDS.filter((row) => classOf(row) !== 0 && !categoriesOf(row).some(isTopic));
  expect(lacking.map(({ name }) => name)).toEqual(['memory|usage']);
});

test('a command has the same categories in a script', () => {
  for (const row of COMMANDS) {
    const words = row.name.split('|');
    while (words.length < Math.abs(row.arity)) words.push('1');
    const found = callableAmong(STORE_COMMANDS)(
      Arguments.of(words.map(latin1Bytes)),
      FEATURE_LEVEL_MAX,
    );
    if (typeof found === 'string' || found.name !== row.name) continue;
    expect([row.name, ...categoriesOf(found)]).toEqual([row.name, ...categoriesOf(row)]);
  }
});

test("level 4's rules mean the same after a rule about one command", () => {
  const rules = [...CLASS_CATEGORIES.keys()].flatMap((name) => [`+@${name}`, `-@${name}`]);
  for (const start of ['+@all', '-@all']) {
    for (const rule of [...rules, '+@connection', '+@transaction']) {
      expect(allowed(`${start} -debug ${rule}`), rule).toEqual(allowed(`${start} ${rule}`));
    }
  }
});

test('an open command is denied only by its name, or as a part of a connection or transaction', () => {
  const may = (rules: string) => ['ping', 'multi', 'info'].map((it) => mayRun(rights(rules), it));
  expect(may('-@all -@dangerous -@fast -@slow -@admin')).toEqual([true, true, true]);
  expect(may('-@connection -info')).toEqual([false, true, false]);
  expect(may('-@connection -@transaction +ping')).toEqual([true, false, true]);
});

test('SCRIPT FLUSH can be denied apart from EVAL, and MONITOR can be given alone', () => {
  const own = rights('+@scripting -script|flush');
  expect(['eval', 'script|load', 'script|flush'].map((it) => mayRun(own, it))).toEqual([
    true,
    true,
    false,
  ]);
  expect(['~* &* +monitor', '~* &* +@all -monitor'].map(rights).map(mayMonitor)).toEqual([
    true,
    false,
  ]);
});
