/**
 * Random connections and their requests. Most batches have only reads that the reader can answer,
 * because after any other request the rest of a batch goes to the core.
 */
import {
  DATABASE_SHIFT,
  FEATURE,
  FLAG,
  REQUEST,
  WIRE_VERSION,
} from '../../../src/core/protocol/wire.ts';
import { Bytes } from '../storms/bytes.ts';
import { CollectionRequests } from './collections.ts';
import {
  DATABASES,
  DEFAULT_USER,
  LARGE,
  LONG,
  PARTIAL_USERS,
  PLAIN,
  TYPED,
  textOf,
  USERS,
  type User,
  WRITER,
} from './data.ts';
import { bulk, command, field, frame, type Protocol, u32 } from './wire.ts';

export class Dice extends Bytes {
  oneIn(chances: number): boolean {
    return this.below(chances) === 0;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }

  /** From 1 to `max`, and more often small. */
  size(max: number): number {
    return 1 + this.below(1 + this.below(max));
  }
}

/** What differs between the protocols. Each request gets exactly one reply. */
interface Requests {
  /** Their replies may name the node or the connection. */
  opening(): string[];
  read(): string;
  /** No plain reads, but the connection goes on after them. They change no key. */
  odd(): string[];
  /** A write between two reads of its key. */
  write(): string[];
  malformed(): string;
}

/** What a connection reads. One that reads collections also has a GET now and then. */
export type Subject = 'strings' | 'collections';

export class Session {
  readonly protocol: Protocol;
  readonly isTls: boolean;
  /** Replies come in any order. */
  readonly isUnordered: boolean;
  readonly user: User;
  readonly requests: Requests;
  readonly dice: Dice;
  readonly #batchesPerOdd: number;

  constructor(dice: Dice, subject: Subject) {
    this.dice = dice;
    this.#batchesPerOdd = subject === 'strings' ? 4 : 7;
    this.protocol = subject === 'strings' && dice.oneIn(3) ? 'frames' : 'resp';
    this.isTls = dice.oneIn(8);
    this.isUnordered = this.protocol === 'frames' && dice.oneIn(4);
    this.user = dice.oneIn(25)
      ? dice.pick([WRITER, ...PARTIAL_USERS])
      : dice.pick([DEFAULT_USER, DEFAULT_USER, ...USERS]);
    this.requests = this.protocol === 'resp' ? respRequests(this, subject) : frameRequests(this);
  }

