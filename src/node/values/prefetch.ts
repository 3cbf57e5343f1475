/**
 * Decides which requests have their cold values read ahead (fetcher.ts), and which wait for that.
 *
 * 1. A client's request waits for its values in its connection's queue, and other clients go on. The later
 *    requests of its connection wait behind it, and have their values read meanwhile. It also waits for the
 *    first attempt to repair a damaged one (repair.ts).
 * 2. Entries are read ahead while they wait for their commit, and so are the effects of their scripts.
 *    A follower waits for those reads before it applies the entry, so it goes on acknowledging entries.
 * 3. A read that another node has forwarded is read ahead while its round is confirmed.
 */
import { logIndex } from '../../base/units.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { sizeAt } from '../../core/command.ts';
import { needsNoValue } from '../../core/engine/cold/hot-requests.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryCount, entryKind } from '../../core/entry.ts';
import { forEachEffect } from '../../core/features/scripts/public.ts';
import { entryAt, lastIndex } from '../../core/raft/log.ts';
import { ClientRequester } from '../clients/client-requester.ts';
import { type Group, isLeading } from '../group.ts';
import { copyOf, type RoutedRequest, requestsIn } from '../group-state/batch.ts';
import type { Route } from '../route.ts';
import { AWAITED_MS, Fetcher, hasRoomFor, READS_MAX } from './fetcher.ts';
import type { Prefetch, ValueWait } from './state.ts';
import type { PrefetchView } from './view.ts';

/** A turn stops looking for cold values in entries after this many bytes. */
const ENTRY_BYTES_MAX = 256 * 1024;

const mayFetch = ({ store, rebuild }: Group): boolean =>
  store.slab.cold.stubs > 0 && store.paused === null && rebuild === null;

/** Starts the reads of the request's cold values. Returns the reason to wait for them, or null (rule 1). */
export function awaitValues(node: PrefetchView, route: Route, request: RoutedRequest) {
  // A follower reads the values of a write too, because it will apply that write.
  if (route.replica === null || needsNoValue(request.operation) || !mayFetch(route.replica))
    return null;
  return isHot(node, route.replica, request) ? null : startWait(node, route, request);
}

/** It is a function of its own, because V8 allocates the scope of its closure at each call. */
function startWait(node: PrefetchView, route: Route, request: RoutedRequest) {
  const fetcher = new Fetcher(node, route.replica!.store).request(request);
  if (fetcher.awaited.length === 0 && !isIncomplete(fetcher)) return null;
  const wait: ValueWait = {
    name: 'values',
    letsOthersPass: false,
    endsAt: () => (wait.isIncomplete || wait.awaited.some(isRunning) ? wait.until : 0),
    route,
    request: copyOf(request),
    until: node.now + AWAITED_MS,
    awaited: fetcher.awaited,
    isIncomplete: isIncomplete(fetcher),
  };
  node.values.waits.add(wait);
  return wait;
}

/** Whether a client's request of this turn certainly needs no cold value. */
export function isHot(node: PrefetchView, { store }: Group, { source, at, bytes }: RoutedRequest) {
  const { commands, commandBytes } = node.connections.out.requests;
  // With several groups the next requests may belong to other stores.
  const end = node.ring!.isSplit ? at + bytes : commandBytes;
  return source === commands && node.values.hot.has(store, source, at, end);
}

const isRunning = ({ isDone }: Prefetch): boolean => !isDone;
const isIncomplete = ({ lacksRoom, damage }: Fetcher): boolean =>
  lacksRoom || damage?.isOverdue === false;

/** Looks again for the values that had no room or were damaged, for one unfinished request of each connection. */
export function followValueWaits(node: PrefetchView): void {
  const { values, now } = node;
  const stuck = new Set<number>();
  for (const wait of values.waits) {
    const { route, request, awaited } = wait;
    const mustLook = wait.isIncomplete || awaited.some(({ isInvalid }) => isInvalid);
    if (mustLook && !stuck.has(request.requester.id)) {
      const group = route.replica !== null && mayFetch(route.replica) ? route.replica : null;
      const fetcher = group && new Fetcher(node, group.store).request(request);
      wait.awaited = fetcher?.awaited ?? [];
      wait.isIncomplete = fetcher !== null && isIncomplete(fetcher);
      if (wait.isIncomplete) stuck.add(request.requester.id);
      if (fetcher?.damage?.isOverdue === false) wait.until = now + AWAITED_MS;
    } else if (mustLook) continue;
    if (wait.endsAt() <= now || !request.requester.isOpen(request.slot)) values.waits.delete(wait);
  }
}

