/**
 * Terms outgrow 32 bits. A former member sends each leader the last term that fits. The group
 * elects a leader in a higher term, and that term survives a power loss of all nodes.
 */

import { fromHex } from '../../../src/base/bytes.ts';
import { type NodeId, type StoreId, type Term, ZERO_INDEX } from '../../../src/base/units.ts';
import { CHANNEL, PeerFrameWriter } from '../../../src/core/protocol/peer-frame.ts';
import { encodeMessage, MESSAGE_TYPE } from '../../../src/core/raft/codec.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { RaftState } from '../../../src/core/raft/state.ts';
import type { Member } from '../../../src/core/types.ts';
import type { Scenario } from '../scenario.ts';

const LAST_TERM = (2 ** 32 - 1) as Term;
const FORMER: Member = { id: 999 as NodeId, store: 'f'.repeat(32) as StoreId };
const ELECTED = { ms: 60_000, stepUs: 20_000 };

export function largeTerms(scenario: Scenario): void {
  const { cluster, groups } = scenario;
  // Such large numbers slow down all later runs in the process (sim/run/old-seeds.ts).
  if (!cluster.config.isOld) return;
  for (const group of groups) {
    const leader = scenario.leaderState(group);
    if (leader === null) continue;
    const node = cluster.node(leader.config.self.id)!;
    const bytes = frameOf(lateAnswer(leader), node.state.cluster!, group);
    node.input({ kind: 'peer-frame', bytes });
  }
  const isBeyond = (): boolean =>
    scenario.hasConverged() &&
    groups.every((group) => (scenario.leaderState(group)?.currentTerm ?? 0) > LAST_TERM);
  scenario.until(isBeyond, ELECTED, `no leader is elected beyond term ${LAST_TERM}`);
  scenario.powerCycle(scenario.world.nodes);
  scenario.until(isBeyond, ELECTED, `a term beyond ${LAST_TERM} does not survive a restart`);
}

const lateAnswer = ({ config, durability }: RaftState): Message => ({
  ...{ type: 'append-reply', from: FORMER, to: config.self, term: LAST_TERM },
  ...{ round: 0, accepted: false, matchIndex: ZERO_INDEX, rejectedIndex: ZERO_INDEX },
  ...{ hintIndex: ZERO_INDEX, hintTerm: 0 as Term, durability, wall: 0 },
});

function frameOf(message: Message, cluster: string, group: number): Uint8Array {
  const { from, to, type } = message;
  const writer = new PeerFrameWriter();
  writer.begin({
    ...{ from: from.id, to: to.id, cluster: fromHex(cluster) },
    ...{ fromStore: fromHex(from.store), toStore: fromHex(to.store) },
  });
  const head = { channel: CHANNEL.RAFT, type: MESSAGE_TYPE[type], group };
  writer.addMessage(head, [encodeMessage(message)]);
  return writer.finish();
}
