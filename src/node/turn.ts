/**
 * A turn processes all input since the previous turn, from bytes to reply.
 *
 *   bytes → protocol → router → raft → wal → store → reply
 *
 * This file has only the order of the steps. It never branches on a role or a command: the machines
 * decide.
 */

import type { Millis } from '../base/units.ts';
import { applyCommitted } from './apply.ts';
import { continueBoot } from './boot.ts';
import { continueForming } from './forming.ts';
import { sendForwards } from './forwarding.ts';
import { noteSleep } from './freshness.ts';
import { takeInputs } from './inputs.ts';
import { measureLog } from './log-room.ts';
import { sendReplies } from './owners.ts';
import { expireRequests } from './patience.ts';
import { persistRecords } from './persist.ts';
import { proposeGathered } from './propose.ts';
import { reclaimMemory } from './reclaim.ts';
import { watchRoom } from './room.ts';
import { routeRequests } from './route.ts';
import { obeySettings } from './settings.ts';
import { takeSnapshots } from './snapshots.ts';
import { leaveStalledOffices } from './stalled-disk.ts';
import type { NodeState } from './state.ts';
import { continueStopping } from './stopping.ts';
import { tickMachines } from './tick.ts';
import { updateMembership } from './update.ts';

export interface TurnTime {
  readonly now: Millis;
  readonly wall: number;
  readonly micros: number;
}

export function turn(node: NodeState, time: TurnTime): void {
  noteSleep(node, time.now, time.wall);
  node.turnBefore = node.now;
  node.now = time.now;
  node.wall = time.wall;
  node.connections.micros = time.micros;
  takeInputs(node); // parse requests, deliver peer messages and disk completions
  continueBoot(node); // advance the boot until the node serves
  continueForming(node); // bootstrap or join a cluster once its id is durable
  tickMachines(node); // run the timers that are due
  leaveStalledOffices(node); // a leader with a stalled disk transfers leadership
  watchRoom(node); // poll free disk space
  measureLog(node); // throttle clients that write faster than snapshots are taken
  routeRequests(node); // batch, forward, park or refuse each request
  proposeGathered(node); // one entry or one read round per group
  sendForwards(node); // one batch per group that another node leads
  persistRecords(node); // one WAL append for all groups
  applyCommitted(node); // apply committed entries to the store, answer their requesters
  obeySettings(node); // put changed settings into effect
  takeSnapshots(node); // save one slice of each running snapshot
  expireRequests(node); // time out requests, close slow readers
  updateMembership(node); // promote or remove the replacements of lost stores
  continueStopping(node); // advance a requested stop
  node.served.flush(node); // reply to peers that forwarded requests
  sendReplies(node); // reply to clients
  node.peers?.flush(node.now); // send one frame per peer
  reclaimMemory(node); // compact memory, now that no result points into it
}
