/**
 * Local health awareness (Lifeguard).
 *
 * A member that processes messages late misses acks and would suspect all its peers. A score from 0
 * to `healthMax` counts signs of a local fault and lengthens the probe timeouts:
 *
 * 1. A probe is acked, directly or indirectly: -1.
 * 2. A probe fails: +1 for each helper that sent neither an ack nor a nack. A nack shows that we
 *    are reachable and the target is at fault. Without helpers: +1 for the missed ack.
 * 3. We refute a suspicion about ourselves: +1, because others find us slow.
 * 4. The direct and indirect timeouts are (score + 1) times the configured ones. An ack cuts an
 *    extended period back to its usual length, so a member recovers as fast as its probes succeed.
 */
import { assert } from '../../base/assert.ts';
import type { SwimState } from './state.ts';

export function worsenHealth(state: SwimState, by: number): void {
  assert(by >= 0, 'internal', 'negative health penalty');
  state.health = Math.min(state.config.healthMax, state.health + by);
}

export function improveHealth(state: SwimState): void {
  state.health = Math.max(0, state.health - 1);
}

/** Scales a timeout by local health (rule 4). */
export const scaledTimeout = (state: SwimState, timeoutMs: number): number =>
  timeoutMs * (state.health + 1);
