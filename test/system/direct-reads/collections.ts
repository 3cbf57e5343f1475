/** Hashes and sets at the edges of what the reader answers, and random requests on them. */
import { FILLED_DATABASES, PLAIN, TYPED, textOf } from './data.ts';
import type { Dice } from './draws.ts';
import { command } from './wire.ts';

const times = <Item>(count: number, make: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => make(n));

const FIELDS = ['', 'f', 'F', 'ff', 'gf', '\r\n', '\0', '\xff', 'f'.repeat(233), 'f'.repeat(256)];
const INTEGERS = ['10', '0', '-1', '9', '9223372036854775807', '-9223372036854775808', '-10'];
/** One of these keeps a set from being sorted. */
const NEAR_INTEGERS = [
  ...['', '-', '-0', '00', '01', '-01', '+1', ' 1', '1 ', '1.0', '1e1', '0x1', '1\0'],
  ...['9223372036854775808', '-9223372036854775809', '18446744073709551617'],
];
const fieldOf = (n: number): string => FIELDS[n] ?? `f${n}`;
const integerOf = (n: number): string => INTEGERS[n] ?? `${(-1) ** n * (((n * 7919) % 1009) + 11)}`;

/** The last of each is missing at first. Two prefixes meet the users' grants. */
const namesOf = (type: string): string[] => times(41, (n) => `${n % 4 ? 'a' : 'b'}:${type}${n}`);
const HASHES = namesOf('h');
const SETS = namesOf('s');
const UNLEASED = TYPED.filter((key) => key !== 'a:lease');
export const SMALL_COLLECTIONS = [...HASHES, ...SETS];

const pairs = (count: number, salt: number, bytesMax: number): string[] =>
  times(count, (n) => [fieldOf(n), textOf(salt + n, (salt + 7 * n) % bytesMax)]).flat();

/** It starts the names of keys that are or were trees. Their order depends on the cluster's hash seed. */
export const TREE = 'a:tree:';
const sized = (name: string, size: number, smallMax: number): string =>
  `${size > smallMax ? TREE : 'a:'}${name}${size}`;

/** These lie on both sides of the limits of a small collection, or have a field that expires. */
const EDGES: readonly (readonly string[])[] = [
  ...[128, 129, 512, 513].flatMap((count) => [
    ['HSET', sized('fields', count, 512), ...pairs(count, count, 5)],
    ['SADD', sized('integers', count, 128), ...times(count, integerOf)],
  ]),
  ...[4_000, 4_100, 12_000, 12_287, 12_288, 20_000].flatMap((bytes) => [
    ['HSET', sized('value', bytes, 12_287), 'f', textOf(bytes, bytes)],
    ['SADD', sized('member', bytes, 4_000), '0', textOf(bytes, bytes)],
  ]),
  ['HSET', `${TREE}shrunk`, ...pairs(10, 0, 9), 'long', textOf(0, 20_000)],
  ['HDEL', `${TREE}shrunk`, 'long'],
  ['HSET', 'a:expiring', ...pairs(3, 0, 9)],
  ['HEXPIRE', 'a:expiring', '36000', 'FIELDS', '1', 'f'],
];

const isSmall = (key: string): boolean =>
  key.startsWith(TREE) ? key.endsWith('shrunk') : key !== 'a:expiring';

export function* fillCollections(): Generator<string> {
  for (const database of FILLED_DATABASES) {
    yield command('SELECT', `${database}`);
    for (let n = 0; n < HASHES.length - 1; n++) {
      const count = 1 + ((n + database) % 14);
      yield command('HSET', HASHES[n]!, ...pairs(count, 16 * n + database, n % 8 ? 20 : 300));
      yield command('SADD', SETS[n]!, ...times(count, integerOf), ...NEAR_INTEGERS.slice(n, n + 1));
      if (n % 5 === 0)
        for (const key of [HASHES[n]!, SETS[n]!]) yield command('EXPIRE', key, '36000');
    }
    for (const words of EDGES) yield command(...words);
  }
}

