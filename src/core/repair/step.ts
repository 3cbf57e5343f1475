/**
 * Log repair as a pure machine (docs/internals/architecture.md#repair).
 *
 * 1. The node requests entries from one peer at a time, round-robin. Any peer with the same header
 *    has the same entry, leader or not.
 * 2. It asks to discard its store if no header identifies the lost data, or if entries do not
 *    arrive. They may be compacted everywhere, or may never have been committed.
 * 3. It may discard the store once every group's leader has approved recently. All are needed: a
 *    leader decides only for its own group, and the store holds all groups.
 * 4. Without progress before the timeout, the node fails with an error code and a remedy.
 *    Without a timeout it waits even if it knows no peer, because the record of members may arrive.
 */
import { unreachable } from '../../base/assert.ts';
import { failure } from '../../base/errors.ts';
import { type GroupId, type Millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { checkRepair } from './check.ts';
import { WANTED_MAX } from './codec.ts';
import type { RepairConfig, RepairEvent, RepairOut, RepairState } from './state.ts';

/** An approval expires after this many rounds and must be requested again. */
const FRESH_ROUNDS = 8;

export const repair: Core<RepairConfig, RepairState, RepairEvent, RepairOut> = {
  init(config) {
    return {
      config,
      missing: config.missing,
      askAt: 0 as Millis,
      rounds: 0,
      failedRounds: 0,
      approvals: new Map(),
      groupCount: 0,
      failAt: NEVER,
      isOver: false,
    };
  },
  step,
  deadline: (state) => (isIdle(state) ? NEVER : state.askAt),
  check: checkRepair,
};

/** There is nothing to request: the log is being rewritten, or repair has ended. */
function isIdle({ config, missing, isOver }: RepairState): boolean {
  return isOver || (config.isRepairable && missing.length === 0);
}

function step(state: RepairState, event: RepairEvent, now: Millis, out: RepairOut): void {
  if (state.isOver) return;
  switch (event.kind) {
    case 'tick':
      if (!isIdle(state) && now >= state.askAt) ask(state, now, out);
      break;
    case 'supplied':
      supplied(state, event.missing, now);
      break;
    case 'discard-approval':
      if (event.nonce === state.config.nonce) receiveApproval(state, event, now, out);
      break;
    default:
      unreachable(event);
  }
}

function ask(state: RepairState, now: Millis, out: RepairOut): void {
  const { peers, askMs, timeoutMs, isRepairable } = state.config;
  if (state.failAt === NEVER) state.failAt = (now + timeoutMs) as Millis;
  const isAlone = peers.length === 0 && timeoutMs !== NEVER;
  if (isAlone || now >= state.failAt) {
    fail(state, out);
    return;
  }
  state.askAt = (now + askMs) as Millis;
  const peer = peers[state.rounds % peers.length]!;
  state.rounds++;
  state.failedRounds++;
  if (isRepairable) out.ask = { peer, wanted: state.missing.slice(0, WANTED_MAX) };
  if (isRequestingDiscard(state)) out.discardRequests = peers;
}

const isRequestingDiscard = ({ config, failedRounds }: RepairState): boolean =>
  !config.isRepairable || failedRounds > config.failedRoundsMax;

function supplied(state: RepairState, missing: RepairState['missing'], now: Millis): void {
  if (missing.length >= state.missing.length) return;
  state.missing = missing;
  state.failedRounds = 0;
  state.askAt = now;
  state.failAt = (now + state.config.timeoutMs) as Millis;
}

function receiveApproval(
  state: RepairState,
  { group, groupCount }: { readonly group: GroupId; readonly groupCount: number },
  now: Millis,
  out: RepairOut,
): void {
  if (isIdle(state) || !isRequestingDiscard(state)) return;
  state.approvals.set(group, now);
  state.groupCount = Math.max(state.groupCount, groupCount);
  for (let id = 0; id < state.groupCount; id++) {
    const at = state.approvals.get(id as GroupId);
    if (at === undefined || now - at > FRESH_ROUNDS * state.config.askMs) return;
  }
  state.isOver = true;
  out.isDiscardApproved = true;
}

function fail(state: RepairState, out: RepairOut): void {
  const { config, missing } = state;
  state.isOver = true;
  const lost = config.isRepairable ? `${missing.length} entries` : 'an unknown amount of data';
  const why = config.peers.length === 0 ? 'there is no peer' : 'no peer could supply or replace it';
  const remedy =
    'empty the directory only if the other nodes are serving: they will replace this store';
  out.failed = failure('WAL_DAMAGED', `lost: ${lost}; ${why}; ${remedy}`);
}
