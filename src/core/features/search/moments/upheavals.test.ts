/** Searches in slices while their keys expire, are evicted or move to disk, or while the store is replaced. */
import { expect, test } from 'vitest';
import { Streams } from '../../../../../sim/world/streams.ts';
import { concatBytes, putU32, putU64 } from '../../../../base/bytes.ts';
import { checkWholeStore } from '../../../apply/check.ts';
import { bytesOf, type Command, Replica } from '../../../apply/testing/fixture.ts';
import { call, reply } from '../../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../../capabilities.ts';
import { encodeCommandList } from '../../../commands/payload.ts';
import { Batch, gather } from '../../../engine/cold/spill.ts';
import { OPERATION, STATUS } from '../../../types.ts';
import { attempt } from './testing/attempt.ts';

type Words = readonly string[];

const DOCUMENTS = 30;
const VECTOR = 'VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2';
const QUERIES = [
  'FT.SEARCH h red|blue WITHSCORES HIGHLIGHT LIMIT 0 30',
  'FT.SEARCH h -green SORTBY text LIMIT 0 30',
  'FT.SEARCH j * LIMIT 0 30',
  'FT.SEARCH h *=>[KNN_20_@v_$v] PARAMS 2 v ab LIMIT 0 20 DIALECT 2',
  'FT.AGGREGATE h * LOAD * SORTBY 2 @__key ASC MAX 50',
  'FT.HYBRID h SEARCH red VSIM @v $v LOAD 1 @text PARAMS 2 v ab',
].map((line) => line.split(' ').map((word) => word.replace(/_(?=[2@$])/g, ' ')));

function eviction(key: string, revision: number): Command {
  const head = new Uint8Array(20);
  putU32(head, 8, key.length);
  putU64(head, 12, revision);
  return { operation: OPERATION.EVICT, value: concatBytes([head, bytesOf(key)]) };
}

function start(seed: string) {
  const config = { preimageBytesMax: 2 ** 26, expiredPerEntryMax: 1 };
  const replica = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX }, config);
  const { state } = replica;
  const stream = new Streams(seed).stream('upheavals');
  const files = new Map<string, Uint8Array>();
  state.slab.cold.readNow = (file, offset, into) => {
    into.set(files.get(file)!.subarray(offset, offset + into.length));
    return true;
  };
  const spill = (): void => {
    let batch = null as Batch | null;
    const limits = { valueBytesMin: 32, bytesMax: 2 ** 40, visitsMax: 2 ** 30 };
    gather(state, () => (batch ??= new Batch(state.slab.cold.addFile(), 0)), limits);
    if (batch === null) return;
    files.set(batch.file.name, batch.seal());
    replica.step({ kind: 'adopt', batch, itemsMax: 2 ** 30 });
  };
  const text = () => [1, 2, 3].map(() => stream.pick(['red', 'green', 'blue'])).join(' ');
  const rest = () => `${stream.below(10)}`.repeat(stream.pick([1, 100, 100, 500, 20_000]));
  const documents = (n: number): Words[] => [
    ['HSET', `h${n}`, 'text', text(), 'v', `${stream.between(10, 99)}`, 'rest', rest()],
    ['JSON.SET', `j${n}`, '$', JSON.stringify({ text: text(), rest: rest() })],
  ];
  const revisions = new Map<string, number>();
  const write = (n: number): void => {
    for (const words of documents(n)) revisions.set(words[1]!, replica.one(call(words)).revision);
  };
  const disturb = (): void => {
    const n = stream.below(DOCUMENTS);
    const key = stream.pick([`h${n}`, `j${n}`]);
    const ms = stream.between(0, 9);
    stream.pick([
      spill,
      () => write(n),
      () => replica.one(eviction(key, revisions.get(key)!)),
      () => reply(replica, `PEXPIRE ${key} ${ms}`),
      () => reply(replica, `HPEXPIRE h${n} ${ms} FIELDS 1 ${stream.pick(['text', 'rest', 'v'])}`),
      () => reply(replica, `PERSIST ${key}`, `HPERSIST h${n} FIELDS 1 text`),
      () => reply(replica, `APPEND ${key} x`, `JSON.STRAPPEND j${n} $.rest "x"`),
      () => reply(replica, `MOVE ${key} 1`),
      () => reply(replica, 'SELECT 1', 'FLUSHDB'),
      () => replica.run([], state.logTime + 3),
    ])();
    replica.step({ kind: 'background', budget: 8 });
  };
  reply(
    replica,
    'EVICTION SET maxmemory-policy allkeys-lru',
    `FT.CREATE h PREFIX 1 h SCHEMA text TEXT v ${VECTOR}`,
    'FT.CREATE j ON JSON PREFIX 1 j SCHEMA $.text AS text TEXT',
  );
  for (let n = 0; n < DOCUMENTS; n++) write(n);
  return { replica, disturb, spill };
}

const inOnePiece = (replica: Replica, words: Words) =>
  replica.read([
    { operation: OPERATION.READ_COMMANDS, value: encodeCommandList([{ words, protocol: 2 }]) },
  ])[0]!;

test.each([0, 600])(
  'a search keeps its moment while keys leave the store or move to disk, with %i expired keys',
  (expired) => {
    const { replica, disturb, spill } = start('0');
    const keys = Array.from({ length: expired }, (_, n) => `hx${n}`);
    for (const key of keys) reply(replica, `HSET ${key} text red v ab`, `PEXPIRE ${key} 1`);
    replica.run([], replica.state.logTime + 2);
    spill();
    expect(replica.state.slab.cold.stubs).toBeGreaterThan(DOCUMENTS);
    for (let round = 0; round < 2; round++) {
      const open = new Map<number, unknown>();
      for (const [label, words] of QUERIES.entries()) {
        const expected = inOnePiece(replica, words);
        expect(expected.value).not.toMatch(/^.{12}-/s);
        const row = attempt(replica, words, label);
        if (row.status === STATUS.POSTPONED) open.set(label, expected);
        else expect(row).toEqual(expected);
        disturb();
      }
      expect(open.size).toBeGreaterThan(0);
      for (; open.size > 0; disturb()) {
        for (const [label, expected] of open) {
          const row = attempt(replica, [], label);
          if (row.status === STATUS.POSTPONED) continue;
          expect(row, `${QUERIES[label]}`).toEqual(expected);
          open.delete(label);
        }
      }
    }
    checkWholeStore(replica.state);
  },
);

test.each([false, true])(
  'a search begins again after a snapshot was loaded (rebuild: %s)',
  (isRebuild) => {
    const { replica } = start('1');
    const words = QUERIES[1]!;
    const other = start('2').replica;
    for (let n = 0; n < 5; n++) other.run([]);
    expect(attempt(replica, words, 1).status).toBe(STATUS.POSTPONED);
    replica.load(other.snapshot(), 4096, isRebuild);
    let row = attempt(replica, words, 1, true);
    expect(row).toMatchObject({ status: STATUS.POSTPONED, revision: 1 });
    while (row.status === STATUS.POSTPONED) row = attempt(replica, [], 1);
    expect(row).toEqual(inOnePiece(other, words));
  },
);
