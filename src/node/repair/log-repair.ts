/**
 * Repairs a damaged log: asks peers for the lost entries, or for approval to discard the store.
 *
 * A store that was set back (set-back.ts) only asks for that approval.
 *
 * The node does nothing else meanwhile. The rules are in core/repair and core/wal/recovery/repair.ts.
 * docs/internals/architecture.md#repair explains why they are safe.
 */
import { type GroupId, type Millis, millis, NEVER, type NodeId } from '../../base/units.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import {
  type DiscardMessage,
  encodeDiscard,
  encodeWant,
  REPAIR_TYPE,
} from '../../core/repair/codec.ts';
import { newRepairOut, type RepairConfig, type RepairEvent } from '../../core/repair/state.ts';
import { repair } from '../../core/repair/step.ts';
import type { WalDamage } from '../../core/wal/state.ts';
import { wal } from '../../core/wal/step.ts';
import { advance, failNode } from '../common.ts';
import { ANY_STORE } from '../replication/peers.ts';
import { stepWal } from '../replication/persist.ts';
import { stepIdentity } from '../storage/identity.ts';
import { noteFinding } from './set-back.ts';
import type { RepairView } from './view.ts';

const FAILED_ROUNDS_MAX = 12;
const TIMEOUT_MS = 60_000;

export function beginRepair(node: RepairView, { missing, isRepairable }: WalDamage): void {
  startMachine(node, { missing, isRepairable, timeoutMs: TIMEOUT_MS });
  supplyEntries(node, []);
}

/** Like an empty store, it waits for the leaders without a limit. A restart would change nothing. */
export function beginDiscard(node: RepairView): void {
  startMachine(node, { missing: [], isRepairable: false, timeoutMs: NEVER });
  const condition = 'once every group has a quorum without this node';
  noteFinding(node, `this store is an older copy, so an empty one replaces it ${condition}`);
}

function startMachine(
  node: RepairView,
  loss: Pick<RepairConfig, 'missing' | 'isRepairable' | 'timeoutMs'>,
): void {
  const { id, announceMs } = node.config;
  advance(node, 'damaged');
  node.repair = repair.init({
    peers: node.roster.ids.filter((peer) => peer !== id),
    nonce: node.nonce,
    askMs: announceMs,
    failedRoundsMax: FAILED_ROUNDS_MAX,
    ...loss,
  });
}

/** Passes a peer's entries to the WAL. The list is empty if the log only needs rewriting. */
export function supplyEntries(node: RepairView, entries: readonly Uint8Array[]): void {
  // A discarded store is never repaired: the directory already has a new store id.
  if (node.phase !== 'repairing' || node.repair!.isOver) return;
  stepWal(node, { kind: 'repair', entries });
  const missing = node.wal!.damage?.missing ?? [];
  stepRepair(node, { kind: 'supplied', missing });
}

export function receiveDiscardApproval(
  node: RepairView,
  group: GroupId,
  approval: DiscardMessage,
): void {
  if (node.phase === 'repairing')
    stepRepair(node, { kind: 'discard-approval', group, ...approval });
}

function stepRepair(node: RepairView, event: RepairEvent): void {
  const out = newRepairOut();
  repair.step(node.repair!, event, node.now, out);
  if (out.ask !== null) send(node, out.ask.peer, REPAIR_TYPE.WANT, encodeWant(out.ask.wanted));
  const request = encodeDiscard({ nonce: node.nonce, groupCount: 0 });
  for (const peer of out.discardRequests) send(node, peer, REPAIR_TYPE.DISCARD_REQUEST, request);
  if (out.isDiscardApproved) discardStore(node);
  if (out.failed !== null) failNode(node, out.failed);
}

/** Addresses any store of the peer, because the store ids are in the damaged log. */
function send(node: RepairView, to: NodeId, type: number, body: Uint8Array): void {
  const head = { channel: CHANNEL.REPAIR, type, group: 0 };
  node.peers!.send({ id: to, store: ANY_STORE }, head, [body]);
}

/** Once the new store id is durable, the old store's data is never read again. */
function discardStore(node: RepairView): void {
  const word = (): number => node.ports.entropy.word();
  node.storedIdentity = null;
  stepIdentity(node, { kind: 'reformat', storeWords: [word(), word(), word(), word()] });
}

export function tickRepair(node: RepairView): void {
  if (node.now >= repair.deadline(node.repair!)) stepRepair(node, { kind: 'tick' });
  if (node.phase === 'repairing' && node.now >= wal.deadline(node.wal!)) {
    stepWal(node, { kind: 'tick' });
  }
}

export function repairDeadline(node: RepairView): Millis {
  return millis(Math.min(repair.deadline(node.repair!), wal.deadline(node.wal!)));
}
