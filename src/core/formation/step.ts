/** Formation as a pure machine: decides which node writes entry 1. See state.ts for the rule. */
import { unreachable } from '../../base/assert.ts';
import { type Millis, NEVER, type NodeId } from '../../base/units.ts';
import type { Core } from '../core.ts';
import type { Member } from '../types.ts';
import { checkFormation } from './check.ts';
import { IDS_MAX } from './codec.ts';
import type {
  FormationConfig,
  FormationEvent,
  FormationOut,
  FormationState,
  Status,
} from './state.ts';

export const formation: Core<FormationConfig, FormationState, FormationEvent, FormationOut> = {
  init(config) {
    return {
      config,
      ids: [...config.ids].sort((left, right) => left - right),
      mayForm: true,
      isCalled: false,
      isEmpty: config.isEmpty,
      isSeeking: config.isEmpty,
      heard: new Map(),
      nextAnnounce: 0 as Millis,
    };
  },
  step,
  deadline,
  check: checkFormation,
};

function deadline(state: FormationState): Millis {
  return state.isEmpty || state.isSeeking ? state.nextAnnounce : NEVER;
}

function step(state: FormationState, event: FormationEvent, now: Millis, out: FormationOut): void {
  switch (event.kind) {
    case 'tick':
      if (now >= deadline(state)) announce(state, now, out);
      break;
    case 'status':
      receive(state, event, now, out);
      break;
    case 'filled':
      state.isEmpty = false;
      break;
    case 'callers':
      state.isCalled = event.isCalled;
      break;
    case 'cluster':
      state.mayForm = false;
      state.ids = event.ids;
      for (const id of state.heard.keys()) if (!event.ids.includes(id)) state.heard.delete(id);
      break;
    case 'membership':
      state.isSeeking = !event.isMember;
      break;
    default:
      unreachable(event);
  }
}

function announce(state: FormationState, now: Millis, out: FormationOut): void {
  const { announceMs, formsAt } = state.config;
  state.nextAnnounce = Math.min(now + announceMs, now < formsAt ? formsAt : NEVER) as Millis;
  for (const id of peerIds(state)) out.statuses.push({ to: id, status: ownStatus(state, id) });
  decide(state, now, out);
}

const peerIds = (state: FormationState): NodeId[] =>
  state.ids.filter((id) => id !== state.config.self.id);

/** Whether the node may be a part of a new cluster. */
const isNew = (state: FormationState): boolean => state.isEmpty && state.mayForm && !state.isCalled;

function ownStatus(state: FormationState, to: NodeId): Status {
  const echo = state.heard.get(to)?.status.nonce ?? 0;
  const { isSeeking } = state;
  const ids = state.ids.slice(0, IDS_MAX);
  const isEmpty = isNew(state);
  const spreadPrefixes = isEmpty ? state.config.spreadPrefixes : '';
  return { nonce: state.config.nonce, echo, isEmpty, isSeeking, ids, spreadPrefixes };
}

function receive(
  state: FormationState,
  { from, status }: { readonly from: Member; readonly status: Status },
  now: Millis,
  out: FormationOut,
): void {
  if (from.id === state.config.self.id) return;
  const isListed = state.ids.includes(from.id);
  if (isListed) state.heard.set(from.id, { member: from, status, at: now });
  if (status.isSeeking) out.seekers.push(from);
  // An empty peer that has not seen this run's nonce needs a reply.
  const isAsking = status.isEmpty && status.echo !== state.config.nonce;
  if (isAsking || !state.isEmpty) reply(state, from.id, status, out);
  decide(state, now, out);
}

function reply(state: FormationState, to: NodeId, asked: Status, out: FormationOut): void {
  if (!asked.isEmpty) return;
  const status = { ...ownStatus(state, to), echo: asked.nonce };
  out.statuses.push({ to, status });
}

/** A reply expires after this many announcements and must be requested again. */
const FRESH_ANNOUNCEMENTS = 4;

function decide(state: FormationState, now: Millis, out: FormationOut): void {
  if (!isNew(state) || now < state.config.formsAt || state.ids[0] !== state.config.self.id) return;
  const members: Member[] = [];
  for (const id of state.ids) {
    if (id === state.config.self.id) {
      members.push(state.config.self);
      continue;
    }
    const heard = state.heard.get(id);
    if (heard === undefined || !agrees(state, heard.status)) return;
    if (now - heard.at > FRESH_ANNOUNCEMENTS * state.config.announceMs) return;
    members.push(heard.member);
  }
  out.form = members;
}

function agrees(state: FormationState, status: Status): boolean {
  const sameIds =
    status.ids.length === state.ids.length && status.ids.every((id, n) => id === state.ids[n]);
  const samePrefixes = status.spreadPrefixes === state.config.spreadPrefixes;
  return status.isEmpty && status.echo === state.config.nonce && sameIds && samePrefixes;
}
