/** Invariants of comparing state hashes. */
import { assert } from '../../base/assert.ts';
import { sameMember } from '../members.ts';
import type { HashesState } from './state.ts';

export function checkHashes(state: HashesState): void {
  const { inquest, tiedIndex, confirmed, disputedIndex } = state;
  const isOpen = disputedIndex === 0 || disputedIndex >= (confirmed?.index ?? 0);
  assert(isOpen, 'internal', 'a dispute that a majority has settled');
  assert(inquest !== null || tiedIndex === 0, 'internal', 'a tie without a hash check');
  if (inquest === null) return;
  const { chain, testimonies } = inquest;
  testimonies.forEach(({ member, chain: told }, at) => {
    assert(told.index === chain.index, 'index-order', 'chains of two indices compared');
    const isFirst = testimonies.findIndex((other) => sameMember(other.member, member)) === at;
    assert(isFirst, 'internal', 'a member responded twice');
  });
}
