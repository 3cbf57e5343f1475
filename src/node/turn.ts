/**
 * A turn processes all input since the previous turn, from bytes to reply.
 *
 *   take in → keep up → propose → apply → follow → send → rest
 *
 * This file has only the order of the steps. It never branches on a role or a command: the machines
 * decide. The steps under `isHousekeeping` run only when they may have work (housekeeping.ts).
 */

import { type Millis, NEVER } from '../base/units.ts';
import { applyCommitted } from './apply.ts';
import { serveCache } from './cache/step.ts';
import { hasSeveralGroups } from './common.ts';
import { renewMandate } from './direct/mandate.ts';
import { askForReader, permitReads, reopenGate } from './direct/step.ts';
import { moveEntries, takeReads } from './entries/step.ts';
import { followReadiness } from './etcd/readiness.ts';
import { serveCalls, takeCalls } from './etcd/step.ts';
import { serveFeeds } from './feeds/step.ts';
import { sendForwards } from './forwarding/follower.ts';
import { sendServedReplies } from './forwarding/leader.ts';
import {
  beginHousekeeping,
  checkGrowth,
  planHousekeeping,
  sweepClients,
  tickMachines,
} from './housekeeping.ts';
import { takeInputs } from './inputs.ts';
import { transferIfDiskShort } from './leadership/short-disk.ts';
import { transferIfDiskStalled } from './leadership/stalled-disk.ts';
import { continueTransfers } from './leadership/transfer.ts';
import { continueBoot } from './lifecycle/boot.ts';
import { followOldLevel } from './lifecycle/old-level.ts';
import { applySettings } from './lifecycle/settings.ts';
import { continueStopping } from './lifecycle/stopping.ts';
import { continueBootstrap } from './membership/bootstrap.ts';
import { followMembers } from './membership/follow.ts';
import { updateMembership } from './membership/update.ts';
import { noteLeaderContact } from './metrics/leader-contact.ts';
import { updatePlacement } from './placement/step.ts';
import { proposeBatches } from './proposals/propose.ts';
import { limitRequestMemory } from './proposals/request-memory.ts';
import { forgetWriters, throttleWriters } from './proposals/throttle.ts';
import { servePubSub } from './pubsub/step.ts';
import { serveRedelivery } from './redelivery/step.ts';
import { restIdleGroups, wakeDueGroups } from './replicas/sleep.ts';
import { watchCommits } from './replication/few-writers.ts';
import { detectPause } from './replication/freshness.ts';
import { persistRecords } from './replication/persist.ts';
import { sendReplies } from './requests/replies.ts';
import { followOutage } from './routing/outage.ts';
import { routeRequests } from './routing/route-requests.ts';
import { followUsers, invalidateStaleUsers, storeFirstUsers } from './routing/users.ts';
import { reportProgress } from './script-effects/leader.ts';
import { takeSnapshots } from './snapshots/snapshots.ts';
import type { NodeState } from './state.ts';
import { watchDiskSpace } from './storage/disk-space.ts';
import { watchMemory } from './storage/memory-room.ts';
import { reclaimMemory } from './storage/reclaim.ts';
import { forgetRooms, watchRoom } from './storage/room.ts';
import { serveStreams } from './streaming/step.ts';
import { followValueWaits, prefetchLogged } from './values/prefetch.ts';
import { moveValues } from './values/step.ts';
import { followChanges, serveWaiters } from './waiters/step.ts';
import { serveWatchers } from './watch/step.ts';

