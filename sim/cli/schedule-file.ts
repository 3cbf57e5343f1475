/**
 * A shrunk failure as readable JSON, kept beside its test: the seed, the enabled parts of the run
 * and the checker that failed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Schedule } from '../run/schedule.ts';
import type { RunSpec } from './report.ts';

export interface ScheduleFile {
  readonly world: RunSpec['world'];
  readonly seed: string;
  readonly nodes: number | null;
  readonly groups: number | null;
  readonly faults: readonly string[] | null;
  /** The injected mutant, or null. */
  readonly mutant: string | null;
  readonly checker: string;
  readonly schedule: Schedule;
}

export function writeScheduleFile(file: string, content: ScheduleFile): void {
  writeFileSync(file, `${JSON.stringify(content, null, 2)}\n`);
}

/** Throws with a message for the user if the file is not a schedule. */
export function readScheduleFile(file: string): ScheduleFile {
  const content = JSON.parse(readFileSync(file, 'utf8')) as ScheduleFile;
  if (typeof content.seed !== 'string' || typeof content.schedule !== 'object') {
    throw new Error('not a schedule: it has no seed, or no schedule');
  }
  // Older schedule files have no `world`.
  return { ...content, world: content.world ?? 'cluster' };
}

export function specOf({ world, nodes, groups, faults, schedule }: ScheduleFile): RunSpec {
  return { world, nodes, groups, faults, schedule };
}
