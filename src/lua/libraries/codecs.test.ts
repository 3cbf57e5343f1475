/** Properties of `cjson`, `cmsgpack` and `struct`. test/system/redis compares them with Redis. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { latin1 } from '../../core/commands/arguments.ts';
import { SCRIPT_OUTCOME } from '../../core/commands/script-engine.ts';
import { evaluate } from '../testing/evaluate.ts';

const RUNS = { seed: 1, numRuns: 300 };

/** The string that the script returns. */
function textOf(script: string, ...args: string[]): string {
  const { reply } = evaluate(script, { args });
  expect(reply[0], reply).toBe('$');
  return reply.slice(reply.indexOf('\n') + 1, -2);
}

const utf8 = (text: string): string => Buffer.from(text).toString('latin1');
const parse = (text: string): unknown => JSON.parse(Buffer.from(text, 'latin1').toString());
const bytes = fc.uint8Array({ maxLength: 300 }).map(latin1);
const text = fc.string({ unit: 'binary', maxLength: 40 });
const finite = fc.double({ noNaN: true, min: -1e308, max: 1e308 });

/** JSON with 14 digits. An empty array is left out, since Lua cannot tell it from an object. */
const { value: document } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.oneof(text, fc.boolean(), fc.integer()),
    finite.map((value) => Number(value.toPrecision(14)) + 0),
    fc.array(tie('value'), { minLength: 1, maxLength: 20 }),
    fc.dictionary(text, tie('value'), { maxKeys: 4, noNullPrototype: true }),
  ),
}));

