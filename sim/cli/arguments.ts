/** Parses and validates the simulator's command line. */

import { availableParallelism } from 'node:os';
import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { MOVE_FAULTS } from '../moves/faults.ts';
import { findMutant, MUTANTS } from '../mutants/catalogue.ts';
import type { Mutant } from '../mutants/mutant.ts';
import { READ_FAULTS } from '../reads/faults.ts';
import { WHOLE_SCHEDULE } from '../run/schedule.ts';
import { SWIM_FAULTS } from '../swim/plan.ts';
import { parseSeed } from '../world/streams.ts';
import { KILLS_FILE, readKills } from './kills.ts';
import type { RunSpec } from './report.ts';
import { readScheduleFile, type ScheduleFile, specOf } from './schedule-file.ts';
import type { SweepName } from './sweep-command.ts';

/** The fault classes of a cluster's run, as its configuration names them. */
export const CLUSTER_FAULTS = ['net', 'disk', 'process', 'clock', 'client', 'admin'] as const;

export interface SeedRange {
  readonly first: bigint;
  readonly last: bigint;
}

export type Task =
  | {
      readonly kind: 'seed';
      readonly seed: string;
      readonly isTwice: boolean;
      readonly traceFile: string | null;
      readonly raftTraceFile: string | null;
      readonly mutant: Mutant | null;
      readonly wantsStory: boolean;
      readonly isShrunk: boolean;
    }
  | {
      readonly kind: 'seeds';
      readonly range: SeedRange;
      readonly isKeptGoing: boolean;
      readonly isTwice: boolean;
    }
  | {
      readonly kind: 'timed';
      /** No seed starts after this time. */
      readonly seconds: number;
      /** Null: the first seed comes from the clock. */
      readonly firstSeed: string | null;
      readonly isKeptGoing: boolean;
      readonly isTwice: boolean;
    }
  | {
      readonly kind: 'mutants';
      readonly mutants: readonly Mutant[];
      readonly range: SeedRange;
      /** Seeds that killed before come first. */
      readonly isRecorded: boolean;
      /** Record the seeds that kill. */
      readonly isRecording: boolean;
      /** Another run checks that these seeds pass without a mutant. */
      readonly passing: SeedRange | null;
    }
  | { readonly kind: 'sweep'; readonly sweep: SweepName };

export interface Request {
  readonly task: Task;
  readonly spec: RunSpec;
  readonly jobs: number;
  readonly isJson: boolean;
}

/** An invalid command line. */
export class UsageError extends Error {}

/** Thrown for `--help`. The message is the help text. */
export class HelpShown extends Error {}

interface Options {
  readonly seed?: string;
  readonly seeds?: SeedRange;
  readonly minutes?: number;
  readonly seconds?: number;
  readonly from?: string;
  readonly jobs?: number;
  readonly keepGoing?: boolean;
  readonly twice?: boolean;
  readonly trace?: string;
  readonly raftTrace?: string;
  readonly nodes?: number;
  readonly groups?: number;
  readonly faults?: readonly string[];
  readonly pieces?: boolean;
  readonly world: string;
  readonly mutant?: Mutant;
  readonly mutants?: readonly Mutant[];
  readonly recorded?: boolean;
  readonly record?: boolean;
  readonly passing?: SeedRange;
  readonly json?: boolean;
  readonly story?: boolean;
  readonly shrink?: boolean;
  readonly schedule?: ScheduleFile;
  readonly sweep?: SweepName;
}

const WORLDS = ['any', 'cluster', 'dense', 'swim', 'moves', 'reads'] as const;
const MUTANT_SEEDS: SeedRange = { first: 1n, last: 200n };
const JOBS_MAX = 64;

