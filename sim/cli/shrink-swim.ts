/**
 * Minimizes a failure of SWIM, a move or direct reads: less chaos, fewer members and fewer fault kinds, as long
 * as the same checker fails. Each attempt is a whole run. One reduction may enable another, so there
 * are two rounds.
 */
import { MOVE_FAULTS } from '../moves/faults.ts';
import { READ_FAULTS } from '../reads/faults.ts';
import { SWIM_FAULTS } from '../swim/plan.ts';
import type { RunSpec, SeedReport } from './report.ts';

export interface ShrunkRun {
  readonly spec: RunSpec;
  readonly report: SeedReport;
  readonly runs: number;
}

const FAULTS: Partial<Record<RunSpec['world'], readonly string[]>> = {
  swim: SWIM_FAULTS,
  moves: MOVE_FAULTS,
  reads: READ_FAULTS,
};
const ROUNDS = 2;
const SIZES = [3, 4, 5, 6, 8, 12, 20, 40];
/** The fallback for a run that crashed without reporting its size. */
const SHAPELESS = { nodes: 100, safetyMs: 0 };
/** Fractions of the current chaos duration. */
const TENTHS = [0, 1, 2, 5, 8];

/** `failed` is the report of the unshrunk `spec`. */
export async function shrinkSwim(
  failed: SeedReport,
  spec: RunSpec,
  tryOne: (spec: RunSpec) => Promise<SeedReport>,
  onProgress: (line: string) => void,
): Promise<ShrunkRun> {
  let small: ShrunkRun = { spec, report: failed, runs: 0 };
  const tried = new Set([JSON.stringify(spec)]);
  const keeps = async (change: Partial<RunSpec>, what: string): Promise<boolean> => {
    const smaller = { ...small.spec, ...change };
    const name = JSON.stringify(smaller);
    if (tried.has(name)) return false;
    tried.add(name);
    const report = await tryOne(smaller);
    const isSame = report.verdict === 'violation' && report.checker === failed.checker;
    const runs = small.runs + 1;
    small = isSame ? { spec: smaller, report, runs } : { ...small, runs };
    if (isSame) onProgress(what);
    return isSame;
  };
  for (let round = 0; round < ROUNDS; round++) {
    const before = small.spec;
    const { nodes, safetyMs: chaosMs } = small.report.shape ?? SHAPELESS;
    for (const tenths of TENTHS) {
      const safetyMs = Math.floor((chaosMs * tenths) / 10);
      const schedule = { ...small.spec.schedule, safetyMs };
      if (chaosMs > 0 && (await keeps({ schedule }, `${safetyMs} ms of chaos`))) break;
    }
    for (const size of spec.world === 'swim' ? SIZES : []) {
      if (size >= nodes || (await keeps({ nodes: size }, `${size} members`))) break;
    }
    for (const fault of FAULTS[spec.world] ?? []) {
      const { schedule } = small.spec;
      if (schedule.off.includes(fault)) continue;
      await keeps({ schedule: { ...schedule, off: [...schedule.off, fault] } }, `without ${fault}`);
    }
    if (small.spec === before) break;
  }
  return small;
}
