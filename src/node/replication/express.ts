/**
 * Chooses the link for heartbeats and their replies (ADR 0083).
 *
 * 1. Every heartbeat takes the main link, where it detects lost appends. If it may have to wait
 *    there, a second one takes the express link. Otherwise a round costs no further frame.
 * 2. A reply takes the link of its heartbeat, and the express link too if the main one is crowded.
 */

import { isExpressFrame } from '../../core/protocol/peer-frame.ts';
import type { RaftEvent } from '../../core/raft/event.ts';
import type { Append, Message } from '../../core/raft/message.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { overtakingHeartbeat } from '../../core/raft/replicate.ts';
import type { Group } from '../group.ts';
import { noteServing, sendNewEntry } from './few-writers.ts';
import { BULK_BYTES } from './peers.ts';
import type { RaftStepView } from './view.ts';

/** A follower that is silent for this many intervals has not answered the last heartbeat. */
const OVERDUE_HEARTBEATS = 1.5;

/** Sends a message of the step for `event`. `node.frame` is the frame that brought the event. */
export function sendOnLinks(node: RaftStepView, group: Group, event: RaftEvent, message: Message) {
  const peers = node.peers!;
  const cause = event.kind === 'message' ? event.message : null;
  if (cause?.type === 'append' && cause.entries.length === 0) {
    const isExpress = isExpressFrame(node.frame.bytes);
    if (!isExpress) peers.sendRaft(group.id, message);
    if (isExpress || peers.isCrowded(message.to, node.now)) peers.sendExpress(group.id, message);
    return;
  }
  const isNewEntry = event.kind === 'propose' && message.type === 'append';
  if (isNewEntry && node.fewWriters.isOn) sendNewEntry(node, group, message);
  else peers.sendRaft(group.id, message);
  if (message.type !== 'append' || message.entries.length > 0) return;
  if (event.kind === 'tell-commit') noteServing(node, message.to.id);
  else overtake(node, group, message, event.kind === 'tick');
}

function overtake(
  node: RaftStepView,
  { id, raft }: Group,
  heartbeat: Append,
  isTimed: boolean,
): void {
  const { peers, now, config } = node;
  const progress = findProgress(raft.leading!, heartbeat.to)!;
  const mayWait =
    (isTimed && now - progress.lastContact > OVERDUE_HEARTBEATS * config.heartbeatMs) ||
    progress.inflightBytes >= BULK_BYTES ||
    peers!.isCrowded(heartbeat.to, now);
  if (!mayWait) return;
  const overtaking = overtakingHeartbeat(raft, progress, heartbeat);
  node.observer?.overtook?.(raft, overtaking);
  peers!.sendExpress(id, overtaking);
}
