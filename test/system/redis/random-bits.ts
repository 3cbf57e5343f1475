/** Draws the commands on bits, and LCS. No valid write makes a value longer than a few KiB. */
import type { RandomCommands, Words } from './random-commands.ts';

const I64_EDGES = ['9223372036854775807', '-9223372036854775808', '-9223372036854775807'];
/** Redis' last bit is 2^32 − 1. */
const BAD_OFFSETS = ['-1', '4294967296', '#', '#-1', '#x', '##1', '#4294967296', I64_EDGES[0]!];
const FAR_OFFSETS = ['67108863', '67108864', '2147483648', '4294967295'];
const BAD_TYPES = ['u64', 'i65', 'i0', 'u0', 'u', '', '8', 'x8', 'u08', 'i-1', 'I8', 'U8', 'i8 '];
const EDGE_WIDTHS = [1, 2, 7, 8, 9, 16, 31, 32, 33, 52, 53, 54, 62, 63];
const BYTES = ['\0', '\0', '\xff', '\xff', '\x01', '\x80', '\xf0', '\x7f', '\xfe'];

/**
 * If all writes fail, Redis pads the value but does not tell its watchers. So where all may fail,
 * one comes first that succeeds and changes no bit.
 */
function bitfield(key: string, fields: Words): Words {
  const overflows = fields.flatMap((word, at) =>
    /^(set|incrby)$/i.test(word) ? [overflowAt(fields, at)] : [],
  );
  const mayAllFail = overflows.length > 0 && overflows.every((mode) => mode === 'FAIL');
  return ['BITFIELD', key, ...(mayAllFail ? ['INCRBY', 'u1', '0', '0'] : []), ...fields];
}

function overflowAt(fields: Words, at: number): string {
  const last = fields.lastIndexOf('OVERFLOW', at);
  return last === -1 ? 'WRAP' : fields[last + 1]!;
}

export class RandomBits {
  readonly #draw: RandomCommands;

  constructor(draw: RandomCommands) {
    this.#draw = draw;
  }

  kinds(): (() => Words)[] {
    const draw = this.#draw;
    const { key } = draw;
    return [
      () => ['SET', key(), this.#text(draw.pick([BYTES, ['\0'], ['\xff']]), 20)],
      () => ['MSET', key(), this.#text([...'abc'], 30), key(), this.#text([...'abcd'], 30)],
      () => ['SETBIT', key(), this.#offset(false), this.#bit()],
      () => ['GETBIT', key(), this.#offset(true)],
      () => ['BITCOUNT', key(), ...this.#range()],
      () => ['BITPOS', key(), this.#bit(), ...this.#range()],
      () => ['BITPOS', key(), this.#bit(), ...this.#range()],
      () => this.#bitop(),
      () => bitfield(key(), this.#fields(['GET', 'set', 'INCRBY', 'incrby', 'OVERFLOW'])),
      () => bitfield(key(), [...this.#overflow(), ...this.#fields(['SET', 'INCRBY', 'get'])]),
      () => [
        'BITFIELD_RO',
        key(),
        ...this.#fields(draw.pick([['GET'], ['get', 'OVERFLOW', 'SET']])),
      ],
      () => ['LCS', key(), key(), ...Array.from({ length: draw.below(4) }, this.#lcsOption).flat()],
    ];
  }

  /** Mostly one of `usual`. */
  #mostly(usual: readonly string[], rare: readonly string[]): string {
    return this.#draw.pick(this.#draw.below(20) > 0 ? usual : rare);
  }

  #text(letters: readonly string[], most: number): string {
    return this.#draw.some(most, () => this.#draw.pick(letters)).join('');
  }

  #bit(): string {
    return this.#mostly(['0', '1'], ['2', '-1', '', 'x', '01', I64_EDGES[0]!]);
  }

  #offset(isRead: boolean): string {
    const draw = this.#draw;
    const usual = [16, 16, 130, 130, 600, 9000].map((bound) => `${draw.below(bound)}`);
    const rare = [...BAD_OFFSETS, '#1', '', '01', '1.5', ...(isRead ? FAR_OFFSETS : [])];
    return this.#mostly(usual, rare);
  }

  #range(): Words {
    const draw = this.#draw;
    const position = (): string =>
      draw.integer(
        ...[4, 4, 24, 24, 200].map((bound) => `${draw.below(2 * bound) - bound}`),
        ...['0', '-1', draw.pick([...I64_EDGES, '4294967296', '-9007199254740993'])],
      );
    const unit = this.#mostly(['BIT', 'bit', 'BYTE'], ['', 'bits', '1']);
    return [position(), position(), unit].slice(0, draw.pick([0, 1, 2, 2, 3, 3, 3]));
  }

  #bitop(): Words {
    const draw = this.#draw;
    const operation = this.#mostly(['AND', 'or', 'XOR', 'Not'], ['', 'NAND', 'NOR']);
    return ['BITOP', operation, draw.key(), ...draw.some(draw.pick([1, 2, 4]), draw.key)];
  }

  #overflow(): Words {
    return ['OVERFLOW', this.#mostly(['WRAP', 'sat', 'SAT', 'FAIL'], ['', 'x'])];
  }

  #fields(operations: readonly string[]): Words {
    const draw = this.#draw;
    return Array.from({ length: draw.below(5) }, () => this.#field(draw.pick(operations))).flat();
  }

  #field(operation: string): Words {
    if (operation === 'OVERFLOW') return this.#overflow();
    const draw = this.#draw;
    const isRead = operation.toUpperCase() === 'GET';
    const width = draw.pick([1 + draw.below(63), draw.pick(EDGE_WIDTHS)]);
    const type = this.#mostly([`i${width}`, `u${width}`, `u${width}`, 'i64'], BAD_TYPES);
    const offset = draw.below(3) === 0 ? `#${draw.below(5)}` : this.#offset(isRead);
    if (isRead) return [operation, type, offset];
    const limit = 2n ** BigInt(width - draw.below(2)) * draw.pick([1n, -1n]);
    const nearLimit = limit + BigInt(draw.below(3) - 1);
    const small = BigInt(draw.below(600) - 300);
    const value = draw.pick([nearLimit, nearLimit, small, 1n, -1n, BigInt(draw.pick(I64_EDGES))]);
    // Redis' own check overflows here, so it would saturate upwards.
    const isAvoided =
      /^set$/i.test(operation) &&
      type === `i${width}` &&
      2n ** BigInt(width - 1) - value > 2n ** 63n;
    return [operation, type, offset, draw.integer(isAvoided ? '-1' : `${value}`)];
  }

  readonly #lcsOption = (): Words => {
    const draw = this.#draw;
    const option = draw.pick(['LEN', 'IDX', 'idx', 'IDX', 'WITHMATCHLEN', 'MINMATCHLEN']);
    if (option !== 'MINMATCHLEN') return [option];
    return [option, draw.integer('0', '1', '2', '3', '-1', draw.pick(I64_EDGES))];
  };
}
