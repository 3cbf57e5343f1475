import { expect, test } from 'vitest';
import { ReferenceStore } from '../../../../sim/check/reference/store.ts';
import { Streams } from '../../../../sim/world/streams.ts';
import { GROUP, Replica, SETTINGS, textOf } from '../../apply/testing/fixture.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { OPERATION } from '../../types.ts';

const NO_SESSION = {
  flags: 0,
  key: '',
  database: 0,
  session: 0,
  sequence: 0,
  lowestUnacknowledged: 0,
};

test('LCS agrees with the reference on values that span several words of a row', () => {
  const stream = new Streams('1').stream('values');
  const replica = Replica.formed();
  const reference = new ReferenceStore(SETTINGS, GROUP, 1);
  for (let n = 0; n < 150; n++) {
    const letters = [...stream.pick(['ab', `${'a'.repeat(40)}bc`, 'abcdefghijklmnopqrstuvwxyz'])];
    const draw = () => Array.from({ length: stream.below(130) }, () => stream.pick(letters));
    const commands = [
      ['MSET', 'a', draw().join(''), 'b', draw().join('')],
      ['LCS', 'a', 'b', 'IDX'],
    ];
    const value = encodeCommandList(commands.map((words) => ({ database: 0, words })));
    const operation = OPERATION.COMMANDS;
    reference.beginEntry({ term: 1, stamp: 0 });
    const expected = reference.apply({ ...NO_SESSION, operation, value: textOf(value) });
    expect(expected.value).toContain('matches');
    expect(replica.one({ operation, value })).toEqual(expected);
  }
});
