/** What the directory does on a message, on a timer, and for a command. */
import { encodeUtf8 } from '../../base/text.ts';
import { NOBODY } from '../../base/units.ts';
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Directory } from '../../core/protocol/resp/directory.ts';
import type { Member } from '../../core/types.ts';
import { namedOf } from '../common.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { forgetAddresses, noteService, receiveCard, sendCards } from './cards.ts';
import { requestFailover, startFailover } from './failover.ts';
import { DIRECTORY_TYPE, readMessage, send } from './messages.ts';
import { advancePolls, killOwn, ownLimits, ownList, receiveAnswer } from './polls.ts';
import { placeOf, reachableLeader, reachesQuorums, storesOf, topologyOf } from './topology.ts';
import type { DirectoryView } from './view.ts';

const SWITCH_MASTER = latin1Bytes('+switch-master');

/** `getNode` is asked only when a command runs, because the node holds the result. */
export const directoryServer = (getNode: () => DirectoryView): Directory => ({
  named: () => namedOf(getNode()),
  stores: () => storesOf(getNode()),
  topology: () => topologyOf(getNode()),
  reachesQuorums: () => reachesQuorums(getNode()),
  noteService: (name) => noteService(getNode().directory, name),
});

export function receiveDirectory(node: DirectoryView, view: PeerFrameView, from: Member): void {
  const body = view.bytes.subarray(view.bodyAt, view.bodyAt + view.bodyBytes);
  const message = readMessage(view.type, body);
  const answer = (text: string): void =>
    send(node, from, { type: DIRECTORY_TYPE.ANSWER, number: message!.number, text });
  if (message?.type === DIRECTORY_TYPE.CARD) receiveCard(node, from.id, message.text);
  else if (message?.type === DIRECTORY_TYPE.LIST) answer(ownList(node));
  else if (message?.type === DIRECTORY_TYPE.KILL) answer(`${killOwn(node, message.text)}`);
  else if (message?.type === DIRECTORY_TYPE.FAILOVER) answer(requestFailover(node));
  else if (message?.type === DIRECTORY_TYPE.ROOM) answer(ownLimits(node));
  else if (message?.type === DIRECTORY_TYPE.ANSWER) receiveAnswer(node, from, message);
  else node.counters.badFrames++;
}

/** It runs with the sweep of timeouts: ten times a second on a node with clients. */
export function sweepDirectory(node: DirectoryView): void {
  const { directory } = node;
  if (directory.polls.length + directory.answered.length > 0) advancePolls(node);
  if (directory.addresses.size > 0) forgetAddresses(node);
  if (directory.isFailoverWanted) startFailover(node);
  sendCards(node);
  announceLeader(node);
  dismissIfCutOff(node);
}

/** Empty unless clients of Sentinel use the cluster. So no other subscriber gets a new message. */
function servicesOf(node: DirectoryView): Set<string> {
  const listed = namedOf(node).sentinelNames.map((name) => latin1(encodeUtf8(name)));
  return new Set([...listed, ...node.directory.services]);
}

/** Each node tells only its own subscribers, as a Sentinel does. */
function announceLeader(node: DirectoryView): void {
  const { directory, pubsub } = node;
  const [before, leader] = [directory.announced, reachableLeader(node)];
  if (leader === NOBODY || leader === before?.id) return;
  const after = placeOf(node, leader);
  directory.announced = after;
  if (before === null || !pubsub.isListening) return;
  for (const name of servicesOf(node)) {
    const payload = latin1Bytes(
      `${name} ${before.host} ${before.port} ${after.host} ${after.port}`,
    );
    pubsub.fanOut.addMessage({
      isShard: false,
      channel: SWITCH_MASTER,
      payload,
      about: null,
      isAnnouncement: true,
    });
  }
}

/** Most clients of Sentinel and of Redis Cluster look for another node only when a connection ends. */
function dismissIfCutOff(node: DirectoryView): void {
  const { directory, connections } = node;
  const { wasCutOff } = directory;
  directory.wasCutOff = isCutOff(node);
  if (wasCutOff || !directory.wasCutOff || node.roster.standing !== 'member') return;
  if (namedOf(node).clusterMode === 'off' && servicesOf(node).size === 0) return;
  for (const { id, protocol } of connections.all()) {
    if (protocol.resp !== null) connections.close(id, 'cut-off');
  }
}
