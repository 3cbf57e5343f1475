import { expect, test } from 'vitest';
import { ENTRY_KIND, encodeEntry } from '../../../src/core/entry.ts';
import type { AppendReply } from '../../../src/core/raft/message.ts';
import { memberOf } from '../../../src/core/raft/testing/fixture.ts';
import type { Step } from './step.ts';
import { TimestampCheck } from './timestamps.ts';

const [FIRST, SELF, THIRD] = [1, 2, 3].map((id) => memberOf(id)) as [never, never, never];
const NOW = 1_000;

/** A leader proposes an entry stamped `stamp` while the third voter is being removed. */
function step(stamp: number): Step {
  const head = { kind: ENTRY_KIND.COMMANDS, group: 0, term: 3, index: 9, stamp, count: 0 };
  const entries = [encodeEntry(head as never, new Uint8Array(0))];
  const progress = [FIRST, SELF, THIRD].map((member) => ({ member }));
  const configuration = { voters: [FIRST, SELF], outgoing: [FIRST, SELF, THIRD], learners: [] };
  const leading = { progress, stampFloor: 0 };
  const raft = { config: { self: SELF }, leading, log: { entries }, baseStamp: 0 };
  const before = { role: 'leader', term: 3, configuration };
  return { raft, before, out: { proposal: { kind: 'accepted' } }, now: NOW } as never;
}

test('a voter in both halves of a joint configuration counts once', () => {
  const clocks = new TimestampCheck();
  const propose = { kind: 'propose', wall: 5_000 } as never;
  const shown = step(5_000);
  clocks.answered(shown, { from: FIRST, term: 3, wall: 4_990 } as unknown as AppendReply);
  clocks.answered(shown, { from: THIRD, term: 3, wall: 5_010 } as unknown as AppendReply);
  expect(() => clocks.checkStamp(shown, propose)).not.toThrow();
  const { entries } = shown.raft.log;
  entries[0] = step(4_990).raft.log.entries[0]!;
  expect(() => clocks.checkStamp(shown, propose)).toThrow('stamps 4990 at 5000');
});
