/** Files as people and programs save them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { folderOfAll } from '../../runtime/testing/folders.ts';
import { guarded, unguarded } from './cells.ts';
import { readCsv } from './csv.ts';
import { openInput } from './input-file.ts';
import { readJsonLines } from './json-reader.ts';
import { jsonLine } from './json-writer.ts';
import { FileFault } from './records.ts';
import { TextFile } from './text-file.ts';

const folder = folderOfAll();

/** The records as an export would write them, or the fault. */
async function read(reader: typeof readCsv, content: string | Buffer, encoding = 'utf-8') {
  const path = join(folder, 'file');
  writeFileSync(path, content);
  const handle = await openInput(path);
  let text = '';
  try {
    const file = await TextFile.of(handle, encoding);
    for await (const page of reader(file, () => {}))
      for (const record of page) text += jsonLine(record);
    return text;
  } catch (error) {
    if (!(error instanceof FileFault)) throw error;
    return `${error.line}: ${error.message}`;
  } finally {
    await handle.close();
  }
}

const CSV = 'key,value,expires_at\ncafé,"a\nb",\n007,\'tis,2090-01-02T03:04:05Z\n';
const KEYS =
  '{"db":0,"key":"café","type":"string","value":"a\\nb"}\n' +
  '{"db":0,"key":"007","type":"string","value":"\'tis","expiresAt":"2090-01-02T03:04:05.000Z"}\n';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

