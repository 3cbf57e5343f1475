/** Missing keys share an empty collection for as long as commands only read them. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkWholeStore } from '../../apply/check.ts';
import { bytesOf, Replica } from '../../apply/testing/fixture.ts';
import { reply } from '../../apply/testing/fixture-words.ts';
import { SINCE } from '../../capabilities.ts';
import { LIST, SET } from '../../commands/value-types.ts';
import { Draft } from '../transactions/draft.ts';
import { DraftCollections } from './draft-collections.ts';

test.each([
  'SUNION a b c',
  'SDIFFSTORE target a b c',
  'ZUNIONSTORE target 3 a b c',
  'BLPOP a b c 1',
  'LMPOP 3 a b c LEFT',
  'ZMPOP 3 a b c MIN',
  'XREAD STREAMS a b c 0 0 0',
])('%s opens no collection for each missing key', (command) => {
  const owned = vi.spyOn(DraftCollections.prototype, 'ofType');
  const sources = vi.spyOn(DraftCollections.prototype, 'sourceOfType');
  onTestFinished(() => void vi.restoreAllMocks());
  reply(Replica.formed(), command);
  expect(owned).not.toHaveBeenCalled();
  expect(sources).toHaveBeenCalledTimes(3);
  expect(new Set(sources.mock.results.map(({ value }) => value)).size).toBe(1);
});

test('a write to a missing key that was read leaves the other missing keys empty', () => {
  const replica = Replica.formed();
  const replies = reply(replica, 'SUNION a b', 'SADD a x', 'SUNION b c', 'SCARD b', 'SCARD a');
  expect(replies).toBe('~0\r\n:1\r\n~0\r\n:0\r\n:1\r\n');
  expect(reply(replica, 'SUNION b c', 'DBSIZE')).toBe('~0\r\n:1\r\n');
  checkWholeStore(replica.state);
});

test('a missing key counts as opened once for each change of its type, as released levels require', () => {
  const { state } = Replica.formed({ featureLevel: SINCE.leanRemovals - 1 });
  const draft = new Draft(state.budget);
  draft.begin(state);
  const key = draft.find(bytesOf('a'), 0, 1, 0);
  const uses = [
    ['sourceOfType', SET],
    ['sourceOfType', SET],
    ['ofType', SET],
    ['sourceOfType', SET],
    ['sourceOfType', LIST],
    ['ofType', SET],
  ] as const;
  const counted = uses.map(([method, type]) => {
    draft.workBytes = 0;
    draft.collections[method](key, type);
    return draft.workBytes;
  });
  expect(counted).toEqual([520, 8, 8, 8, 520, 520]);
});