/** Starts the reads that logged entries and forwarded reads will need (rules 2 and 3). Call it before the turn applies entries. */
export function prefetchLogged(node: PrefetchView): void {
  hasRoomFor(node, 0);
  node.values.hot.forget();
  for (const group of node.awake) {
    if (!mayFetch(group)) continue;
    prefetchEntries(node, group);
    if (group.effects.records.length > 0) prefetchEffects(node, group);
    if (group.readRounds.confirmed.length === 0) prefetchForwarded(node, group);
  }
}

/** An entry is looked at only once, so that its wait ends. That is put off while many reads run. */
const isBusy = ({ values }: PrefetchView): boolean => 2 * values.reads.size > READS_MAX;

function prefetchEntries(node: PrefetchView, group: Group): void {
  const { store, raft, prefetchedIndex, applyThrough } = group;
  const last = lastIndex(raft.log);
  const begun = Math.max(isLeading(group) ? applyThrough : 0, store.appliedIndex);
  let index = Math.max(Math.min(prefetchedIndex, last), begun, raft.log.unloadedIndex);
  for (let bytes = 0; index < last && bytes < ENTRY_BYTES_MAX && !isBusy(node); index++) {
    const entry = entryAt(raft.log, logIndex(index + 1));
    bytes += entry.length;
    if (entryKind(entry) !== ENTRY_KIND.COMMANDS || isOfOwnClients(group, index + 1)) continue;
    const fetcher = new Fetcher(node, store);
    for (let at = ENTRY_HEADER_BYTES, left = entryCount(entry); left > 0; left--) {
      const size = sizeAt(entry, at);
      if (!node.values.hot.has(store, entry, at, entry.length))
        fetcher.request({ source: entry, at, bytes: size });
      at += size;
    }
    node.values.hot.forget();
    noteEntry(fetcher, index + 1);
  }
  group.prefetchedIndex = index;
}

/** Whether all requests of the entry came from this node's clients, and so had their values read by rule 1. */
function isOfOwnClients(group: Group, index: number): boolean {
  const rows = group.proposals.waiting.findLast((it) => it.index <= index);
  if (rows?.index !== index || rows.term !== group.raft.currentTerm) return false;
  const { requester, count } = rows.writes;
  for (let row = 0; row < count; row++)
    if (!(requester[row] instanceof ClientRequester)) return false;
  return true;
}

function prefetchEffects(node: PrefetchView, group: Group): void {
  for (const { index, effects } of group.effects.records) {
    if (index <= group.effects.prefetchedIndex || isBusy(node)) continue;
    const fetcher = new Fetcher(node, group.store);
    forEachEffect(effects, (args) => {
      const command = storeCommand(args);
      if (command !== null) fetcher.words(command, args, node.values.scriptDatabase);
    });
    noteEntry(fetcher, index);
    group.effects.prefetchedIndex = index;
  }
}

function noteEntry({ awaited }: Fetcher, index: number): void {
  for (const read of awaited) read.entryIndex = Math.min(read.entryIndex || index, index);
}

/** Whether the group's next entry waits for its values (rule 2). */
export function awaitsValues({ values, now }: PrefetchView, group: Group): boolean {
  const { appliedIndex, slab } = group.store;
  if (values.reads.size === 0 || isLeading(group)) return false;
  for (const { cold, entryIndex, since } of values.reads.values()) {
    if (cold === slab.cold && entryIndex === appliedIndex + 1 && now < since + AWAITED_MS)
      return true;
  }
  return false;
}

function prefetchForwarded(node: PrefetchView, { readRounds, store }: Group): void {
  for (const { since, reads } of readRounds.requested) {
    if (since !== node.now) continue;
    for (const [request] of requestsIn(reads))
      if (request.requester.kind === 'peer') new Fetcher(node, store).request(request);
  }
}
