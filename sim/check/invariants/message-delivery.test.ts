import { expect, test } from 'vitest';
import { fromHex } from '../../../src/base/bytes.ts';
import { CHANNEL, PeerFrameWriter } from '../../../src/core/protocol/peer-frame.ts';
import { encodeMessage, MESSAGE_TYPE } from '../../../src/core/raft/codec.ts';
import type { Message } from '../../../src/core/raft/message.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { DeliveryCheck } from './message-delivery.ts';

const [CLUSTER, FROM, TO] = ['c', 'a', 'b'].map((digit) => digit.repeat(32)) as [
  string,
  string,
  string,
];

function frameOf(message: object): Uint8Array {
  const writer = new PeerFrameWriter();
  const [cluster, fromStore, toStore] = [CLUSTER, FROM, TO].map(fromHex) as [
    Uint8Array,
    Uint8Array,
    Uint8Array,
  ];
  writer.begin({ from: 2, to: 1, cluster, fromStore, toStore });
  const said = message as Message;
  const head = { channel: CHANNEL.RAFT, type: MESSAGE_TYPE[said.type], group: 0 };
  writer.addMessage(head, [encodeMessage(said)]);
  return writer.finish();
}

const append = (term: number, entries: readonly Uint8Array[] = []): Uint8Array =>
  frameOf({
    ...{ type: 'append', term, previousIndex: 0, previousTerm: 0, commitIndex: 0, round: 1 },
    ...{ clock: 0, isPromiseWaived: false, durability: 'durable', entries },
  });

const refusal = (term: number): Uint8Array =>
  frameOf({ type: 'vote-reply', term, granted: false, wall: 0 });

function setup({ removedIds = [] as number[], voter = 1, arePeersCertified = true } = {}) {
  const configurations = [{ configuration: { voters: [{ id: voter }], outgoing: [] } }];
  const raft = {
    config: { self: { id: 1 } },
    currentTerm: 3,
    lastLeaderContact: 100,
    configurations,
  };
  const node = {
    ...{ phase: 'serving', self: { store: TO }, cluster: CLUSTER, now: 100 },
    config: { arePeersCertified },
    roster: { removedIds },
    setBack: { witness: 0 },
    groups: [{ id: 0, raft }],
    wal: { config: { queueBytesMax: 1_000 }, queuedBytes: 0 },
  };
  const check = new DeliveryCheck();
  const turn = (now: number, ...frames: Uint8Array[]): void => {
    for (const frame of frames) check.heard(frame);
    node.now = now;
    check.afterTurn(node as unknown as NodeState);
  };
  turn(100);
  return { raft, turn };
}

test('a node adopts a higher term in the same turn', () => {
  const { turn } = setup();
  turn(110, refusal(3));
  expect(() => turn(120, refusal(4))).toThrow('received term 4, but is in 3');
});

test('only a removed id without a vote may be ignored, and only with certificates', () => {
  const ignore = (change: object) => setup({ removedIds: [2], ...change }).turn(110, refusal(4));
  expect(() => ignore({})).not.toThrow();
  const changes = [{ removedIds: [3] }, { voter: 2 }, { arePeersCertified: false }];
  for (const change of changes) expect(() => ignore(change)).toThrow('received term 4');
});

test('a heartbeat counts as leader contact', () => {
  const { raft, turn } = setup();
  raft.lastLeaderContact = 110;
  turn(110, append(3), append(2));
  expect(() => turn(120, append(3))).toThrow('ignores a heartbeat');
});

test('an append with entries may be dropped for lack of space', () => {
  const { turn } = setup();
  turn(110, append(3, [new Uint8Array(64)]));
});
