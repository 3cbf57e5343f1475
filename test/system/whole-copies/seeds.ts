/** Runs seeds, and judges what they have covered together. */
import assert from 'node:assert/strict';
import { FEATURES } from '../../../src/core/apply/features.ts';
import { BACKUP, MOMENT, UNDO } from './backups.ts';
import { CONTENTS, Coverage, LIMITS } from './coverage.ts';
import { CSV, LINES, RDB } from './files.ts';
import { GENERATORS } from './generators.ts';
import { HAZARD_NAMES, namesIn } from './hazards.ts';
import { FROM_REDIS, FROM_REPLICA } from './redis.ts';
import { GOING_BACK, PROMOTION, SWITCH_OVER } from './standbys.ts';
import { generatorsOf, type Mix, Trial, type TrialPlan } from './trial.ts';

// biome-ignore format: a table
export const ROUTES = [
  BACKUP, MOMENT, UNDO, LINES, CSV, RDB, SWITCH_OVER, PROMOTION, GOING_BACK, FROM_REDIS, FROM_REPLICA,
];
/** So many seeds in a row take each route into one group and into several. */
const ROUND_SEEDS = 2 * ROUTES.length;
const MIXES: readonly Mix[] = ['all', 'some', 'carried', 'some'];
/** From this number of seeds on, a run must reach every limit. */
export const THOROUGH_SEEDS = 2 * MIXES.length * ROUND_SEEDS;
/** With all features: a backup, an undo, JSON lines, a promotion, going back, and a cut-over from Redis. */
export const QUICK_SEEDS = [0, 2, 3, 7, 52, 64];

/** The seed's number decides the route and the mix, so that any run of seeds covers them evenly. */
export const planOf = (seed: number): TrialPlan => ({
  seed,
  route: ROUTES[seed % ROUTES.length]!,
  isIntoSeveral: seed % 2 === 1,
  mix: MIXES[Math.floor(seed / ROUND_SEEDS) % MIXES.length]!,
  // Five and the number of routes have no common divisor, so every route has cold seeds.
  isCold: seed % 5 === 0 || seed % 5 === 3,
});

const cellOf = ({ route, isIntoSeveral }: TrialPlan): string =>
  `${route.name} into ${isIntoSeveral ? 'several groups' : 'one group'}`;

export function demandGenerators(): void {
  const lacking = FEATURES.filter((it) => !GENERATORS.some(({ feature }) => feature === it));
  const names = lacking.map((it) => `number ${FEATURES.indexOf(it) + 1} (${it.commands[0]?.name})`);
  assert(lacking.length === 0, `These features need a row in generators.ts: ${names.join(', ')}.`);
}

/** Returns whether the property holds for the seed. */
async function runSeed(seed: number, coverage: Coverage): Promise<boolean> {
  const trial = new Trial(planOf(seed));
  const { plan, layouts, notes } = trial;
  const { APEX_TEST_TRACE } = process.env;
  const before = process.cpuUsage();
  const failure = await plan.route.run(trial).then(
    () => null,
    (error: Error) => error,
  );
  const hazards = namesIn(trial.hazards);
  const states = [trial.isTight ? 'a full quota' : [], plan.isCold ? 'cold' : []];
  const facts = [`${plan.mix} features`, ...states, hazards].flat().join(', ');
  const { user, system } = process.cpuUsage(before);
  const ofTools = trial.runs.reduce((sum, it) => sum + it.cpuMicros, 0);
  const [here, there] = [user + system, ofTools].map((it) => (it / 1e6).toFixed(1));
  const title = `seed ${seed}: ${plan.route.name} from ${layouts.source} to ${layouts.target}, ${facts}`;
  console.log(
    `${title}: ${failure === null ? 'ok' : 'FAILED'} (CPU ${here} s, and ${there} s in tools)`,
  );
  // A failure may not come again, and an importer or archiver in the background often tells its cause.
  for (const { line, text, status } of trial.runs) {
    if (APEX_TEST_TRACE || (failure !== null && line.includes('follow')))
      console.log(`$ ${line}\n${text}→ ${status}`);
  }
  if (failure !== null) {
    console.log(failure instanceof assert.AssertionError ? failure.message : failure.stack);
    console.log(`  replay  npm run check -- whole-copies --seed ${seed}`);
  } else {
    const cell = cellOf(plan);
    if (trial.runs.some((it) => it.coldReads > 0)) notes.limits.add('values in scratch files');
    coverage.add([cell, ...hazards, ...notes.limits, ...trial.contents]);
    coverage.add([...notes.features].flatMap((it) => [`the feature ${it}`, `${cell} with ${it}`]));
  }
  await trial.close();
  return failure === null;
}

function demandCoverage(coverage: Coverage, seeds: number): void {
  const plans = Array.from({ length: ROUND_SEEDS }, (_, seed) => planOf(seed));
  const crossed = plans.flatMap((plan) => {
    // Such a plan's source has one group too, and so refuses the settings of groups.
    const hasOneGroup = plan.route.isInPlace && !plan.isIntoSeveral;
    const possible = generatorsOf(plan.route).filter(
      ({ name }) => !hasOneGroup || name !== 'cluster',
    );
    return possible.map(({ name }) => `${cellOf(plan)} with ${name}`);
  });
  const limits = [...LIMITS, ...HAZARD_NAMES];
  const features = GENERATORS.map(({ name }) => `the feature ${name}`);
  const wanted = [...features, ...CONTENTS];
  if (seeds >= THOROUGH_SEEDS) {
    const least = Math.min(...crossed.map((it) => coverage.countOf(it)));
    console.log(`Each route and kind of target had each feature at least ${least} times.`);
    wanted.push(...crossed, ...limits);
  }
  console.log(`Reached: ${limits.map((it) => `${it} ${coverage.countOf(it)}`).join(', ')}.`);
  const missed = wanted.filter((it) => coverage.countOf(it) === 0);
  assert(missed.length === 0, `No seed has reached: ${missed.join('; ')}.`);
}

export async function runSeeds(seeds: readonly number[]): Promise<void> {
  const coverage = new Coverage();
  const failed: number[] = [];
  for (const seed of seeds) if (!(await runSeed(seed, coverage))) failed.push(seed);
  assert(failed.length === 0, `The property fails for these seeds: ${failed.join(', ')}.`);
  if (seeds.length >= ROUTES.length || seeds === QUICK_SEEDS)
    demandCoverage(coverage, seeds.length);
}
