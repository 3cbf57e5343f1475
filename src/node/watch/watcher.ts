/** One watch. It holds a position in the history and no events, so a stalled one does not grow. */
import type { WatchRequest } from '../../core/protocol/resp/watching.ts';
import type { Interest } from './interest.ts';
import type { Outlet } from './outlets.ts';
import type { Trail } from './trail.ts';

/** With several groups, group 0 has no keys. */
export const ALL_GROUPS = 0;

/** Whether a watcher of `scope` may have keys in one of so many groups. */
export const covers = (scope: number, group: number, groups: number): boolean =>
  scope === ALL_GROUPS ? group > 0 || groups === 1 : group === scope;

/** Its revisions, with infinity for the groups that do not concern it. */
export const ownRevisions = ({ group: scope, revisions }: Watcher): number[] =>
  revisions.map((revision, group) =>
    covers(scope, group, revisions.length) ? revision : Number.POSITIVE_INFINITY,
  );

export class Watcher {
  readonly outlet: Outlet;
  readonly request: WatchRequest;
  /** The only group that has its keys, or ALL_GROUPS. */
  readonly group: number;
  /** It gets its first events from other nodes (backfill.ts). */
  isBackfilled = false;
  /** The start of its pushes of events, once it has had one. */
  eventsHead: Uint8Array | null = null;
  /** Null until it has started. From then on it is in exactly one place (watcher-table.ts). */
  interest: Interest | null = null;
  hasEnded = false;
  /** Its next change is here or later. It is not kept current while the watcher is idle. */
  position = 0;
  /** It guides the watcher where its interest does not know the changes. An idle one has none. */
  trail: Trail | null = null;
  /** By group: it has had all changes through this revision. Never ahead of the history. */
  revisions: number[] = [];
  /** Before this position lie changes that its first cursor may cover. */
  startedAt = 0;
  /** The pushes that it gets once it has caught up. An idle watcher is owed none. */
  syncs = 0;
  wantsProgress = false;

  constructor(outlet: Outlet, request: WatchRequest, group: number) {
    this.group = group;
    this.outlet = outlet;
    this.request = request;
  }

  /** What it counts towards the limit. */
  get bytes(): number {
    return 1024 + 3 * this.request.name.length + 16 * (this.request.after?.revisions.length ?? 0);
  }
}
