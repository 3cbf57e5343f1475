/**
 * State hash comparison as a pure machine (docs/internals/architecture.md#state-hashes).
 *
 * 1. Chains are compared only at the same index. A replica responds when it has applied exactly
 *    that index. It does not respond if it has passed it.
 * 2. The majority of *all* voters decides, not of the responders. A joint configuration needs both
 *    majorities. Any replica that differs from the majority is wrong, even the leader.
 * 3. If all voters respond and no chain has a majority, the result is a tie. It lasts until a hash
 *    check finds a majority.
 * 4. The leader's chain alone proves nothing: the leader may be the faulty replica.
 * 5. Every responder gets the verdict, so a correct replica learns how far its state is confirmed.
 * 6. A response beyond the checked index requests a new check, which starts at once.
 */
import { assert, unreachable } from '../../base/assert.ts';
import { type Millis, NEVER, ZERO_INDEX } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { allMembers, sameMember } from '../members.ts';
import type { Configuration, Member } from '../types.ts';
import { checkHashes } from './check.ts';
import { HASH_TYPE } from './codec.ts';
import {
  type ChainAt,
  type HashesConfig,
  type HashesEvent,
  type HashesOut,
  type HashesState,
  isConfirmed,
  sameChain,
} from './state.ts';

export const hashes: Core<HashesConfig, HashesState, HashesEvent, HashesOut> = {
  init: (config) => ({
    config,
    askAt: 0 as Millis,
    hashCheck: null,
    awaited: null,
    answered: null,
    tiedIndex: ZERO_INDEX,
    confirmed: null,
    disputedIndex: ZERO_INDEX,
  }),
  step,
  /** The leader's driver schedules the ticks. */
  deadline: () => NEVER,
  check: checkHashes,
};

type MessageEvent = Extract<HashesEvent, { readonly kind: 'message' }>;

function step(state: HashesState, event: HashesEvent, now: Millis, out: HashesOut): void {
  switch (event.kind) {
    case 'tick':
      if (now >= state.askAt) ask(state, event, now, out);
      break;
    case 'deposed':
      state.hashCheck = null;
      state.tiedIndex = ZERO_INDEX;
      break;
    case 'applied':
      answerAwaited(state, event.chain, out);
      break;
    case 'early-check':
      if (event.leader === null) state.askAt = now;
      else answer(state, event.leader, event.chain, out);
      break;
    case 'installed':
      state.confirmed = event.chain;
      state.answered = null;
      state.disputedIndex = ZERO_INDEX;
      break;
    case 'message':
      receive(state, event, now, out);
      break;
    default:
      unreachable(event);
  }
}

function ask(
  state: HashesState,
  { applied, configuration }: Extract<HashesEvent, { readonly kind: 'tick' }>,
  now: Millis,
  out: HashesOut,
): void {
  state.askAt = (now + state.config.askMs) as Millis;
  if (applied === null) return;
  const { hashCheck, config } = state;
  const isAsked = hashCheck?.chain.index === applied.index && sameChain(hashCheck.chain, applied);
  // Nothing new was applied, so the responses remain valid. Silent members may have missed the
  // request.
  if (isAsked && hashCheck.isDecided) return;
  if (!isAsked) {
    const responses = [{ member: config.self, chain: applied, isVerdictSent: false }];
    state.hashCheck = { chain: applied, responses, isDecided: false };
  }
  for (const to of allMembers(configuration)) {
    if (chainOf(state, to) === null)
      out.messages.push({ to, type: HASH_TYPE.CHAIN, chain: applied });
  }
  conclude(state, configuration, out);
}

function receive(state: HashesState, event: MessageEvent, now: Millis, out: HashesOut): void {
  switch (event.type) {
    case HASH_TYPE.CHAIN:
      state.awaited = { chain: event.chain, from: event.from };
      if (event.applied !== null) answerAwaited(state, event.applied, out);
      break;
    case HASH_TYPE.ANSWER:
      if (isBeyond(state, event.chain)) state.askAt = now;
      else receiveResponse(state, event, out);
      break;
    case HASH_TYPE.VERDICT:
      if (state.answered?.index === event.chain.index) {
        applyVerdict(state, state.answered, event.chain, out);
      }
      break;
    default:
      break;
  }
}

