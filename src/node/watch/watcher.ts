/** One watch. It holds a position in the history and no events, so a stalled one does not grow. */
import type { WatchRequest } from '../../core/protocol/resp/watching.ts';
import type { Interest } from './interest.ts';
import type { Outlet } from './outlets.ts';

export class Watcher {
  readonly outlet: Outlet;
  readonly request: WatchRequest;
  /** The start of its pushes of events, once it has had one. */
  eventsHead: Uint8Array | null = null;
  /** Null until it has started. */
  interest: Interest | null = null;
  hasEnded = false;
  /** Its next change is here or later. It is not kept current while the watcher is idle. */
  position = 0;
  /** By group: it has had all changes through this revision. */
  revisions: number[] = [];
  /** Before this position lie changes that its first cursor may cover. */
  startedAt = 0;
  /** The pushes that it gets once it has caught up. */
  syncs = 0;
  wantsProgress = false;

  constructor(outlet: Outlet, request: WatchRequest) {
    this.outlet = outlet;
    this.request = request;
  }

  /** What it counts towards the limit. */
  get bytes(): number {
    return 1024 + 3 * this.request.name.length + 16 * (this.request.after?.revisions.length ?? 0);
  }
}
