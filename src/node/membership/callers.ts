/**
 * Notices that another cluster has this node's address as that of a member (ADR 0034).
 *
 * A cluster that has grown has members which its first nodes do not list. If those first nodes lose
 * their directories, only the calls of the other members show that the cluster exists.
 *
 * 1. An empty node forms no cluster once an unlisted node has called, unless that caller's frames
 *    show that it has no cluster either. A call counts without a frame, because a member may send
 *    none to a node that lacks its certificates or its secret.
 * 2. A call may come too late. In the first minute of a node that started empty, the other cluster's
 *    leader takes it out of service until it restarts, because both clusters would take writes.
 * 3. Apart from that, a node with data only warns: the caller may be a leftover, have a wrong address,
 *    or be a stranger. A lone node without data stops for that leader at any age, while it calls. In
 *    its first minute it also stops for any old peer, and for a caller that needs certificates or a secret.
 * 4. A TLS handshake does not name its caller. At a node that lists peers it may come from one of
 *    them with wrong flags. There it counts only for rule 1, and only while such calls go on.
 * 5. None of this concerns a node with a record of members, which an admin or its cluster gave it.
 */
import { type Millis, millis, NOBODY, type NodeId } from '../../base/units.ts';
import { DATABASES, ETCD } from '../../core/types.ts';
import type { CallersView, MembershipView } from './view.ts';

const YOUNG_MS = 60_000;
/** Rules 3 and 4 end this long after the last call. A caller that is refused dials again every few seconds. */
const CALL_SILENT_MS = 10_000;
/** Further unlisted callers are not recorded. */
const CALLERS_MAX = 64;

/** What a call shows about its sender. */
export type Sign =
  /** It has connected, and has sent no frame. */
  | 'silent'
  /** It has no cluster. */
  | 'empty'
  /** It belongs to another cluster. */
  | 'foreign'
  /** It requires a secret that this node lacks. */
  | 'secured'
  /** Its cluster knows an earlier store of this node. */
  | 'old-peer'
  /** The caller also leads a group of that cluster. */
  | 'old-leader';

interface Call {
  readonly by: NodeId;
  readonly until: number;
}

export class Callers {
  /** Rule 1: the last sign of each unlisted caller. NOBODY stands for all that need TLS. */
  readonly signs = new Map<NodeId, Sign>();
  /** When the last of those has called. */
  tlsCallAt = millis(0);
  /** Rule 2 holds until then. It is 0 unless the node started empty. */
  youngUntil = millis(0);
  /** The caller that keeps this node out of service, and until when. */
  claim: Call | null = null;
  /** The caller that this node warns of, and until when. */
  warning: Call | null = null;
}

export function noteEmptyStart({ memberWatch, now }: MembershipView): void {
  memberWatch.callers.youngUntil = millis(now + YOUNG_MS);
}

const isLone = ({ roster }: CallersView): boolean => roster.ids.length === 1;

const hasData = ({ groups }: MembershipView): boolean =>
  groups.some(({ store }) =>
    store.tables.some(
      ({ database, keys }) => keys > 0 && (database < DATABASES || database === ETCD),
    ),
  );

export function noteCaller(node: MembershipView, id: NodeId, sign: Sign): void {
  const { roster, now } = node;
  const { callers } = node.memberWatch;
  if (roster.record !== null || roster.ids.includes(id)) return;
  const isKnown = callers.signs.has(id);
  if (isKnown ? sign !== 'silent' : callers.signs.size < CALLERS_MAX) callers.signs.set(id, sign);
  if (id === NOBODY) callers.tlsCallAt = now;
  if (node.cluster === null || callers.claim?.until === Number.POSITIVE_INFINITY) return;
  const isUnproved = (id === NOBODY || sign === 'secured') && isLone(node);
  const isLeader = sign === 'old-leader';
  if (!isLeader && sign !== 'old-peer' && !isUnproved) return;
  callers.warning = { by: id, until: now + CALL_SILENT_MS };
  const isUnused = isLone(node) && !hasData(node);
  if (now < callers.youngUntil && (isLeader || isUnused)) {
    callers.claim = { by: id, until: Number.POSITIVE_INFINITY };
  } else if (isLeader && isUnused) callers.claim = callers.warning;
}

/** The callers that keep an empty node from forming a cluster (rule 1), sorted. */
export function suspectedPeers(node: CallersView): NodeId[] {
  const { signs, tlsCallAt } = node.memberWatch.callers;
  const isOver = (id: NodeId): boolean =>
    id === NOBODY && !isLone(node) && node.now - tlsCallAt >= CALL_SILENT_MS;
  const suspects = [...signs].filter(([id, sign]) => sign !== 'empty' && !isOver(id));
  return suspects.map(([id]) => id).sort((left, right) => left - right);
}

const callerOf = (call: Call | null, now: Millis): NodeId | null =>
  call !== null && now < call.until ? call.by : null;

/** The caller that keeps this node out of service (rules 2 and 3), or null. */
export const claimant = ({ memberWatch, now }: CallersView): NodeId | null =>
  callerOf(memberWatch.callers.claim, now);

/** The caller that has lately taken this node for a member of another cluster (rule 3), or null. */
export const foreignCaller = ({ memberWatch, now }: CallersView): NodeId | null =>
  callerOf(memberWatch.callers.warning, now);
