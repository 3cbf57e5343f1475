/**
 * `kv --test`: checks that this installation computes and stores correctly on this machine.
 *
 * The last line is `N passed, N failed`. For the project's test suite, run `npm test`.
 */
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { EXIT, type ExitStatus } from '../base/exit.ts';
import { integerWithin } from './options/arguments.ts';
import type { Check } from './self-test/check.ts';
import { SIMULATOR } from './sim.ts';

export function register(program: Command): void {
  program
    .command('test')
    .option(
      '--seeds <count>',
      'how many simulated clusters to run',
      integerWithin(1, 1_000_000),
      20,
    )
    .action(async ({ seeds }: { seeds: number }) => {
      process.exitCode = await selfTest(seeds);
    });
}

async function selfTest(seedCount: number): Promise<ExitStatus> {
  const [{ vectorChecks }, { frameChecks }, { logChecks }, { scriptChecks }] = await Promise.all([
    import('./self-test/vectors.ts'),
    import('./self-test/frames.ts'),
    import('./self-test/log.ts'),
    import('./self-test/scripts.ts'),
  ]);
  let [passed, failed] = [0, 0];
  for (const check of [...vectorChecks, ...frameChecks, ...logChecks, ...scriptChecks]) {
    if (await holds(check)) passed++;
    else failed++;
  }
  const seeds = existsSync(SIMULATOR) ? await simulatorSeeds(seedCount) : { passed: 0, failed: 0 };
  say(`${passed + seeds.passed} passed, ${failed + seeds.failed} failed`);
  if (seeds.failed > 0) return EXIT.VIOLATION_FOUND;
  return failed === 0 ? EXIT.OK : EXIT.ERROR;
}

async function holds({ claim, run }: Check): Promise<boolean> {
  try {
    await run();
    say(`ok    ${claim}`);
    return true;
  } catch (error) {
    say(`FAIL  ${claim}\n      ${error instanceof Error ? error.message : String(error)}`);
    return false;
  }
}

async function simulatorSeeds(count: number) {
  const { runSeeds } = await import('./self-test/simulator.ts');
  const { passed, failed, detail } = await runSeeds(count);
  say(
    `${failed === 0 ? 'ok  ' : 'FAIL'}  the simulator's seeds: ${passed} passed, ${failed} failed`,
  );
  if (detail !== '') say(`      ${detail}`);
  return { passed, failed };
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
