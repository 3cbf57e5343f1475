/** The simulator's commands. Each returns the exit code and the `--json` output. */
import type { Mutant } from '../mutants/mutant.ts';
import { oldSeedsLast } from '../run/old-seeds.ts';
import { isDenseSeed } from '../run/sorts.ts';
import { TraceRecorder } from '../world/trace.ts';
import { type Answer, EXIT, exitOf, type Print, seedJson } from './answer.ts';
import type { Request, SeedRange, Task } from './arguments.ts';
import { Coverage } from './coverage.ts';
import { huntMutant, type MutantReport } from './hunt-mutant.ts';
import { KILLS_FILE, readKills, seedsBehind, withKill, writeKills } from './kills.ts';
import { runInThread, runSeeds } from './pool.ts';
import { failureLine, failureText, inSeconds, passLine, TABLE_HEAD, tableRow } from './print.ts';
import { Progress } from './progress.ts';
import { RaftTraceFile } from './raft-trace-file.ts';
import { type RunSpec, type SeedReport, seedAsJson, worldsOf } from './report.ts';
import type * as RunOne from './run-one.ts';
import { shrinkSeed } from './shrink-command.ts';
import { writeTrace } from './trace-file.ts';
import { reportTwice, runTwice } from './twice.ts';

type TaskOf<Kind extends Task['kind']> = Extract<Task, { readonly kind: Kind }>;

/** `killsFile` holds the seeds for `--recorded` and `--record`. */
export async function runCommand(
  request: Request,
  print: Print,
  killsFile = KILLS_FILE,
): Promise<Answer> {
  const { task } = request;
  switch (task.kind) {
    case 'seed':
      return oneSeed(task, request, print);
    case 'seeds':
      return manySeeds(seedsOf(task.range), task, request, print);
    case 'timed':
      return timedSearch(task, request, print);
    case 'mutants':
      return hunt(task, request, { print, killsFile });
    case 'sweep':
      return (await import('./sweep-command.ts')).sweep(task.sweep, request.spec.nodes, print);
  }
}

const seedsOf = (range: SeedRange): Generator<string> => oldSeedsLast(() => seedsBetween(range));

function* seedsBetween({ first, last }: SeedRange): Generator<string> {
  for (let seed = first; seed <= last; seed++) yield seed.toString();
}

const SEED_MAX = 2n ** 64n - 1n;

/** Runs consecutive seeds until the time is over, and at least one. */
async function timedSearch(task: TaskOf<'timed'>, request: Request, print: Print): Promise<Answer> {
  const first = task.firstSeed === null ? BigInt(Date.now()) * 100_000n : BigInt(task.firstSeed);
  print(`seeds from ${first}, for ${task.seconds} s`);
  const seeds = until(Date.now() + 1_000 * task.seconds, seedsBetween({ first, last: SEED_MAX }));
  const { exitCode, json, runs } = await manySeeds(seeds, task, request, print);
  const last = first + BigInt(runs - 1);
  print(`ran --seeds ${first}..${last}`);
  const range = { firstSeed: seedAsJson(`${first}`), lastSeed: seedAsJson(`${last}`) };
  return { exitCode, json: { ...json, ...range } };
}

function* until(endMs: number, seeds: Iterable<string>): Generator<string> {
  for (const seed of seeds) {
    yield seed;
    if (Date.now() >= endMs) return;
  }
}

async function oneSeed(task: TaskOf<'seed'>, request: Request, print: Print): Promise<Answer> {
  const { seed, isTwice, mutant } = task;
  const { spec } = request;
  if (isTwice) {
    const id = mutant?.id ?? null;
    const asked = { spec: inWorldOf(mutant, spec), mutant: id };
    return reportTwice(await runTwice(seed, asked.spec, id), asked, print);
  }
  if (task.isShrunk) {
    return shrinkSeed(task, { ...request, spec: inWorldOf(mutant, spec) }, print);
  }
  const report = await reportOf(task, spec);
  const isPassed = report.verdict === 'pass';
  print(isPassed ? passLine(report) : failureText(report, spec, mutant?.id ?? null));
  for (const line of report.story) print(line);
  return { exitCode: exitOf(report), json: seedJson(report) };
}

/** A mutant runs in its own world. */
const inWorldOf = (mutant: Mutant | null, spec: RunSpec): RunSpec => ({
  ...spec,
  world: mutant?.world ?? spec.world,
});

/** Loaded lazily: a main thread that only distributes seeds starts faster without it. */
const loadRuns = (): Promise<typeof RunOne> => import('./run-one.ts');

async function reportOf(task: TaskOf<'seed'>, spec: RunSpec): Promise<SeedReport> {
  const { seed, traceFile, raftTraceFile, mutant, wantsStory } = task;
  if (mutant !== null || wantsStory) {
    return runInThread(
      {
        seed,
        spec: inWorldOf(mutant, spec),
        view: wantsStory ? ('story' as const) : ('none' as const),
      },
      mutant?.id ?? null,
    );
  }
  const { NO_OBSERVERS, runOne } = await loadRuns();
  if (raftTraceFile !== null) return runTraced(seed, spec, raftTraceFile);
  if (traceFile === null) return runOne(seed, spec, NO_OBSERVERS);
  const recorder = new TraceRecorder(Number.POSITIVE_INFINITY);
  const report = runOne(seed, spec, { ...NO_OBSERVERS, recorder });
  writeTrace(traceFile, recorder);
  return report;
}

