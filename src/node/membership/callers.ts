/**
 * Notices that another cluster has this node's address as that of a member (ADR 0034).
 *
 * A cluster that has grown has members which its first nodes do not list. If those first nodes lose
 * their directories, only the calls of the other members show that the cluster exists.
 *
 * 1. An empty node forms no cluster once an unlisted node has called, unless that caller's frames
 *    show that it has no cluster either. A call counts without a frame, because a member may send
 *    none to a node that lacks its certificates or its secret.
 * 2. A call may come too late. In the first minute of a node that started empty, a frame for an
 *    earlier store takes it out of service until it restarts. So does a caller that needs
 *    certificates or a secret which the node lacks, but only at a lone node: such a call proves nothing.
 * 3. After that, only the other cluster's leader does so, and only while it calls: both clusters
 *    would take writes. A leftover node without a quorum must not stop a restored cluster.
 * 4. A TLS handshake does not name its caller. At a node that lists peers it may come from one of
 *    them with wrong flags. There it counts only for rule 1, and only while such calls go on.
 * 5. None of this concerns a node with a record of members, which an admin or its cluster gave it.
 */
import { type Millis, millis, NOBODY, type NodeId } from '../../base/units.ts';
import type { MembershipView } from './view.ts';

const YOUNG_MS = 60_000;
/** Rule 3 ends this many election timeouts after the leader's last frame. */
const LEADER_SILENT_TIMEOUTS = 10;
/** Rule 4 ends this long after the last handshake. */
const TLS_SILENT_MS = 10_000;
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

export interface Callers {
  /** Rule 1: the last sign of each unlisted caller. NOBODY stands for all that need TLS. */
  readonly signs: Map<NodeId, Sign>;
  /** When the last of those has called. */
  tlsCallAt: Millis;
  /** Rule 2 holds until then. It is 0 unless the node started empty. */
  youngUntil: Millis;
  /** The caller that keeps this node out of service, and until when. */
  claim: { readonly by: NodeId; readonly until: number } | null;
}

export const newCallers = (): Callers => ({
  signs: new Map(),
  tlsCallAt: millis(0),
  youngUntil: millis(0),
  claim: null,
});

export function noteEmptyStart({ memberWatch, now }: MembershipView): void {
  memberWatch.callers.youngUntil = millis(now + YOUNG_MS);
}

const isLone = ({ roster }: MembershipView): boolean => roster.ids.length === 1;

export function noteCaller(node: MembershipView, id: NodeId, sign: Sign): void {
  const { roster, now, config } = node;
  const { callers } = node.memberWatch;
  if (roster.record !== null || roster.ids.includes(id)) return;
  const isKnown = callers.signs.has(id);
  if (isKnown ? sign !== 'silent' : callers.signs.size < CALLERS_MAX) callers.signs.set(id, sign);
  if (id === NOBODY) callers.tlsCallAt = now;
  if (node.cluster === null || callers.claim?.until === Number.POSITIVE_INFINITY) return;
  const isUnproved = id === NOBODY || sign === 'secured';
  const isOld = sign === 'old-peer' || sign === 'old-leader' || (isUnproved && isLone(node));
  if (isOld && now < callers.youngUntil) {
    callers.claim = { by: id, until: Number.POSITIVE_INFINITY };
  } else if (sign === 'old-leader') {
    callers.claim = { by: id, until: now + LEADER_SILENT_TIMEOUTS * config.electionTimeoutMs };
  }
}

/** The callers that keep an empty node from forming a cluster (rule 1), sorted. */
export function suspectedPeers(node: MembershipView): NodeId[] {
  const { signs, tlsCallAt } = node.memberWatch.callers;
  const isOver = (id: NodeId): boolean =>
    id === NOBODY && !isLone(node) && node.now - tlsCallAt >= TLS_SILENT_MS;
  const suspects = [...signs].filter(([id, sign]) => sign !== 'empty' && !isOver(id));
  return suspects.map(([id]) => id).sort((left, right) => left - right);
}

/** The caller that keeps this node out of service (rules 2 and 3), or null. */
export function claimant({ memberWatch, now }: MembershipView): NodeId | null {
  const { claim } = memberWatch.callers;
  return claim !== null && now < claim.until ? claim.by : null;
}
