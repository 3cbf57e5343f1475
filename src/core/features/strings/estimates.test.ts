import { expect, test } from 'vitest';
import { Replica } from '../../apply/testing/fixture.ts';
import { readCall, reply } from '../../apply/testing/fixture-words.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';

function count(replica: Replica, line = 'PFCOUNT k') {
  replica.state.budget.spent = 0;
  const text = replica.read([readCall(line)])[0]!.value.slice(RESULT_HEAD_BYTES);
  return { text: text.trimEnd(), work: replica.state.budget.spent };
}

test('a lone PFCOUNT counts the registers once for each value', () => {
  const replica = Replica.formed();
  reply(replica, 'PFADD k a b', 'PFADD other c d e');
  const [first, second] = [count(replica), count(replica)];
  expect([first.text, second.text]).toEqual([':2', ':2']);
  expect(second.work).toBeLessThan(first.work / 10);
  expect(count(replica, 'PFCOUNT k other').text).toBe(':5');
  reply(replica, 'PFADD k c');
  expect(count(replica).text).toBe(':3');
  reply(replica, 'SET k text');
  expect(count(replica).text).toMatch(/^-WRONGTYPE/);
});

test('a logged PFCOUNT counts the same work on a replica that remembers the estimate', () => {
  const works = [true, false].map((remembers) => {
    const replica = Replica.formed();
    reply(replica, 'PFADD k a b');
    if (remembers) count(replica);
    replica.state.budget.spent = 0;
    reply(replica, 'PFCOUNT k');
    return replica.state.budget.spent;
  });
  expect(works[0]).toBeGreaterThan(0.9 * works[1]!);
});
