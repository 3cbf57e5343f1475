/** What the stores report to watchers and keyspace subscribers. It is decided before each entry. */
import { NOTIFICATIONS_RECORD, readClasses } from '../../core/commands/notifications.ts';
import { readCatalog } from '../../core/store/catalog.ts';
import { isAtCommandsLevel } from '../../core/store/databases.ts';
import { isRestoring } from '../../core/store/restore.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { findGroup, type NodeState } from '../state.ts';

export function prepareReports(node: NodeState, group: Group): void {
  const { storeOut, watch, pubsub } = node;
  storeOut.history = followGroup(node, group) ? watch.history : null;
  storeOut.notifications = pubsub.keyspace.size > 0 ? notificationClasses(node) : 0;
}

/**
 * False: the group has no history. Below feature level 4, expiry has no revision. A restore does not
 * know which keys the old cluster had, so no cursor may lead through it.
 */
export function followGroup({ watch: { history } }: NodeState, { id, store }: Group): boolean {
  const isKept = history.bytesMax > 0 && isAtCommandsLevel(store) && !isRestoring(store);
  if (isKept) history.follow(id, store.revision);
  return isKept;
}

export function notificationClasses(node: NodeState): number {
  const { watch, pausedJob } = node;
  const store = findGroup(node, CATALOG_GROUP)?.store;
  const isRead = watch.catalog?.store === store && watch.catalog?.changes === store?.catalogChanges;
  if (store === undefined || isRead || pausedJob !== null) return watch.notifications;
  const record = readCatalog(store, NOTIFICATIONS_RECORD);
  watch.catalog = { store, changes: store.catalogChanges };
  watch.notifications = record === null ? 0 : (readClasses(record.value) as number);
  return watch.notifications;
}