export function parseRequest(args: readonly string[]): Request {
  const options = parseOptions(args);
  const world = WORLDS.find((name) => name === options.world);
  if (world === undefined) {
    throw new UsageError(`--world is dense, cluster, swim, moves or reads, not ${options.world}`);
  }
  const spec: RunSpec = {
    world,
    nodes: options.nodes ?? null,
    groups: options.groups ?? null,
    faults: options.faults ?? null,
    schedule: options.pieces === true ? { ...WHOLE_SCHEDULE, hasPieces: true } : WHOLE_SCHEDULE,
  };
  checkSpec(spec);
  if (options.schedule !== undefined) return scheduleRequest(options.schedule, options);
  const task = options.sweep === undefined ? taskOf(options) : sweepTask(options.sweep, options);
  const isParallel = task.kind !== 'seed' && task.kind !== 'sweep';
  if (options.jobs !== undefined && !isParallel) throw new UsageError('--jobs needs many seeds');
  const jobs = options.jobs ?? (isParallel ? availableParallelism() : 1);
  return { task, spec, jobs, isJson: options.json === true };
}

function parseOptions(args: readonly string[]): Options {
  const lines: string[] = [];
  const program = newProgram((text) => lines.push(text));
  try {
    return program.parse([...args], { from: 'user' }).opts<Options>();
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) throw new HelpShown(lines.join(''));
    throw new UsageError(lines.join('').trimEnd());
  }
}

function newProgram(write: (text: string) => void): Command {
  return new Command('npm run sim --')
    .description('Runs whole clusters in virtual time from seeds, and checks their invariants.')
    .option('--seed <seed>', 'one run; 0…2^64-1, decimal or 0x…', asSeed)
    .option('--seeds <A..B>', 'many runs; stops at the first failure', asRange)
    .option('--minutes <M>', 'run consecutive seeds, and start none after this time', asPositive)
    .option('--seconds <S>', 'like --minutes, in seconds', asPositive)
    .option('--from <seed>', 'the first seed of a timed search (default: from the clock)', asSeed)
    .option('--jobs <J>', 'threads for many seeds (default: one per core)', asCount)
    .option('--keep-going', 'do not stop at the first failure')
    .option('--twice', 'run each seed twice and report the first event that differs')
    .option('--trace <file>', 'write the events of a run: columns, or JSON lines if named .jsonl')
    .option('--raft-trace <file>', 'write Raft events as JSON lines, for an external checker')
    .option('--story', 'describe a run as text, columns and a diagram')
    .option('--shrink', 'minimize a failure and save it with a test')
    .option('--schedule <file>', 'run a schedule that --shrink saved', asSchedule)
    .option('--nodes <N>', 'number of nodes (members with --world swim)', asCount)
    .option('--groups <G>', 'groups with keys', asCount)
    .option('--pieces', 'send and store values above 64 bytes in pieces, in every seed')
    .option('--faults <a,b>', 'only these classes of faults', (text) => text.split(','))
    .option(
      '--world <name>',
      "dense, cluster, swim, moves or reads; any goes by the seed's number",
      'any',
    )
    .option(
      '--mutant <id>',
      'inject a known bug: run one seed, or hunt for a seed that kills it',
      asMutant,
    )
    .option('--mutants <short|gate|tier1|all>', 'hunt many mutants and print a table', asMutants)
    .option('--recorded', 'in a hunt, try the recorded seeds first')
    .option('--record', 'in a hunt, record the seeds that kill')
    .option('--passing <A..B>', 'in a hunt, trust that these seeds pass without a mutant', asRange)
    .option('--sweep <loss|slow>', "measure SWIM's false positives and detection time", asSweep)
    .option('--json', 'the last line is one JSON object')
    .addHelpText(
      'after',
      '\n--history FILE.jsonl checks a recorded history; --history alone prints its usage.',
    )
    .allowExcessArguments(false)
    .showSuggestionAfterError()
    .configureOutput({ writeOut: write, writeErr: write })
    .exitOverride();
}

