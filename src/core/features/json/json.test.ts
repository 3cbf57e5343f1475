import { describe, expect, test } from 'vitest';
import { checkWholeStore } from '../../apply/check.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { get, newReplica, send } from '../../apply/testing/fixture-json.ts';
import { call, reply, runInSlices } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import { contentDigest } from '../../engine/totals.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { STATUS } from '../../types.ts';
import {
  DEPTH_MAX,
  EDITS_MAX,
  MATCHES_MAX,
  NESTING_MAX,
  NUMBER_BYTES_MAX,
  PATH_BYTES_MAX,
} from './limits.ts';

const DOCUMENT = '{"a":1,"f":2.5,"s":"hé","t":true,"z":null,"l":[1,2,3],"o":{"a":"x","l":[]}}';

function holding(text: string, replica = Replica.formed()): Replica {
  expect(send(replica, ['JSON.SET', 'd', '$', text])).toBe('+OK');
  return replica;
}

// biome-ignore format: a table
test.each([
  [' { "b" : 1, "2":2,\n"1":3, "b":{"x":1,"x":[]} } ', '{"b":{"x":[]},"2":2,"1":3}'],
  ['{"a":1,"\\u0061":2}', '{"a":2}'],
  ['[9007199254740993,-9223372036854775808,18446744073709551615]', '[9007199254740993,-9223372036854775808,18446744073709551615]'],
  ['[18446744073709551616,-9223372036854775809]', '[1.8446744073709552e19,-9.223372036854776e18]'],
  ['[2.0,1.10,1e2,1e15,1E+16,0.00001,0.000001,-0,1e-999]', '[2.0,1.1,100.0,1000000000000000.0,1e16,0.00001,1e-6,-0.0,0.0]'],
  ['0.1000000000000000055511151231257827', '0.1'],
  ['"\\u00e9\\/\\n\\u000A\\u001F\\ud83d\\ude00\\u0022"', '"é/\\n\\n\\u001f😀\\""'],
])('%s is stored as %s', (given, stored) => {
  expect(get(holding(given), 'd')).toBe(stored);
});

test.each([
  ...['', ' ', '{"a":', '[1,]', '{"a":1,}', '{a:1}', '[1}', '1 1', 'nul', '"a', '"\n"', '"\\x"'],
  ...['01', '1.', '.5', '+1', '-', '1e', '1e999', 'NaN', '"\\ud83d"', '"\\ude00"', '"\\u12"'],
])('%j is refused, and creates no key', (text) => {
  const replica = Replica.formed();
  expect(send(replica, ['JSON.SET', 'd', '$', text])).toMatch(/^-ERR invalid JSON at offset \d+: /);
  expect(send(replica, 'EXISTS d')).toBe(':0');
});

test('bytes that are not UTF-8 are refused in a value and in a name of a path', () => {
  const replica = holding('{}');
  expect(reply(replica, 'JSON.SET d $ "\xff"')).toContain('not UTF-8');
  expect(reply(replica, 'JSON.SET d $.\xff 1')).toContain('not UTF-8');
});

// biome-ignore format: a table
test.each([
  ['$', `[${DOCUMENT}]`], ['$..a', '[1,"x"]'], ['..a', '1'], ['o.a', '"x"'], ['["o"].a', '"x"'], ['.l[-1]', '3'],
  ['$.no', '[]'], ['.no', "-ERR Path '$.no' does not exist"], ['$.o.*', '["x",[]]'], ["$['a', 'f']", '[1,2.5]'],
  ['$.["\\u0061"]', '[1]'], ['$.l[1:]', '[2,3]'], ['$.l[::2]', '[1,3]'], ['$.l[::-1]', '[3,2,1]'], ['$.l[-9:-1]', '[1,2]'],
  ['$.l[2,0]', '[3,1]'], ['$.l[9,-9]', '[1]'], ['$.l[?(@>1&&@!=3)]', '[2]'], ['$.l[?@ > $.a]', '[2,3]'],
  ['$.l[?(!(@==1.0 || @>=3))]', '[2]'], ['$..[?(@.a=="x")].l', '[[]]'], ['$[?(@.l)].a', '["x"]'], ['$[?(@==null)]', '[null]'],
  ['$[?(@>"h")]', '["hé"]'], ['$[?(@=~"(?i)^H.$")]', '["hé"]'], ['$[?(@==$.l)]', '[[1,2,3]]'],
  ['$.l[', "-ERR invalid JSONPath '$.l[' at offset 4: expected a name, an index or a filter"],
  ['$[?length(@)>1]', "-ERR invalid JSONPath '$[?length(@)>1]' at offset 10: functions are not supported"],
  ['$[?(@=~"(a)\\1")]', '-ERR invalid regular expression at offset 4: this escape is not supported'],
])('the path %s gives %s', (path, expected) => {
  expect(get(holding(DOCUMENT), 'd', path)).toBe(expected);
});

