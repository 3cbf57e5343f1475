/** Compares the parsers of JSON, paths and patterns with the engine's own. APEX_TEST_SECONDS makes it longer. */
import { expect, test } from 'vitest';
import { Search } from '../../../../sim/cli/testing/search.ts';
import { type Stream, Streams } from '../../../../sim/world/streams.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/text.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { get, send } from '../../apply/testing/fixture-json.ts';
import { complete } from '../../budget/job.ts';
import { UNMETERED } from '../../budget/meter.ts';
import { Refusal } from '../../budget/refusal.ts';
import { spanOf, viewOf } from '../../commands/collection.ts';
import { numberText } from './numbers.ts';
import { compactText } from './parse.ts';
import { Pattern } from './pattern.ts';

function* streamsOf(runs: number): Generator<Stream> {
  const search = new Search({ seed: 1, runs, share: 1 / 12 });
  const stream = new Streams(`${search.seed}`).stream('json');
  for (const _ of search.runs()) yield stream;
}

const several = (stream: Stream, most: number, draw: () => string): string[] =>
  Array.from({ length: stream.below(most + 1) }, draw);

const digits = (stream: Stream, most: number): string =>
  several(stream, most, () => stream.pick([...'00123456789'])).join('');

function drawNumber(stream: Stream): string {
  const whole = stream.permille(400) ? '0' : `${1 + stream.below(9)}${digits(stream, 20)}`;
  const fraction = `.${'0'.repeat(stream.pick([0, 0, 4, 5]))}${digits(stream, 18)}${stream.below(10)}`;
  const exponent = stream.pick(['', '', '', 'e5', 'E-7', 'e+280']);
  return stream.pick(['', '-']) + whole + (stream.permille(700) ? fraction : '') + exponent;
}

const NAMES = ['"a"', '"b"', '"c"', '"\\u0061"', '""'];
const CHARACTERS = [
  'a',
  ',',
  ']',
  ':',
  'é',
  '😀',
  '\\"',
  '\\\\',
  '\\/',
  '\\n',
  '\\u0000',
  '\\ud83d\\ude00',
];

function drawJson(stream: Stream, depth: number): string {
  const blank = stream.pick(['', '', ' ', '\n\t']);
  const inner = () => drawJson(stream, depth - 1);
  switch (stream.below(depth === 0 ? 3 : 7)) {
    case 0:
      return blank + stream.pick(['true', 'false', 'null', '0', '1', '2']);
    case 1:
      return drawNumber(stream) + blank;
    case 2:
      return `"${several(stream, 4, () => stream.pick(CHARACTERS)).join('')}"`;
    case 3:
    case 4:
      return `[${blank}${several(stream, 4, inner).join()}]`;
    default:
      return `{${several(stream, 4, () => `${stream.pick(NAMES)}${blank}:${inner()}`).join()}${blank}}`;
  }
}

function mutated(stream: Stream, text: string, alphabet: string): string {
  const characters = [...text];
  const added = several(stream, 1, () => stream.pick([...alphabet]));
  characters.splice(stream.below(characters.length + 1), stream.below(2), ...added);
  return characters.join('');
}

function compacted(text: string): string | null {
  const result = complete(compactText(spanOf(encodeUtf8(text)), UNMETERED));
  return typeof result === 'string' ? null : decodeUtf8(viewOf(result));
}

/** The engine's text, or null if we must refuse it. The engine takes halves of surrogate pairs, and infinity. */
function byEngine(text: string): string | null {
  try {
    const strings = text.match(/"(?:[^"\\]|\\.)*"/g) ?? [];
    const numbers = text.replace(/"(?:[^"\\]|\\.)*"/g, '').match(/\d[\d.eE+-]*/g) ?? [];
    if (!strings.every((it) => JSON.parse(it).isWellFormed())) return null;
    return numbers.some((it) => Number(it) === Infinity) ? null : JSON.stringify(JSON.parse(text));
  } catch {
    return null;
  }
}

test('a text is accepted exactly if it is JSON, and its compact text has the same value', () => {
  for (const stream of streamsOf(2000)) {
    const valid = drawJson(stream, 3);
    const text = stream.permille(600) ? mutated(stream, valid, '{}[]",:\\u0e.- \x01') : valid;
    const compact = compacted(text);
    expect(compact && byEngine(compact), text).toBe(byEngine(text));
    if (compact !== null) expect(compacted(compact)).toBe(compact);
  }
});