async function runTraced(seed: string, spec: RunSpec, path: string): Promise<SeedReport> {
  const { NO_OBSERVERS, runOne } = await loadRuns();
  const file = new RaftTraceFile(path);
  try {
    const raftTrace: RunOne.Observers['raftTrace'] = (timeUs, event) => file.take(timeUs, event);
    return runOne(seed, spec, { ...NO_OBSERVERS, raftTrace });
  } finally {
    file.close();
  }
}

interface SeedsAnswer extends Answer {
  /** The number of seeds that were reported. */
  readonly runs: number;
}

async function manySeeds(
  seeds: Iterator<string>,
  task: TaskOf<'seeds' | 'timed'>,
  { spec, jobs }: Request,
  print: Print,
): Promise<SeedsAnswer> {
  const startedMs = Date.now();
  const progress = new Progress();
  // Seed 0 is wide, so it has every world that a seed of the range may have.
  const coverage = new Coverage(...worldsOf('0', spec));
  const failed: string[] = [];
  const gaveUp: string[] = [];
  const sums = { simulatedMs: 0, events: 0, operations: 0 };
  let passed = 0;
  let exitCode: number = EXIT.pass;
  const view = task.isTwice ? 'twice' : 'none';
  const pool = { spec, view, jobs, mutant: null, seedCpuMsMax: null } as const;
  for await (const report of runSeeds(seeds, pool)) {
    sums.simulatedMs += report.simulatedMs;
    sums.events += report.events;
    sums.operations += report.operations;
    coverage.add(report);
    if (report.gaveUp !== null) gaveUp.push(report.seed);
    const isPassed = report.verdict === 'pass';
    if (isPassed) passed++;
    else {
      failed.push(report.seed);
      exitCode = exitCode === EXIT.violation ? exitCode : exitOf(report);
    }
    progress.clear();
    if (!isPassed) print(failureLine(report, spec));
    else if (task.kind === 'timed' || report.gaveUp !== null) print(passLine(report));
    progress.show(`${passed} passed, ${failed.length} failed, last seed ${report.seed}`);
    if (!isPassed && !task.isKeptGoing) break;
  }
  progress.clear();
  const wallMs = Date.now() - startedMs;
  const size = `${inSeconds(sums.simulatedMs)} simulated in ${inSeconds(wallMs)}`;
  print(`${passed} passed, ${failed.length} failed: ${size}, ${sums.events} events`);
  const runs = passed + failed.length;
  if (gaveUp.length > 0) print(gaveUpLine(gaveUp.length, runs));
  if (exitCode === EXIT.pass && gaveUp.length > gaveUpMax(runs)) exitCode = EXIT.undecided;
  for (const line of coverage.lines()) print(line);
  const covered = {
    missedProbes: coverage.missed(),
    probes: coverage.counts(),
    stalls: coverage.stalls(),
  };
  const listed = { failed: failed.map(seedAsJson), gaveUp: gaveUp.map(seedAsJson) };
  return { exitCode, runs, json: { passed, ...listed, ...sums, wallMs, ...covered } };
}

/** If the linearizability search gives up in more of the runs, they prove too little together. */
const gaveUpMax = (runs: number): number => 1 + Math.floor(runs / 50);

function gaveUpLine(count: number, runs: number): string {
  const line = `the linearizability search gave up in ${count} of ${runs} runs`;
  if (count <= gaveUpMax(runs)) return line;
  return `${line}, but may in only ${gaveUpMax(runs)}: simplify their histories, or raise LIMITS in sim/run/run.ts`;
}

/** Hunts several mutants in parallel, one thread each. A single mutant gets all threads. */
async function hunt(
  { mutants, range, isRecorded, isRecording, passing }: TaskOf<'mutants'>,
  { spec, jobs }: Request,
  { print, killsFile }: { readonly print: Print; readonly killsFile: string },
): Promise<Answer> {
  print(TABLE_HEAD);
  const waiting = [...mutants];
  const reports = new Map<string, MutantReport>();
  const threads = mutants.length === 1 ? jobs : 1;
  const known = isRecorded ? readKills(killsFile) : new Map<string, string[]>();
  const huntNext = async (): Promise<void> => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const seeds = seedsBehind(known.get(mutant.id) ?? [], seedsFor(mutant, range));
      const report = await huntMutant(mutant, seeds, { spec, jobs: threads, passing });
      reports.set(mutant.id, report);
      // Record immediately: a hunt takes hours and may be interrupted.
      if (isRecording) record(report, killsFile);
      print(tableRow(report));
    }
  };
  await Promise.all(Array.from({ length: Math.min(jobs, mutants.length) }, huntNext));
  const results = mutants.map(({ id }) => reports.get(id)!);
  const survivors = results.filter(({ killed }) => !killed);
  print(`${results.length - survivors.length} killed, ${survivors.length} survived`);
  const exitCode = survivors.length === 0 ? EXIT.pass : EXIT.violation;
  return { exitCode, json: mutants.length === 1 ? results[0]! : { mutants: results } };
}

/** A mutant of the features of data tries only dense seeds. Any other runs every seed in its own world. */
const seedsFor = ({ world }: Mutant, range: SeedRange): Iterable<string> =>
  seedsOf(range).filter((seed) => world !== 'dense' || isDenseSeed(seed));

function record({ mutant, killed, seed }: MutantReport, file: string): void {
  if (killed) writeKills(file, withKill(readKills(file), mutant, `${seed}`));
}
