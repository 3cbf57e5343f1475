/**
 * The command line of the runner of checks. registry.ts has the checks, and runs.ts runs them.
 *
 * Usage: node scripts/checks/main.ts [LIST | NAME…] [OPTION…]
 */
import { InvalidArgumentError, Option, program } from 'commander';
import { exitOnClosedStdout } from '../../src/terminal/output.ts';
import { SIZES, type Size } from '../../test/system/harness/size.ts';
import { type Check, LIST_NAMES, type ListName, SHARES, type Share } from './check.ts';
import { checkNamed, checksOf, listsOf, sizeOf, withBuilds } from './lists.ts';
import { CHECKS } from './registry.ts';
import { runCi, runEndless, runFull, runList, runNamed } from './runs.ts';
import { type Choices, IS_PRESENT, uselessChoice, wordsOf } from './stages.ts';

const EXIT_USAGE = 2;

interface Flags extends Choices {
  readonly size?: Size;
  readonly share?: Share;
  readonly again?: true;
  readonly keepPassed?: true;
  readonly list?: true;
}

/** The flags that have an effect on each list. Checks that are named take the others. */
const LIST_FLAGS: Readonly<Record<ListName, readonly (keyof Flags)[]>> = {
  test: [],
  ci: ['share'],
  full: ['again', 'keepPassed'],
  endless: ['seconds'],
  bench: ['size'],
};
const NAMED_FLAGS: readonly (keyof Flags)[] = ['size', 'only', 'seed', 'seconds'];

async function main(words: readonly string[], flags: Flags): Promise<void> {
  // The npm scripts of two lists are called ci:full and ci:endless.
  const names = words.map((word) => word.replace(/^ci:/, ''));
  const list = LIST_NAMES.find((name) => names.length === 1 && name === names[0]);
  const named = list === undefined ? names.map(namedCheck) : [];
  const usualSize = flags.seconds === undefined ? 'short' : 'full';
  const size = flags.size ?? (list === undefined ? usualSize : sizeOf(list));
  if (flags.list) {
    const all = flags.share === undefined ? CHECKS : checksOf('ci', flags.share);
    const checks = list === undefined ? named : checksOf(list, flags.share);
    return printRows(names.length > 0 ? checks : all, size, flags);
  }
  if (names.length === 0) program.help({ error: true });
  refuseUselessFlags(list, named, flags);
  if (!IS_PRESENT['native helper']()) {
    process.stdout.write('There is no native helper, so only the plain ports are tested.\n');
  }
  process.exitCode = await run(list, named, size, flags);
}

function run(list: ListName | undefined, named: readonly Check[], size: Size, flags: Flags) {
  switch (list) {
    case undefined:
      return runNamed(withBuilds(named), size, (check) => (named.includes(check) ? flags : {}));
    case 'ci':
      return runCi(flags.share);
    case 'full':
      return runFull(flags);
    case 'endless':
      return runEndless(flags.seconds);
    default:
      return runList(list, size);
  }
}

function namedCheck(name: string): Check {
  if (LIST_NAMES.some((list) => list === name)) {
    program.error(`error: "${name}" is a list, so it must be the only name.`);
  }
  return (
    checkNamed(name) ?? program.error(`error: there is no check "${name}". --list shows the names.`)
  );
}

function refuseUselessFlags(list: ListName | undefined, named: readonly Check[], flags: Flags) {
  const useful = list === undefined ? NAMED_FLAGS : LIST_FLAGS[list];
  for (const option of program.options) {
    const key = option.attributeName();
    if (key === 'full' || !(key in flags) || useful.some((it) => it === key)) continue;
    const subject = list === undefined ? 'a check that is named' : `the list ${list}`;
    program.error(`error: ${option.long} has no effect on ${subject}.`);
  }
  for (const check of named) {
    const choice = uselessChoice(check, flags);
    if (choice === null) continue;
    program.error(`error: --${choice} has no effect on ${check.name}. --list shows its command.`);
  }
}

function printRows(checks: readonly Check[], size: Size, choices: Choices): void {
  exitOnClosedStdout();
  for (const check of checks) {
    const lists = listsOf(check).map((it) =>
      it === 'ci' && check.share !== undefined ? `ci/${check.share}` : it,
    );
    const line = wordsOf(check, size, uselessChoice(check, choices) === null ? choices : {});
    process.stdout.write(
      `${check.name.padEnd(24)} ${lists.join(' ').padEnd(20)} ${line.join(' ')}\n`,
    );
  }
}

function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text))
    throw new InvalidArgumentError('It must be a whole number above 0.');
  return Number(text);
}

function share(text: string): Share {
  const found = SHARES.find((it) => `${it}` === text);
  if (found === undefined) throw new InvalidArgumentError(`The shares are ${SHARES.join(', ')}.`);
  return found;
}

await program
  .name('npm run check --')
  .argument('[names...]', `checks and benchmarks, or one of the lists ${LIST_NAMES.join(', ')}`)
  .addOption(new Option('--size <size>', 'how much a check does (default: short)').choices(SIZES))
  .addOption(new Option('--full', 'the same as --size full').implies({ size: 'full' }))
  .option('--only <pattern>', 'run only the tests whose names match')
  .option(
    '--seed <number>',
    'repeat the run that printed this seed; other tests draw none',
    wholeNumber,
  )
  .option('--seconds <number>', 'run a search in its full size for this long', wholeNumber)
  .option('--share <number>', "ci: run this share of the system tests, not the commit's", share)
  .addOption(new Option('--again', 'full: also run what has passed').conflicts('keepPassed'))
  .option('--keep-passed', 'full: do not repeat what has passed, although the sources have changed')
  .option('--list', 'print the name, the lists and the command line of each, and run nothing')
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : EXIT_USAGE))
  .action(main)
  .parseAsync();
