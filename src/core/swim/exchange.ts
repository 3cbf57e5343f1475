/**
 * Full table sync: for joining members, for missed updates, and after a partition heals.
 *
 * 1. A `sync` sends the sender's table and requests the receiver's. Each takes as many datagrams as
 *    it needs. The next exchange makes up for a lost one.
 * 2. The receiver's own record goes first, so a restarted process learns which incarnation to
 *    exceed.
 * 3. A member requests a table every period until it has received one, and less often afterwards.
 * 4. It also periodically tries dead members, and configured addresses that are not in the table.
 *    After a long partition each side considers the other dead, and dead members are not probed.
 *    Without this rule the sides would never merge.
 * 5. Records of incarnation 0 are not sent. They come from an address list and are unconfirmed.
 */
import { nextBelow } from '../../base/prng.ts';
import { NOBODY } from '../../base/units.ts';
import { capacityBytes, send, sendRecords, transmissionsMax } from './gossip.ts';
import { membersWhere } from './members.ts';
import { type Message, recordBytes } from './message.ts';
import { chooseAlive } from './probe.ts';
import {
  changeOf,
  isLive,
  ownRecord,
  type Peer,
  recordOf,
  type SwimOut,
  type SwimState,
  type Update,
} from './state.ts';
import { ascending } from './suspicion.ts';

/** Rules 3 and 4, once a period. */
export function exchangeTables(state: SwimState, out: SwimOut): void {
  const { id, syncEveryPeriods, reachEveryPeriods } = state.config;
  // The id spreads the members' exchanges over the periods.
  const turn = state.period + id;
  if (!state.joined || turn % syncEveryPeriods === 0) askOneOf(state, reachable(state), out);
  if (turn % reachEveryPeriods === 0) askOneOf(state, unreachable(state), out);
}

function askOneOf(state: SwimState, candidates: readonly Peer[], out: SwimOut): void {
  if (candidates.length === 0) return;
  const target = candidates[nextBelow(state.prng, candidates.length)]!;
  sendTable(state, target, 'sync', out);
}

/** Live members; before the first table has come, the whole address book too. */
function reachable(state: SwimState): Peer[] {
  const peers: Peer[] = state.round.map((id) => state.members.get(id)!);
  return state.joined ? peers : [...peers, ...unreachable(state)];
}

function unreachable(state: SwimState): Peer[] {
  const peers: Peer[] = membersWhere(state, (member) => member.state === 'dead');
  for (const id of [...state.peers.keys()].sort(ascending)) {
    const address = state.peers.get(id)!;
    const held = state.members.get(id);
    const isElsewhere = held !== undefined && held.state === 'dead' && held.address !== address;
    if (held === undefined || isElsewhere) peers.push({ id, address });
  }
  return peers;
}

export function answerSync(state: SwimState, sync: Message, out: SwimOut): void {
  sendTable(state, sync.sender, 'table', out);
}

/** Sends our table in pieces. The first has kind `first`. */
export function sendTable(
  state: SwimState,
  target: Peer,
  first: 'sync' | 'table',
  out: SwimOut,
): void {
  let kind: 'sync' | 'table' = first;
  for (const updates of tablePieces(state, target)) {
    sendRecords(state, target, { kind, sequence: 0, subject: NOBODY, updates }, out);
    kind = 'table';
  }
}

/** At least one piece: an empty table is an answer too. */
function tablePieces(state: SwimState, target: Peer): Update[][] {
  const capacity = capacityBytes(state);
  let piece: Update[] = [];
  let free = capacity;
  const pieces = [piece];
  for (const update of tableFor(state, target)) {
    if (recordBytes(update) > free) {
      piece = [];
      free = capacity;
      pieces.push(piece);
    }
    piece.push(update);
    free -= recordBytes(update);
  }
  return pieces;
}

function tableFor(state: SwimState, target: Peer): Update[] {
  const updates: Update[] = [];
  for (const member of membersWhere(state, (held) => held.incarnation > 0)) {
    if (member.id === target.id) updates.unshift(recordOf(state, member, 0));
    else updates.push(recordOf(state, member, 0));
  }
  return updates;
}

/** Announces that this member leaves, so that the others do not suspect it. */
export function leave(state: SwimState, out: SwimOut): void {
  if (state.left) return;
  state.left = true;
  state.probe = null;
  state.relays.clear();
  state.leavePeriodsLeft = transmissionsMax(state);
  out.changes.push(changeOf(ownRecord(state)));
  announceLeave(state, out);
}

/** Every datagram starts with our own record, so any datagram announces the leave. */
export function announceLeave(state: SwimState, out: SwimOut): void {
  state.leavePeriodsLeft--;
  for (const target of chooseAlive(state, state.config.helpersMax, NOBODY)) {
    send(state, target, { kind: 'gossip', sequence: 0, subject: NOBODY }, out);
  }
}

/** Adds addresses to contact. A member that left rejoins with a higher incarnation. */
export function join(state: SwimState, peers: readonly Peer[], out: SwimOut): void {
  state.joined = false;
  for (const { id, address } of peers) {
    if (id === state.config.id) continue;
    if (!state.peers.has(id) && state.peers.size >= state.config.membersMax) {
      state.counters.tableFull++;
      continue;
    }
    state.peers.set(id, address);
  }
  if (!state.left) return;
  state.left = false;
  state.leavePeriodsLeft = 0;
  state.incarnation++;
  out.changes.push(changeOf(ownRecord(state)));
}

/** Tells a live sender that we have it as dead or left, so that it can refute that. */
export function tellSender(state: SwimState, message: Message, out: SwimOut): void {
  const { kind, sender } = message;
  // The replies to these already carry its record.
  if (kind === 'ping' || kind === 'sync') return;
  // Two members that consider each other dead would reply forever if one cannot refute.
  if (kind === 'gossip') return;
  if (sender.state === 'left' || state.left) return;
  const held = state.members.get(sender.id);
  if (held === undefined || isLive(held.state)) return;
  send(state, sender, { kind: 'gossip', sequence: 0, subject: NOBODY }, out);
}