test('a double is written with its shortest digits, whichever way the parser takes', () => {
  for (const stream of streamsOf(8000)) {
    const text = drawNumber(stream);
    if (/[.e]/i.test(text)) expect(compacted(text), text).toBe(numberText(Number(text)));
  }
});

const STEPS = [
  '.a',
  '.b',
  '..a',
  '.*',
  '..*',
  '[0]',
  '[-1,0]',
  '[1:]',
  '[::-2]',
  "['c']",
  '[?(@.a)]',
];
const FILTERS = ['[?(@>0 && !@.b)]', '[?@==$.a||@.*<="a"]', '[?(@=~"^a|,+")]'];
const EDITS = [
  ...['SET ? {"b":[]}', 'MERGE ? {"a":null,"b":{"a":1},"d":2}', 'DEL ?', 'CLEAR ?', 'TOGGLE ?'],
  ...['NUMINCRBY ? 1', 'STRAPPEND ? "\\n"', 'ARRAPPEND ? 1 []', 'ARRINSERT ? 0 {}', 'ARRPOP ? 1'],
  ...['ARRTRIM ? 1 1', 'ARRINDEX ? 1', 'RESP ?', 'OBJKEYS ?'],
];

test('any path is refused or followed, and any change leaves a compact text', () => {
  const replica = Replica.formed();
  for (const stream of streamsOf(700)) {
    send(replica, ['JSON.SET', 'd', '$', drawJson(stream, 3)]);
    const steps = several(stream, 2, () => stream.pick([...STEPS, ...FILTERS]));
    const valid = stream.pick(['$', '$', '']) + steps.join('');
    const path = stream.permille(300) ? mutated(stream, valid, '$@.[]()*?:,\'"\\!=<&|-1 ') : valid;
    const [before, found] = [get(replica, 'd'), get(replica, 'd', path)];
    if (!found.startsWith('-ERR')) {
      expect(compacted(get(replica, 'd', 'INDENT', '\t', 'SPACE', ' ', path))).toBe(found);
    }
    const [name, ...words] = stream.pick(EDITS).split(' ');
    const reply = send(replica, [`JSON.${name}`, 'd', ...words.with(0, path)]);
    const after = get(replica, 'd');
    if (reply.startsWith('-')) expect(after).toBe(before);
    else if (after !== '$-1') expect(compacted(after), `${before} ${name} ${path}`).toBe(after);
  }
});

const ATOMS = ['a', 'b', 'B', 'é', '.', '[a-c]', '[^a]', '[\\d_]', '\\w', '\\W', '\\s', '\\.'];

function drawPattern(stream: Stream, depth: number): string {
  const term = (): string => {
    if (stream.permille(120)) return stream.pick(['^', '$', '\\b', '\\B']);
    const isGroup = depth > 0 && stream.permille(300);
    const atom = isGroup ? `(${drawPattern(stream, depth - 1)})` : stream.pick(ATOMS);
    return atom + stream.pick(['', '', '', '*', '+', '?', '{2}', '{0,2}', '{1,}', '*?']);
  };
  const sequence = () => several(stream, 3, term).join('');
  return [sequence(), ...several(stream, 1, sequence)].join('|');
}

test("a pattern finds what the engine's finds, and a damaged one is at most refused", () => {
  for (const stream of streamsOf(1500)) {
    const source = drawPattern(stream, 2);
    const text = several(stream, 6, () => stream.pick([...'aabABé1 .\n'])).join('');
    const finds = (pattern: string): boolean =>
      complete(
        new Pattern(spanOf(encodeUtf8(pattern)), UNMETERED).occursIn(spanOf(encodeUtf8(text))),
      );
    const flag = stream.pick(['', 'i']);
    expect(finds(flag ? `(?i)${source}` : source), `${source} ${flag} in ${text}`).toBe(
      new RegExp(source, `${flag}u`).test(text),
    );
    try {
      finds(mutated(stream, source, '()[]{}*+?|\\^-,1'));
    } catch (error) {
      expect(error).toBeInstanceOf(Refusal);
    }
  }
});
