/**
 * The parts of what a cluster holds for its users (ADR 0073).
 *
 * Each tool that copies or compares a cluster has a table of `Carriers`, and walks it. So a new part
 * does not compile until every tool carries it, or says that it does not.
 */

/** The parts' names, in the order in which they are written: what keys depend on comes before them. */
const NAMES = {
  settings: 'settings',
  users: 'users',
  indexes: 'indexes',
  search: 'search indexes',
  functions: 'functions',
  scripts: 'loaded scripts',
  etcd: "etcd's keys",
  keys: 'keys',
  leases: 'leases',
} as const;

export type Holding = keyof typeof NAMES;

const HOLDINGS = Object.keys(NAMES) as Holding[];

/** Leases are stored among the keys, so the carrier of the keys may take them too. */
export type Carriers<Carrier extends object> = {
  readonly [Name in Holding]: Carrier | 'left-out' | (Name extends 'leases' ? 'with-keys' : never);
};

export const carriersIn = <Carrier extends object>(table: Carriers<Carrier>): Carrier[] =>
  HOLDINGS.map((name) => table[name]).filter((it): it is Carrier => typeof it !== 'string');

/** Returns the carriers of a table, each with the name that its part has in messages. */
export const namedCarriersIn = <Carrier extends object>(table: Carriers<Carrier>) =>
  HOLDINGS.flatMap((name) => {
    const carrier: Carrier | string = table[name];
    return typeof carrier === 'string' ? [] : [[NAMES[name], carrier] as const];
  });

/** The note on what a tool leaves out. `subject` is such as `the file`. */
export function leftOutText(subject: string, table: Carriers<object>): string {
  const names = HOLDINGS.filter((name) => table[name] === 'left-out').map((name) => NAMES[name]);
  return `note: ${subject} leaves out ${names.join(', ').replace(/, (?!.*,)/, ' and ')}`;
}
