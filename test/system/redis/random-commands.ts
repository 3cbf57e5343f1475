/**
 * Draws Redis commands, valid and not, whose replies do not depend on timing.
 *
 * A relative expiry is past, or a whole number of hours that no other command has. An absolute one
 * is past, or after ABSOLUTE_MS_MIN. The differences in docs/develop/redis.md and
 * docs/reference/differences.md are avoided.
 */
import { newPrng, nextBelow, type Prng } from '../../../src/base/prng.ts';
import { RandomBits } from './random-bits.ts';
import { TESTS_OF, type TypeTest } from './types/index.ts';

export type Words = string[];
export type Reference = 'Redis' | 'Redis 8' | 'Valkey';

export const ABSOLUTE_MS_MIN = 4_000_000_000_000;
const HOURS_PRIME = 100_003;
const I64_MAX = '9223372036854775807';
const I64_MIN = '-9223372036854775808';

/** Few, so that commands find keys. */
const DATABASES = ['0', '1', '15'];
const NOT_DATABASES = ['16', '-1', '2147483647', '2147483648', '-2147483649', '', 'x', '01'];

export const KEYS = [
  ...['a', 'b', 'c', 'ab', 'abc', 'hello', 'hallo', 'h[a]llo', 'n1', 'n2', 'f', 'user:1', 'user:2'],
  ...[...'hlszx'].flatMap((letter) => [`${letter}1`, `${letter}2`]),
  ...['', ' ', '*', '\\', 'a\0b', '\r\n', '\xff\xfe', '\xa9\xec\xbd\x10', 'k'.repeat(300)],
];
const NOT_INTEGERS = ['', 'x', '1.5', '01', '+1', '-0', ' 1', '1 ', '1e3', '9223372036854775808'];
const INTEGERS = ['0', '1', '-1', '7', '-42', '1000000', '9007199254740993', I64_MAX, I64_MIN];
const FLOATS = [
  '0.1',
  '-2.5',
  '3.0e3',
  '1e-18',
  '.5',
  '5.',
  '1e300',
  '0x10',
  'inf',
  'nan',
  '1e5000',
];
const PATTERN_PARTS = [
  '*',
  '*',
  '?',
  'a',
  'h',
  'llo',
  '[a-e]',
  '[^a]',
  '[',
  ']',
  '\\',
  '\\*',
  ':',
  '\xff',
];
const JUNK = ['', 'junk', 'NX', 'xx', 'GET', 'KEEPTTL', 'PERSIST', 'EX', 'GT', 'REPLACE', 'a\r\nb'];
const LOCAL = [
  ...['PING', 'PING hello', 'SELECT 0', 'SELECT 1', 'SELECT x', 'SELECT 99999999999', 'TIME'],
  ...['HELLO', 'HELLO 2', 'HELLO 3', 'HELLO 4', 'HELLO x', 'HELLO 3 AUTH default x SETNAME me'],
  ...['HELLO 2 SETNAME', 'AUTH default x'],
  ...['CLIENT ID', 'CLIENT GETNAME', 'CLIENT SETNAME me', 'CLIENT SETNAME \xff', 'CLIENT nosuch'],
  ...['CLIENT NO-EVICT on', 'CLIENT NO-EVICT x', 'CLIENT', 'CONFIG GET maxmemory', 'CONFIG GET no'],
  ...['CONFIG GET TimeOut', 'CONFIG SET nosuch 1', 'CONFIG SET timeout 0', 'COMMAND INFO zz'],
  ...['COMMAND DOCS zz', 'COMMAND COUNT', 'INFO nosuch', 'INFO server', 'RESET'],
  ...['MODULE LIST', 'FUNCTION FLUSH', 'FUNCTION FLUSH x', 'WAIT 0 0', 'WAIT x 0', 'WAIT 0 -1'],
  ...['WAIT 0 x', 'OBJECT nosuch', 'UNWATCH'],
];

/** Redis 7.2 drops the reply to a wrong password if earlier replies are unsent. */
const ALONE = ['HELLO 3 AUTH other x', 'AUTH x', 'AUTH other x'];

/** Each runs the command in ARGV, and returns its reply. */
export const WRAPPERS = [
  'return redis.call(unpack(ARGV))',
  'return redis.pcall(unpack(ARGV))',
  'redis.setresp(3) return redis.pcall(unpack(ARGV))',
];

export class RandomCommands {
  /** The databases that may get keys. */
  readonly databases: readonly string[];
  readonly types: readonly TypeTest[];
  readonly #typeKinds: readonly (() => Words[])[];
  readonly #prng: Prng;
  readonly level: number;
  readonly #kinds: readonly (() => Words)[];
  readonly reference: Reference;
  #hours = 0;

