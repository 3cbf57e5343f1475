import { expect, test } from 'vitest';
import { memberOf } from '../../../src/core/raft/testing/fixture.ts';
import type { NodeState } from '../../../src/node/state.ts';
import { VerdictCheck } from './divergence-detection.ts';

const RIGHT = { index: 7, high: 0, low: 5 };
const OTHER = { index: 7, high: 0, low: 9 };
const [ONE, TWO, THREE] = [1, 2, 3].map((id) => memberOf(id)) as [never, never, never];

function runCheck(
  outgoing: readonly object[],
  isVerdictSent: boolean,
  chains: readonly object[],
): void {
  const responses = chains.map((chain, at) => ({ member: memberOf(at + 1), chain, isVerdictSent }));
  const configuration = { voters: [ONE], outgoing, learners: [] };
  const raft = { configurations: [{ index: 1, configuration }] };
  const groups = [{ raft, hashes: { hashCheck: { responses } } }];
  new VerdictCheck().afterTurn({ config: { id: 1 }, groups } as unknown as NodeState);
}

test('a hash is declared correct only when a quorum has it', () => {
  const outgoing = [ONE, TWO, THREE];
  runCheck([], true, [RIGHT]);
  runCheck(outgoing, false, [RIGHT]);
  runCheck(outgoing, true, [RIGHT, RIGHT, OTHER]);
  expect(() => runCheck(outgoing, true, [RIGHT])).toThrow('no quorum has it');
  expect(() => runCheck(outgoing, true, [RIGHT, OTHER, OTHER])).toThrow('no quorum has it');
});
