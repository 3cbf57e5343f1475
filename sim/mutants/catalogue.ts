/** All mutants, by area. */

import { ACCESS_MUTANTS } from './access.ts';
import { BUDGET_MUTANTS } from './budget.ts';
import { CANARIES } from './canary.ts';
import { CLIENT_MUTANTS } from './clients.ts';
import { COLLECTION_MUTANTS } from './collections.ts';
import { DATA_FEATURE_MUTANTS } from './data-features.ts';
import { DIRECT_READ_MUTANTS } from './direct-reads.ts';
import { ELECTION_MUTANTS } from './election.ts';
import { ETCD_MUTANTS } from './etcd.ts';
import { EVICTION_MUTANTS } from './eviction.ts';
import { LOAN_MUTANTS } from './loans.ts';
import { MANDATE_MUTANTS } from './mandates.ts';
import { MEMBER_MUTANTS } from './members.ts';
import { MEMBERSHIP_MUTANTS } from './membership.ts';
import { MIXED_FEATURE_MUTANTS } from './mixed-features.ts';
import { MOVE_MUTANTS } from './moves.ts';
import type { Mutant } from './mutant.ts';
import { PROTOCOL_MUTANTS } from './protocols.ts';
import { PUBSUB_MUTANTS } from './pubsub.ts';
import { RANGE_MUTANTS } from './ranges.ts';
import { READ_MUTANTS } from './reads.ts';
import { REDIS_MUTANTS } from './redis.ts';
import { REPAIR_MUTANTS } from './repair.ts';
import { REPLICATION_MUTANTS } from './replication.ts';
import { ROOM_MUTANTS } from './room.ts';
import { ROUTING_MUTANTS } from './routing.ts';
import { SCRIPT_MUTANTS } from './scripts.ts';
import { SNAPSHOT_MUTANTS } from './snapshots.ts';
import { SWIM_MUTANTS } from './swim.ts';
import { VALUE_FILE_MUTANTS } from './value-files.ts';
import { VECTOR_MUTANTS } from './vectors.ts';
import { WAITER_MUTANTS } from './waiters.ts';
import { WAL_MUTANTS } from './wal.ts';
import { WATCH_MUTANTS } from './watch.ts';

const BUGS: readonly Mutant[] = [
  ...ELECTION_MUTANTS,
  ...REPLICATION_MUTANTS,
  ...MEMBERSHIP_MUTANTS,
  ...MEMBER_MUTANTS,
  ...SNAPSHOT_MUTANTS,
  ...VALUE_FILE_MUTANTS,
  ...CLIENT_MUTANTS,
  ...READ_MUTANTS,
  ...REDIS_MUTANTS,
  ...BUDGET_MUTANTS,
  ...ACCESS_MUTANTS,
  ...PUBSUB_MUTANTS,
  ...WAITER_MUTANTS,
  ...WATCH_MUTANTS,
  ...ETCD_MUTANTS,
  ...ROUTING_MUTANTS,
  ...SCRIPT_MUTANTS,
  ...COLLECTION_MUTANTS,
  ...RANGE_MUTANTS,
  ...EVICTION_MUTANTS,
  ...ROOM_MUTANTS,
  ...VECTOR_MUTANTS,
  ...MIXED_FEATURE_MUTANTS,
  ...DATA_FEATURE_MUTANTS,
  ...WAL_MUTANTS,
  ...SWIM_MUTANTS,
  ...REPAIR_MUTANTS,
  ...PROTOCOL_MUTANTS,
  ...MOVE_MUTANTS,
  ...DIRECT_READ_MUTANTS,
  ...MANDATE_MUTANTS,
  ...LOAN_MUTANTS,
];

/** The mutants that seeded runs must kill. */
export const MUTANTS: readonly Mutant[] = BUGS.filter(({ tier }) => tier !== 'directed');

export const ALL_MUTANTS: readonly Mutant[] = [...BUGS, ...CANARIES];

/** Ignores the case of `id`. Null: there is no such mutant. */
export function findMutant(id: string): Mutant | null {
  return ALL_MUTANTS.find((mutant) => mutant.id.toLowerCase() === id.toLowerCase()) ?? null;
}
