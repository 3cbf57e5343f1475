import { expect, test } from 'vitest';
import { reply } from '../../../../apply/testing/fixture-words.ts';
import { ColdReplica } from '../../../../engine/cold/testing/fixture.ts';
import { DamagedValue } from '../../../../engine/cold/values.ts';
import { searchOf } from '../search-indexes.ts';
import { StoredDocuments } from './stored-documents.ts';

const BUILT = { progressOf: () => ({ built: 2 ** 32, passed: 1, ahead: 0 }) };

test('a load that has met a damaged value leaves no stale key for the next one', () => {
  const store = new ColdReplica();
  const { replica, cold } = store;
  const write = (number: number) =>
    reply(replica, ['JSON.SET', 'doc', '$', JSON.stringify({ pad: 'x'.repeat(900), v: [number] })]);
  reply(
    replica,
    'FT.CREATE near ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2',
  );
  write(1);
  store.spill();
  const definition = searchOf(replica.state).catalog.indexes[0]!;
  const load = (from: StoredDocuments) => from.vectorsOf(definition, from.seek(definition, 0));
  const stored = new StoredDocuments(replica.state, BUILT);
  const { readNow } = cold;
  cold.readNow = () => false;
  expect(() => load(stored)).toThrow(DamagedValue);
  cold.readNow = readNow;
  reply(replica, 'DEL doc');
  write(2);
  const expected = load(new StoredDocuments(replica.state, BUILT));
  expect(expected![0]).toHaveLength(1);
  expect(load(stored)).toEqual(expected);
});
