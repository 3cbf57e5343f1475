/**
 * turn-budget: no turn exceeds its budget of work by more than one slice.
 *
 * 1. That holds for the work that the node's stores count.
 * 2. It also holds for what can be counted from outside: each accepted request, each result and each
 *    new key costs at least WORK.KEY.
 * 3. A connection has at most one request beyond its limit on open work.
 * 4. A node does not sleep while it has work that has stopped at the budget.
 *
 * A command inside a script cannot pause, so its slice may have a script's whole budget (ADR 0029).
 * A store whose state is replaced in the turn first ends its paused job, and is not judged.
 */

import { type LogIndex, NEVER } from '../../../src/base/units.ts';
import { WORK } from '../../../src/core/budget/budget.ts';
import { piecesOf } from '../../../src/core/engine/collections/page.ts';
import { liveKeys } from '../../../src/core/engine/totals.ts';
import { isResumable } from '../../../src/core/protocol/state.ts';
import { bytesBetween, lastIndex } from '../../../src/core/raft/log.ts';
import type { ResultLane } from '../../../src/core/results.ts';
import { awaitsRepair, awaitsSpill } from '../../../src/node/apply.ts';
import { PRESSURE } from '../../../src/node/clients/intake.ts';
import type { Group } from '../../../src/node/group.ts';
import { nodeDeadline } from '../../../src/node/housekeeping.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { violate } from '../online/violate.ts';

/** A slice copies or hashes one entry, one value or one result, at most this often. */
const COPIES_MAX = 4;
/** No value in a random run is longer. */
const VALUE_BYTES = 128 * 1024;
/** Under a low `piece-threshold`, a native operation writes or returns a whole value of many blocks in one slice. */
const BLOCK_WORK = 6 * WORK.KEY;
/** A collection that outgrows its record gets its first pages in one slice. */
const SLICE_PAGES_MAX = 32;
/** Under a low `piece-threshold`, each of its values may become a run of so many blobs. */
const RUN_BLOBS = piecesOf(VALUE_BYTES);

interface GroupSeen {
  readonly appliedIndex: number;
  readonly keys: number;
  readonly pages: number;
  readonly installed: number;
  readonly rebuild: Group['rebuild'];
}

export class TurnBudgetCheck {
  #groups = new Map<Group, GroupSeen>();
  #requests = 0;
  #scripts = 0;
  /** The result rows that a paused job has carried into this turn. */
  #keptRows = 0;

  restarted(): void {
    this.#groups = new Map();
    this.#requests = 0;
    this.#scripts = 0;
    this.#keptRows = 0;
  }

  afterTurn(node: NodeState): void {
    const { config, counters, storeOut, storeBudget } = node;
    const most = Math.ceil(config.turnWorkMax / WORK.KEY) + 1;
    const requests = counters.gets + counters.puts - node.connections.loans.directReads;
    const rows = storeOut.reads.count + storeOut.writes.count;
    const { newKeys, newPages, entryBytes, isReplaced } = this.#changes(node);
    const expired = 2 * WORK.KEY * config.expiredPerEntryMax;
    const resultBytes = Math.max(largestOf(storeOut.reads), largestOf(storeOut.writes));
    const blocks = Math.max(entryBytes, resultBytes) / config.settings.named.pieceThreshold;
    const copies = COPIES_MAX * Math.max(VALUE_BYTES, entryBytes, resultBytes);
    const scripts = node.effects.entry.counts.all;
    const fuel = scripts > this.#scripts ? config.settings.scriptBudget : 0;
    this.#scripts = scripts;
    const slice = copies + BLOCK_WORK * Math.floor(blocks) + expired + fuel;
    const judge = (what: string, count: number, limit: number): void => {
      if (count > limit) violate('turn-budget', `node ${config.id} has ${count} ${what} in a turn`);
    };
    judge('new requests', requests - this.#requests, most);
    if (!isReplaced) {
      judge('results', rows - this.#keptRows, most);
      judge('new keys', newKeys, most);
      const hasRuns = config.settings.named.pieceThreshold < VALUE_BYTES;
      judge('new pages', newPages, most + SLICE_PAGES_MAX * (hasRuns ? RUN_BLOBS : 1));
      judge('units of work', storeBudget.spent, config.turnWorkMax + slice);
    }
    this.#requests = requests;
    this.#keptRows = node.pausedJob === null ? 0 : rows;
    if (node.phase === 'serving') checkWaiting(node);
  }

  #changes({ groups }: NodeState) {
    let newKeys = 0;
    let newPages = 0;
    let entryBytes = 0;
    let isReplaced = false;
    for (const group of groups) {
      const { store, raft, install, rebuild } = group;
      const { appliedIndex } = store;
      const pages = store.pages.count;
      const keys = liveKeys(store) - pages;
      const now = { appliedIndex, keys, pages, installed: install.lastIndex, rebuild };
      const before = this.#groups.get(group) ?? now;
      this.#groups.set(group, now);
      isReplaced ||= before.installed !== now.installed || before.rebuild !== rebuild;
      newKeys += Math.max(0, now.keys - before.keys);
      newPages += Math.max(0, now.pages - before.pages);
      // An entry's checksum is one slice. Only the last entry that began can exceed the budget.
      const last = Math.min(appliedIndex + 1, lastIndex(raft.log));
      for (let index = Math.max(appliedIndex, raft.log.baseIndex + 1); index <= last; index++) {
        entryBytes = Math.max(
          entryBytes,
          bytesBetween(raft.log, (index - 1) as LogIndex, index as LogIndex),
        );
      }
    }
    return { newKeys, newPages, entryBytes, isReplaced };
  }
}

function largestOf({ valueBytes, count }: ResultLane): number {
  let largest = 0;
  for (let row = 0; row < count; row++) largest = Math.max(largest, valueBytes[row]!);
  return largest;
}

function checkWaiting(node: NodeState): void {
  const { config, connections, pausedJob, now } = node;
  // The completion of a batch causes a turn, and a full disk is polled.
  const isPolling = node.space.memory.spill === 'blocked' && nodeDeadline(node) < NEVER;
  const awaitsDisk =
    (awaitsSpill(node) && (node.values.batches > 0 || isPolling)) || awaitsRepair(node);
  if (pausedJob !== null && !awaitsDisk && nodeDeadline(node) > now) {
    violate('liveness', `node ${config.id} sleeps with a paused job`);
  }
  // All clients wait while unsent replies are far above the node's limit.
  const isFull = connections.intake.pressure === PRESSURE.ALL_WAIT;
  const most = Math.ceil(config.limits.openWorkMax / WORK.KEY);
  for (const { slots, protocol, unsent, isThrottled, isClosing } of connections.all()) {
    // The refusal of a partial request needs no credit.
    if (slots.pending > most + 1) {
      violate('turn-budget', `node ${config.id} runs ${slots.pending} requests of one client`);
    }
    const isAnswering = slots.pending > 0 || (protocol.http?.openWork ?? 0) > 0;
    const mayWait = isAnswering || unsent > 0 || isThrottled || isClosing || isFull;
    if (mayWait || !isResumable(protocol) || connections.intake.hasQueue) continue;
    violate('liveness', `node ${config.id} leaves the input of an idle client unparsed`);
  }
}
