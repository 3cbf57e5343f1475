/** Vector search in a store, beside a scan of the vectors that the test has written. */

import { expect, test } from 'vitest';
import { STORE_SCRIPTS } from '../../../../../../sim/world/scripts.ts';
import { newPrng, nextBelow } from '../../../../../base/prng.ts';
import { checkWholeStore } from '../../../../apply/check.ts';
import { type Command, Replica } from '../../../../apply/testing/fixture.ts';
import { call, reply } from '../../../../apply/testing/fixture-words.ts';
import { latin1 } from '../../../../commands/arguments.ts';
import { encodeCommandList } from '../../../../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../../../commands/result-reader.ts';
import { logicalBytes } from '../../../../engine/totals.ts';
import { OPERATION, STATUS } from '../../../../types.ts';
import { FORMAT } from '../../definitions/definition.ts';
import { attempt } from '../../moments/testing/attempt.ts';
import { ELEMENT_TYPES, type ElementType, packNumbers } from '../../vectors/elements.ts';
import { searchOf } from '../search-indexes.ts';

type Point = readonly [number, number];
type Words = readonly string[];

const CONFIG = { scripts: STORE_SCRIPTS, regionBytes: 1024 * 1024, expiredPerEntryMax: 256 };

const packed = (point: Point, type: ElementType = 'FLOAT32'): string =>
  latin1(packNumbers({ type, dimensions: 2, metric: 'L2' }, point)!);

function indexed(on = 'HASH', type: ElementType = 'FLOAT32', metric = 'L2'): Replica {
  const replica = Replica.formed({}, CONFIG);
  const [vector, tag] = on === 'HASH' ? ['v', 't'] : ['$.v[*] AS v', '$.t AS t'];
  const options = `6 TYPE ${type} DIM 2 DISTANCE_METRIC ${metric}`;
  const create = `FT.CREATE i ON ${on} SCHEMA ${vector} VECTOR HNSW ${options} ${tag} TAG`;
  expect(reply(replica, create)).toBe('+OK\r\n');
  while (searchOf(replica.state).isBusy) replica.run([]);
  return replica;
}

const hset = (key: string, point: Point, tag = 'a'): Words => [
  'HSET',
  key,
  'v',
  packed(point),
  't',
  tag,
];

const searching = (query: string, vector: string): Words => [
  ...['FT.SEARCH', 'i', query, 'PARAMS', '2', 'v', vector],
  ...'SORTBY d RETURN 1 d LIMIT 0 1000 DIALECT 2'.split(' '),
];
const nearest = (count: number, point: Point, filter = '*'): Words =>
  searching(`${filter}=>[KNN ${count} @v $v AS d]`, packed(point));
const within = (radius: number, point: Point): Words =>
  searching(`@v:[VECTOR_RANGE ${radius} $v]=>{$YIELD_DISTANCE_AS: d}`, packed(point));

const request = (operation: number, ...commands: Words[]): Command => ({
  operation,
  value: encodeCommandList(commands.map((words) => ({ words, protocol: 2 }))),
});

/** The search's reply in a result, as `key=distance` for each document. An error stays as it is. */
function foundIn(value: string): string {
  const replies = value.slice(RESULT_HEAD_BYTES);
  if (/^-[A-Z]/m.test(replies)) return replies;
  const found = replies.matchAll(/(\w+)\r\n\*2\r\n\$1\r\nd\r\n\$\d+\r\n(\S+)/g);
  return [...found].map(([, key, distance]) => `${key}=${distance}`).join(' ');
}

const read = (replica: Replica, words: Words): string =>
  foundIn(replica.read([request(OPERATION.READ_COMMANDS, words)])[0]!.value);

/** Whole coordinates make every distance exact, and many of them equal. */
class Points {
  readonly replica = indexed();
  readonly all = new Map<string, { point: Point; tag: string }>();
  readonly #prng = newPrng([1, 2, 3, 4]);

  constructor(count: number) {
    for (let n = 0; n < count; n++) reply(this.replica, this.change(`k${n}`));
  }

