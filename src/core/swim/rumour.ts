/**
 * Handles the claims in a received datagram.
 *
 * 1. Claims about other members are merged (members.ts).
 * 2. A claim about this member is never accepted. We refute it with an incarnation above the
 *    claim's. So a restarted process that receives "dead at 5", or even "alive at 5", continues at
 *    6, and a stale "alive" with our old address cannot override the current one.
 * 3. A claim below our incarnation is already refuted and changes nothing.
 * 4. A member that left refutes nothing, because that would announce it again.
 * 5. A `dead` record in a full table has an unknown age. After a partition each half lists the
 *    other as dead, and accepting that would make each half declare its own members dead. So if we
 *    consider the member live, the record counts as a suspicion by the sender, which can be
 *    refuted.
 */
import { assert } from '../../base/assert.ts';
import { worsenHealth } from './health.ts';
import { learn } from './members.ts';
import { INCARNATION_MAX, type Message } from './message.ts';
import { changeOf, isLive, ownRecord, type SwimOut, type SwimState, type Update } from './state.ts';

export function receiveClaims(state: SwimState, message: Message, now: number, out: SwimOut): void {
  const isTable = message.kind === 'sync' || message.kind === 'table';
  learn(state, message.sender, now, out);
  for (const claim of message.updates) {
    if (claim.id === state.config.id) {
      receiveOwnClaim(state, claim, out);
    } else {
      learn(state, isTable ? asAccusation(state, claim, message) : claim, now, out);
    }
  }
}

/** Rule 5. Leaves tombstones alone, because a suspicion must not revive them. */
function asAccusation(state: SwimState, claim: Update, { sender }: Message): Update {
  const held = state.members.get(claim.id);
  if (claim.state !== 'dead' || held === undefined || !isLive(held.state)) return claim;
  return { ...claim, state: 'suspect', accuser: sender.id };
}

function receiveOwnClaim(state: SwimState, claim: Update, out: SwimOut): void {
  if (state.left || !contradictsUs(state, claim)) return;
  // The maximum cannot be exceeded. Only a forged claim can reach it.
  if (claim.incarnation >= INCARNATION_MAX) return;
  refute(state, claim, out);
  assert(
    state.incarnation > claim.incarnation,
    'swim-incarnation',
    'refuted with too low an incarnation',
  );
}

/** Whether other members could accept the claim in place of our record. */
export function contradictsUs(state: SwimState, claim: Update): boolean {
  if (claim.incarnation !== state.incarnation) return claim.incarnation > state.incarnation;
  return claim.state !== 'alive' || claim.address !== state.config.address;
}

function refute(state: SwimState, claim: Update, out: SwimOut): void {
  state.incarnation = claim.incarnation + 1;
  state.counters.refutations++;
  if (claim.state === 'suspect' || claim.state === 'dead') worsenHealth(state, 1);
  out.changes.push(changeOf(ownRecord(state)));
}
