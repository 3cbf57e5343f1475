/**
 * Handles messages on the REPAIR channel.
 *
 * 1. Any node, in any role or state, sends an entry to a peer that requests it by its header.
 * 2. Only a leader approves discarding a store (discard-requests.ts).
 */

import type { GroupId } from '../../base/units.ts';
import { type PeerFrameView, peerFrameToStore } from '../../core/protocol/peer-frame.ts';
import {
  decodeDiscard,
  decodeIndex,
  decodeMemory,
  decodePositions,
  decodeShort,
  decodeWant,
  REPAIR_TYPE,
} from '../../core/repair/codec.ts';
import { decodeRoom } from '../../core/repair/room-report.ts';
import type { Member } from '../../core/types.ts';
import { findGroup, wake } from '../common.ts';
import { noteLowSpace } from '../storage/disk-space.ts';
import { noteMemoryReport } from '../storage/memory-room.ts';
import { noteRoomReport } from '../storage/room-reports.ts';
import { noteDiscardRequest } from './discard-requests.ts';
import { receiveDiscardApproval, supplyEntries } from './log-repair.ts';
import { answerSnapshotRequest } from './rebuild.ts';
import { receivePositions } from './set-back.ts';
import { supplyPeer } from './supply.ts';
import type { RepairView } from './view.ts';

export function receiveRepair(node: RepairView, view: PeerFrameView, from: Member): void {
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  switch (view.type) {
    case REPAIR_TYPE.WANT:
      sendEntries(node, from, body);
      break;
    case REPAIR_TYPE.ENTRY:
      // Copy, because the frame's buffer may be reused and should not be kept alive.
      supplyEntries(node, [body.slice()]);
      break;
    case REPAIR_TYPE.DISCARD_REQUEST:
      receiveDiscardRequest(node, from, body);
      break;
    case REPAIR_TYPE.DISCARD_APPROVAL: {
      const approval = decodeDiscard(body);
      if (approval === null) node.counters.badFrames++;
      else receiveDiscardApproval(node, view.group as GroupId, approval);
      break;
    }
    case REPAIR_TYPE.SNAPSHOT: {
      const group = findGroup(node, view.group as GroupId);
      const index = decodeIndex(body);
      if (index === null) node.counters.badFrames++;
      else if (group !== null && node.phase === 'serving') {
        wake(node, group);
        answerSnapshotRequest(group, from, index);
      }
      break;
    }
    case REPAIR_TYPE.SHORT:
      noteLowSpace(node, from, decodeShort(body));
      break;
    case REPAIR_TYPE.MEMORY: {
      const report = decodeMemory(body);
      if (report === null) node.counters.badFrames++;
      else noteMemoryReport(node, from, report);
      break;
    }
    case REPAIR_TYPE.ROOM: {
      const [group, report] = [findGroup(node, view.group as GroupId), decodeRoom(body)];
      if (report === null) node.counters.badFrames++;
      else if (group !== null) noteRoomReport(node, group, from, report);
      break;
    }
    case REPAIR_TYPE.POSITIONS: {
      const positions = decodePositions(body);
      if (positions === null) node.counters.badFrames++;
      else if (peerFrameToStore(view) === node.self!.store) receivePositions(node, from, positions);
      break;
    }
    case REPAIR_TYPE.WANT_VALUE:
    case REPAIR_TYPE.VALUE:
      // Only a node that serves takes them (values/supply.ts).
      break;
    default:
      node.counters.badFrames++;
  }
}

function sendEntries(node: RepairView, from: Member, body: Uint8Array): void {
  const wanted = decodeWant(body);
  if (wanted === null) node.counters.badFrames++;
  else supplyPeer(node, from, wanted);
}

function receiveDiscardRequest(node: RepairView, from: Member, body: Uint8Array): void {
  const request = decodeDiscard(body);
  if (request === null) node.counters.badFrames++;
  else for (const group of node.groups) noteDiscardRequest(node, group, from, request.nonce);
}
