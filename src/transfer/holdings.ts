/**
 * The parts of what a cluster holds for its users (ADR 0073): its settings, its users, the holdings
 * of the features, and the keys with their leases. They are written in this order.
 *
 * A tool that has work of its own for each part walks a table of `Carriers`. paths.ts says what users may expect of it.
 */
import { HOLDINGS } from '../core/apply/features.ts';
import type { Holding } from '../core/features/holding.ts';

export interface Carriers<Carrier extends object> {
  readonly settings: Carrier | 'left-out';
  readonly users: Carrier | 'left-out';
  holding(holding: Holding): Carrier | 'left-out' | 'with-keys';
  readonly keys: Carrier;
  /** Leases are stored among the keys, so the carrier of the keys may take them too. */
  readonly leases: 'left-out' | 'with-keys';
}

/** A holding that goes into keys has no name, because messages count it with them. */
const partsIn = <Carrier extends object>(table: Carriers<Carrier>) =>
  [
    ['settings', table.settings],
    ['users', table.users],
    ...HOLDINGS.map((it) => [it.stage === 'in-keys' ? null : it.name, table.holding(it)] as const),
    ['keys', table.keys],
    ['leases', table.leases],
  ] as const;

export const carriersIn = <Carrier extends object>(table: Carriers<Carrier>): Carrier[] =>
  partsIn(table).flatMap(([, carrier]) => (typeof carrier === 'string' ? [] : [carrier]));

/** The note on what a tool leaves out. `subject` is such as `the file`. */
export function leftOutText(subject: string, table: Carriers<object>): string {
  const names = partsIn(table).flatMap(([name, it]) => (it === 'left-out' && name) || []);
  return `note: ${subject} leaves out ${names.join(', ').replace(/, (?!.*,)/, ' and ')}`;
}