const isBeyond = ({ hashCheck }: HashesState, { index }: ChainAt): boolean =>
  hashCheck !== null && index > hashCheck.chain.index;

/** Responds at the requested index. Drops the request if we passed it, as after a snapshot. */
function answerAwaited(state: HashesState, chain: ChainAt, out: HashesOut): void {
  const { awaited } = state;
  if (awaited === null || chain.index < awaited.chain.index) return;
  state.awaited = null;
  if (chain.index > awaited.chain.index) return;
  if (!sameChain(chain, awaited.chain)) dispute(state, chain);
  answer(state, awaited.from, chain, out);
}

function answer(state: HashesState, to: Member, chain: ChainAt, out: HashesOut): void {
  state.answered = chain;
  out.messages.push({ to, type: HASH_TYPE.ANSWER, chain });
}

/** A peer's chain differs from ours, so one of the two is wrong. */
function dispute(state: HashesState, ours: ChainAt): void {
  if (!isConfirmed(state, ours)) state.disputedIndex = ours.index;
}

/** Compares our chain with the majority's at the same index. */
function applyVerdict(state: HashesState, ours: ChainAt, majority: ChainAt, out: HashesOut): void {
  if (!sameChain(ours, majority)) {
    out.minority = majority;
    out.mismatches++;
    return;
  }
  if (ours.index >= (state.confirmed?.index ?? 0)) state.confirmed = ours;
  if (ours.index >= state.disputedIndex) state.disputedIndex = ZERO_INDEX;
}

function receiveResponse(
  state: HashesState,
  { from, chain, configuration }: MessageEvent,
  out: HashesOut,
): void {
  const { hashCheck } = state;
  if (hashCheck === null || hashCheck.chain.index !== chain.index) return;
  if (chainOf(state, from) !== null) return;
  hashCheck.responses.push({ member: from, chain, isVerdictSent: false });
  if (!sameChain(chain, hashCheck.chain)) dispute(state, hashCheck.chain);
  conclude(state, configuration, out);
}

function conclude(state: HashesState, configuration: Configuration, out: HashesOut): void {
  const hashCheck = state.hashCheck!;
  const majority = majorityOf(state, configuration);
  if (majority !== null) sendVerdicts(state, majority, out);
  else if (isTied(state, configuration)) {
    state.tiedIndex = hashCheck.chain.index;
    if (!hashCheck.isDecided) out.mismatches++;
    hashCheck.isDecided = true;
  }
}

/** The chain that a majority of all voters has. */
function majorityOf(state: HashesState, configuration: Configuration): ChainAt | null {
  for (const { chain } of state.hashCheck!.responses) {
    const agrees = (voter: Member): boolean => {
      const reported = chainOf(state, voter);
      return reported !== null && sameChain(reported, chain);
    };
    const { voters, outgoing } = configuration;
    if (isMajority(voters, agrees) && (outgoing.length === 0 || isMajority(outgoing, agrees))) {
      return chain;
    }
  }
  return null;
}

function chainOf({ hashCheck }: HashesState, member: Member): ChainAt | null {
  const reported = hashCheck!.responses.find((response) => sameMember(response.member, member));
  return reported?.chain ?? null;
}

const isMajority = (voters: readonly Member[], agrees: (voter: Member) => boolean): boolean =>
  voters.filter(agrees).length * 2 > voters.length;

function isTied(state: HashesState, { voters, outgoing }: Configuration): boolean {
  return [...voters, ...outgoing].every((voter) => chainOf(state, voter) !== null);
}

/** Sends the verdict to each responder once. Late responders get it when they respond. */
function sendVerdicts(state: HashesState, majority: ChainAt, out: HashesOut): void {
  const { hashCheck, config } = state;
  assert(hashCheck !== null, 'internal', 'a verdict without a hash check');
  state.tiedIndex = ZERO_INDEX;
  hashCheck.isDecided = true;
  for (const response of hashCheck.responses) {
    const { member, chain, isVerdictSent } = response;
    if (isVerdictSent) continue;
    response.isVerdictSent = true;
    if (sameMember(member, config.self)) applyVerdict(state, chain, majority, out);
    else out.messages.push({ to: member, type: HASH_TYPE.VERDICT, chain: majority });
  }
}
