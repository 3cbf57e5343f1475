/**
 * Takes WATCH and SYNC from their arrival to a place in the log, as pubsub/changes.ts does.
 *
 *   learn each group's commit index → apply through it → start, or note the `synced` that is due
 *
 * So a cursor that is still ahead of this node then is ahead of the cluster.
 */
import { type Budget, WORK } from '../../core/budget.ts';
import { allowsScope, type Cursor } from '../../core/protocol/resp/watching.ts';
import { COMMANDS_LEVEL } from '../../core/settings.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { hasApplied, LEVEL_HEARTBEATS, readIndexes } from '../pubsub/changes.ts';
import { knownLevel } from '../replication/feature-level.ts';
import type { NodeState } from '../state.ts';
import { endCompacted, endWatcher, pushCursor } from './pushes.ts';
import type { EndCode } from './state.ts';
import type { Watcher } from './watcher.ts';

/** Finding the chunk of a cursor. */
const START_WORK = 16 * WORK.KEY;
/** One connection may use this part of the node's memory for watchers. */
const CONNECTIONS_AT_LIMIT = 4;

/** The requests of one turn: each watcher with its number of SYNCs. */
interface Round {
  readonly number: number;
  readonly since: number;
  readonly asked: Map<Watcher, number>;
  indexes: readonly number[] | null;
}

export class Rounds {
  /** The last step has stopped at its budget. */
  isUnfinished = false;
  #arrived = new Map<Watcher, number>();
  readonly #waiting: Round[] = [];

  get hasArrivals(): boolean {
    return this.#arrived.size > 0;
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  add(watcher: Watcher, syncs: number): void {
    this.#arrived.set(watcher, (this.#arrived.get(watcher) ?? 0) + syncs);
  }

  /** `isCurrent`: the node may serve watchers, and has woken them for its whole history. */
  step(node: NodeState, isCurrent: boolean, budget: Budget): void {
    const waiting = this.#waiting;
    if (this.hasArrivals) waiting.push(this.#newRound(node));
    for (const round of waiting) {
      round.indexes ??= readIndexes(node, round.number);
      if (round.indexes === null) break;
    }
    for (let round = waiting[0]; round !== undefined && !budget.isSpent; round = waiting[0]) {
      const isReady = isCurrent && round.indexes !== null && hasApplied(node, round.indexes);
      const refusal = isReady ? null : refusalOf(node, round);
      if (!isReady && refusal === null) break;
      for (const [watcher, syncs] of round.asked) {
        if (budget.isSpent) break;
        round.asked.delete(watcher);
        if (watcher.hasEnded) continue;
        budget.spent +=
          refusal === null ? admit(node, watcher, syncs) : endWatcher(node, watcher, refusal);
      }
      if (round.asked.size === 0) waiting.shift();
    }
    this.isUnfinished = budget.isSpent;
  }

  #newRound(node: NodeState): Round {
    const asked = this.#arrived;
    this.#arrived = new Map();
    for (const watcher of [...asked.keys()].reverse()) {
      if (watcher.hasEnded || watcher.interest !== null) continue;
      if (node.watch.history.bytesMax === 0) endWatcher(node, watcher, 'WATCH_DISABLED');
      else if (!hasRoom(node, watcher)) {
        endWatcher(node, watcher, 'OVERLOADED', 'too many watches on this connection or node');
      }
    }
    return { number: node.pubsub.links.newRound(), since: node.now, asked, indexes: null };
  }
}

function hasRoom({ watch, config: { watcherBytesMax } }: NodeState, { outlet }: Watcher): boolean {
  const ownMax = watcherBytesMax / CONNECTIONS_AT_LIMIT;
  return watch.watchers.bytes <= watcherBytesMax && outlet.bytes <= ownMax;
}

/** Null: the round may wait on. */
function refusalOf(node: NodeState, { since }: Round): EndCode | null {
  const { config, now } = node;
  const level = knownLevel(node);
  if (level > 0 && level < COMMANDS_LEVEL) {
    return now - since < LEVEL_HEARTBEATS * config.heartbeatMs ? null : 'FEATURE_LEVEL_TOO_LOW';
  }
  if (now - since < config.requestTimeoutMs) return null;
  return isCutOff(node) ? 'NO_LEADER' : 'UNAVAILABLE';
}

function admit(node: NodeState, watcher: Watcher, syncs: number): number {
  watcher.syncs += syncs;
  if (watcher.interest === null) return START_WORK + start(node, watcher);
  node.watch.watchers.rouse(watcher);
  return WORK.KEY;
}

function start(node: NodeState, watcher: Watcher): number {
  const { history, watchers } = node.watch;
  const { request, outlet } = watcher;
  const { after } = request;
  const { login, isResp3 } = outlet.observer;
  if (!isResp3 || !allowsScope(login.rights, request))
    return endWatcher(node, watcher, 'FORBIDDEN');
  const fault = after === null ? null : faultOfCursor(node, after);
  if (fault !== null) return endWatcher(node, watcher, 'BAD_CURSOR', fault);
  watcher.revisions = [...(after?.revisions ?? history.latest)];
  if (!history.holds(watcher.revisions)) return endCompacted(node, watcher);
  watcher.position = after === null ? history.end : history.seek(after.revisions);
  watcher.startedAt = history.end;
  watchers.start(watcher);
  return pushCursor(node, watcher, 'start');
}

function faultOfCursor(node: NodeState, { cluster, revisions }: Cursor): string | null {
  const { latest } = node.watch.history;
  if (!node.cluster!.startsWith(cluster ?? '')) return 'the cursor is from another cluster';
  if (revisions.length !== latest.length) {
    return `the cursor needs one revision for each group, and there are ${latest.length}`;
  }
  const isAhead = revisions.some((revision, group) => revision > latest[group]!);
  return isAhead ? `the cursor is ahead of the cluster, which is at ${latest.join(',')}` : null;
}
