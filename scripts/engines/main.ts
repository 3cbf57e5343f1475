/**
 * `npm run sim:engines -- --seeds 1..10`: checks that seeds give identical runs on several engines:
 * Node (sources and bundle) and Chromium. Each seed runs in every world.
 *
 * Exit: 0 equal everywhere · 10 a difference · 12 an engine is missing · 2 usage.
 */
import { parseArgs } from 'node:util';
import { BUNDLE, ENTRY, writeBundle } from './bundle.ts';
import { chromiumEngine } from './chromium-engine.ts';
import type { EngineAnswers } from './compare.ts';
import { EngineMissing } from './engine.ts';
import { NODE_ENGINE } from './node-engine.ts';
import { type EngineRun, EXIT, report, runAll } from './run-all.ts';
import type { EngineOrder } from './simulator.ts';

const USAGE =
  'npm run sim:engines -- [--seeds A..B | --seconds S [--from SEED]] [--chromium PATH] [--json]';

/** A range of seeds, or consecutive seeds of which none starts after `seconds`. */
type Search =
  | { readonly first: number; readonly last: number }
  | { readonly first: number; readonly seconds: number };

interface Asked {
  readonly search: Search;
  readonly chromium: string | null;
  readonly isJson: boolean;
}

function parse(args: readonly string[]): Asked | null {
  const options = {
    seeds: { type: 'string' },
    seconds: { type: 'string' },
    from: { type: 'string' },
    chromium: { type: 'string' },
    json: { type: 'boolean', default: false },
  } as const;
  try {
    const { values } = parseArgs({ args: [...args], options });
    const search = searchOf(values);
    return search && { search, chromium: values.chromium ?? null, isJson: values.json };
  } catch {
    return null;
  }
}

function searchOf(flags: { seeds?: string; seconds?: string; from?: string }): Search | null {
  if (flags.seconds === undefined) {
    const match = /^(\d{1,15})\.\.(\d{1,15})$/.exec(flags.seeds ?? '1..3');
    const [first, last] = [Number(match?.[1]), Number(match?.[2])];
    return first <= last && flags.from === undefined ? { first, last } : null;
  }
  const [from, seconds] = [flags.from ?? `${Date.now()}`, Number(flags.seconds)];
  const isValid = flags.seeds === undefined && /^\d{1,15}$/.test(from) && seconds > 0;
  return isValid ? { first: Number(from), seconds } : null;
}

function ordersOf(first: number, last: number): EngineOrder[] {
  const seeds = Array.from({ length: last - first + 1 }, (_, at) => `${first + at}`);
  return (['cluster', 'dense', 'swim', 'moves', 'reads'] as const).flatMap((world) =>
    seeds.map((seed) => ({ seed, world })),
  );
}

/** A timed search gives the engines one seed at a time, so that all of them run the same seeds. */
async function runSearch(runs: readonly EngineRun[], search: Search): Promise<EngineAnswers[]> {
  if ('last' in search) return runAll(runs, ordersOf(search.first, search.last));
  console.log(`seeds from ${search.first}, for ${search.seconds} s`);
  const endMs = Date.now() + 1_000 * search.seconds;
  const rounds: EngineAnswers[][] = [];
  do {
    const seed = search.first + rounds.length;
    rounds.push(await runAll(runs, ordersOf(seed, seed)));
  } while (Date.now() < endMs);
  return runs.map(({ engine }, at) => ({
    engine: engine.name,
    answers: rounds.flatMap((round) => round[at]!.answers),
  }));
}

async function engineRuns(asked: Asked): Promise<EngineRun[]> {
  const browser = await chromiumEngine(asked.chromium);
  await writeBundle(ENTRY, BUNDLE);
  const sources = { ...NODE_ENGINE, name: `${NODE_ENGINE.name}, sources` };
  return [
    { engine: sources, module: ENTRY },
    { engine: NODE_ENGINE, module: BUNDLE },
    { engine: browser, module: BUNDLE },
  ];
}

async function main(args: readonly string[]): Promise<number> {
  const asked = parse(args);
  if (asked === null) {
    console.error(USAGE);
    return EXIT.usage;
  }
  try {
    const results = await runSearch(await engineRuns(asked), asked.search);
    return report(results, asked.isJson, console.log);
  } catch (error) {
    if (!(error instanceof EngineMissing)) throw error;
    console.error(`nothing was compared: ${error.message}`);
    return EXIT.missing;
  }
}

process.exitCode = await main(process.argv.slice(2));
