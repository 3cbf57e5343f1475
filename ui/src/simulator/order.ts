/** A run's parameters in a link. They have the names and limits of the command line's flags. */
import type { CLUSTER_FAULTS } from '../../../sim/cli/arguments.ts';
import type { ScheduleFile } from '../../../sim/cli/schedule-file.ts';
import { type Schedule, WHOLE_SCHEDULE } from '../../../sim/run/schedule.ts';
import { parseSeed } from '../../../sim/world/streams.ts';
import type { Order } from './recording.ts';

export const FAULTS: Readonly<Record<(typeof CLUSTER_FAULTS)[number], string>> = {
  net: 'Network',
  disk: 'Disks',
  process: 'Crashes',
  clock: 'Clocks',
  client: 'Clients',
  admin: 'Membership',
};

export const NODES_MAX = 7;
const GROUPS_MAX = 64;

/** The run that a newcomer sees first. */
export const FIRST_RUN = new URLSearchParams('seed=8&nodes=5&groups=1&faults=net,process');

/** The order, or what is wrong with it. */
export function orderOf(query: URLSearchParams): Order | string {
  const seed = parseSeed(query.get('seed')?.trim() ?? '');
  if (seed === null) return 'A seed is a whole number from 0 to 2⁶⁴−1, decimal or 0x…';
  const nodes = integer(query.get('nodes'), 1, NODES_MAX);
  if (Number.isNaN(nodes)) return `A simulated cluster has 1 to ${NODES_MAX} nodes`;
  const groups = integer(query.get('groups'), 1, GROUPS_MAX);
  if (Number.isNaN(groups)) return `A simulated cluster has 1 to ${GROUPS_MAX} groups`;
  const faults = query.get('faults')?.split(',') ?? null;
  if (faults?.some((name) => !Object.hasOwn(FAULTS, name))) {
    return `The classes of faults are ${Object.keys(FAULTS).join(', ')}`;
  }
  const given = parsed<Schedule>(query.get('schedule') ?? '{}');
  if (given === null) return 'The schedule in this link is damaged';
  const schedule = { ...WHOLE_SCHEDULE, ...given };
  const group = integer(query.get('group'), 0, GROUPS_MAX - 1) || 0;
  return { seed, group, spec: { world: 'cluster', nodes, groups, faults, schedule } };
}

/** The link's parameters for a file that `--shrink` wrote, or what is wrong with the file. */
export function parametersOfFile(text: string): Record<string, string | null> | string {
  const file = parsed<ScheduleFile>(text);
  if (typeof file?.seed !== 'string' || typeof file.schedule !== 'object') {
    return 'This is not a schedule file: those are JSON, written by npm run sim -- --shrink';
  }
  if (file.world === 'moves') return 'This page shows one cluster; replay moves with --story';
  if (file.world === 'reads') return 'This page shows the first cluster; replay reads with --story';
  if (file.world === 'dense') return 'This page shows wide seeds; replay dense ones with --story';
  if (file.world === 'swim') return 'This page shows clusters; replay SWIM runs with --story';
  const [nodes = null, groups = null, faults = null] = [file.nodes, file.groups, file.faults].map(
    (each) => each?.toString(),
  );
  const schedule = JSON.stringify(file.schedule);
  return { seed: file.seed, nodes, groups, faults, schedule, mutant: file.mutant ?? null };
}

/** Null: not given. NaN: out of range. */
function integer(text: string | null, low: number, high: number): number | null {
  if (text === null) return null;
  const value = Number(text);
  return Number.isInteger(value) && value >= low && value <= high ? value : Number.NaN;
}

function parsed<Value>(text: string): Partial<Value> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' ? value : null;
  } catch {
    return null;
  }
}
