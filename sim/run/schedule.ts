/**
 * Which parts of a seed's run happen: all of them, or those that remain after shrinking.
 *
 * A fault is named by its kind and its number within that kind. Its time depends only on the seed,
 * and it draws from its own stream. So skipping one fault does not change the others, only the
 * cluster's reaction.
 */
export interface Schedule {
  /** Disabled fault classes (sim/world/config.ts), kinds of nemesis faults, workloads and features of nodes. */
  readonly off: readonly string[];
  /** The faults that happen, among the enabled kinds. Null: all. */
  readonly strikes: readonly string[] | null;
  /** Overrides the workload. Null: as drawn. */
  readonly clients: number | null;
  readonly keys: number | null;
  /** When faults end. */
  readonly safetyMs: number | null;
  /** The run has `piece-threshold` 64 and the newest feature level, whatever its seed draws. */
  readonly hasPieces?: true;
}

export const WHOLE_SCHEDULE: Schedule = {
  off: [],
  strikes: null,
  clients: null,
  keys: null,
  safetyMs: null,
};

export const isWholeSchedule = (schedule: Schedule): boolean =>
  schedule.off.length === 0 &&
  [schedule.strikes, schedule.clients, schedule.keys, schedule.safetyMs].every(
    (limit) => limit === null,
  );

/** workloads.ts has their clients. Only dense seeds have `connections`, and only seeds with a low `piece-threshold` the last. */
// biome-ignore format: a list
export const WORKLOADS = [
  'registers', 'locks', 'edge-cases', 'scripts', 'mixed', 'search', 'floods', 'pubsub', 'queues', 'settings',
  'cache', 'watches', 'etcd', 'spanning', 'users', 'transactions', 'calls', 'closing', 'connections', 'pieces',
] as const;
export type WorkloadName = (typeof WORKLOADS)[number];

export const NEMESIS_FAULT_KINDS = [
  'crash',
  'promise-crash',
  'all-crash',
  // While the pieces of a request arrive.
  'piece-crash',
  // While the cluster forms.
  'birth-crash',
  'hunt',
  // Reads from a leader that does not know yet that it was deposed.
  'eclipse',
  'pause',
  'standstill',
  'partition',
  'clog',
  'link-reset',
  // The connections of a living leader are reset and refused.
  'firewall',
  'connection-reset',
  'clock-step',
  'slow-disk',
  'wipe',
  'full-disk',
  'small-memory',
  'decay',
  // A disk is put back to an earlier copy.
  'set-back',
  'transfer',
  'snapshot',
  'reconfigure',
  // An operator adds, removes or moves members.
  'member',
  // A node is asked to stop, and is started again after a while.
  'stop',
  // After the fault phase, a node is lost permanently.
  'abandon',
] as const;
export type NemesisFaultKind = (typeof NEMESIS_FAULT_KINDS)[number];

/** A fault that the nemesis injected. */
export interface NemesisFault {
  /** `crash 3` is the seed's third crash. */
  readonly name: string;
  readonly kind: NemesisFaultKind;
  readonly timeMs: number;
}
