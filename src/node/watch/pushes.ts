/**
 * The pushes of a watch (docs/internals/protocol/watch.md). Each function returns the work of
 * sending it.
 */
import { getU32 } from '../../base/bytes.ts';
import { errorRow } from '../../base/errors.ts';
import type { RespWriter } from '../../core/commands/writer.ts';
import { LOST_FILE } from '../../core/engine/cold/file-format.ts';
import { readReported } from '../../core/engine/cold/reported.ts';
import { cursorText } from '../../core/protocol/resp/watching.ts';
import type { Batch } from './interest.ts';
import type { EndCode } from './state.ts';
import type { WatchView } from './view.ts';
import type { Watcher } from './watcher.ts';

export const cursorOf = ({ cluster }: WatchView, revisions: readonly number[]): string =>
  cursorText(cluster!, revisions);

/** `more`: how many elements follow the name. */
function begin({ watch: { out } }: WatchView, { request }: Watcher, name: string, more: number) {
  out.push(3 + more);
  out.string('watch');
  out.string(request.id);
  out.string(name);
  return out;
}

const finish = ({ watch }: WatchView, { outlet }: Watcher, out: RespWriter): number =>
  watch.watchers.outlets.add(outlet, out.arena.take());

export function pushCursor(node: WatchView, watcher: Watcher, name: 'start' | 'synced'): number {
  const out = begin(node, watcher, name, 1);
  out.string(cursorOf(node, watcher.revisions));
  return finish(node, watcher, out);
}

export function pushProgress(node: WatchView, watcher: Watcher, ageMs: number): number {
  const out = begin(node, watcher, 'progress', 2);
  out.string(cursorOf(node, watcher.revisions));
  out.integer(ageMs);
  return finish(node, watcher, out);
}

type Events = Pick<Batch, 'group' | 'isWhole' | 'count' | 'bytes' | 'frame'>;

/** Watchers that share a batch and a cursor need no bytes of their own. */
export function pushEvents(node: WatchView, watcher: Watcher, batch: Events): number {
  const { outlet, revisions } = watcher;
  const { outlets } = node.watch.watchers;
  watcher.eventsHead ??= begin(node, watcher, 'events', 3).arena.take().slice();
  if (batch.frame === null || !areEqual(batch.frame.revisions, revisions)) {
    batch.frame = { revisions: [...revisions], bytes: frameOf(node, batch, revisions) };
  }
  node.watch.events += batch.count;
  return outlets.add(outlet, watcher.eventsHead) + outlets.add(outlet, batch.frame.bytes);
}

function areEqual(left: readonly number[], right: readonly number[]): boolean {
  for (let group = 0; group < left.length; group++) if (left[group] !== right[group]) return false;
  return true;
}

function frameOf(node: WatchView, batch: Events, revisions: readonly number[]): Uint8Array {
  const { out } = node.watch;
  out.integer(batch.group);
  if (batch.isWhole) out.string(cursorOf(node, revisions));
  else out.null();
  out.array(batch.count);
  out.copy(batch.bytes, 0, batch.bytes.length);
  return out.arena.take();
}

/**
 * Reads the string whose place the current record has. Null: the cluster has lost it. If this node no longer
 * has it, the history begins after that record from now on.
 */
export function coldStringOf({ routes, watch: { history, record } }: WatchView) {
  const { bytes, keyAt, keyBytes, group, revision } = record;
  const [place, store] = [bytes.subarray(keyAt + keyBytes), routes[group]?.replica?.store];
  if (getU32(place, 0) === LOST_FILE) return null;
  const value = store && readReported(store, record, place);
  if (!value) history.floors[group] = Math.max(history.floors[group]!, revision);
  return value ?? 'gone';
}

/** Removes the watcher too. */
export function endWatcher(node: WatchView, watcher: Watcher, code: EndCode, detail = ''): number {
  const { watchers, ended } = node.watch;
  watchers.remove(watcher);
  ended[code]++;
  if (!watcher.outlet.observer.isResp3) return 0;
  const out = begin(node, watcher, 'end', 2);
  out.string(code);
  const cause = code === 'UNAVAILABLE' && node.watch.isRestoring ? 'RESTORING' : code;
  out.string(detail || errorRow(cause).meaning);
  return finish(node, watcher, out);
}

export function endCompacted(node: WatchView, watcher: Watcher): number {
  const oldest = cursorOf(node, node.watch.history.floors);
  const detail = `the history of node ${node.config.id} begins after ${oldest}`;
  return endWatcher(node, watcher, 'COMPACTED', detail);
}