test('JSON.GET lays its text out, and names several paths', () => {
  const replica = holding(DOCUMENT);
  expect(get(replica, ...'d INDENT _ NEWLINE / SPACE + $.o'.split(' '))).toBe(
    '[/_{/__"a":+"x",/__"l":+[]/_}/]',
  );
  expect(get(replica, 'd', '.a', '["f"]', '.a')).toBe('{".a":1,"[\\"f\\"]":2.5}');
  expect(get(replica, 'd', '.a', '$.no')).toBe('{".a":[1],"$.no":[]}');
});

// biome-ignore format: a table
test.each([
  ['{"a":1}', 'SET d $.b [1]', '+OK', '{"a":1,"b":[1]}'],
  ['{}', 'SET d a"b 1 NX', '+OK', '{"a\\"b":1}'],
  ['{"a":1}', 'SET d $.a 2 NX', '$-1'],
  ['{"a":1}', 'SET d $.b 2 XX', '$-1'],
  ['{"a":1}', 'SET d $.b.c 2', '$-1'],
  ['{"a":{"a":1}}', 'SET d $..a 2', '+OK', '{"a":2}'],
  ['[]', 'SET d $[0] 1', '-ERR array index out of range'],
  ['{}', 'SET d $..a 1', '-ERR wrong static path: a new value needs a path to one place'],
  ['{}', 'SET e $.a 1', '-ERR new objects must be created at the root'],
  ['{}', 'SET d $ 1 FPHA FP32', '-ERR the option FPHA of JSON.SET is not supported'],
  ['{"a":[1,{"b":2}]}', 'MSET d $.a[0] [7,8] d $..b 3 d $.a[1].c 4', '+OK', '{"a":[[7,8],{"b":3,"c":4}]}'],
  ['{"a":{"b":1}}', 'MSET d $.a [0] d $.a.b 2 d $.a.c 3', '+OK', '{"a":[0]}'],
  ['{}', 'MSET d $.a 1 e $.a 1', '-ERR new objects must be created at the root'],
  ['{"a":1,"b":{"c":1},"e":2}', 'MERGE d $ {"e":null,"a":null,"b":{"d":[null]},"m":{"x":null}}', '+OK', '{"b":{"c":1,"d":[null]},"m":{}}'],
  ['{"a":1}', 'MERGE d $ {"a":null,"b":2}', '+OK', '{"b":2}'],
  ['{"a":{"a":2},"b":[{"a":1}]}', 'DEL d $..a', ':2', '{"b":[{}]}'],
  ['[0,1,2,3]', 'DEL d $[3,0,2,0]', ':3', '[1]'],
  ['[1]', 'FORGET d', ':1', '$-1'],
  ['[0,1.5,[1],{},"s"]', 'CLEAR d $.*', ':2', '[0,0,[],{},"s"]'],
  ['[1,"s",2.0]', 'NUMINCRBY d $.* 1', '$12 [2,null,3.0]', '[2,"s",3.0]'],
  ['[1,18446744073709551615]', 'NUMINCRBY d $.* 1', '-ERR result does not fit into 64 bits'],
  ['1e308', 'NUMMULTBY d . 10', '-ERR result is not a number'],
  ['[3,0.5]', 'NUMPOWBY d $.* 3', '$10 [27,0.125]', '[27,0.125]'],
  ['2', 'NUMPOWBY d . -2', '$4 0.25', '0.25'],
  ['2', 'NUMPOWBY d . 0.5', '-ERR JSON.NUMPOWBY supports only whole exponents of up to 32 bits'],
  ['[true,1]', 'TOGGLE d $.*', '*2 :0 $-1', '[false,1]'],
  ['"\\n"', 'STRAPPEND d "é"', ':3', '"\\né"'],
  ['[[1],[[]]]', 'ARRAPPEND d $..* 7 8', '*4 :3 :3 $-1 :2', '[[1,7,8],[[7,8],7,8]]'],
  ['[[1],[1,2],3]', 'ARRAPPEND d .* 7', ':3', '[[1,7],[1,2,7],3]'],
  ['1', 'ARRAPPEND d . 7', "-ERR Path '.' does not exist or not an array"],
  ['[1,2]', 'ARRINSERT d $ -2 7 8', '*1 :4', '[7,8,1,2]'],
  ['[[1],[]]', 'ARRINSERT d $.* 1 7', '-ERR index out of bounds'],
  ['[3.0,{"a":1,"b":2},3]', 'ARRINDEX d . 3', ':2'],
  ['[3.0,{"a":1,"b":2},3]', 'ARRINDEX d . {"b":2,"a":1}', ':1'],
  ['[1,2]', 'ARRINDEX d . 2 0 -1', ':-1'],
  ['[[1,"a"],[]]', 'ARRPOP d $.* 9', '*2 $3 "a" $-1', '[[1],[]]'],
  ['[0,1,2,3]', 'ARRTRIM d . 1 -2', ':2', '[1,2]'],
  ['[0,1]', 'ARRTRIM d . 1 0', ':0', '[]'],
  ['{"\\t":1.5,"b":[true,null]}', 'RESP d', '*5 +{ $1 \t $3 1.5 $1 b *3 +[ +true $-1'],
  ['{"a":1,"b":2}', 'OBJKEYS d $', '*1 *2 $1 a $1 b'],
  ['{}', 'OBJLEN d .no', '$-1'],
  ['{}', 'STRLEN d', '-WRONGTYPE wrong type of path value - expected string but found object'],
  ['{"a":[1]}', 'DEBUG MEMORY d $.a', '*1 :3'],
  ['1', 'MGET d e $', '*2 $3 [1] $-1'],
])('on %s, JSON.%s replies %s', (before, command, expected, after = before) => {
  const replica = holding(before);
  expect(send(replica, `JSON.${command}`)).toBe(expected);
  expect(get(replica, 'd')).toBe(after);
});

