/** Draws the commands that build one value, and reads all of a value from any server. */
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { ABSOLUTE_MS_MIN, type RandomCommands, type Words } from './random-commands.ts';

/** The bounds of the forms of a length, and of an item in a listpack. */
const LENGTHS = [
  0, 20, 21, 63, 64, 65, 125, 126, 4095, 4096, 16_377, 16_378, 16_379, 16_384, 70_000,
];
const BITS = [4n, 7n, 12n, 15n, 23n, 31n, 32n, 53n, 63n];
/** Redis changes the encoding of a collection at some of these. */
const COUNTS = [1, 1, 2, 3, 5, 20, 100, 101, 128, 129, 513, 1500];
const SCORES = ['0', '-inf', 'inf', '0.1', '-1e300', '5e-324', '9007199254740993', '1e22'];
const PART_MAX = 2n ** 64n - 1n;

export const VALUE_TYPES = ['string', 'list', 'set', 'zset', 'hash', 'stream'] as const;

/** Servers disagree about a stream with a word of this length (docs/internals/formats/rdb.md). */
const DISPUTED_LENGTH = 16_378;

export class RandomValues {
  readonly #draw: RandomCommands;
  readonly #isCommon: boolean;

  /** `isCommon`: it draws only what Redis and Valkey can give to each other. */
  constructor(draw: RandomCommands, isCommon: boolean) {
    this.#draw = draw;
    this.#isCommon = isCommon;
  }

