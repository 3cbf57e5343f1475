/**
 * Marks the writes with which a queue's worker records its jobs, so that a full quota does not refuse
 * them (ADR 0033). A worker loses a job that it has popped and cannot record (`PROGRAMS.recordsJobs`).
 * Producers must still be refused, or they would use the margin up. This is a guess. It serves the writes that
 * quote no job, such as heartbeats and locks. The leader recognises the others (proposals/job-records.ts).
 *
 * A write gets the flag AFTER_POP if it is small, comes from a worker's host, and runs no script. Also:
 *
 * 1. It adds to no list, as producers do. The exceptions put an element back: a lone RPUSH where workers pop
 *    from the tail, and a connection's first push after a script or a removal from a sorted set.
 * 2. A lone command writes to a hash, a set or a sorted set, or takes a lock. Lone writes of other
 *    strings and of streams are those of caches, sessions and producers.
 */

import { COMMAND_FLAG, FLAGS_AT } from '../../core/command.ts';
import type { Arguments } from '../../core/commands/arguments.ts';
import { COMMAND, type Command, hasFlag } from '../../core/commands/row.ts';
import { countedBytes } from '../../core/engine/quota/margins.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { heldPopsOf } from '../../core/features/redelivery/public.ts';
import { maxMemoryShare } from '../../core/settings.ts';
import { CATALOG_GROUP, OPERATION, type Settings } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { type CommonView, findGroup } from '../common.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { Route } from '../route.ts';
import type { RequestsView } from './view.ts';

const REQUEST_BYTES_MAX = 1024 * 1024;
/** Below this share of its limit a group needs no margin, and no write is examined. */
const NEARLY_FULL = 3 / 4;
const RECORD_GROUPS: readonly string[] = ['hash', 'set', 'sorted-set'];

/** Call it when a worker gets an element, and at intervals. */
export function watchRoomForWorkers(node: CommonView): void {
  const { workers } = node.connections;
  workers.needMargin = false;
  const settings = workers.isEmpty ? null : findGroup(node, CATALOG_GROUP)?.store.settings;
  if (!settings) return;
  workers.needMargin = workers.isRoomShort;
  for (const route of node.routes) workers.needMargin ||= isNearlyFull(route, settings);
}

function isNearlyFull({ id, replica, heard }: Route, settings: Settings): boolean {
  const limitBytes = Math.min(settings.quotaBytes, maxMemoryShare(settings, id) || Infinity);
  const bytes = replica === null ? (heard?.bytes ?? 0) : countedBytes(replica.store, limitBytes);
  return bytes >= NEARLY_FULL * limitBytes;
}

/**
 * Call it at intervals. It tells each replica whether to look out for the records of jobs. A cache is always
 * nearly full, and needs that only while it refuses writes.
 */
export function watchRoomForRecords({ groups, connections }: CommonView): void {
  const { isRoomShort } = connections.workers;
  for (const { store } of groups) {
    if (store.settings === null) continue;
    const { limitBytes, quotaRefusals } = store;
    const eviction = evictionOf(store);
    const isRefusing = quotaRefusals.keys.neededBytes > 0;
    const share = eviction === null ? NEARLY_FULL : 1;
    store.isNearlyFull =
      isRefusing || isRoomShort || countedBytes(store, limitBytes) >= share * limitBytes;
    // A follower must know the excess too, because it may become the leader.
    heldPopsOf(store).takenJobs.excessBytes(store);
  }
}

/** Sets the flag AFTER_POP in the request if it is a worker's write. */
export function markIfAfterPop(node: RequestsView, connection: Connection, request: RoutedRequest) {
  const { source, at, bytes, operation } = request;
  if (operation !== OPERATION.COMMANDS) return;
  const host = connection.protocol.resp === null ? null : node.connections.workers.find(connection);
  if (host === null || bytes > REQUEST_BYTES_MAX) return;
  const { summary } = node;
  let isWorkers = true;
  const words = (command: Command, args: Arguments): void => {
    const isLone = summary.commands === 1;
    const isScript = hasFlag(command, COMMAND.SCRIPT);
    if (isScript || hasFlag(command, COMMAND.FREES)) {
      connection.mayHoldElement ||= isLone && (isScript || command.group === 'sorted-set');
      isWorkers &&= !isScript;
    } else if (hasFlag(command, COMMAND.WRITES) && command.group === 'list') {
      const putsBack = isLone && host.popsTail && command.name === 'rpush';
      isWorkers &&= putsBack || connection.mayHoldElement;
      connection.mayHoldElement = false;
    } else if (isLone) isWorkers = isRecordOrLock(command, args);
  };
  summary.visitRequest(request, { plain() {}, step() {}, words });
  if (isWorkers) source[at + FLAGS_AT]! |= COMMAND_FLAG.AFTER_POP;
}

function isRecordOrLock({ group, name }: Command, args: Arguments): boolean {
  if (name !== 'set') return RECORD_GROUPS.includes(group);
  for (let word = 3; word < args.count; word++) if (args.is(word, 'NX')) return true;
  return false;
}
