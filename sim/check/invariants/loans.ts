/**
 * The reader answers only reads that the core would answer in the same way (docs/concepts/reads.md).
 *
 * 1. program-order: a lent connection has no unread input, no open request and no unapplied entry.
 * 2. client-oracle: it is in no mode that changes a read or its reply, and the loan's terms have its
 *    protocol, database and flags.
 * 3. access: the terms allow only what its user may do.
 * 4. client-oracle: after a turn, a node that would refuse, hold or report a read has no open loan.
 */

import { mayRun } from '../../../src/core/protocol/resp/table.ts';
import type { ProtocolState } from '../../../src/core/protocol/state.ts';
import { isClosing } from '../../../src/node/common.ts';
import { isTied } from '../../../src/node/group.ts';
import type { NodeState } from '../../../src/node/state.ts';
import type { ConnectionId } from '../../../src/ports/net.ts';
import type { ReadGrant, Terms } from '../../../src/ports/reader.ts';
import { violate } from '../online/violate.ts';

/** The slow log must see every read if its threshold is below this. */
const SLOW_MICROS_MIN = 1_000;

/** Runs when a connection is lent, and when the reader answers it. */
export function checkIdle(node: NodeState, id: ConnectionId): void {
  const connection = node.connections.find(id);
  if (connection === null) violate('program-order', lends(node, 'that is closed'));
  const { protocol, slots, lastEntries } = connection;
  if (hasUnreadInput(protocol)) violate('program-order', lends(node, 'with unread input'));
  if (slots.pending > 0) violate('program-order', lends(node, 'with an open request'));
  if ((lastEntries[0] ?? 0) > node.groups[0]!.store.appliedIndex) {
    violate('program-order', lends(node, 'with an unapplied entry'));
  }
}

const lends = ({ config }: NodeState, how: string): string =>
  `node ${config.id} lends a connection ${how}`;

/** A command that waits for a password or for the end of a pause is parsed, but has no request yet. */
function hasUnreadInput({ tail, backlog, skipBytes, login, resp }: ProtocolState): boolean {
  if (tail.used + backlog.length + skipBytes > 0 || login.wait !== null) return true;
  return resp !== null && (resp.parser.isSkipping || resp.postponed !== null);
}

/** Runs when a connection is lent. */
export function checkTerms(node: NodeState, id: ConnectionId, terms: Terms): void {
  const { protocol } = node.connections.find(id)!;
  const { resp, flags, login } = protocol;
  const mode = modeOf(protocol);
  if (mode !== null) violate('client-oracle', lends(node, `that uses ${mode}`));
  const spoken = resp === null ? 'frames' : resp.isResp3 ? 'resp3' : 'resp2';
  const isSame = terms.protocol === spoken && terms.database === (resp?.database ?? 0);
  if (!isSame || terms.flags !== flags) {
    violate('client-oracle', lends(node, 'with another protocol, database or flags than its own'));
  }
  const { rights } = login;
  const readable: readonly ReadGrant[] = rights.readable;
  const hasOwnKeys = terms.grants.every((grant) => readable.includes(grant));
  const mayRunAll = rights.isAll || terms.commands.every((command) => mayRun(rights, command));
  if (!hasOwnKeys || !mayRunAll) violate('access', lends(node, 'with more than its rights'));
}

function modeOf({ mode, resp }: ProtocolState): string | null {
  if (resp === null) return mode === 'frames' ? null : `the mode ${mode}`;
  if (resp.queue !== null) return 'MULTI';
  // A read that finds a watched key which was missing must make EXEC fail.
  if (resp.subscriptions !== null) return 'subscriptions';
  if (resp.tracking !== null) return 'CLIENT TRACKING';
  if (resp.isNoTouch) return 'CLIENT NO-TOUCH';
  return resp.replies === 'ON' ? null : 'CLIENT REPLY';
}

/** Runs after a turn that leaves the gate open and a connection lent. */
export function checkNodeMayLend(node: NodeState): void {
  const objection = objectionOf(node);
  if (objection !== null) violate('client-oracle', lends(node, `although ${objection}`));
  if (!node.connections.logins.users.isKnown) {
    violate('access', lends(node, 'although its users may be stale'));
  }
}

function objectionOf({ groups, connections, stopping, roster }: NodeState): string | null {
  const group = groups[0]!;
  const { groupCount } = group.store.settings!;
  const { monitors, slowLog, pause } = connections.out.call.activity;
  if (groupCount > 1) return 'its keys are in other groups';
  if (group.store.fence.isRestoring) return 'it is being restored';
  if (group.rebuild !== null || isTied(group)) return 'its state may have diverged';
  if (roster.standing !== 'member') return `it is ${roster.standing}`;
  if (isClosing(stopping)) return 'it is stopping';
  if (pause.mode === 'ALL') return 'its clients are paused';
  if (monitors.connections.size > 0) return 'a client runs MONITOR';
  const isLogged = slowLog.thresholdMicros >= 0 && slowLog.thresholdMicros < SLOW_MICROS_MIN;
  return isLogged ? 'its slow log wants every read' : null;
}