// biome-ignore format: a table
test.each([
  ['{}', 'MERGE d $.a {"b":null}', '+OK {"a":{}}', '+OK {"a":{"b":null}}'],
  ['{"a":1}', 'MERGE d $.a {"b":null}', '+OK {"a":{}}', '+OK {"a":{}}'],
  ['[0,1,2]', 'ARRTRIM d . 0 -9', ':0 []', ':1 [0]'],
  ['[0,1,2]', 'ARRTRIM d . 1 -9', ':0 []', ':0 []'],
  ['[]', 'ARRTRIM d . 0 -9', ':0 []', ':0 []'],
  ['[0,1]', 'ARRINDEX d . 1 9', ':-1 [0,1]', ':1 [0,1]'],
  ['[0,1]', 'DEL d $[-3]', ':0 [0,1]', ':1 [1]'],
  ['[]', 'DEL d $[-3]', ':0 []', ':0 []'],
  ['{}', 'MSET d $.a {} d $.a.b 1', '+OK {"a":{"b":1}}', '+OK {"a":{}}'],
  ['{}', 'MSET d $.a 1 d $.a 2', '+OK {"a":2}', '+OK {"a":1}'],
  ['{}', 'MSET d $.a.b 1', '$-1 {}', '+OK {}'],
  ['{}', 'MSET e $ {} e $.a 1', '+OK {}', '-ERR new objects must be created at the root {}'],
])('on %s, JSON.%s gives %s at level 7, and %s as in Redis', (before, command, ...outcomes) => {
  const outcomeAt = (featureLevel: number): string => {
    const replica = holding(before, Replica.formed({ featureLevel }));
    return `${send(replica, `JSON.${command}`)} ${get(replica, 'd')}`;
  };
  expect([7, 8].map(outcomeAt)).toEqual(outcomes);
});

test('RESP3 gets numbers, and one more array around kinds', () => {
  const replica = holding('[1,2.5,"s"]');
  expect(send(replica, 'JSON.NUMMULTBY d $.* 2', 3)).toBe('*3 :2 ,5 _');
  expect(send(replica, 'JSON.TYPE d $[:2]', 3)).toBe('*1 *2 $7 integer $6 number');
  expect(send(replica, 'JSON.TYPE none', 3)).toBe('*1 _');
});

describe('a JSON key', () => {
  test.each([10, 5000, 40_000])('of %i bytes is copied, renamed, dumped and restored', (bytes) => {
    const text = `{"s":"${'x'.repeat(bytes)}"}`;
    const replica = holding(text);
    reply(replica, 'EXPIRE d 100', 'COPY d c', 'RENAME c e', 'JSON.SET e $.n 1', 'JSON.DEL e $.n');
    const payload = reply(replica, 'DUMP e').replace(/^\$\d+\r\n|\r\n$/g, '');
    expect(payload.slice(0, 11)).toBe('\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05');
    expect(reply(replica, ['RESTORE', 'r', '0', payload])).toBe('+OK\r\n');
    const loaded = replica.restored();
    expect(['d', 'e', 'r'].map((key) => get(loaded, key))).toEqual([text, text, text]);
    expect(['TTL e', 'TYPE r', 'OBJECT ENCODING r'].map((it) => send(loaded, it))).toEqual([
      ...[':100', '+ReJSON-RL', '$3 raw'],
    ]);
    checkWholeStore(loaded.state);
  });

  test('is no string, and no other type is one', () => {
    const replica = holding('1');
    send(replica, 'SET s v');
    expect(send(replica, 'GET d')).toMatch(/^-WRONGTYPE/);
    expect(send(replica, 'JSON.SET s $ 1')).toBe('-Existing key has wrong Redis type');
    expect(send(replica, 'SCAN 0 TYPE rejson-rl')).toBe('*2 $1 0 *1 $1 d');
  });

  test('cannot be created below its feature level, not even by RESTORE', () => {
    const payload = reply(holding('1'), 'DUMP d').replace(/^\$\d+\r\n|\r\n$/g, '');
    const old = Replica.formed({ featureLevel: 6 });
    expect(old.one(call('JSON.SET d $ 1')).status).toBe(STATUS.MALFORMED);
    expect(reply(old, ['RESTORE', 'd', '0', payload])).toBe('-ERR Bad data format\r\n');
  });
});

