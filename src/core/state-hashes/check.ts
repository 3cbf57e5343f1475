/** Invariants of comparing state hashes. */
import { assert } from '../../base/assert.ts';
import { sameMember } from '../members.ts';
import type { HashesState } from './state.ts';

export function checkHashes(state: HashesState): void {
  const { hashCheck, tiedIndex, confirmed, disputedIndex } = state;
  const isOpen = disputedIndex === 0 || disputedIndex >= (confirmed?.index ?? 0);
  assert(isOpen, 'internal', 'a dispute that a majority has settled');
  assert(hashCheck !== null || tiedIndex === 0, 'internal', 'a tie without a hash check');
  if (hashCheck === null) return;
  const { chain, responses } = hashCheck;
  responses.forEach(({ member, chain: reported }, at) => {
    assert(reported.index === chain.index, 'index-order', 'chains of two indices compared');
    const isFirst = responses.findIndex((other) => sameMember(other.member, member)) === at;
    assert(isFirst, 'internal', 'a member responded twice');
  });
}
