/** SYNC: a node learns how far a group has committed. The leader answers after a linearizable read. */
import { type LogIndex, ZERO_INDEX } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { encodeFields, FieldReader } from '../../core/forward/fields.ts';
import { type Member, OPERATION } from '../../core/types.ts';
import { isLeading } from '../group.ts';
import { addToBatch } from '../proposals/propose.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { ERRAND_ID, type Requester } from '../requests/requester.ts';
import { leaderOf, type Route } from '../route.ts';
import type { NodeState } from '../state.ts';
import { send } from './pull.ts';
import { FEED_TYPE } from './report.ts';

export function askForReadIndex(node: NodeState, route: Route): void {
  const { feed } = route.routing;
  const { wantedRound: round } = feed;
  if (round <= feed.synced.round) return;
  if (round <= feed.askedRound && node.now - feed.askedAt < node.config.heartbeatMs) return;
  const leader = leaderOf(node, route);
  if (leader === null) return;
  feed.askedRound = round;
  feed.askedAt = node.now;
  const body = encodeFields([node.nonce, round]);
  if (leader.id === node.config.id) startSync(node, route, leader, body);
  else send(node, leader, { type: FEED_TYPE.SYNC, group: route.id }, [body]);
}

export function receiveSynced(node: NodeState, { routing: { feed } }: Route, body: Uint8Array) {
  const reader = new FieldReader(body);
  const nonce = reader.number();
  const synced = { round: reader.number(), index: reader.number(), floor: reader.number() };
  if (reader.isValid && nonce === node.nonce && synced.round > feed.synced.round)
    feed.synced = synced;
}

const ANY_READ = encodeCommand({
  operation: OPERATION.READ_COMMANDS,
  value: encodeCommandList([{ words: ['EXISTS', ''] }]),
});

/** Call it before the turn's batches are proposed. `from` may be this node. */
export function startSync(node: NodeState, { replica }: Route, from: Member, body: Uint8Array) {
  const reader = new FieldReader(body);
  const asked = [reader.number(), reader.number()];
  if (!reader.isValid || replica === null || !isLeading(replica)) return;
  const requester = new SyncRead(() => {
    const { id, store, route, routing } = replica;
    const { floors, latest } = node.watch.history;
    const floor = (latest[id] ?? -1) >= 0 ? floors[id]! : store.revision;
    const answer = encodeFields([...asked, store.appliedIndex, floor]);
    routing.journal.syncedIndex = store.appliedIndex;
    if (from.id === node.config.id) return receiveSynced(node, route, answer);
    send(node, from, { type: FEED_TYPE.SYNCED, group: id }, [answer]);
    stepRaft(node, replica, { kind: 'tell-commit', member: from });
  });
  const bytes = { source: ANY_READ, at: 0, bytes: ANY_READ.length };
  addToBatch(node, replica, { requester, slot: 0, operation: OPERATION.READ_COMMANDS, ...bytes });
}

/** If it fails, the other node asks again. */
class SyncRead implements Requester {
  readonly kind = 'client';
  readonly origin = null;
  readonly id = ERRAND_ID;
  readonly complete: () => void;

  constructor(complete: () => void) {
    this.complete = complete;
  }

  isOpen(): boolean {
    return true;
  }

  refuse(): void {}

  endUnknown(): void {}

  noteEntry(): void {}

  noteWrite(): void {}

  lastEntry(): LogIndex {
    return ZERO_INDEX;
  }
}