describe('limits:', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

  test('a document has a depth, however it gets there', () => {
    const replica = holding(nested(DEPTH_MAX));
    const deepest = `$${'[0]'.repeat(DEPTH_MAX - 1)}`;
    expect(send(replica, `JSON.SET d $ ${nested(DEPTH_MAX + 1)}`)).toContain('nested deeper');
    expect(send(replica, `JSON.ARRAPPEND d ${deepest} []`)).toContain('nested deeper');
    expect(send(replica, 'JSON.ARRAPPEND d $ []')).toBe('*1 :2');
  });

  test('a document is as large as a value', () => {
    const protoMaxBulkLen = 2 ** 20;
    const named = { ...USUAL_NAMED, protoMaxBulkLen };
    const replica = Replica.formed({ featureLevel: FEATURE_LEVEL_MAX, named });
    const text = `"${'x'.repeat(protoMaxBulkLen - 3)}"`;
    expect(reply(replica, ['JSON.SET', 'd', '$', text])).toBe('+OK\r\n');
    expect(send(replica, 'JSON.STRAPPEND d "yy"')).toContain('would be larger');
    expect(send(replica, 'JSON.STRAPPEND d "y"')).toBe(`:${protoMaxBulkLen - 2}`);
  });

  test('a path has a length, a nesting, and a number of matches and of changes', () => {
    const replica = holding(`[${'1,'.repeat(EDITS_MAX)}1]`, newReplica());
    const tooOften = Array.from({ length: MATCHES_MAX / EDITS_MAX }, () => '*').join();
    expect(get(replica, 'd', 'a'.repeat(PATH_BYTES_MAX + 1))).toContain('path is longer');
    expect(get(replica, 'd', `$[?${'!'.repeat(NESTING_MAX)}@]`)).toContain('nested deeper');
    expect(get(replica, 'd', `$[${tooOften}]`)).toContain(`more than ${MATCHES_MAX} values`);
    expect(send(replica, 'JSON.DEL d $.*')).toContain(`more than ${EDITS_MAX} places`);
    expect(send(replica, 'JSON.DEL d $[1:]')).toBe(`:${EDITS_MAX}`);
  });

  test('a number and a regular expression have a size', () => {
    const replica = holding(`["${'a'.repeat(2000)}"]`);
    expect(send(replica, `JSON.SET d $ 0.${'1'.repeat(NUMBER_BYTES_MAX)}`)).toContain('is longer');
    expect(get(replica, 'd', '$[?(@=~"((){99}){99}")]')).toContain('more than 4096 parts');
    expect(get(replica, 'd', '$[?(@=~"^(a*)*b")]')).toBe('[]');
  });

  test('a regular expression that is refused counts its work', () => {
    const replica = holding(`["${'a'.repeat(16_000)}"]`);
    const before = replica.state.budget.spent;
    expect(get(replica, 'd', '$[?(@=~@)]')).toContain('more than 4096 parts');
    expect(replica.state.budget.spent - before).toBeGreaterThan(100 * 16_000);
  });
});

test('a large document gives the same state in many slices as in one', () => {
  const items = Array.from({ length: 3000 }, (_, n) => `{"n": ${n}.50, "n": ${n}, "s": "\\u00e9"}`);
  const commands = [
    call(['JSON.SET', 'd', '$', `[${items.join()}, "${'\\n'.repeat(9000)}"]`]),
    call('JSON.NUMINCRBY d $..n 1', 'JSON.DEL d $[?(@.n>9)]', 'JSON.STRAPPEND d $[-1] "x"'),
  ];
  const [whole, sliced] = [Replica.formed(), Replica.formed()];
  expect(runInSlices(whole, commands, Number.POSITIVE_INFINITY)).toBe(1);
  expect(runInSlices(sliced, commands, 20_000)).toBeGreaterThan(300);
  expect(contentDigest(sliced.state)).toEqual(contentDigest(whole.state));
  expect(get(sliced, 'd', '$..n')).toBe('[1,2,3,4,5,6,7,8,9]');
});