/** Reads of each key at a limit, and whether the reader must answer them. */
export const EDGE_READS = EDGES.flatMap(([write, key = '']) => {
  const reads =
    write === 'SADD'
      ? [command('SMEMBERS', key), command('SISMEMBER', key, '0')]
      : [command('HGETALL', key), command('HGET', key, 'f')];
  return reads.map((read) => ({ read, isDirect: isSmall(key) }));
}).concat({ read: command('EXISTS', 'a:lease'), isDirect: false });

export class CollectionRequests {
  readonly #dice: Dice;
  readonly #mayRead: (key: string) => boolean;
  readonly #edges: typeof EDGES;

  constructor(dice: Dice, mayRead: (key: string) => boolean) {
    this.#dice = dice;
    this.#mayRead = mayRead;
    // One key for the core keeps the connection's next reads there, so most connections meet none.
    this.#edges = dice.oneIn(20) ? EDGES : EDGES.filter(([, key]) => isSmall(key!));
  }

  /** A read that the reader can nearly always answer. */
  read(): string {
    const dice = this.#dice;
    if (dice.oneIn(7)) {
      const key = () => this.#key(dice.pick([HASHES, SETS, PLAIN, UNLEASED]));
      return command('EXISTS', ...times(dice.size(4), key));
    }
    return dice.oneIn(3) ? this.#onSet(this.#key(SETS)) : this.#onHash(this.#key(HASHES));
  }

  /** A read of `anyKey`, one at a limit, or one with any number of words. */
  odd(anyKey: string): string {
    const dice = this.#dice;
    const [write, edge] = dice.pick(this.#edges);
    const onEdge = () => (write === 'SADD' ? this.#onSet(edge!) : this.#onHash(edge!));
    const name = dice.pick(['HGET', 'HMGET', 'HGETALL', 'HEXISTS', 'SISMEMBER', 'SMEMBERS']);
    return dice.pick([
      onEdge,
      onEdge,
      () => this.#onHash(anyKey),
      () => this.#onSet(anyKey),
      () => command('EXISTS', edge!, anyKey),
      () => command('HGET', this.#key(HASHES), anyKey),
      () => command('HMGET', this.#key(HASHES), ...times(126 + dice.below(5), fieldOf)),
      () => command(name, ...times(dice.below(4), () => dice.pick(SMALL_COLLECTIONS))),
    ])();
  }

  /** Changes one collection. It is small afterwards, and has no field that expires. */
  write(): string[] {
    const dice = this.#dice;
    const [hash, set, field] = [dice.pick(HASHES), dice.pick(SETS), this.#field()];
    const onField = ['FIELDS', '1', field];
    const writes = dice.pick([
      [['HSET', hash, field, textOf(dice.below(1e6), dice.below(40))]],
      [['HSET', hash, ...pairs(dice.size(12), dice.below(1e6), 20)]],
      [['HDEL', hash, field]],
      [['SADD', set, this.#member(), this.#member()]],
      [['SREM', set, this.#member(), ...NEAR_INTEGERS]],
      [
        ['HEXPIRE', hash, '36000', ...onField],
        ['HPERSIST', hash, ...onField],
      ],
    ]);
    return [...writes.map((words) => command(...words)), this.#onHash(hash), this.#onSet(set)];
  }

  #onHash(key: string): string {
    const name = this.#dice.pick(['HGET', 'hGet', 'HMGET', 'hgetall', 'HEXISTS']);
    const fields = name === 'hgetall' ? 0 : name === 'HMGET' ? this.#dice.size(6) : 1;
    return command(name, key, ...times(fields, () => this.#field()));
  }

  #onSet(key: string): string {
    return this.#dice.oneIn(2)
      ? command('SMEMBERS', key)
      : command('sismember', key, this.#member());
  }

  #field(): string {
    return fieldOf(this.#dice.size(20) - 1);
  }

  #member(): string {
    return this.#dice.oneIn(6) ? this.#dice.pick(NEAR_INTEGERS) : integerOf(this.#dice.below(16));
  }

  /** For a user who may read none of the names, it is a missing key within one user's grants. */
  #key(names: readonly string[]): string {
    for (let tries = 0; tries < 20; tries++) {
      const key = this.#dice.pick(names);
      if (this.#mayRead(key)) return key;
    }
    return this.#mayRead('b:none') ? 'b:none' : '\xff\xfenone';
  }
}
