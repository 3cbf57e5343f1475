/** Keeps an admin from revoking a certificate that the members need (ADR 0027). */
import type { Refusal } from '../../core/protocol/logins.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { nodesText, shortfallText, survivesOf } from './plan.ts';
import type { MembershipView } from './view.ts';

/** The leader would close its links to this node before the reply. After REFUSED, tools ask the next node. */
const ASK_ANOTHER: Refusal = {
  code: 'UNSAFE_CHANGE',
  text: 'REFUSED this node uses the certificate, so send the revocation to another node',
};

/** `words` are those of a CERTIFICATE command that writes. Null: it may go into the log. */
export function checkRevocation(node: MembershipView, words: readonly string[]): Refusal | null {
  const [, verb = '', digest = '', , option = ''] = words;
  if (!/^revoke$/i.test(verb)) return null;
  if (node.groups.length === 0) return { code: 'UNAVAILABLE', text: null };
  const holders = node.ports.access.membersWithKey(digest);
  if (holders.length === 0) return null;
  const linked = [node.config.id, ...node.memberWatch.linksUp];
  const reachable = linked.filter((id) => !holders.includes(id));
  const lost = votersOfGroups(node)
    .map((voters) => ({ voters, reachable }))
    .find((situation) => survivesOf(situation) < 0);
  if (lost === undefined && /^force$/i.test(option)) {
    return holders.includes(node.config.id) ? ASK_ANOTHER : null;
  }
  const cause = `the certificate is in use at ${nodesText(holders)}`;
  const advice = 'install one with a new key there first';
  const detail =
    lost === undefined
      ? `${cause}; ${advice}, or force the revocation`
      : `${cause}: ${shortfallText(lost)}; ${advice}`;
  return { code: 'UNSAFE_CHANGE', text: `ERR UNSAFE_CHANGE ${detail}` };
}

/** The record of placement also has the groups of which this node has no replica. */
function votersOfGroups({ groups, placement }: MembershipView): (readonly number[])[] {
  const own = groups.flatMap(({ raft }) => {
    const { voters, outgoing } = currentConfiguration(raft);
    return [voters, outgoing].map((half) => half.map(({ id }) => id));
  });
  return [...own, ...(placement.record?.homes ?? [])].filter((ids) => ids.length > 0);
}