test.each([
  ['plain', CSV],
  ['semicolons', CSV.replaceAll(',', ';')],
  ['tabs in UTF-16', utf16(`\ufeff${CSV.replaceAll(',', '\t')}`)],
  ['big-endian UTF-16 without a mark', utf16(CSV).swap16()],
  ['a byte-order mark and CRLF', `\ufeff${CSV.replace(/(?<!"a)\n/g, '\r\n')}`],
  ['CR', CSV.replace(/(?<!"a)\n/g, '\r')],
  ['an export with converted line ends', CSV.replace('_at', '_at,base64').replaceAll('\n', '\r\n')],
  ['a harmless column', CSV.replace('_at', '_at,Created').replace('Z', 'Z,2020-01-01')],
  ['a number in a comment', CSV.replace('_at', '_at,Comment').replace('Z', 'Z,3 of 4')],
  ['empty rows', `\n,,\n${CSV}\n , ,\n`],
  ['a title', `sep=,\nKeys of the "shop, 2026\n\n${CSV}`],
  ['other letter case', CSV.replace('key,value,expires_at', 'KEY,Value,Expires At')],
  ['spaces after commas', CSV.replaceAll(',', ', ')],
  [
    'another spelling of the time',
    CSV.replace('2090-01-02T03:04:05Z', '2 Jan 2090 04:04:05 +01:00'),
  ],
  ['a repeated header', `${CSV}\ufeffkey,value,expires_at`],
])('CSV gives the same keys: %s', async (_, content) => {
  expect(await read(readCsv, content)).toBe(KEYS);
});

test('another encoding must be named', async () => {
  const content = Buffer.from(CSV, 'latin1');
  expect(await read(readCsv, content)).toMatch(/^2: it is not valid UTF-8.*--encoding/);
  expect(await read(readCsv, content, 'windows-1252')).toBe(KEYS);
});

test('a line end or a character may lie between two chunks', async () => {
  for (const pad of [0, 1, 2]) {
    const value = `${'x'.repeat(256 * 1024 - 17 + pad)}é\r\nz`;
    const text = await read(readCsv, `key,value\r\nk,"${value}"`);
    expect(JSON.parse(text).value === value).toBe(true);
  }
});

test.each(['\n', '\r\n', '\r'])('a cell keeps its line ends, if rows end with %j', async (end) => {
  const value = 'a\r\nb\rc\n';
  expect(JSON.parse(await read(readCsv, `key,value${end}k,"${value}"${end}`)).value).toBe(value);
});

const TYPED = [
  `{"db":0,"key":"s","type":"string","value":"'1,]\\"","expiresAt":"2096-10-02T07:06:40.000Z"}`,
  '{"db":0,"key":"h","type":"hash","value":[["a","1.50"]]}',
  '{"db":0,"key":"z","type":"zset","value":[["m",1]]}',
  '{"db":0,"key":"j","type":"ReJSON-RL","value":"{\\"n\\":2.0}"}',
  '',
].join('\n');

test('the CSV of a GUI gives each key its type', async () => {
  const rows = [
    'Key,Type,TTL,Value',
    `s,string,4000000000000,"'1,]"""`,
    'h,HASH,-1,"{""a"":1.50}"',
    'z,zset,-1,"[{""member"":""m"",""score"":1}]"',
    'j,json,,"{""n"":2.0}"',
  ];
  expect(await read(readCsv, rows.join('\n'))).toBe(TYPED);
});

test("RIOT's array is read wherever a chunk ends, and its ttl is a moment", async () => {
  const keys = [
    { key: 's', type: 'STRING', ttl: 4e12, value: `'1,]"`, event: 'scan', timestamp: Date.now() },
    { key: 'h', type: 'hash', ttl: -1, value: { a: '1.50' }, memoryUsage: 0 },
    { key: 'z', type: 'zset', ttl: -1, value: [{ score: 1, value: 'm' }] },
    { key: 'j', type: 'ReJSON-RL', ttl: -1, value: '{"n":2.0}' },
  ];
  const text = JSON.stringify(keys, null, 2);
  for (const shift of [-1, 0, 1, 2]) {
    const pad = ' '.repeat(256 * 1024 - text.indexOf('\\') - shift);
    expect(await read(readJsonLines, pad + text)).toBe(TYPED);
  }
  const entries =
    '[{"key":"x","type":"stream","value":[{"stream":"x","id":"1-0","body":{"a":"b"}}]}]';
  expect(await read(readJsonLines, entries)).toContain('[{"id":"1-0","fields":[["a","b"]]}]');
});

test.each([
  ['key,type,value\nk,list,a', /^2: the value of a list must be an array/],
  ['key,type,value\nTotal,,5', /^2: the type is missing/],
  ['key,type,value\nk,timeseries,[]', /^2: the type "timeseries"/],
  ['key,value,ttl\nk,v,1800000000', /^2: .*a moment or a duration/],
  ['key,value,Expires in\nk,v,\nl,v,60', /^3: the column "Expires in"/],
  ['key,value,Restzeit\nk,v,3600', /^2: the column "Restzeit"/],
  ['key,value,keep\nk,v,for 2 days', /^2: the column "keep"/],
  ['key,value,Ende\nk,v,2099-01-01', /^2: the column "Ende"/],
  ['key,field,value\nk,f,v', /^2: the column "field"/],
  ['key,value,Art\nk,{},Hash', /^2: the column "Art"/],
  [`key,value,Ende\nk,v,${Date.now() + 3_600_000}`, /^2: the column "Ende"/],
  ['a,b\n', /^1: no header/],
  ['key,value,Key\n', /^1: .* twice/],
  [`Title\n${CSV}k,1,5,\n`, /^6: cannot use "5"/],
  [`${CSV}k,a,,b\n`, /^5: it has 4 of the header's 3 cells.*double quotes/],
  [`${CSV}Total\n`, /^5: it has 1 of/],
  [`${CSV},v,\n`, /^5: the key is missing/],
  [`${CSV}k ,v,\n`, /^5: .*spaces around/],
  [`${CSV}k,"v\nl,w\n`, /^5: a double quote is never closed/],
  [`Title\n${CSV}k,5" disk\n`, /^6: a double quote is out of place/],
  [`${CSV}k,v,01/02/2090\n`, /^5: .*two readings/],
  ['db,key,value\n16,k,v', /^2: the database "16"/],
  ['key,value,ttl\nk,v,1.500', /^2: the ttl/],
  ['key,value,base64\nk,a-b,value', /^2: "a-b" is not valid base64/],
  ['PK\x03\x04', /workbook/],
])('the CSV %j is refused: %s', async (content, message) => {
  expect(await read(readCsv, content)).toMatch(message);
});

test.each([
  ...['=1+1', '+49 30', '-5', '@x', '\t=1', ' a', '007', '1e5', '1,5', '12345678901234567890'],
  ...['2026-01-02', '1/2', '12:30', 'MARCH1', 'Dez 3', 'Mon, Jan 5', 'TRUE', '#N/A', '5%', 'EUR 5'],
])('a spreadsheet gets %j with an apostrophe', (text) => {
  expect(guarded(text)).toBe(`'${text}`);
});

test('plain text gets none, and any text reads back unchanged', async () => {
  for (const text of ['user:1', 'Zürich', '{"a":1}', '42']) expect(guarded(text)).toBe(text);
  const texts = fc.string({ unit: fc.constantFrom("'", '=', '0', '7', 'a', ' ', 'TRUE') });
  await fc.assert(fc.property(texts, (text) => unguarded(guarded(text)) === text));
});

test('JSON as people write it: any letter case, numbers with all digits, objects', async () => {
  const lines = [
    '{"Key":1.50,"VALUE":12345678901234567890}',
    '',
    '{"key":"z","type":"ZSet","value":{"a":"1e2"}}',
  ];
  expect(await read(readJsonLines, utf16(`\ufeff${lines.join('\r\n')}`))).toBe(
    '{"db":0,"key":"1.50","type":"string","value":"12345678901234567890"}\n' +
      '{"db":0,"key":"z","type":"zset","value":[["a",100]]}\n',
  );
});

const MORE = '{"key":"k","type":"list","value":["a"],"more":true}';
const stream = (ids: string[], rest: object = {}): string => {
  const value = ids.map((id) => ({ id, fields: { a: 'b' } }));
  return JSON.stringify({ key: 'k', type: 'stream', value, ...rest });
};

test.each([
  ['\n{"key":"k","value":"v",}', /^2: it is not valid JSON at character 24/],
  ['[\n{"key":"k",\n"value":""},\n{"key":"l"}]', /^4: the line has no "value"/],
  ['[{"key":"k","value":""},', /never closed/],
  ['{"key":"k","value":"","ttlMillis":5}', /^1: the field "ttlMillis"/],
  ['{"key":"k","value":"","ttl":5,"pttl":5000}', /^1: .*expiry twice/],
  ['{"key":"k"}', /^1: the line has no "value"/],
  ['{"key":"k","value":{"a":1}}', /^1: .*Name a "type"/],
  ['{"key":"k","value":"\\ud800"}', /^1: .*surrogate/],
  ['{"key":"k","type":"set","value":[]}', /^1: a set cannot be empty/],
  ['{"key":"k","type":"zset","value":[["a","1,5"]]}', /^1: the score "1,5"/],
  [MORE, /^1: .*cut off/],
  [`${MORE}\n{"key":"l","value":""}`, /^2: line 1 has "more"/],
  [stream(['2-0', '1-5']), /^1: ids must rise/],
  [stream(['2-0'], { lastId: '1-0' }), /^1: .*beyond "lastId"/],
  [stream(['1-0'], { pending: [{ id: '1-0', group: 'g', consumer: 'c' }] }), /^1: the group/],
])('the JSON %j is refused: %s', async (content, message) => {
  expect(await read(readJsonLines, content)).toMatch(message);
});

test('a string in the form of an export reads as it does in any other form of JSON', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a"\\\t\x7fé\u2028😀,}') });
  const time = fc.constantFrom(
    '2090-01-02T03:04:05.000Z',
    '2090-13-02T03:04:05.000Z',
    '2090-01-02',
  );
  const lines = fc.tuple(fc.nat(17), text, text, fc.option(time), fc.boolean());
  const property = fc.asyncProperty(lines, async ([db, key, value, expiresAt, isOpen]) => {
    const before = isOpen ? '{"key":"k","type":"set","value":["a"],"more":true}\n' : '';
    const line = JSON.stringify({
      db,
      key,
      type: 'string',
      value,
      ...(expiresAt && { expiresAt }),
    });
    const spaced = await read(readJsonLines, `${before}{ ${line.slice(1)}`);
    expect(await read(readJsonLines, before + line)).toBe(spaced);
  });
  await fc.assert(property);
});
