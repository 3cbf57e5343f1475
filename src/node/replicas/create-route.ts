/** Creates what a node knows of a group, with or without a replica (../route.ts). */

import type { GroupId } from '../../base/units.ts';
import type { CommonView } from '../common.ts';
import { Feed, Journal } from '../group-state/feed.ts';
import { KeptResults } from '../group-state/kept-results.ts';
import type { Route, Routing } from '../route.ts';

const newRouting = (): Routing => ({
  queues: new Map(),
  parkedCount: 0,
  parkedBytes: 0,
  leaderlessSince: null,
  lostQuorum: null,
  stream: null,
  advertised: null,
  kept: new KeptResults(),
  journal: new Journal(),
  feed: new Feed(),
});

/** Creates the routes up to `id` if they are new. */
export function routeOf({ routes }: CommonView, id: GroupId): Route {
  while (routes.length <= id) {
    routes.push({
      id: routes.length as GroupId,
      replica: null,
      heard: null,
      routing: newRouting(),
    });
  }
  return routes[id]!;
}