function taskOf(options: Options): Task {
  const { seed, seeds, mutant, mutants } = options;
  const seconds = secondsOf(options);
  const isKeptGoing = options.keepGoing === true;
  const modes = [seed, seconds, mutants].filter((mode) => mode !== undefined).length;
  const isHunt = mutants !== undefined || (mutant !== undefined && seed === undefined);
  if (modes > 1 || (seeds !== undefined && (seed ?? seconds) !== undefined)) {
    throw new UsageError('one of --seed, --seeds, --minutes, --seconds and --mutants, not several');
  }
  const isTwice = options.twice === true;
  if (seed === undefined && viewsOf(options).length > Number(isTwice && !isHunt)) {
    throw new UsageError(`${VIEWS} are for one --seed; --twice for many, too, without a mutant`);
  }
  if (isKeptGoing && (isHunt || seed !== undefined)) {
    throw new UsageError('--keep-going is for --seeds, --minutes and --seconds');
  }
  if (mutant !== undefined && (seconds ?? mutants) !== undefined) {
    throw new UsageError('--mutant goes with --seed or --seeds');
  }
  if (isHunt) {
    const range = seeds ?? MUTANT_SEEDS;
    const kept = { isRecorded: options.recorded === true, isRecording: options.record === true };
    const passing = options.passing ?? null;
    return { kind: 'mutants', mutants: mutants ?? [mutant!], range, passing, ...kept };
  }
  if ((options.recorded ?? options.record ?? options.passing) !== undefined) {
    throw new UsageError('--recorded, --record and --passing are for hunts: --mutant or --mutants');
  }
  if (seed !== undefined) return seedTask(seed, options);
  if (seeds !== undefined) return { kind: 'seeds', range: seeds, isKeptGoing, isTwice };
  if (seconds !== undefined) {
    return { kind: 'timed', seconds, firstSeed: options.from ?? null, isKeptGoing, isTwice };
  }
  throw new UsageError('nothing to do: pass --seed, --seeds or --minutes (see --help)');
}

/** The time of a timed search, if the options ask for one. */
function secondsOf({ minutes, seconds, from }: Options): number | undefined {
  if (minutes !== undefined && seconds !== undefined) {
    throw new UsageError('one of --minutes and --seconds, not both');
  }
  if (from !== undefined && (minutes ?? seconds) === undefined) {
    throw new UsageError('--from goes with --minutes or --seconds');
  }
  return minutes === undefined ? seconds : 60 * minutes;
}

/** A schedule file defines everything except the view and the mutant. */
function scheduleRequest(file: ScheduleFile, options: Options): Request {
  const { seed, seeds, mutants, nodes, groups, faults } = options;
  const others = [seed, seeds, secondsOf(options), mutants, nodes, groups, faults];
  if (others.some((other) => other !== undefined)) {
    throw new UsageError('--schedule cannot be combined with seeds, nodes, groups or faults');
  }
  const task = seedTask(file.seed, options);
  return { task, spec: specOf(file), jobs: 1, isJson: options.json === true };
}

function seedTask(seed: string, options: Options): Task {
  const { twice, trace, raftTrace, mutant, story, shrink } = options;
  if (viewsOf(options).length > 1) throw new UsageError(`one of ${VIEWS}`);
  if (raftTrace !== undefined && !['any', 'cluster', 'dense'].includes(options.world)) {
    throw new UsageError('--raft-trace is for clusters');
  }
  if ((trace ?? raftTrace) !== undefined && mutant !== undefined) {
    throw new UsageError('--trace and --raft-trace show the sources as they are: no --mutant');
  }
  return {
    kind: 'seed',
    seed,
    isTwice: twice === true,
    traceFile: trace ?? null,
    raftTraceFile: raftTrace ?? null,
    mutant: mutant ?? null,
    wantsStory: story === true,
    isShrunk: shrink === true,
  };
}

const VIEWS = '--twice, --trace, --raft-trace, --story and --shrink';

/** The requested views of a run. They are mutually exclusive. */
function viewsOf({ twice, trace, raftTrace, story, shrink }: Options): readonly unknown[] {
  return [twice, trace, raftTrace, story, shrink].filter((view) => view !== undefined);
}