/** `valid` with one byte changed, or cut short. */
const damaged = (valid: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.tuple(valid, fc.nat(), fc.nat(256)).map(([whole, place, byte]) => {
    const at = place % whole.length;
    const head = whole.slice(0, at);
    return byte === 256 ? head : head + String.fromCharCode(byte) + whole.slice(at + 1);
  });

const json = document.map((value) => utf8(JSON.stringify(value)));
const DEPTH_OF = 'local function depth(t) return type(t) == "table" and 1 + depth(t[1]) or 0 end';
const NESTED = 'local t = 1 for i = 1, ARGV[1] do t = {t} end';

describe('cjson', () => {
  test("keeps a document, and agrees with JavaScript's JSON", async () => {
    const script = 'return cjson.encode(cjson.decode(ARGV[1]))';
    await fc.assert(
      fc.property(json, (input) => {
        expect(parse(textOf(script, input))).toEqual(parse(input));
      }),
      RUNS,
    );
  });

  test('keeps any bytes, and reads every escape', async () => {
    const escaped = (plain: string): string =>
      plain.replace(/[\s\S]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
    await fc.assert(
      fc.property(bytes, text, (raw, plain) => {
        expect(textOf('return cjson.decode(cjson.encode(ARGV[1]))', raw)).toBe(raw);
        expect(textOf('return cjson.decode(ARGV[1])', `"${escaped(plain)}"`)).toBe(utf8(plain));
      }),
      RUNS,
    );
  });

  test("writes numbers as C's printf does, also ties", async () => {
    const script = `local n = tonumber(ARGV[1]) cjson.encode_number_precision(ARGV[2])
      return cjson.encode(n) .. ' ' .. n .. '|' .. ('%.' .. ARGV[2] .. 'g %.14g'):format(n, n)`;
    const ties = fc.maxSafeInteger().map((whole) => (whole % 1e15) / 8);
    const numbers = fc.oneof(
      finite,
      ties,
      fc.nat(400).map((n) => n / 16),
    );
    await fc.assert(
      fc.property(numbers, fc.integer({ min: 1, max: 14 }), (value, precision) => {
        const [ours, theirs] = textOf(script, `${value}`, `${precision}`).split('|');
        expect(ours).toBe(theirs);
      }),
      { ...RUNS, numRuns: 2000 },
    );
  });

  test('nests as deep as its options say', async () => {
    const script = `cjson.encode_max_depth(ARGV[2]) cjson.decode_max_depth(ARGV[2]) ${NESTED}
      local text = ('['):rep(ARGV[1]) .. (']'):rep(ARGV[1])
      return tostring(pcall(cjson.encode, t)) .. tostring(pcall(cjson.decode, text))`;
    const limits = fc.oneof(fc.constant(1000), fc.integer({ min: 2, max: 1000 }));
    await fc.assert(
      fc.property(limits, fc.integer({ min: -1, max: 1 }), (limit, beyond) => {
        expect(textOf(script, `${limit + beyond}`, `${limit}`)).toBe(`${beyond <= 0}`.repeat(2));
      }),
      { ...RUNS, numRuns: 30 },
    );
  });

  test('reads damaged input or says where it is bad', async () => {
    const script = 'local ok, e = pcall(cjson.decode, ARGV[1]) return ok and "ok" or e';
    await fc.assert(
      fc.property(fc.oneof(bytes, damaged(json)), (input) => {
        const answer = textOf(script, input);
        expect(answer).toMatch(/^(ok|Expected .* at character \d+|JSON parser does not .*)$/);
        expect(Number(/\d+$/.exec(answer.replace(/-32$/, ''))?.[0] ?? 0)).toBeLessThanOrEqual(
          input.length + 1,
        );
      }),
      RUNS,
    );
  });
});

describe('cmsgpack', () => {
  const PACK = 'return cmsgpack.pack(cjson.decode(ARGV[1]))';

  test('keeps a document', async () => {
    const script = 'return cjson.encode(cmsgpack.unpack(ARGV[1]))';
    await fc.assert(
      fc.property(json, (input) => {
        expect(parse(textOf(script, textOf(PACK, input)))).toEqual(parse(input));
      }),
      RUNS,
    );
  });

  test('keeps all digits of a number, and any bytes', async () => {
    const script = `local n, s = cmsgpack.unpack(cmsgpack.pack(tonumber(ARGV[1]), ARGV[2]))
      return tostring(n == tonumber(ARGV[1]) and s == ARGV[2])`;
    const borders = fc
      .tuple(fc.nat(64), fc.integer({ min: -1, max: 1 }), fc.constantFrom(1, -1))
      .map(([bits, near, sign]) => sign * 2 ** bits + near);
    await fc.assert(
      fc.property(fc.oneof(finite, borders), bytes, (value, raw) => {
        expect(textOf(script, `${value}`, raw)).toBe('true');
      }),
      RUNS,
    );
  });

  test.each([
    ['-33', 'd0df'],
    ['256', 'cd0100'],
    ['4294967296', 'cf0000000100000000'],
    ['[1.5,0.1]', '92ca3fc00000cb3fb999999999999a'],
    ['{"a":true}', '81a161c3'],
  ])('packs %s as its specification says', (input, hex) => {
    expect(Buffer.from(textOf(PACK, input), 'latin1').toString('hex')).toBe(hex);
  });

  test('packs 16 levels, and unpacks more', async () => {
    const script = `${DEPTH_OF} ${NESTED} local deep = ('\\145'):rep(ARGV[1]) .. '\\1'
      return depth(cmsgpack.unpack(cmsgpack.pack(t))) .. ' ' .. depth(cmsgpack.unpack(deep))`;
    await fc.assert(
      fc.property(fc.oneof(fc.nat(20), fc.nat(1000)), (levels) => {
        expect(textOf(script, `${levels}`)).toBe(`${Math.min(16, levels)} ${levels}`);
      }),
      { ...RUNS, numRuns: 50 },
    );
  });

  test('reads damaged input or says that it is bad', async () => {
    const script = 'local ok, e = pcall(cmsgpack.unpack, ARGV[1]) return ok and "ok" or e';
    await fc.assert(
      fc.property(fc.oneof(bytes, damaged(json.map((input) => textOf(PACK, input)))), (input) => {
        expect(textOf(script, input)).toMatch(/^(ok|Missing bytes|Bad data format|table index is)/);
      }),
      RUNS,
    );
  });
});

describe('struct', () => {
  const integer = fc.tuple(fc.integer({ min: 1, max: 8 }), fc.boolean(), fc.maxSafeInteger());
  const field = fc.oneof(
    integer.map(([size, isSigned, whole]) => {
      const wrap = isSigned ? BigInt.asIntN : BigInt.asUintN;
      const value = wrap(8 * size, BigInt(isSigned ? whole : Math.abs(whole)));
      return [`${isSigned ? 'i' : 'I'}${size}`, `${value}`] as const;
    }),
    finite.map((value) => ['d', `${value}`] as const),
    fc.float({ noNaN: true }).map((value) => ['f', `${value}`] as const),
    bytes.map((raw) => ['s', raw.replaceAll('\0', '')] as const),
    bytes.map((raw) => [`c${raw.length + 1}`, `${raw}.`] as const),
  );
  const record = fc.tuple(
    fc.constantFrom('', '<', '>', '!', '>!4', 'x!2'),
    fc.array(field, { minLength: 1, maxLength: 8 }),
  );

  test('keeps the values of any format, and notices a missing byte', async () => {
    const script = `local format = table.remove(ARGV, 1)
      local packed = struct.pack(format, unpack(ARGV))
      local back = {struct.unpack(format, packed)}
      for i, given in ipairs(ARGV) do assert(back[i] == given or back[i] == tonumber(given), i) end
      assert(back[#ARGV + 1] == #packed + 1)
      assert(format:find('s') or struct.size(format) == #packed)
      return select(2, pcall(struct.unpack, format, packed:sub(1, -2)))`;
    await fc.assert(
      fc.property(record, ([head, fields]) => {
        const format = head + fields.map(([letters]) => letters).join('');
        const error = textOf(script, format, ...fields.map(([, value]) => value));
        expect(error).toMatch(/data string too short|unfinished string/);
      }),
      RUNS,
    );
  });

  test('never reads beyond its data, whatever the format', async () => {
    const script = `local r = {struct.unpack(ARGV[1], ARGV[2], ARGV[3])} return r[#r] - #ARGV[2] - 1`;
    const formats = fc.string({
      unit: fc.constantFrom(...'bBhlLiIcc00139sxfd<>!z'),
      minLength: 1,
      maxLength: 6,
    });
    await fc.assert(
      fc.property(formats, bytes, fc.integer({ min: -2, max: 9 }), (format, raw, offset) => {
        const { outcome, reply } = evaluate(script, { args: [format, raw, `${offset}`] });
        expect(reply).toMatch(
          outcome === SCRIPT_OUTCOME.REPLY ? /^:(0|-\d+)\r/ : /^-ERR user_script/,
        );
      }),
      { ...RUNS, numRuns: 1000 },
    );
  });
});
