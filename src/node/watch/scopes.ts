/** The groups that a watcher depends on. So a group without a quorum ends only its own watches. */
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { Scope } from '../../core/protocol/resp/watching.ts';
import { isClosing } from '../common.ts';
import { faultOf, isFollowed } from '../feeds/progress.ts';
import { KIND } from '../group-state/feed.ts';
import type { Route } from '../route.ts';
import type { EndCode } from './state.ts';
import type { WatchView } from './view.ts';
import { ALL_GROUPS, covers } from './watcher.ts';

export function groupOf({ ring }: WatchView, { name, isPrefix }: Scope): number {
  const bytes = latin1Bytes(name);
  const group = isPrefix ? ring?.groupOfPrefix(bytes) : ring?.ownerOf(bytes, 0, bytes.length);
  return group ?? ALL_GROUPS;
}

export const routesOf = ({ routes }: WatchView, scope: number): Route[] =>
  routes.filter(({ id }) => covers(scope, id, routes.length));

/** Why this node cannot follow the group's changes now, or null. */
export function faultOfRoute(node: WatchView, route: Route): EndCode | null {
  const fault = faultOf(node, route);
  if (fault === 'no-leader') return 'NO_LEADER';
  return fault === null && isFollowed(route, KIND.CHANGES) ? null : 'UNAVAILABLE';
}

/** Why this node can serve no watcher, or null. It needs its catalog, which says who may see what. */
export function faultOfNode(node: WatchView): EndCode | null {
  if (node.watch.isRestoring) return 'UNAVAILABLE';
  const [catalog] = node.routes;
  const fault = catalog === undefined ? 'NO_LEADER' : faultOfRoute(node, catalog);
  return fault ?? (isClosing(node.stopping) || node.ring === null ? 'UNAVAILABLE' : null);
}
