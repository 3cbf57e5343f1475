import { expect, test } from 'vitest';
import { millis, type NodeId, nodeId, type StoreId } from '../../base/units.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import type { NetPort } from '../../ports/net.ts';
import { Peers } from './peers.ts';

const member = (id: number, digit: string) => ({
  id: nodeId(id),
  store: digit.repeat(32) as StoreId,
});
const HEAD = { channel: CHANNEL.RAFT, type: 1, group: 0 };

test('a target that is idle for a minute is forgotten, and can be used again', () => {
  const sent: NodeId[] = [];
  const net = { sendPeer: (to: NodeId) => sent.push(to) } as Partial<NetPort> as NetPort;
  const peers = new Peers(net, member(1, 'a'), null);
  peers.send(member(2, 'b'), HEAD, []);
  peers.send(member(3, 'c'), HEAD, []);
  peers.flush(millis(1_000));
  peers.send(member(3, 'c'), HEAD, []);
  peers.flush(millis(60_999));
  expect(peers.targets).toBe(2);
  peers.flush(millis(61_000));
  expect(peers.targets).toBe(1);
  peers.send(member(2, 'b'), HEAD, []);
  peers.flush(millis(61_001));
  expect(peers.targets).toBe(2);
  expect(sent).toEqual([2, 3, 3, 2]);
});