  below(bound: number): number {
    return nextBelow(this.#prng, bound);
  }

  point(): Point {
    return [this.below(20), this.below(20)];
  }

  /** Changes the model, and returns the command that does the same. */
  change(key = `k${this.below(this.all.size + 20)}`): Words {
    if (this.below(3) === 0 && this.all.delete(key)) return ['DEL', key];
    const [point, tag] = [this.point(), 'ab'[this.below(2)]!];
    this.all.set(key, { point, tag });
    return hset(key, point, tag);
  }

  scan([x, y]: Point, { count = this.all.size, radius = 1e9, only = 'ab' }): string {
    return [...this.all]
      .filter(([, { tag }]) => only.includes(tag))
      .map(([key, { point }]) => ({ key, distance: (point[0] - x) ** 2 + (point[1] - y) ** 2 }))
      .filter(({ distance }) => distance <= radius)
      .sort((left, right) => left.distance - right.distance || (left.key < right.key ? -1 : 1))
      .slice(0, count)
      .map(({ key, distance }) => `${key}=${distance}`)
      .join(' ');
  }

  /** A random search, and a function for what it must find at that time. */
  search(): [Words, () => string] {
    const [point, count, radius] = [this.point(), 1 + this.below(12), this.below(30)];
    const form = this.below(3);
    if (form === 0) return [nearest(count, point), () => this.scan(point, { count })];
    if (form === 1) return [within(radius, point), () => this.scan(point, { radius })];
    return [nearest(count, point, '(@t:{a})'), () => this.scan(point, { count, only: 'a' })];
  }
}

test('searches equal a scan, alone and behind writes of their own request', () => {
  const points = new Points(200);
  for (let round = 0; round < 60; round++) {
    const [words, expected] = points.search();
    const writes = [points.change(), points.change(), points.change()];
    const { value } = points.replica.one(request(OPERATION.COMMANDS, ...writes, words));
    expect(foundIn(value)).toBe(expected());
    expect(read(points.replica, words)).toBe(expected());
  }
  checkWholeStore(points.replica.state);
});

test('a postponed search finds what was stored at its first attempt, also while the copy fills', () => {
  const points = new Points(300);
  for (let round = 0; round < 12; round++) {
    const replica = round % 2 === 0 ? points.replica : points.replica.restored(CONFIG);
    const [words, scan] = points.search();
    const expected = scan();
    let row = attempt(replica, words, round);
    expect(row.status).toBe(STATUS.POSTPONED);
    while (row.status === STATUS.POSTPONED) {
      const changes = [points.change(), points.change()];
      for (const each of new Set([replica, points.replica])) reply(each, ...changes);
      row = attempt(replica, [], round);
    }
    expect(foundIn(row.value)).toBe(expected);
  }
});

test('a replica that has loaded a snapshot finds the same, however far it has filled its copy', () => {
  const points = new Points(200);
  for (let round = 0; round < 9; round++) {
    const loaded = points.replica.restored(CONFIG);
    for (let n = 0; n < round; n++) loaded.step({ kind: 'background', budget: 4 });
    const [words, expected] = points.search();
    const commands = [points.change(), points.change(), ...(round % 2 === 0 ? [words] : [])];
    const command = request(OPERATION.COMMANDS, ...commands);
    expect(loaded.one(command)).toEqual(points.replica.one(command));
    expect(read(loaded, words)).toBe(expected());
    checkWholeStore(loaded.state);
  }
});

test('background work fills the copy after a snapshot', () => {
  const loaded = new Points(100).replica.restored(CONFIG);
  const { vectors, catalog } = searchOf(loaded.state);
  const copy = vectors.of(catalog.indexes[0]!);
  loaded.step({ kind: 'background', budget: 1 });
  expect(copy.isComplete).toBe(false);
  for (let n = 0; n < 100; n++) loaded.step({ kind: 'background', budget: 4 });
  expect(copy.isComplete).toBe(true);
  checkWholeStore(loaded.state);
});

test("a script's search costs the same on a replica without the copy", () => {
  const { replica } = new Points(200);
  const source = "return redis.call('FT.SEARCH', unpack(ARGV))";
  const command = call(['EVAL', source, '0', ...nearest(5, [3, 3]).slice(1)]);
  replica.one(command);
  const [warm, cold] = [replica, replica.restored(CONFIG)].map((each) => {
    each.state.budget.spent = 0;
    return { row: each.one(command), spent: each.state.budget.spent };
  });
  expect(warm!.row.value).toContain('k');
  expect(cold).toEqual(warm);
});

test('an expired key takes no place among the nearest', () => {
  const replica = indexed();
  const keys = Array.from({ length: 600 }, (_, n) => `k${n}`);
  for (const key of keys) reply(replica, hset(key, [0, 0]), ['PEXPIRE', key, '10']);
  reply(replica, hset('near', [1, 0]), hset('far', [2, 0]), hset('farthest', [3, 0]));
  // One entry removes only some of them.
  replica.run([], replica.state.logTime + 100);
  expect(read(replica, nearest(2, [0, 0]))).toBe('near=1 far=4');
});

test('a postponed search leaves out many expired keys that are removed meanwhile', () => {
  const replica = indexed();
  expect(searchOf(replica.state).catalog.indexes[0]!.format).toBe(FORMAT.PACKED);
  for (let n = 0; n < 600; n++) reply(replica, hset(`k${n}`, [0, 0]), ['PEXPIRE', `k${n}`, '10']);
  reply(replica, hset('near', [1, 0]), hset('far', [9, 0]));
  replica.run([], replica.state.logTime + 100);
  let row = attempt(replica, within(4, [0, 0]), 1);
  expect(row.status).toBe(STATUS.POSTPONED);
  for (let n = 0; n < 2; n++) replica.run([]);
  while (row.status === STATUS.POSTPONED) row = attempt(replica, [], 1);
  expect(foundIn(row.value)).toBe('near=1');
});

test.each(ELEMENT_TYPES)('a JSON document is as near as its nearest vector of %s', (type) => {
  const replica = indexed('JSON', type);
  reply(replica, 'JSON.SET a $ {"v":[[9,9],[1,0],[2,0]]}', 'JSON.SET b $ {"v":[[3,0]]}');
  reply(replica, 'JSON.SET none $ {"t":"a"}', 'JSON.SET short $ {"v":[[0]]}');
  const words = searching('*=>[KNN 2 @v $v AS d]', packed([0, 0], type));
  expect(read(replica, words)).toBe('a=1 b=9');
  expect(read(replica.restored(CONFIG), words)).toBe('a=1 b=9');
  reply(replica, 'JSON.SET a $.v[1][0] 7');
  expect(read(replica, words)).toBe('a=4 b=9');
});

test('a vector without a cosine comes last, and lies in no radius', () => {
  const replica = indexed('HASH', 'FLOAT32', 'COSINE');
  reply(
    replica,
    hset('a', [0, 0]),
    hset('b', [Number.NaN, 1]),
    hset('c', [-1, 0]),
    hset('d', [5, 0]),
  );
  expect(read(replica, nearest(9, [1, 0]))).toBe('d=0 c=2 a=nan b=nan');
  expect(read(replica, nearest(3, [1, 0]))).toBe('d=0 c=2 a=nan');
  expect(read(replica, within(9, [1, 0]))).toBe('d=0 c=2');
});

test('an index that is created again has none of the old vectors, and gives their quota back', () => {
  const { replica } = new Points(50);
  const before = logicalBytes(replica.state);
  reply(replica, 'FT.DROPINDEX i');
  expect(before - logicalBytes(replica.state)).toBeGreaterThan(50 * 96);
  expect(searchOf(replica.state).vectors.heldBytes).toBe(0);
  reply(
    replica,
    'FT.CREATE i PREFIX 1 new SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP',
  );
  reply(replica, hset('new', [2, 0]));
  expect(read(replica, nearest(9, [2, 0]))).toBe('new=-3');
});
