/** How requests reach a group's leader when this node does not lead. */
import type { Millis, Term } from '../../base/units.ts';
import { Feed, Journal } from '../feeds/state.ts';
import { KeptResults } from '../forwarding/kept-results.ts';
import type { ForwardStream } from '../forwarding/stream.ts';
import type { Parked } from '../group.ts';

export interface Routing {
  parked: Parked[];
  parkedBytes: number;
  /** With several groups: since when no leader is known, and why none can come (placement/quorums.ts). */
  leaderlessSince: Millis | null;
  lostQuorum: string | null;
  /** Requests forwarded to the leader. */
  stream: ForwardStream | null;
  /** The client address that the leader of a term advertised. */
  advertised: { readonly term: Term; readonly address: string } | null;
  /** What the replica remembers for other nodes. */
  readonly kept: KeptResults;
  readonly journal: Journal;
  readonly feed: Feed;
}

export const newRouting = (): Routing => ({
  parked: [],
  parkedBytes: 0,
  leaderlessSince: null,
  lostQuorum: null,
  stream: null,
  advertised: null,
  kept: new KeptResults(),
  journal: new Journal(),
  feed: new Feed(),
});
