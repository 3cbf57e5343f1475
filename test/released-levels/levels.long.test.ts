/**
 * A released feature level never changes, or replicas of two versions would diverge in an upgrade.
 * If a test here fails, make the change depend on `keys.level`. Never record a level again.
 */
import { describe, expect, test } from 'vitest';
import { GROUP } from '../../src/core/apply/testing/fixture.ts';
import { digestOf, newStore, readRecording, rowsUpTo } from './recording.ts';

const RELEASED_LEVELS = [4, 5, 6, 7, 8, 9];

const usesOf = (options: string, ...commands: string[]) =>
  options
    .split(' ')
    .flatMap((it) => commands.map((command) => [it, command.replace('_', it)] as const));

/** For each option that a later level adds to a released command: the option, and a use of it. */
const LATER_OPTIONS: readonly (readonly [option: string, command: string])[] = [
  ['NOVALUES', 'HSCAN hash 0 NOVALUES'],
  ['NOSCORES', 'ZSCAN zset 0 NOSCORES'],
  ...usesOf('IFDEQ IFDNE', 'SET k v _ 0123456789abcdef', 'DELEX k _ 0123456789abcdef'),
  ...usesOf('DIFF DIFF1 ANDOR ONE', 'BITOP _ d a b'),
  ...usesOf(
    'COUNT',
    ...['ZUNION', 'ZINTER', 'ZUNIONSTORE d', 'ZINTERSTORE d'].map(
      (it) => `${it} 1 zset AGGREGATE _`,
    ),
  ),
  ...usesOf('KEEPREF DELREF ACKED', 'XADD x _ * f v', 'XTRIM x MAXLEN 1 _'),
  ['IDMP', 'XADD x IDMP p m * f v'],
  ['IDMPAUTO', 'XADD x IDMPAUTO p * f v'],
  ['CLAIM', 'XREADGROUP GROUP g c CLAIM 0 STREAMS x >'],
  // Only the syntax has gained these. The recorded requests have GET with a pattern.
  ['GET', 'SORT zset GET'],
  ['GET', 'SORT_RO zset GET'],
];
/** The options that a release knew only to refuse them. The tests of their commands hold those errors. */
const REFUSED_BY_NAME: Readonly<Record<string, readonly string[]>> = {
  'ft.create': ['LANGUAGE', 'LANGUAGE_FIELD'],
  'ft.search': ['HIGHLIGHT', 'SUMMARIZE', 'LANGUAGE'],
};
/** Each of these commands gets a new store, and every few large regions cost a garbage collection. */
const SMALL_REGION_BYTES = 64 * 1024;
const FILLING = ['HSET hash f v', 'ZADD zset 1 m'];

describe.each(RELEASED_LEVELS)('feature level %i', (level) => {
  const recording = readRecording(level);
  const rows = rowsUpTo(level);

  test('has the released commands, and no other', () => {
    const factsOf = (all: typeof rows) =>
      Object.fromEntries(Object.entries(all).map(([name, { facts }]) => [name, facts]));
    expect(factsOf(rows)).toEqual(factsOf(recording.rows));
  });

  test('takes an option of a later level as any other word', () => {
    const reply = (command: string): string => {
      const commands = [...FILLING, command].map(
        (line) => ({ database: 0, protocol: 2, words: line.split(' ') }) as const,
      );
      return newStore({ featureLevel: level }, GROUP, SMALL_REGION_BYTES)({ stamp: 0, commands })
        .value;
    };
    for (const [name, { options }] of Object.entries(rows)) {
      const released = [...recording.rows[name]!.options, ...(REFUSED_BY_NAME[name] ?? [])];
      for (const option of options.filter((it) => !released.includes(it))) {
        const start = `${name.replace('|', ' ').toUpperCase()} `;
        const use = LATER_OPTIONS.find((it) => it[0] === option && it[1].startsWith(start))?.[1];
        expect(use, `LATER_OPTIONS lacks ${option} of ${name}`).toBeDefined();
        const other = reply(use!.replace(option, 'NOSUCH')).replace('NOSUCH', option);
        expect(reply(use!)).toBe(other);
      }
    }
  });

  test.each(recording.series)('gives the released results and fuel: $name', (series) => {
    const apply = newStore(series.settings, series.group);
    for (const [at, request] of series.requests.entries()) {
      const outcome = apply(request);
      if (digestOf(outcome) === series.digests[at]) continue;
      expect.fail(
        `request ${at}, ${JSON.stringify(request)}, now gives ${JSON.stringify(outcome)}`,
      );
    }
  });
});
