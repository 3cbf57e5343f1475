/** The table's codecs: objects, protobuf and JSON. */
import { expect, test } from 'vitest';
import { Search } from '../../../../sim/cli/testing/search.ts';
import { concatBytes, fromHex, toHex } from '../../../base/bytes.ts';
import { Mutator } from '../../../base/testing/mutator.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/text.ts';
import { ProtoWriter } from '../../etcd/protobuf.ts';
import { messagesOfJson } from './json-reader.ts';
import { JsonWriter } from './json-writer.ts';
import { DEPTH_MAX, type Field, layoutOf } from './layouts.ts';
import { MESSAGES, type MessageName } from './messages.ts';
import { METHODS } from './methods.ts';
import { decodeMessage, encodeMessage, type Values } from './objects.ts';

const { APEX_FUZZ_RUNS = '40' } = process.env;
const NAMES = Object.keys(MESSAGES) as MessageName[];

function toJson(name: MessageName, bytes: Uint8Array): string {
  const writer = new JsonWriter(name, bytes);
  while (!writer.step());
  return decodeUtf8(concatBytes(writer.pieces));
}

function fromJson(name: MessageName, text: string): string {
  const messages = messagesOfJson(name, encodeUtf8(text), 1000);
  return typeof messages === 'string' ? messages : messages.map(toHex).join(' ');
}

function randomMessage(random: Mutator, name: MessageName, depth = 0): Values {
  const { fields } = layoutOf(name);
  const choice = random.pick([null, ...fields.filter(({ isChoice }) => isChoice)]);
  const oneOf = ({ kind, message, valueNames }: Field): unknown =>
    ({
      int: () => random.pick([0, 1, -1, 300, Number.MAX_SAFE_INTEGER]),
      uint32: () => random.pick([0, 2 ** 32 - 1]),
      id: () => random.pick([0n, -(2n ** 63n), 2n ** 63n - 1n, 2n ** 53n + 1n]),
      uid: () => random.pick([0n, 2n ** 64n - 1n]),
      bool: () => random.below(2) === 0,
      bytes: () =>
        Uint8Array.from({ length: random.pick([0, 1, 2, 3, 130]) }, () => random.below(256)),
      string: () => random.pick(['', 'a"\\\n}', 'naïve 🔑']),
      enumeration: () => random.below(valueNames.length),
      message: () => randomMessage(random, message!, depth + 1),
    })[kind]();
  const fieldValue = (field: Field): unknown => {
    if (field.isChoice) return field === choice ? oneOf(field) : null;
    if (!field.isRepeated) return oneOf(field);
    return Array.from({ length: depth > 3 ? 0 : random.below(3) }, () => oneOf(field));
  };
  return Object.fromEntries(fields.map((field) => [field.name, fieldValue(field)]));
}

test('each method has its messages', () => {
  for (const { request, response } of METHODS)
    expect(NAMES).toEqual(expect.arrayContaining([request, response]));
});

test('any message keeps its values through protobuf and through JSON', () => {
  const random = new Mutator(70);
  for (let run = 0; run < 10 * NAMES.length; run++) {
    const name = NAMES[run % NAMES.length]!;
    const values = randomMessage(random, name);
    const bytes = encodeMessage(name, values);
    expect(decodeMessage(name, bytes)).toEqual(values);
    expect(fromJson(name, toJson(name, bytes))).toBe(toHex(bytes));
  }
});

test('JSON has strings for integers, names with underscores, Base64 and no zeros', () => {
  const kv = { key: encodeUtf8('a?>b'), modRevision: 5, version: 0, lease: -2n };
  const bytes = encodeMessage('WatchResponse', { header: {}, events: [{ kv }, { type: 1 }] });
  expect(toJson('WatchResponse', bytes)).toBe(
    '{"header":{},"events":[{"kv":{"key":"YT8+Yg==","mod_revision":"5","lease":"-2"}},{"type":"DELETE"}]}',
  );
});

test.each([
  ['{"rangeEnd":"YT8-Yg","limit":"3","unknown":[{"a":null}],"key":null}', '1204613f3e621803'],
  ['{"sort_order":"DESCEND","sortTarget":1}', '28023001'],
  ['{"revision":9223372036854775807}', '20ffffffffffffffff7f'],
  [' ', ''],
  ['{"revision":9223372036854775808}', 'invalid value for revision of RangeRequest'],
  ['{"limit":1.5}', 'invalid value for limit of RangeRequest'],
  ['{"key":"Y"}', 'invalid value for key of RangeRequest'],
  ['{"key":["YQ=="]}', 'invalid value for key of RangeRequest'],
  ['{"sort_order":"UP"}', 'invalid value for sort_order of RangeRequest'],
  ['[]', 'the body is not a JSON object'],
  ['{"key":"', 'the body is not a JSON object'],
])('%s gives %j', (text, wanted) => {
  expect(fromJson('RangeRequest', text)).toBe(wanted);
});

test('depth and the number of values are limited', () => {
  expect(fromJson('TxnRequest', `{"a":${'['.repeat(DEPTH_MAX)}`)).toMatch(/too deeply/);
  expect(fromJson('TxnRequest', `{"compare":[${'{},'.repeat(600)}{}]}`)).toMatch(/more than 1000/);
  const writer = new ProtoWriter();
  const starts = Array.from({ length: 2 * DEPTH_MAX }, (_, level) =>
    writer.begin(level % 2 === 0 ? 2 : 4),
  );
  for (const start of starts.reverse()) writer.end(start);
  expect(decodeMessage('TxnRequest', writer.copy())).toBeNull();
});

test('packed lists are read, and the last member of a oneof counts', () => {
  expect(decodeMessage('WatchCreateRequest', fromHex('2a0201002801'))!.filters).toEqual([1, 0, 1]);
  expect(decodeMessage('Compare', fromHex('20013002'))).toMatchObject({
    version: null,
    modRevision: 2,
  });
  expect(fromJson('Compare', '{"version":0,"lease":0}')).toMatch(/excludes/);
});

test('mutated protobuf and JSON never throw, and what JSON gives is valid protobuf', () => {
  const search = new Search({ seed: 71, runs: 200 * Number(APEX_FUZZ_RUNS), share: 1 / 2 });
  const random = new Mutator(search.seed);
  let refused = 0;
  for (const run of search.runs()) {
    const name = random.pick(NAMES);
    const bytes = encodeMessage(name, randomMessage(random, name));
    if (decodeMessage(name, random.mutate(bytes)) === null) refused++;
    const messages = messagesOfJson(name, random.mutate(encodeUtf8(toJson(name, bytes))), 1000);
    const isValid =
      typeof messages === 'string' || messages.every((one) => decodeMessage(name, one) !== null);
    if (!isValid) expect.fail(`run ${run} gives broken protobuf`);
  }
  expect(refused).toBeGreaterThan(1000);
});
