/** How requests reach a group's leader when this node does not lead. */
import type { Term } from '../../base/units.ts';
import type { ForwardStream } from '../forwarding/follower.ts';
import type { Parked } from '../group.ts';

export interface Routing {
  parked: Parked[];
  parkedBytes: number;
  /** Requests forwarded to the leader. */
  stream: ForwardStream | null;
  /** The client address that the leader of a term advertised. */
  advertised: { readonly term: Term; readonly address: string } | null;
}

export const newRouting = (): Routing => ({
  parked: [],
  parkedBytes: 0,
  stream: null,
  advertised: null,
});
