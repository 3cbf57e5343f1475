/** SORT reads its options in blocks. ordered-types.test.ts has its other replies. */
import { expect, test } from 'vitest';
import { Replica } from '../../apply/testing/fixture.ts';
import { reply } from '../../apply/testing/fixture-words.ts';

test('an option of SORT works wherever it lies between two blocks of words', () => {
  const replica = Replica.formed();
  reply(replica, 'RPUSH list 1 2 3');
  for (let before = 240; before < 270; before++) {
    const start = `SORT list ${'DESC '.repeat(before)}`;
    const stored = reply(replica, `${start}LIMIT 0 1 GET # GET # STORE out`, 'LRANGE out 0 -1');
    expect(stored).toBe(':2\r\n*2\r\n$1\r\n3\r\n$1\r\n3\r\n');
    expect(reply(replica, `${start}WRONG LIMIT x 1`)).toBe('-ERR syntax error\r\n');
  }
});