  batch(hasWrites: boolean): string[] {
    const { dice, requests } = this;
    const length = dice.size(dice.oneIn(10) ? 600 : 80);
    const parts = Array.from({ length }, () => [requests.read()]);
    const insert = (count: number, draw: () => string[]): void => {
      for (let n = 0; n < count; n++) parts.splice(dice.below(parts.length + 1), 0, draw());
    };
    if (dice.oneIn(this.#batchesPerOdd)) insert(dice.size(4), requests.odd);
    if (hasWrites) insert(dice.size(10), requests.write);
    return parts.flat();
  }

  /** The last bytes: a few reads, most often around a malformed one, and perhaps cut short. */
  ending(): string {
    const { dice, requests } = this;
    const reads = (): string => Array.from({ length: dice.below(4) }, requests.read).join('');
    const mutated = (): string => {
      const good = new Uint8Array(Buffer.from(requests.read(), 'latin1'));
      const bytes = Buffer.from(dice.mutated(good)).toString('latin1');
      // Other connections read meanwhile, so it must not become a write.
      return bytes.charCodeAt(4) === REQUEST.DEL || /[mh]set|del/i.test(bytes) ? mutated() : bytes;
    };
    const bytes = reads() + dice.pick([reads, mutated, mutated, requests.malformed])() + reads();
    return dice.oneIn(4) ? bytes.slice(0, dice.below(bytes.length + 1)) : bytes;
  }
}

/** Nearly always one that the user may read. */
function plainKey({ dice, user }: Session, database: number): string {
  for (let tries = 0; tries < 500; tries++) {
    const key = dice.oneIn(20) ? `a:missing:${dice.below(1e6)}` : dice.pick(PLAIN);
    if (user.mayRead(key, database)) return key;
  }
  return '';
}

function anyKey(dice: Dice): string {
  const names = dice.pick([PLAIN, PLAIN, PLAIN.slice(0, 18), TYPED, TYPED, LARGE, LARGE, LONG]);
  return dice.pick(names);
}

function respRequests(session: Session, subject: Subject): Requests {
  const { dice, user } = session;
  let database: number = dice.pick(DATABASES);
  const key = (): string => plainKey(session, database);
  const keys = (max: number): string[] => Array.from({ length: dice.size(max) }, key);
  const get = (name = key()): string => command(dice.pick(['GET', 'GET', 'get', 'gEt']), name);
  const select = (): string => {
    database = dice.pick(DATABASES);
    return command('SELECT', `${database}`);
  };
  const hello = (): string => command('HELLO', dice.pick(['2', '3']));
  const login = (as: User): string => command('AUTH', as.name, 'any');
  const around = (name: string, ...words: string[]): string[] => [
    get(name),
    command(words[0]!, name, ...words.slice(1)),
    get(name),
  ];
  const odd: readonly (() => string[])[] = [
    ...Array<() => string[]>(6).fill(() => [get(anyKey(dice))]),
    ...Array<() => string[]>(3).fill(() => [command('MGET', ...keys(4), anyKey(dice), key())]),
    () => [command('MGET', ...keys(3000))],
    () => [dice.pick([command('GET'), command('MGET'), command('GET', key(), key())])],
    () => [
      command(dice.pick(['GE', 'GETT', 'GET ', 'gE\x14', 'G\xc5T', 'XGET', '\rGET', '']), key()),
    ],
    () => [command(dice.pick(['STRLEN', 'EXISTS', 'TYPE', 'ECHO']), key())],
    () => [dice.pick(['GET a:1\r\n', 'get "a:2"\n', 'MGET a:1 a:2\r\n', 'PING\r\n'])],
    () => [dice.pick(['\r\n', '\n', '*0\r\n', '*-1\r\n']) + get()],
    // As in Redis, the byte after a CR and the two after a word are not looked at.
    () => [`${get().slice(0, -2)}${dice.pick(['\n\r', 'xx', '\r\0'])}`],
    () => [get().replace('\r\n', '\r?')],
    () => [select()],
    () => [hello()],
    () => [login(dice.pick([...USERS, WRITER])), get(), get(anyKey(dice)), login(user)],
    () => [command('MULTI'), get(), get(), command(dice.pick(['EXEC', 'DISCARD']))],
    () => [command('RESET'), get(), get(), login(user), select()],
    () => [`${command('CLIENT', 'REPLY', 'SKIP')}${get()}${get()}`],
    () => [`${command('CLIENT', 'REPLY', 'OFF')}${get()}${command('CLIENT', 'REPLY', 'ON')}`],
  ];
  const writes: readonly (() => string[])[] = [
    () => around(key(), 'SET', textOf(dice.below(1e6), dice.size(400))),
    () => around(key(), 'SET', textOf(dice.below(1e6), dice.size(400)), 'EX', '36000'),
    () => around(key(), ...dice.pick([['APPEND', '+'], ['INCR'], ['PERSIST'], ['GETDEL']])),
  ];
  const malformed = [
    ...['*02\r\n', '*+2\r\n', '* 2\r\n', '*2\n', '*\r\n', '*4294967298\r\n'].map(
      (head) => `${head}${bulk('GET')}${bulk('a:1')}`,
    ),
    ...['$03', '$+3', '$-1', '$-0', '$', '$3 ', '+3', '$4294967299', '$18446744073709551619'].map(
      (head) => `*2\r\n${bulk('GET')}${head}\r\na:1\r\n`,
    ),
  ];
  const strings: Requests = {
    opening: () => [login(user), select(), hello()],
    read: () => (dice.oneIn(5) ? command(dice.pick(['MGET', 'mget']), ...keys(12)) : get()),
    odd: () => dice.pick(odd)(),
    write: () => dice.pick(writes)(),
    malformed: () => dice.pick(malformed),
  };
  if (subject === 'strings') return strings;
  const collections = new CollectionRequests(dice, (name) => user.mayRead(name, database));
  return {
    ...strings,
    read: () => (dice.oneIn(20) ? strings.read() : collections.read()),
    odd: () => (dice.oneIn(3) ? strings.odd() : [collections.odd(anyKey(dice))]),
    write: () => collections.write(),
  };
}

function frameRequests(session: Session): Requests {
  const { dice, user, isUnordered } = session;
  const request = (type: number, flags: number, payload: string): string =>
    frame(type, flags, dice.below(2 ** 32), payload);
  const inDatabase = (database: number = dice.pick(DATABASES)): number =>
    (database << DATABASE_SHIFT) | dice.pick([0, FLAG.TYPED, FLAG.TYPED | FLAG.REDIRECT]);
  const read = (more = 0): string => {
    const database = dice.pick(DATABASES);
    return request(REQUEST.GET, inDatabase(database) | more, field(plainKey(session, database)));
  };
  const login = (as: User): string => request(REQUEST.AUTH, 0, field(as.name) + field('any'));
  const around = (type: number, rest: string): string[] => {
    const [flags, key] = [inDatabase(0), field(plainKey(session, 0))];
    const get = (): string => request(REQUEST.GET, flags, key);
    return [get(), request(type, flags, key + rest), get()];
  };
  const payloads = ['', '\0\0', `${field('a:1')}x`, `${u32(4)}a:1`, `${u32(2 ** 32 - 1)}a:1`];
  const odd: readonly (() => string[])[] = [
    ...Array<() => string[]>(5).fill(() => [
      request(REQUEST.GET, inDatabase(), field(anyKey(dice))),
    ]),
    () => [read(FLAG.SESSION)],
    () => [read(FLAG.STALE)],
    () => [read(FLAG.REDIRECT)],
    () => [read().replace(/^(.{6})../s, '$1\x12\x34')],
    () => [request(REQUEST.GET, inDatabase(), dice.pick(payloads))],
    () => [request(dice.pick([0, 0x11, 0x81, REQUEST.HELLO]), 0, field('a:1'))],
    () => [request(REQUEST.PING, 0, '')],
    () => [login(dice.pick([...USERS, WRITER])), read(), read(), login(user)],
  ];
  const hello = (): string => {
    const order = isUnordered ? FEATURE.COMPLETION_ORDER : 0;
    const features = order | dice.pick([0, FEATURE.TYPED, FEATURE.TYPED | FEATURE.REDIRECT]);
    const versions = String.fromCharCode(0, WIRE_VERSION, WIRE_VERSION, 0);
    return request(REQUEST.HELLO, 0, versions + u32(features) + field('test'));
  };
  return {
    opening: () => [...(isUnordered || dice.oneIn(2) ? [hello()] : []), login(user)],
    read: () => read(),
    odd: () => dice.pick(odd)(),
    write: () =>
      dice.oneIn(4)
        ? around(REQUEST.DEL, '')
        : around(REQUEST.PUT, field(textOf(dice.below(1e6), dice.size(400)))),
    malformed: () =>
      dice.pick([`\xa9\xec\xbd\x11${read().slice(4)}`, read().replace(/^(.{8})./s, '$1\x7f')]),
  };
}
