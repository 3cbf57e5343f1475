/** Checks the options that the command line and the library share. */
import { parseSeed } from '../../sim/world/streams.ts';
import { DATA_GROUPS_MAX, REPLICAS_MAX } from '../core/placement/record.ts';
import { readSpreadPrefixes, SPREAD_PREFIXES_HELP } from '../core/spread-prefixes.ts';
import { FAULT_KINDS, parseKinds } from './faults.ts';
import { CLOCK_MODES } from './host-clock.ts';
import type { TestClusterOptions } from './library.ts';
import type { ServerOptions } from './server.ts';

const SEEDS_MAX = 1_000_000;

const isWithin = (value: number, low: number, high: number): boolean =>
  Number.isInteger(value) && value >= low && value <= high;

/** Returns what is wrong, or the options with their defaults. */
export function checkOptions(options: TestClusterOptions): ServerOptions | string {
  const { port = 0, nodes = 3, groups = 1, clock = 'stopped' } = options;
  const seed = parseSeed(`${options.seed ?? 1}`);
  const faults = parseKinds(`${options.faults ?? 'none'}`);
  const spreadPrefixes = readSpreadPrefixes(`${options.spreadPrefixes ?? ''}`);
  if (!isWithin(port, 0, 65_535)) return 'port is a number from 0 to 65535';
  if (!isWithin(nodes, 1, REPLICAS_MAX)) return `nodes is a number from 1 to ${REPLICAS_MAX}`;
  if (!isWithin(groups, 1, DATA_GROUPS_MAX))
    return `groups is a number from 1 to ${DATA_GROUPS_MAX}`;
  if (spreadPrefixes === null) return `spreadPrefixes takes ${SPREAD_PREFIXES_HELP}`;
  if (!CLOCK_MODES.includes(clock)) return `clock is ${CLOCK_MODES.join(' or ')}`;
  if (seed === null) return 'seed is a whole number';
  if (faults === null) return `faults is all, none, or some of ${FAULT_KINDS.join()}`;
  return { port, nodes, groups, spreadPrefixes, clock, seed, faults };
}

/** `7`, or `1..50`. Null: invalid. */
export function parseSeeds(text: string): string[] | null {
  const [first = null, last = first, ...rest] = text.split('..').map(parseSeed);
  if (first === null || last === null || rest.length > 0) return null;
  const count = Number(BigInt(last) - BigInt(first)) + 1;
  if (!isWithin(count, 1, SEEDS_MAX)) return null;
  return Array.from({ length: count }, (_, at) => `${BigInt(first) + BigInt(at)}`);
}