/** The times are those of `NodeDriver.turn`. */
export function turn(node: NodeState, now: Millis, wall: number, micros: number): void {
  // Take in: the time, and all input.
  detectPause(node, now, wall);
  node.previousTurnAt = node.now;
  node.now = now;
  node.wall = wall;
  node.connections.micros = micros;
  if (hasSeveralGroups(node)) wakeDueGroups(node); // the steps below visit only groups that are awake
  node.connections.beginTurn(node.now); // parse what has waited for its turn
  takeInputs(node); // parse requests, deliver peer messages and disk completions
  if (node.walReads.length > 0) takeReads(node); // entries that were read from the log

  // Keep up: what must be current before a request is routed.
  beginHousekeeping(node); // if a timer is due, or an input has requested it
  if (node.isHousekeeping) {
    if (node.phase !== 'serving') continueBoot(node);
    continueBootstrap(node); // bootstrap or join a cluster once its id is durable
    tickMachines(node); // run the timers that are due
    const isPoll = now >= node.space.pollAt;
    if (isPoll) {
      watchMemory(node); // measure the stores, and tell the members if memory is short
      limitRequestMemory(node); // allow no request that is too large for a member
    }
    watchDiskSpace(node); // poll free disk space
    if (isPoll) watchRoom(node); // tell the leaders how far their groups may grow here
    forgetRooms(node); // any input that is not a request may have changed the room
    if (node.space.level !== 'ample') transferIfDiskShort(node);
  }
  noteLeaderContact(node);
  transferIfDiskStalled(node); // a leader with a stalled disk transfers leadership
  invalidateStaleUsers(node); // admit nobody if the users may have changed unseen

  // Propose: requests become entries and read rounds, here or at their leader.
  if (now >= node.userWatch.seedAt) storeFirstUsers(node); // a password closes an open cluster
  if (node.values.waits.size > 0) followValueWaits(node); // start the reads that had no room
  if (node.postponedReads.queue.length > 0) node.postponedReads.chooseNext(node); // long searches
  routeRequests(node); // batch, forward, queue or refuse each request, those that waited first
  if (node.usesWaiters) serveWaiters(node); // try blocking commands again, or end them
  if (now >= node.redelivery.dueAt) serveRedelivery(node); // confirm or return held pops
  const hasCalls = node.connections.out.calls.length > 0;
  if (node.etcd !== null || node.compactsEtcd || hasCalls) takeCalls(node); // etcd's API
  askForReader(node); // reads that wait in the reader need a round too
  proposeBatches(node); // one entry or one read round per group
  sendForwards(node); // one batch per group that another node leads
  if (node.records.length > 0) persistRecords(node); // one WAL append for all groups

  // Apply what is committed.
  if (node.space.memory.spill !== 'off') prefetchLogged(node); // read the entries' cold values
  applyCommitted(node); // run entries and reads on the stores up to the budget, answer them
  if (!node.isHousekeeping) checkGrowth(node); // a longer log may need a snapshot, or slower writers
  if (node.isHousekeeping) {
    applySettings(node); // put changed settings into effect
    followOldLevel(node); // raise a feature level that is too low, or stop
    followUsers(node); // put changed users into effect
    followMembers(node); // and changed members
    followOutage(node); // choose the error word for outages
    followReadiness(node); // let gRPC's clients connect only if their calls can start
  }
  permitReads(node); // tell the reader what it may answer

  // Follow: work that depends on the new state.
  if (node.cache.isOn) serveCache(node); // share which keys were read, evict what is too much
  if (node.isHousekeeping) {
    takeSnapshots(node); // save one slice of each running snapshot
    throttleWriters(node); // slow clients that write faster than snapshots are taken
    sweepClients(node); // time out requests, close slow readers and idle clients
    continueTransfers(node); // give up leadership once the accepted requests are answered
    updateMembership(node, node.userWatch.isCaughtUp); // change members, replace lost stores
  }
  forgetWriters(node);
  const isSplit = hasSeveralGroups(node);
  if (isSplit) updatePlacement(node); // announce, move, heal and balance the groups
  if (node.stopping !== null) continueStopping(node);

  // Send.
  if (node.etcd !== null) serveCalls(node); // its reads, watchers and replies
  serveFeeds(node); // exchange what entries did with nodes that lack their group
  followChanges(node); // note the changed keys that clients wait for
  if (node.streamed.dueAt < NEVER || node.connections.outlets.dueAt < NEVER) serveStreams(node); // long replies
  sendServedReplies(node); // reply to peers that forwarded requests
  sendReplies(node); // reply to clients
  if (node.usesWatch) serveWatchers(node); // send changes to watchers, and invalidations to caches
  if (node.usesPubSub) servePubSub(node); // send messages to subscribers, and their counts to peers
  if (node.effects.isReporting) reportProgress(node); // which effects of scripts are still to come
  if (node.fewWriters.isOn) watchCommits(node); // when the spare followers are needed
  node.peers?.flush(node.now); // send one frame per peer

  // Rest.
  moveEntries(node); // free old entries, read those that members and stores wait for
  if (node.isHousekeeping) {
    reclaimMemory(node); // compact memory, now that no result points into it
    moveValues(node); // move old values into files, and look after those
  }
  reopenGate(node); // let the reader at the tables again
  if (node.direct.mandate.isWanted) renewMandate(node); // and let it confirm reads with its peers
  if (isSplit) restIdleGroups(node); // groups without work sleep until their next timer
  planHousekeeping(node); // find when it is due next
}
