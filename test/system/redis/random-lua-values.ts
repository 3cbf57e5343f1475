/** Draws Lua expressions and inputs for the libraries, valid and not. */
import { newPrng, nextBelow, type Prng } from '../../../src/base/prng.ts';

const words = (text: string): string[] => text.split(' ');

const SMALL = words('0 1 1 2 2 3 4 5 7 10 31 32 33 -1 -2 -7 100 2.5 -1.5 "3"');
const NUMBERS = words(
  '127 128 255 256 -32 -33 -128 -129 65535 65536 -32768 -32769 2^31-1 2^31 -2^31 -2^31-1 2^32-1 ' +
    '2^32 2^40+1 -2^40 2^53 -2^53 2^53+2 2^62 2^63 -2^63 2^64 1e14 1e15 1e17 1e19 1e21 1e100 0.1 ' +
    '0.5 1/3 -2/3 1e-4 1e-5 1.5e-7 123456.789012345 100000000000005 100000000000015 1/0 -1/0 ' +
    '1234567890123.25 1700000000123 6963200000503809 5e-324 1.7976931348623157e308 0.000123456789',
);
const STRINGS = [
  ...['', 'a', 'abc', 'hello world', 'Hello, World!', ' x ', 'a,b,,c', 'k=v;x=y', '(a(b)c)'],
  ...['12', '-7', ' 42 ', '0x1F', '1e3', '1.50', '007', '-0', '1 2', 'ff', 'ffffffffffff', 'z9'],
  ...[
    'a\0b',
    '"\\/',
    '\t\x01\x7f',
    '\xc3\xa9\xff',
    'x'.repeat(31),
    'y'.repeat(32),
    'z'.repeat(300),
  ],
];
const FIELDS = words('a b id name 1 key_2 \xc3\xa9');
const PATTERN_PARTS = words(
  'a b l o . %a %d %s %w %p %S [a-f] [^,] * + - ? ^ $ ( ) () (%w+) %b() %1 %f[%w] [ %',
);
const JSON_PARTS = [
  ...words('{ } [ ] , : " \\ true false null nul 0 -0 12 -3.5 1e3 1E-2 1. .5 01 +1 - 0x1f 0x 1e'),
  ...words('inf -Infinity INF 1e999 12345678901234567890 "a" "" "\\n\\/" "\\u00e9" "\\u0000" x'),
  ...words('"\\ud83d\\ude00" "\\ud83d" "\\ude00" "\\u12" "\\q" "\xff" \0 \n \t'),
];
const MESSAGE_PARTS = words(
  '00 7f 80 81 82 90 91 92 a0 a161 a3 c0 c1 c2 c3 c40161 ca3fc00000 cb3ff8000000000000 ccff cd0100 ' +
    'ceffffffff cf0000010000000001 cfffffffffffffffff d080 d18000 d280000000 d3ffffff0000000000 ' +
    'd4 d90161 da000161 db0000000161 dbffffffff dc0001 dd00000002 de0001 df00000001 e0 ff cd01',
);
const STRUCT_PARTS = words('b B h H l L T i I i1 I2 i3 I6 i7 I8 i16 f d x c c0 c3 s < > ! !2 !4');
const BAD_STRUCT_PARTS = ['i33', '!3', 'z', ' ', 'i99999999999'];

/** A Lua string with the bytes of `text`. */
export const quote = (text: string): string =>
  `"${text.replace(/[^ !#-[\]-~]/g, (it) => `\\${`${it.charCodeAt(0)}`.padStart(3, '0')}`)}"`;

export class RandomLuaValues {
  readonly #prng: Prng;

  constructor(seed: number) {
    this.#prng = newPrng([seed]);
  }

  below(bound: number): number {
    return nextBelow(this.#prng, bound);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)]!;
  }

  /** Up to `most` items, or none. */
  some(most: number, draw: () => string): string[] {
    return Array.from({ length: this.below(most + 1) }, draw);
  }

  readonly small = (): string => this.pick(SMALL);

  readonly number = (): string => {
    const kind = this.below(4);
    if (kind === 0) return `${this.below(2 ** 30)}.${this.below(1000)}e${this.below(40) - 25}`;
    return kind === 1 ? this.small() : this.pick(NUMBERS);
  };

  readonly string = (): string => quote(this.pick(STRINGS));

  readonly scalar = (): string =>
    this.pick([this.number, this.string, () => this.pick(['true', 'false', 'nil'])])();

  /** An argument of the wrong type, whose text has no address. */
  readonly wrong = (): string => this.pick(['nil', 'true', '{}', '"x"', 'type']);

  readonly list = (): string => `{${this.some(6, this.pick([this.small, this.string]))}}`;

  /** Its keys are short, since Redis hashes a long string otherwise. */
  readonly value = (depth = 3): string => {
    const inner = (): string => this.value(depth - 1);
    const kind = depth === 0 ? 0 : this.below(8);
    if (kind < 4) return this.scalar();
    if (kind < 6) return `{${this.some(kind === 4 || depth > 1 ? 4 : 20, inner)}}`;
    const key = (): string =>
      kind === 6 ? quote(this.pick(FIELDS)) : this.pick([...SMALL, '12', 'true']);
    return `{${this.some(4, () => `[${key()}]=${inner()}`)}}`;
  };

  readonly pattern = (): string => quote(this.some(4, () => this.pick(PATTERN_PARTS)).join(''));

  readonly json = (): string => {
    const part = (): string => this.pick(JSON_PARTS);
    const valid = (depth: number): string => {
      const kind = depth === 0 ? 0 : this.below(3);
      const member = (): string => `"${this.pick(FIELDS)}": ${valid(depth - 1)}`;
      if (kind === 1) return `[${this.some(3, () => valid(depth - 1))}]`;
      if (kind === 2) return `{${this.some(3, member)}}`;
      return this.below(4) === 0 ? part() : this.pick(['1', '-2.5e3', '"x"', 'null', 'true']);
    };
    return quote(this.below(3) === 0 ? this.some(4, part).join('') : valid(3));
  };

  readonly message = (): string => {
    const hex = this.some(5, () => this.pick(MESSAGE_PARTS)).join('');
    return quote(Buffer.from(hex, 'hex').toString('latin1'));
  };

  readonly layout = (): string[] =>
    this.some(5, () => this.pick(this.below(30) === 0 ? BAD_STRUCT_PARTS : STRUCT_PARTS));

  /** No high byte is 0x7f or 0xff, so no float is NaN, whose sign we do not keep. */
  readonly bytes = (): string =>
    quote(this.some(40, () => this.pick([...'\0\0\x01\x02\x03a\x80\xc1\xfe'])).join(''));

  /** A directive of `string.format` and its argument. */
  directive(): [string, string] {
    const letter = this.pick([...'ddiuoxXcsssqeEfgG%y']);
    const flags = this.some(this.below(20) === 0 ? 7 : 2, () => this.pick([...'-+ #0'])).join('');
    const width = this.pick(['', '', '', '1', '8', '20', '100'].slice(0, 6 + this.below(2)));
    const precision = this.pick(['', '', '', '.', '.0', '.3', '.17']);
    if (letter === '%') return ['%%', this.small()];
    const value = 'sq'.includes(letter) ? this.string : letter === 'c' ? this.small : this.number;
    return [`%${flags}${width}${precision}${letter}`, value()];
  }
}
