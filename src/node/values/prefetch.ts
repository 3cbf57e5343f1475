/**
 * Decides which requests have their cold values read ahead (fetcher.ts), and which wait for that.
 *
 * 1. A client's request waits for its values before it is routed, and other clients go on. The later
 *    requests of its connection wait behind it, and have their values read meanwhile. It also waits for the
 *    first attempt to repair a damaged one (repair.ts).
 * 2. Entries are read ahead while they wait for their commit, and so are the effects of their scripts.
 *    A follower waits for those reads before it applies the entry, so it goes on acknowledging entries.
 * 3. A read that another node has forwarded is read ahead while its round is confirmed.
 */
import { logIndex } from '../../base/units.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { operationAt, sizeAt } from '../../core/command.ts';
import { ENTRY_KIND, entryKind } from '../../core/entry.ts';
import { forEachEffect } from '../../core/features/scripts/public.ts';
import { entryAt, lastIndex } from '../../core/raft/log.ts';
import type { Connection } from '../clients/connection.ts';
import { type Group, isLeading } from '../group.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { Route } from '../route.ts';
import { AWAITED_MS, Fetcher, hasRoomFor, READS_MAX } from './fetcher.ts';
import type { HeldRequest } from './state.ts';
import type { PrefetchView } from './view.ts';

/** One turn looks at so many bytes of entries, and then at no further entry. */
const ENTRY_BYTES_MAX = 256 * 1024;

const mayFetch = ({ store, rebuild }: Group): boolean =>
  store.slab.cold.stubs > 0 && store.paused === null && rebuild === null;

/** Returns what the request waits for. A follower reads the values of a write too, because it will apply that. */
function fetch(node: PrefetchView, { replica: group }: Route, request: RoutedRequest) {
  if (group === null || !mayFetch(group)) return NOTHING;
  const { awaited, lacksRoom, damage } = new Fetcher(node, group.store).request(request);
  return { awaited, isIncomplete: lacksRoom, isRepairing: damage?.isOverdue === false };
}

const NOTHING = { awaited: [], isIncomplete: false, isRepairing: false };

/** Rule 1. Returns whether the request waits. */
export function holdForValues(
  node: PrefetchView,
  route: Route,
  connection: Connection,
  request: RoutedRequest,
): boolean {
  const { held } = node.values;
  const { awaited, isIncomplete, isRepairing } = fetch(node, route, request);
  if (awaited.length === 0 && !isIncomplete && !isRepairing && !held.has(connection)) return false;
  const { source, at, bytes } = request;
  const copy = { ...request, source: new Uint8Array(source.subarray(at, at + bytes)), at: 0 };
  if (!held.has(connection)) held.set(connection, []);
  const until = node.now + AWAITED_MS;
  held
    .get(connection)!
    .push({ route, request: copy, awaited, isIncomplete: isIncomplete || isRepairing, until });
  return true;
}

/** Removes and returns the first requests of the connection that need wait no longer. */
export function takeReady(node: PrefetchView, connection: Connection, takesAll: boolean) {
  const { values, now } = node;
  const queue = values.held.get(connection) ?? [];
  for (const held of queue) {
    if (!held.isIncomplete && !held.awaited.some(({ isInvalid }) => isInvalid)) continue;
    const { awaited, isIncomplete, isRepairing } = fetch(node, held.route, held.request);
    held.awaited = awaited;
    held.isIncomplete = isIncomplete || isRepairing;
    if (isRepairing && held.request.requester.isOpen(held.request.slot))
      held.until = now + AWAITED_MS;
    if (held.isIncomplete) break;
  }
  const waits = ({ until, isIncomplete, awaited }: HeldRequest): boolean =>
    now < until && (isIncomplete || awaited.some(({ isDone }) => !isDone));
  const count = takesAll ? -1 : queue.findIndex(waits);
  if (count >= 0) return queue.splice(0, count);
  values.held.delete(connection);
  return queue;
}

/** Rules 2 and 3. Call it before the turn applies entries. */
export function prefetchLogged(node: PrefetchView): void {
  hasRoomFor(node, 0);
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
    const fetcher = new Fetcher(node, store);
    bytes += entry.length;
    if (entryKind(entry) === ENTRY_KIND.COMMANDS) node.values.summary.visit(entry, fetcher);
    noteEntry(fetcher, index + 1);
  }
  group.prefetchedIndex = index;
  node.values.summary.release();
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
    const { bytes: source, count } = reads.batch;
    for (let row = 0, at = 0; since === node.now && row < count; row++, at += sizeAt(source, at)) {
      const requester = reads.rows.requester[row]!;
      if (requester.kind !== 'peer') continue;
      const [operation, bytes] = [operationAt(source, at), sizeAt(source, at)];
      new Fetcher(node, store).request({ requester, slot: 0, operation, source, at, bytes });
    }
  }
}
