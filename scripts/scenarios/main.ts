/**
 * `npm run scenarios:mutants [-- ID …]`: checks that each directed scenario passes unchanged and
 * fails under the mutant that sim/scenarios/index.tsv names. Exits with 0 if all do.
 *
 * `--only-mutants` leaves out the unchanged run, for a list that has Vitest's projects anyway.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import type { Vitest } from 'vitest/node';
import { readIndex, type Scenario } from './index.ts';
import { runScenarios, startVitest } from './run.ts';

/** The time budget assumes two cores (docs/internals/testing.md). */
const JOBS = 2;

const { values, positionals } = parseArgs({
  options: { 'only-mutants': { type: 'boolean', default: false } },
  allowPositionals: true,
});
const wanted = new Set(positionals.map((id) => id.toLowerCase()));
const isWanted = ({ id, mutant }: Scenario): boolean =>
  wanted.size === 0 || wanted.has(id.toLowerCase()) || wanted.has(mutant.toLowerCase());

const { scenarios, absences } = readIndex();
const rows = scenarios.filter(isWanted);
const complaints: string[] = [];
let passed = 0;

async function expectOutcome(vitest: Vitest, mutant: string | null): Promise<void> {
  const group = rows.filter((row) => mutant === null || row.mutant === mutant);
  const wish = mutant === null ? 'passes' : 'fails';
  const outcomes = await runScenarios(vitest, group, mutant);
  for (const [at, outcome] of outcomes.entries()) {
    const { id, title } = group[at]!;
    const where = mutant === null ? 'without a mutant' : `under ${mutant}`;
    const line = `${id}  ${where}: ${outcome}  (${title})`;
    if (outcome === wish) passed++;
    else complaints.push(line);
    process.stdout.write(`${outcome === wish ? 'ok  ' : 'BAD '} ${line}\n`);
  }
}

const mutants = new Set(rows.map((row) => row.mutant).sort());
/** The jobs share this iterator, so each run is taken once. */
const runs = (values['only-mutants'] ? [...mutants] : [null, ...mutants]).values();

async function runJob(): Promise<void> {
  const vitest = await startVitest();
  for (const mutant of runs) await expectOutcome(vitest, mutant);
  await vitest.close();
}

await Promise.all(Array.from({ length: JOBS }, runJob));
const ids = new Set(rows.map(({ id }) => id));
process.stdout.write(`\n${ids.size} rows, ${rows.length} tests, ${absences.length} do not apply\n`);
for (const complaint of complaints) process.stdout.write(`BAD  ${complaint}\n`);
process.stdout.write(`${passed} passed, ${complaints.length} failed\n`);
process.exitCode = complaints.length === 0 ? 0 : 1;
