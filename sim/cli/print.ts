/** Formats reports: one line for a pass, details for a failure. */
import type { MutantReport } from './hunt-mutant.ts';
import { type RunSpec, type SeedReport, specFor, worldOf } from './report.ts';

const STACK_LINES = 8;

/** The command that runs this seed again. */
export function replayCommand(seed: string, spec: RunSpec, mutant: string | null): string {
  const flags = [`--seed ${seed}`];
  if (worldOf(seed, spec) !== worldOf(seed, { ...spec, world: 'any' }))
    flags.push(`--world ${spec.world}`);
  if (spec.nodes !== null) flags.push(`--nodes ${spec.nodes}`);
  if (spec.groups !== null) flags.push(`--groups ${spec.groups}`);
  if (spec.faults !== null) flags.push(`--faults ${spec.faults.join()}`);
  if (spec.schedule.hasPieces === true) flags.push('--pieces');
  if (mutant !== null) flags.push(`--mutant ${mutant}`);
  return `npm run sim -- ${flags.join(' ')}`;
}

/** One line with the seed, the checker and the replay command. */
export function failureLine(report: SeedReport, spec: RunSpec): string {
  const what = report.checker ?? report.verdict;
  return `seed ${report.seed}  ${what}: ${headline(report)}  (${replayCommand(report.seed, specFor(report, spec), null)})`;
}

export function passLine(report: SeedReport): string {
  const { seed, simulatedMs, events, operations, digest, stall, gaveUp } = report;
  const size = `${inSeconds(simulatedMs)} simulated, ${events} events, ${operations} operations`;
  const proof = stall === null ? '' : `\n  stall   ${stall.reason}: ${stall.detail}`;
  const unchecked = gaveUp === null ? '' : `\n  the linearizability search gave up at ${gaveUp}`;
  return `seed ${seed}  passed: ${size}, digest ${digest}${proof}${unchecked}`;
}

/** Everything that is known about a failed run. */
export function failureText(report: SeedReport, spec: RunSpec, mutant: string | null): string {
  const { seed, checker, verdict, stack, simulatedMs, events, faults } = report;
  const since =
    report.sinceMs < simulatedMs ? `; the difference began at ${inSeconds(report.sinceMs)}` : '';
  const counted = Object.entries(faults).map(([kind, count]) => `${kind} ${count}`);
  const lines = [
    `seed ${seed}  ${checker ?? verdict}: ${bare(report)}`,
    `  after   ${inSeconds(simulatedMs)} simulated, ${events} events${since}`,
    `  faults  ${counted.length === 0 ? 'none' : counted.join(', ')}`,
    ...shapeLines(report),
    `  replay  ${replayCommand(seed, specFor(report, spec), mutant)}`,
  ];
  const frames = stack.split('\n').filter((line) => line.startsWith('    at '));
  return [...lines, ...frames.slice(0, STACK_LINES)].join('\n');
}

function shapeLines({ shape }: SeedReport): string[] {
  if (shape === null || shape.workloads.length === 0) return [];
  const features = shape.features.length > 0 ? `, with ${shape.features.join(', ')}` : '';
  return [`  nodes   ${shape.nodes}${features}`, `  clients ${shape.workloads.join(', ')}`];
}

/** The first line of the message. The others give details. */
export const headline = (report: SeedReport): string => bare(report).split('\n')[0]!;

/** The message without the checker's name, which an assertion puts in front of it. */
export function bare({ checker, message }: SeedReport): string {
  return message.startsWith(`${checker}: `) ? message.slice(`${checker}: `.length) : message;
}

export const inSeconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

const COLUMNS = [10, 10, 22, 7] as const;

const inColumns = (cells: readonly string[]): string =>
  cells.map((cell, at) => cell.padEnd(COLUMNS[at] ?? 0)).join(' ');

export const TABLE_HEAD = inColumns(['mutant', 'verdict', 'by', 'seeds', 'expected']);

export function tableRow(report: MutantReport): string {
  const { mutant, killed, checker, trivial, seedsTried, expected, seed } = report;
  const by = `${checker ?? '-'}${trivial ? ' (trivial)' : ''}`;
  const verdict = killed ? 'killed' : 'SURVIVED';
  const at = checker === null ? '' : `, seed ${seed}`;
  return inColumns([mutant, verdict, by, String(seedsTried), `${expected.join(' ')}${at}`]);
}