  commands(key: string, type: (typeof VALUE_TYPES)[number]): Words[] {
    const draw = this.#draw;
    const count = draw.pick(COUNTS);
    const word = draw.pick([this.#integer, this.#short, count > 200 ? this.#short : this.#any]);
    const items = Array.from({ length: count }, word);
    const score = (): string =>
      draw.pick([draw.pick(SCORES), this.#integer(), `${(draw.below(2e9) - 1e9) / 977}`]);
    if (type === 'string') return [['SET', key, this.#any()]];
    if (type === 'list') return [['RPUSH', key, ...items]];
    if (type === 'set') return [['SADD', key, ...items]];
    if (type === 'zset') return [['ZADD', key, ...items.flatMap((item) => [score(), item])]];
    const isAllowed = ({ length }: string) => !this.#isCommon || length !== DISPUTED_LENGTH;
    if (type === 'stream')
      return this.#stream(
        key,
        items.map((it) => (isAllowed(it) ? it : '')),
      );
    const expiring = this.#isCommon ? [] : items.filter(() => draw.below(3) === 0);
    const time = (): string => `${ABSOLUTE_MS_MIN + draw.below(1e9)}`;
    return [
      ['HSET', key, ...items.flatMap((item) => [item, word()])],
      ...expiring.map((item) => ['HPEXPIREAT', key, time(), 'FIELDS', '1', item]),
    ];
  }

  readonly #integer = (): string => {
    const draw = this.#draw;
    const size = 2n ** draw.pick(BITS) - BigInt(draw.below(draw.pick([2, 5000])));
    return `${draw.below(2) === 0 ? size : -size}`;
  };

  readonly #short = (): string =>
    `${this.#draw.pick(['m', '0', '-', '\xff\0'])}${this.#draw.below(3000)}`;

  readonly #any = (): string => {
    const draw = this.#draw;
    if (draw.below(4) > 0) return draw.pick([this.#integer, this.#short, draw.value])();
    const length = draw.pick(LENGTHS);
    if (draw.below(2) === 0) return ''.padEnd(length, `.${draw.value()}`);
    return Array.from({ length }, () => String.fromCharCode(draw.below(256))).join('');
  };

  #stream(key: string, items: readonly string[]): Words[] {
    const draw = this.#draw;
    let ms = draw.pick([1n, 1_700_000_000_000n, 2n ** 63n - 9n]);
    const ids = items.map(() => {
      ms += BigInt(1 + draw.below(draw.pick([1, 200, 1e9])));
      return `${ms}-${draw.pick([0n, 0n, 7n, 2n ** 63n, PART_MAX])}`;
    });
    const fields = (item: string): Words =>
      draw.below(4) > 0 ? ['f', item] : [item, this.#short(), '7', this.#integer()];
    const some = (): Words => draw.some(5, () => draw.pick(ids));
    const use = (): Words => {
      const [group, consumer] = [draw.pick(['g', '', '7']), draw.pick(['ann', '', '-1'])];
      return draw.pick([
        ['XREADGROUP', 'GROUP', group, consumer, 'COUNT', `${draw.below(40)}`, 'STREAMS', key, '>'],
        ['XCLAIM', key, group, consumer, '0', ...some(), 'TIME', '5', 'RETRYCOUNT', '70000'],
        ['XGROUP', 'CREATECONSUMER', key, group, this.#short()],
        ['XACK', key, group, ...some()],
        ['XDEL', key, ...some()],
        ['XTRIM', key, 'MAXLEN', `${draw.below(2 * ids.length)}`],
      ]);
    };
    const groups = ['g', '', '7'].map((name) => [
      'XGROUP',
      'CREATE',
      key,
      name,
      draw.pick(['0', '0', '$']),
    ]);
    return [
      ...ids.map((id, at) => ['XADD', key, id, ...fields(items[at]!)]),
      ...(draw.below(4) === 0 ? [] : [...groups, ...draw.some(12, use)]),
    ];
  }
}

type Tree = string | null | Tree[];

const treeOf = (reply: RespReply): Tree =>
  reply.kind === '*' ? reply.items.map(treeOf) : textOf(reply);

/** Each server works these out in its own way. The last ones are those of Redis 8. */
const DERIVED = /^(radix-tree-.*|lag|recorded-first-entry-id|idmp-.*|[ip]ids-.*|nacked-count)$/;

function without(names: RegExp, tree: Tree): Tree {
  if (!Array.isArray(tree)) return tree;
  const isLeftOut = (at: number): boolean => typeof tree[at] === 'string' && names.test(tree[at]);
  const kept = tree.filter((_, at) => !isLeftOut(at) && !isLeftOut(at - 1));
  return kept.map((item) => without(names, item));
}

/** It is equal on two servers if the key is. `ignored` names further fields of XINFO. */
export async function contentOf(server: RespConnection, key: string, ignored = /^\0$/) {
  const send = async (command: string[]) => treeOf((await server.pipeline([command]))[0]!);
  const ask = (...command: string[]) => send(command);
  const all = async (...command: string[]) => (await ask(...command)) as string[];
  const type = await ask('TYPE', key);
  const content: Record<string, () => Promise<unknown>> = {
    string: () => ask('GET', key),
    // The largest elements do not fit one reply together.
    list: async () => [
      await ask('LINDEX', key, '0'),
      await ask('LINDEX', key, '1'),
      await ask('LRANGE', key, '2', '-1'),
    ],
    set: async () => (await all('SMEMBERS', key)).sort(),
    zset: async () =>
      (await all('ZRANGE', key, '0', '-1', 'WITHSCORES')).map((it, at) =>
        at % 2 === 0 ? it : Number(it.replace('inf', 'Infinity')) + 0,
      ),
    hash: async () => {
      const names = (await all('HKEYS', key)).sort();
      const times = await send(['HPEXPIRETIME', key, 'FIELDS', `${names.length}`, ...names]);
      // A server without the command has no expiring fields.
      return [
        names,
        await send(['HMGET', key, ...names]),
        Array.isArray(times) ? times : names.map(() => '-1'),
      ];
    },
    stream: async () =>
      without(ignored, without(DERIVED, await ask('XINFO', 'STREAM', key, 'FULL', 'COUNT', '0'))),
  };
  return { type, expiry: await ask('PEXPIRETIME', key), value: await content[`${type}`]?.() };
}
