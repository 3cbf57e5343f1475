/**
 * Decides before each entry where the store reports to.
 *
 * 1. Usually that is straight to this node's history and subscribers.
 * 2. While another node wants reports, they are recorded first, and handed on at the entry's end.
 * 3. An entry that the feed has brought already, or will bring, is not reported here again.
 * 4. A recording is dropped once it is larger than any journal or history. Its readers then find a gap.
 */

import { asciiBytes } from '../../base/text.ts';
import { SINCE } from '../../core/capabilities.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import { entryIndex } from '../../core/entry.ts';
import { readClasses } from '../../core/event-classes.ts';
import { NOTIFICATIONS_RECORD } from '../../core/features/settings/public.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import type { Group } from '../group.ts';
import { KIND } from '../group-state/feed.ts';
import { noteKinds } from './deliver.ts';
import { EntryMessages } from './entry-messages.ts';
import { ALL_KINDS, encodeMessages, encodeResults, NOTHING } from './report.ts';
import type { FeedsView, HistoryView } from './view.ts';

/** A journal keeps its reports for this many request timeouts, and longer if no entry follows. */
const KEPT_TIMEOUTS = 2;

/** Takes the entry and the first row of its results, once it is applied. */
export type EndReports = (node: FeedsView, group: Group, entry: Uint8Array, first: number) => void;

export function beginReports(node: FeedsView, group: Group): EndReports {
  const { storeOut } = node;
  const { history, subscribers } = node.feeds;
  if (group.id !== CATALOG_GROUP) {
    const { feed, journal } = group.routing;
    const index = group.store.appliedIndex + 1;
    const isNext = feed.isRemote ? index === feed.index + 1 : index > feed.index;
    let wanted = journal.wants.at(node.now);
    // No history has a restore's changes, here or elsewhere.
    if (wanted !== 0 && group.store.fence.isRestoring) wanted &= ~KIND.CHANGES;
    if (isNext) noteKinds(node, group.route, ALL_KINDS, true);
    if (wanted === 0) journal.clear();
    if (wanted !== 0 || !isNext) return record(node, group, wanted, isNext);
  }
  storeOut.history = followGroup(node, group) ? history : null;
  storeOut.messages = subscribers.isListening ? subscribers.published : null;
  storeOut.notifications = subscribers.keyspace.size > 0 ? notificationClasses(node) : 0;
  return endReported;
}

const endReported: EndReports = (node, group, entry, first) => {
  if (group.id !== CATALOG_GROUP) group.routing.feed.index = entryIndex(entry);
  node.feeds.waiters.noteApplied(node, group.route, entry, first);
};

function record(node: FeedsView, group: Group, wanted: number, isNext: boolean): EndReports {
  const { storeOut, feeds } = node;
  const { history, subscribers } = feeds;
  const { revision: previousRevision, appliedIndex: previous } = group.store;
  const hasHistory = isNext && followGroup(node, group);
  const isListening = isNext && subscribers.isListening;
  const wantsMessages = (wanted & KIND.MESSAGES) !== 0;
  const wantsChanges = (wanted & KIND.CHANGES) !== 0;
  const collected = new EntryMessages(subscribers.room);
  const isDirect = hasHistory && !wantsChanges;
  if (wantsChanges) feeds.recorder.follow(group.id, previousRevision);
  storeOut.history = wantsChanges ? feeds.recorder : isDirect ? history : null;
  storeOut.messages = wantsMessages || isListening ? collected : null;
  const isNotifying = wantsMessages || (isListening && subscribers.keyspace.size > 0);
  storeOut.notifications = isNotifying ? notificationClasses(node) : 0;
  return (_node, _group, entry, first) => {
    const { revision } = group.store;
    const changes = wantsChanges ? feeds.recorder.take() : NOTHING;
    const lacksChanges = wantsChanges && feeds.recorder.floors[group.id]! > previousRevision;
    const published = collected.all;
    if (hasHistory && lacksChanges) followGroup(node, group);
    else if (hasHistory && !isDirect) history.append(changes, revision);
    if (isListening && published === null) subscribers.closeAll('lagging');
    else if (isListening) for (const message of published!) subscribers.published.push(message);
    if (isNext) endReported(node, group, entry, first);
    if (wanted === 0) return;
    if (lacksChanges || (wantsMessages && published === null)) {
      group.routing.journal.clear();
      return;
    }
    const messages = wantsMessages ? encodeMessages(published!) : NOTHING;
    const results = wantsChanges ? encodeResults(entry, storeOut.writes, first) : NOTHING;
    subscribers.room.note(results);
    const place = { previous, index: previous + 1, previousRevision, revision };
    const report = { ...place, kinds: wanted, messages, changes, results };
    group.routing.journal.add(report, node.now, KEPT_TIMEOUTS * node.config.requestTimeoutMs);
    limitJournals(node);
  };
}

/**
 * False: the group has no history. Below feature level 4, expiry has no revision. A restore does not
 * know which keys the old cluster had, so no cursor may lead through it.
 */
export function followGroup({ feeds: { history } }: HistoryView, { id, store }: Group): boolean {
  const isKept =
    history.bytesMax > 0 && hasCapability(store, SINCE.changeFeeds) && !store.fence.isRestoring;
  if (isKept) history.follow(id, store.revision);
  return isKept;
}

export function notificationClasses(node: HistoryView): number {
  const { feeds, pausedJob } = node;
  const store = findGroup(node, CATALOG_GROUP)?.store;
  const isRead = feeds.catalog?.store === store && feeds.catalog?.changes === store?.catalogChanges;
  if (store === undefined || isRead || pausedJob !== null) return feeds.notifications;
  if (store.settings === null) return 0;
  const record = readCatalog(store, NOTIFICATIONS_RECORD);
  feeds.catalog = { store, changes: store.catalogChanges };
  const letters = record?.value ?? asciiBytes(store.settings.named.notifyKeyspaceEvents);
  feeds.notifications = readClasses(letters) as number;
  return feeds.notifications;
}

/** The largest journal gives up its oldest reports. */
function limitJournals({ routes, feeds }: FeedsView): void {
  for (;;) {
    let [bytes, largest] = [0, routes[0]!.routing.journal];
    for (const { routing } of routes) {
      bytes += routing.journal.bytes;
      if (routing.journal.bytes > largest.bytes) largest = routing.journal;
    }
    if (bytes <= feeds.subscribers.room.bytes) return;
    largest.dropOldest();
  }
}

/** A snapshot has replaced the replica's state. Before a rebuild, its reports may have been wrong. */
export function noteSnapshot(node: HistoryView, group: Group): void {
  const { history, subscribers, waiters } = node.feeds;
  const isRebuild = group.rebuild !== null && group.rebuild.code !== 'UNAVAILABLE';
  const { feed, journal, kept } = group.routing;
  const { appliedIndex } = group.store;
  journal.clear();
  kept.restart(appliedIndex);
  if (!isRebuild && (feed.isRemote || feed.index >= appliedIndex)) return;
  if (group.id !== CATALOG_GROUP) feed.index = appliedIndex;
  subscribers.closeAll('gap');
  // With several groups, the history finds by itself where this one has jumped ahead.
  if (isRebuild || node.routes.length === 1) history.clear();
  waiters.noteGap(group.route);
}

/** The replica is about to go, and the feed goes on from where it was. */
export function noteDrop({ routing, store }: Group): void {
  if (!routing.feed.isRemote) routing.feed.index = Math.max(routing.feed.index, store.appliedIndex);
  routing.journal.clear();
  routing.journal.pulls.clear();
}
