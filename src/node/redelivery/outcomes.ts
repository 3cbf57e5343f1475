/** What a pop's result says about it, and what a reset after its reply says about its job. */
import { isHeldResult } from '../../core/commands/result-reader.ts';
import {
  checksumOf,
  heldPopsOf,
  jobIn,
  resettersOf,
} from '../../core/features/redelivery/public.ts';
import type { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { clientOf, hasSentFin } from '../clients/resetting-clients.ts';
import { settlementsOf } from './settlements.ts';
import type { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

/** Takes the result of a request with a ticket, and moves the pop to the stage that it shows. */
export function noteResult(node: RedeliveryView, pop: Pop, lane: ResultLane, row: number): void {
  const status = lane.status[row];
  if (status === STATUS.APPLIED_RESULT_DROPPED) return;
  const { carried, route } = pop;
  pop.carried = null;
  if (status === STATUS.VALUE && carried !== null) settlementsOf(node, route).end(carried);
  pop.moveTo(isHeldResult(lane, row) ? 'held' : 'empty');
  if (pop.stage !== 'held') return;
  const start = lane.valueAt[row]!;
  const reply = { bytes: lane.values, start, used: start + lane.valueBytes[row]! };
  pop.revision = lane.revision[row]!;
  pop.checksum = checksumOf(jobIn(reply, pop.command!)!);
  const { returnedJobs } = route.replica ? heldPopsOf(route.replica.store) : node.redelivery;
  pop.returned = returnedJobs.byChecksum.get(pop.checksum) ?? null;
  if (route.replica === null) returnedJobs.noteTaken(pop.checksum, pop.revision);
}

/** The connection was reset while the pop's job was at stake. Returns whether the job must return. */
export function takeReset(node: RedeliveryView, connection: Connection, pop: Pop): boolean {
  if (hasSentFin(connection)) return true;
  const [{ replica }, before] = [pop.route, resettersOf(pop.returned, pop.revision)];
  if (!node.redelivery.resetting.showsUnread(connection, pop, before, node.now)) return false;
  const held = replica && heldPopsOf(replica.store);
  const { returnedJobs } = held ?? node.redelivery;
  returnedJobs.noteResets(pop.checksum, pop.revision, [...before, clientOf(connection)]);
  if (held === null) returnedJobs.noteReturned(pop.checksum);
  else held.followsAll = true;
  return true;
}