/** Its seeds and sizes are fixed, so that tables can be compared. */
function sweepTask(sweep: SweepName, options: Options): Task {
  const { seed, seeds, mutant, mutants, groups, faults, world } = options;
  const others = [seed, seeds, secondsOf(options), mutant, mutants, groups, faults];
  if (world !== 'swim') throw new UsageError('--sweep is for --world swim');
  if (others.some((other) => other !== undefined)) {
    throw new UsageError('--sweep goes with --nodes and --json only');
  }
  return { kind: 'sweep', sweep };
}

function checkSpec({ world, nodes, groups, faults }: RunSpec): void {
  const known: readonly string[] = {
    any: CLUSTER_FAULTS,
    cluster: CLUSTER_FAULTS,
    dense: [],
    swim: SWIM_FAULTS,
    moves: MOVE_FAULTS,
    reads: READ_FAULTS,
  }[world];
  if (world === 'dense' && faults !== null) {
    throw new UsageError('--world dense takes its faults from the seed: no --faults');
  }
  for (const name of faults ?? []) {
    if (!known.includes(name)) throw new UsageError(`no class of faults ${name}: ${known.join()}`);
  }
  if ((world === 'moves' || world === 'reads') && (nodes ?? groups) !== null) {
    throw new UsageError(
      `--world ${world} draws its clusters from the seed: no --nodes or --groups`,
    );
  }
  const [nodesMin, nodesMax] = world === 'swim' ? [3, 100] : [1, 7];
  if (nodes !== null && (nodes < nodesMin || nodes > nodesMax)) {
    throw new UsageError(`--nodes is ${nodesMin} to ${nodesMax} in this world`);
  }
  if (groups !== null && world === 'swim') throw new UsageError('--world swim has no groups');
  if (groups !== null && groups > 64) throw new UsageError('--groups is 64 at most');
}

function asSeed(text: string): string {
  const seed = parseSeed(text);
  if (seed === null) throw new InvalidArgumentError('A seed is 0…2^64-1, decimal or 0x….');
  return seed;
}

function asRange(text: string): SeedRange {
  const match = /^(\w+)\.\.(\w+)$/.exec(text);
  if (match === null) throw new InvalidArgumentError('Seeds are given as A..B.');
  const first = BigInt(asSeed(match[1]!));
  const last = BigInt(asSeed(match[2]!));
  if (last < first) throw new InvalidArgumentError('The range is empty.');
  return { first, last };
}

function asCount(text: string): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < 1 || count > JOBS_MAX * 2) {
    throw new InvalidArgumentError('Expected a small positive integer.');
  }
  return count;
}

function asPositive(text: string): number {
  const value = Number(text);
  if (!(value > 0) || !Number.isFinite(value))
    throw new InvalidArgumentError('Expected a positive number.');
  return value;
}

function asSchedule(text: string): ScheduleFile {
  try {
    return readScheduleFile(text);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

function asMutant(text: string): Mutant {
  const mutant = findMutant(text);
  if (mutant === null) throw new InvalidArgumentError(`There is no mutant ${text}.`);
  return mutant;
}

function asSweep(text: string): SweepName {
  if (text === 'loss' || text === 'slow') return text;
  throw new InvalidArgumentError('Expected loss or slow.');
}

function asMutants(text: string): readonly Mutant[] {
  if (text === 'all') return MUTANTS;
  const first = MUTANTS.filter(({ tier }) => tier === 1);
  if (text === 'tier1') return first;
  // What was killed once must be killed for ever.
  const kills = readKills(KILLS_FILE);
  const killed = first.filter(({ id }) => kills.has(id));
  if (text === 'gate') return killed;
  if (text !== 'short') throw new InvalidArgumentError('Expected short, gate, tier1 or all.');
  // The worlds of reads and of dense seeds have the checkers of a cluster, but their own workloads, which need a test too.
  const byCheckers = Map.groupBy(
    killed,
    ({ world, expected }) => `${world === 'reads' || world === 'dense' ? world : ''} ${expected}`,
  );
  return [...byCheckers.values()].map((alike) => alike[0]!);
}
