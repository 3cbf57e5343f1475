/** What the commands of watches and client tracking ask of the node. */

import type { Watching } from '../../core/protocol/resp/watching.ts';
import { groupOf } from './scopes.ts';
import type { WatchView } from './view.ts';

/** `getNode` is asked only when a command runs, because the node holds the result. */
export const watchingServer = (getNode: () => WatchView): Watching => ({
  get isEnabled() {
    return getNode().config.historyBytesMax > 0;
  },
  watch(observer, request) {
    const { watchers, rounds } = getNode().watch;
    if (watchers.find(observer, request.id) !== null) return false;
    getNode().usesWatch = true;
    rounds.add(watchers.add(observer, request, groupOf(getNode(), request)), 0);
    return true;
  },
  sync(observer, id) {
    const { watchers, rounds } = getNode().watch;
    const watcher = watchers.find(observer, id);
    if (watcher !== null) rounds.add(watcher, 1);
    return watcher !== null;
  },
  unwatch(observer, id) {
    const { watchers } = getNode().watch;
    const watcher = watchers.find(observer, id);
    if (watcher !== null) watchers.remove(watcher);
    return watcher !== null;
  },
  track(observer) {
    const { watch, connections } = getNode();
    getNode().usesWatch = true;
    if (!watch.trackers.update(observer)) return false;
    const redirect = observer.tracking?.redirect ?? 0;
    const target = redirect === 0 ? null : connections.find(redirect);
    if (target?.protocol.resp?.redirectSlot === null) {
      target.protocol.resp.redirectSlot = target.slots.tail;
      watch.trackers.newTargets.add(redirect);
    }
    return true;
  },
  noteReads: (observer, keys) => getNode().watch.trackers.noteReads(observer, keys),
  noteWrites: (observer, keys) => getNode().watch.trackers.noteWrites(observer, keys),
  noteScripts(observer) {
    const { watch, connections } = getNode();
    return watch.trackers.noteScripts(observer, connections.find(observer.connection)!.slots);
  },
  dropCache({ connection }) {
    const { watch, connections } = getNode();
    const tracker = watch.trackers.byConnection.get(connection);
    if (tracker !== undefined)
      watch.trackers.dropCache(tracker, connections.find(connection)!.slots.tail);
  },
  leave({ connection }) {
    const { watchers, trackers } = getNode().watch;
    const own = watchers.outlets.byConnection.get(connection)?.watchers.values() ?? [];
    for (const watcher of own) watchers.remove(watcher);
    trackers.remove(connection);
  },
});