  /**
   * Draws only what a cluster at feature level `level` has. Valkey answers some older commands
   * otherwise than Redis, so it gets only the newer ones and a few on keys of any type.
   */
  constructor(seed: number, level: number, reference: Reference = 'Redis') {
    this.reference = reference;
    this.#prng = newPrng([seed]);
    this.level = level;
    const isLevel4 = level >= 4;
    this.databases = isLevel4 ? DATABASES : ['0'];
    const later = isLevel4 ? [...this.#databaseKinds, ...new RandomBits(this).kinds()] : [];
    const isValkey = reference === 'Valkey';
    this.#kinds = isValkey ? [() => this.#onAnyKey()] : [...this.#stringKinds, ...later];
    this.types = isLevel4 ? TESTS_OF[reference] : [];
    this.#typeKinds = this.types.flatMap((type) => type.kinds(this));
  }

  below(bound: number): number {
    return nextBelow(this.#prng, bound);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }

  some<Item>(most: number, draw: () => Item): Item[] {
    return Array.from({ length: 1 + this.below(most) }, draw);
  }

  readonly key = (): string => this.pick(KEYS);

  /** One command on keys, or sometimes several that belong together. */
  data(): Words[] {
    const isTyped = this.below(this.#kinds.length + this.#typeKinds.length) >= this.#kinds.length;
    const typed = isTyped ? this.pick(this.#typeKinds)() : [];
    if (typed.length > 1) return typed;
    if (typed.length === 1) {
      const words = this.#damage(typed[0]!);
      return [this.below(6) === 0 ? ['EVAL', this.pick(WRAPPERS), '0', ...words] : words];
    }
    const words = this.#damage(this.pick(this.#kinds)());
    // Redis counts a key that was set with a past expiry until something looks at it.
    const mayBePast = /^set$/i.test(words[0]!) && words.some((word) => /^[ep]xat$/i.test(word));
    return mayBePast ? [words, ['EXISTS', words[1]!]] : [words];
  }

  any(): Words[] {
    const kind = this.below(100);
    if (kind < 80) return this.data();
    if (kind < 82) return [this.#damage(this.select())];
    if (kind < 96 && this.reference === 'Valkey') return [this.#localInValkey()];
    if (kind < 87) return [this.#damage(this.pick(LOCAL).split(' '))];
    if (kind < 88) return [[this.pick(['nosuch', 'GE', '', 'a\nb']), ...this.some(4, this.value)]];
    if (kind < 89)
      return [
        ['SET', 'e', this.value()],
        ['OBJECT', 'ENCODING', 'e'],
        ['DEL', 'e'],
      ];
    if (kind < 90) return [this.pick([['ECHO', this.value()], ['CLUSTER', 'INFO'], this.#flush()])];
    if (kind < 93) return [this.#damage(['WATCH', ...this.some(3, this.key)])];
    if (kind < 96) return [this.#damage([this.pick(['MULTI', 'EXEC', 'EXEC', 'DISCARD'])])];
    return this.transaction();
  }

  /** A command that must not be in a pipeline. */
  alone(): Words {
    return this.#damage(this.pick(ALONE).split(' '));
  }

  transaction(): Words[] {
    return [['MULTI'], ...this.some(6, () => this.change()).flat(), ['EXEC']];
  }

  /** Like `data`, but it may also select another database or empty one. */
  change(): Words[] {
    const kind = this.below(40);
    if (kind < 4) return [this.select()];
    return kind === 4 ? [this.#flush()] : this.data();
  }

  select(): Words {
    return ['SELECT', this.#database()];
  }

  #database(): string {
    return this.pick(this.below(10) > 0 ? this.databases : NOT_DATABASES);
  }

  #copyTo(): Words {
    const source = this.key();
    const option = (): Words => (this.below(3) > 0 ? ['DB', this.#database()] : ['replace']);
    return ['COPY', source, this.pick([source, this.key()]), ...this.some(3, option).flat()];
  }

  readonly #flush = (): Words => [
    this.pick(['FLUSHDB', 'FLUSHALL']),
    ...this.pick([[], ['async'], ['SYNC'], ['now']]),
  ];

  /** Changes the case of the name, and sometimes drops or adds a word. */
  #damage([name, ...rest]: Words): Words {
    const words = [this.below(3) === 0 ? name!.toLowerCase() : name!, ...rest];
    const kind = this.below(40);
    if (kind === 0 && words.length > 1) words.pop();
    if (kind === 1) words.push(this.pick(JUNK));
    return words;
  }

  readonly value = (): string => {
    const kind = this.below(10);
    if (kind < 3) return this.pick(INTEGERS);
    if (kind < 5) return this.pick([...FLOATS, ...NOT_INTEGERS]);
    const length = this.below(kind < 9 ? 60 : 1500);
    return String.fromCharCode(...Array.from({ length }, () => this.below(256)));
  };

  /** Mostly one of `usual`, else no integer. */
  integer(...usual: string[]): string {
    return this.pick(this.below(10) > 0 ? usual : NOT_INTEGERS);
  }

  #position(): string {
    return this.integer(
      `${this.below(80) - 40}`,
      `${this.below(8) - 4}`,
      '0',
      '-1',
      I64_MAX,
      '-9999',
    );
  }

  /** A time for EX, PX, EXAT or PXAT. */
  time(unit: string): string {
    const scale = unit.startsWith('P') ? 1 : 1000;
    const isAbsolute = unit.endsWith('AT');
    const kind = this.below(10);
    if (kind === 0) return this.pick(['0', '-1', '-100000', isAbsolute ? '1' : '0', I64_MIN]);
    if (kind === 1) return this.pick([...NOT_INTEGERS, unit === 'PXAT' ? 'x' : I64_MAX]);
    if (isAbsolute) return `${Math.floor((ABSOLUTE_MS_MIN + this.below(6) * 700) / scale)}`;
    this.#hours = (this.#hours + 7919) % HOURS_PRIME;
    return `${((1 + this.#hours) * 3_600_000) / scale}`;
  }

  #options(most: number, plain: readonly string[]): Words {
    const options = Array.from({ length: this.below(most + 1) }, () => {
      const unit = this.pick(['EX', 'PX', 'EXAT', 'PXAT']);
      return this.below(3) === 0 ? [unit, this.time(unit)] : [this.pick(plain)];
    });
    return options.flat();
  }

  #expire(): Words {
    const names = { EX: 'EXPIRE', PX: 'PEXPIRE', EXAT: 'EXPIREAT', PXAT: 'PEXPIREAT' };
    const [unit, name] = this.pick(Object.entries(names));
    const flags = Array.from({ length: this.below(3) }, () => this.pick(['NX', 'xx', 'GT', 'lt']));
    return [name, this.key(), this.time(unit), ...flags];
  }

  #pattern(): string {
    return this.below(20) === 0 ? '' : this.some(4, () => this.pick(PATTERN_PARTS)).join('');
  }

  /** Its count makes the first page the last. */
  #scan(): Words {
    const cursor = this.pick(['0', '0', '0', '0', '00', '', 'x', ' 0', '18446744073709551616']);
    const match = this.pick([[], ['MATCH', this.#pattern()]]);
    const type = this.pick([
      [],
      [],
      ['TYPE', this.pick(['string', 'STRING', 'list', 'hash', 'Set', 'nosuch'])],
    ]);
    return ['SCAN', cursor, 'COUNT', this.integer('1000', '1000', '0', '-1'), ...match, ...type];
  }

  #localInValkey(): Words {
    return this.pick([['HELLO', '2'], ['HELLO', '3'], ['RESET'], ['WATCH', this.key()]]);
  }

  #onAnyKey(): Words {
    return this.pick([
      ['SET', this.key(), this.value()],
      [this.pick(['DEL', 'EXISTS', 'TYPE', 'GET', 'PERSIST', 'PEXPIRETIME']), this.key()],
      ['PEXPIREAT', this.key(), `${ABSOLUTE_MS_MIN}`],
      [this.pick(['RENAME', 'COPY']), this.key(), this.key()],
      ['MOVE', this.key(), this.pick(this.databases)],
    ]);
  }

  readonly #databaseKinds: readonly (() => Words)[] = [
    () => ['MOVE', this.key(), this.#database()],
    () => this.#copyTo(),
  ];

  readonly #stringKinds: readonly (() => Words)[] = [
    () => ['GET', this.key()],
    () => ['SET', this.key(), this.value()],
    () => ['SET', this.key(), this.value(), ...this.#options(3, ['NX', 'XX', 'get', 'KEEPTTL'])],
    () => ['SET', this.key(), this.value(), ...this.#options(1, ['NX', 'XX', 'GET', 'keepttl'])],
    () => [this.pick(['SETNX', 'GETSET', 'APPEND']), this.key(), this.value()],
    () => ['SETEX', this.key(), this.time('EX'), this.value()],
    () => ['PSETEX', this.key(), this.time('PX'), this.value()],
    () => ['GETEX', this.key(), ...this.#options(2, ['PERSIST'])],
    () => [this.pick(['GETDEL', 'STRLEN', 'TYPE', 'PERSIST', 'INCR', 'DECR']), this.key()],
    () => [this.pick(['TTL', 'PTTL', 'EXPIRETIME', 'PEXPIRETIME']), this.key()],
    () => [this.pick(['MGET', 'DEL', 'UNLINK', 'EXISTS', 'TOUCH']), ...this.some(4, this.key)],
    () => [this.pick(['MSET', 'MSETNX']), ...this.some(3, () => [this.key(), this.value()]).flat()],
    () => [this.pick(['INCRBY', 'DECRBY']), this.key(), this.integer(...INTEGERS)],
    () => ['INCRBYFLOAT', this.key(), this.pick([...FLOATS, ...INTEGERS, ...NOT_INTEGERS])],
    () => [this.pick(['GETRANGE', 'SUBSTR']), this.key(), this.#position(), this.#position()],
    () => ['SETRANGE', this.key(), this.integer('0', '3', '70', '-1', '536870912'), this.value()],
    () => this.#expire(),
    () => this.#expire(),
    () => [this.pick(['RENAME', 'RENAMENX', 'COPY']), this.key(), this.key()],
    () => ['COPY', this.key(), this.key(), ...this.pick([['REPLACE'], ['DB', '0'], ['db', '1']])],
    () => this.pick([['KEYS', this.#pattern()], this.#scan(), ['DBSIZE'], ['RANDOMKEY']]),
  ];
}
