/**
 * Asks other nodes a question, such as for their clients, and holds the request until they answer.
 *
 * 1. Requests with the same question share a poll, and only one such poll is under way. So a peer's
 *    work does not grow with the number of clients that ask.
 * 2. A request never joins a poll that was sent before it arrived, whose answers may be too old.
 * 3. A node whose link is down is not awaited. Any other is for two election timeouts.
 */

import { clientLines } from '../../core/protocol/resp/commands/clients.ts';
import {
  ALL_NODES,
  type AskingReply,
  type Asks,
  CLIENT_IDS_PER_NODE,
  LIST_BYTES_MAX,
  nodeOfClient,
  type Question,
} from '../../core/protocol/resp/directory.ts';
import type { Member } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { otherMembers } from '../common.ts';
import { requestFailover } from './failover.ts';
import { DIRECTORY_TYPE, type Message, send } from './messages.ts';
import type { Poll } from './state.ts';
import type { DirectoryView } from './view.ts';

const PATIENCE_TIMEOUTS = 2;
const HELD_MAX = 1024;

const isSame = (left: Question, right: Question): boolean =>
  left.node === right.node && left.kind === right.kind && left.text === right.text;

export function hold(
  node: DirectoryView,
  { id: connection }: Connection,
  slot: number,
  { question, reply }: Asks,
): void {
  const { polls, answered } = node.directory;
  if (polls.reduce((count, { held }) => count + held.length, answered.length) >= HELD_MAX) {
    node.counters.overloaded++;
    node.connections.refuse(connection, slot, { code: 'OVERLOADED', detail: null });
    return;
  }
  const unsent = polls.find((poll) => poll.sent === null && isSame(poll.question, question));
  const held = { connection, slot, reply };
  if (unsent !== undefined) unsent.held.push(held);
  else {
    polls.push({ question, held: [held], answers: new Map(), sent: null });
    advancePolls(node);
  }
}

function start(node: DirectoryView, poll: Poll): void {
  const { directory, config, now } = node;
  const { question, answers } = poll;
  // The nonce keeps answers to an earlier process apart.
  const number = (node.nonce + ++directory.pollsSent) >>> 0;
  poll.sent = { number, until: now + PATIENCE_TIMEOUTS * config.electionTimeoutMs };
  const [type, text] = [DIRECTORY_TYPE[question.kind], question.text];
  if (question.kind === 'FAILOVER' && question.node === config.id)
    answers.set(config.id, requestFailover(node));
  for (const member of otherMembers(node)) {
    if (question.node !== ALL_NODES && question.node !== member.id) continue;
    answers.set(member.id, null);
    if (node.memberWatch.linksUp.has(member.id)) send(node, member, { type, number, text });
  }
}

function isOver({ memberWatch, now }: DirectoryView, { sent, answers }: Poll): boolean {
  const isSettled = ([id, text]: [number, string | null]): boolean =>
    text !== null || !memberWatch.linksUp.has(id as Member['id']);
  return now >= sent!.until || [...answers].every(isSettled);
}

/** Ends the polls that are over, and starts those that waited for them. */
export function advancePolls(node: DirectoryView): void {
  const { directory } = node;
  const open: Poll[] = [];
  for (const poll of directory.polls) {
    const { question, answers } = poll;
    if (poll.sent === null && !open.some((it) => isSame(it.question, question))) start(node, poll);
    if (poll.sent === null || !isOver(node, poll)) open.push(poll);
    else for (const held of poll.held) directory.answered.push({ held, answers });
  }
  directory.polls = open;
  release(node);
}

/** Replies to the requests that have their answers. One call writes about `LIST_BYTES_MAX` at most. */
function release(node: DirectoryView): void {
  const { connections } = node;
  const { answered } = node.directory;
  const askingAgain: (() => void)[] = [];
  for (let bytes = 0; bytes < LIST_BYTES_MAX && answered.length > 0;) {
    const { held, answers } = answered.shift()!;
    const connection = connections.find(held.connection);
    if (connection === null || !connection.slots.isOpen(held.slot)) continue;
    const reply: AskingReply = held.reply(answers);
    const { asks } = reply;
    connection.slots.reply[connection.slots.at(held.slot)] = reply;
    if (asks === undefined) connections.answerLocally(connection, held.slot);
    else askingAgain.push(() => hold(node, connection, held.slot, asks));
    for (const text of answers.values()) bytes += text?.length ?? 0;
  }
  for (const ask of askingAgain) ask();
}

export function receiveAnswer(node: DirectoryView, from: Member, { number, text }: Message): void {
  const poll = node.directory.polls.find(({ sent }) => sent?.number === number);
  if (poll?.answers.get(from.id) !== null) return;
  poll.answers.set(from.id, text);
  advancePolls(node);
}

/** The oldest clients, as far as their lines fit. */
export function ownList({ connections }: DirectoryView): string {
  let text = '';
  for (const line of clientLines(connections.out.call.activity, [])) {
    if (text.length + line.length >= LIST_BYTES_MAX) break;
    text += `${line}\n`;
  }
  return text;
}

/** This node's limits, as `INFO room` lists them. */
export const ownLimits = ({ connections }: DirectoryView): string =>
  JSON.stringify(connections.out.call.server.status().room() ?? []);

/** Closes those of the clients that are this node's, and returns their number. */
export function killOwn({ connections, config }: DirectoryView, ids: string): number {
  let count = 0;
  for (const victim of ids.split(' ').map(Number)) {
    const connection = connections.find(victim % CLIENT_IDS_PER_NODE);
    const isClient = connection !== null && connection.protocol.mode !== 'peer';
    if (!isClient || nodeOfClient(victim) !== config.id) continue;
    connections.kill(connection.id, 'killed');
    count++;
  }
  return count;
}
