/**
 * All that stays for peers of the release with feature level 4
 * (docs/internals/protocol/peers.md#the-barrier).
 *
 * They answer the barrier's question. But they ask with SYNC, or read the receipts of their subscriber
 * counts, and they have a message of its own to become a listener.
 */

import { SINCE } from '../../core/capabilities.ts';
import { encodeFields, FieldReader } from '../../core/forward/fields.ts';
import { isVoter } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { Route } from '../route.ts';
import { send } from './pull.ts';
import { addQuestion, type Reply } from './read-indexes.ts';
import { FEED_TYPE } from './report.ts';
import type { BarrierView, FeedsView, ReadIndexView } from './view.ts';

export const isReleased = ({ levels }: BarrierView, peer: Member): boolean =>
  levels.of(peer) === SINCE.changeFeeds;

/** Such a leader takes any voter's question for a proof of its term (rule 1 of read-indexes.ts). */
export const mayAskReleased = ({ self }: BarrierView, { replica, heard }: Route): boolean =>
  replica !== null || !isVoter(heard!.configuration, self!);

export function askReleasedForCommits({ peers }: BarrierView, route: Route, leader: Member): void {
  if (route.replica === null) return;
  peers!.send(leader, { channel: CHANNEL.WAITERS, type: 1, group: route.id }, []);
}

export function receiveAskForCommits(node: FeedsView, group: Group, from: Member): void {
  node.feeds.listeners.add(node, group, from);
}

export function receiveSync(node: FeedsView, { replica }: Route, from: Member, body: Uint8Array) {
  const fields = new FieldReader(body);
  const [nonce, round] = [fields.number(), fields.number()];
  if (!fields.isValid || replica === null || !isLeading(replica)) return;
  addQuestion(node, replica, {
    from,
    nonce,
    term: 0,
    round,
    known: 0,
    reads: 0,
    stream: null,
    reply: sendSynced,
  });
}

const sendSynced: Reply = (node, group, { from, nonce }, { round, index, floor }) => {
  const head = { type: FEED_TYPE.SYNCED, group: group.id };
  if (index > 0) send(node, from, head, [encodeFields([nonce, round, index, floor])]);
};

/** The rows of a receipt: group, term and commit index. The peer is also told each commit index. */
export function receiptRows(node: ReadIndexView, peer: Member): Uint8Array[] {
  if (!isReleased(node, peer)) return [];
  return node.groups.map((group) => {
    const { leading, commitIndex, currentTerm } = group.raft;
    if (leading !== null) stepRaft(node, group, { kind: 'tell-commit', member: peer });
    const isKnown = leading !== null && commitIndex >= leading.noopIndex;
    return encodeFields([group.id, currentTerm, isKnown ? commitIndex : 0]);
  });
}
