import { describe, expect, test } from 'vitest';
import { decodeUtf8 } from '../../base/text.ts';
import { secretCommandOf } from '../../client/command-text.ts';
import { toByteString } from '../../terminal/quoting.ts';
import { type Parsed, parseLine, parseShellWords } from './grammar.ts';

/** NAME key=… expected=… value=…, as far as there are any; else the kind and the message. */
function summary({ name, action }: Parsed): string {
  if (action.kind === 'mistake') return `${action.code} ${action.message}`;
  if (action.kind !== 'steps') return action.kind;
  const request = action.request as Record<string, unknown>;
  const words = [name];
  for (const field of ['key', 'expected', 'value', 'by']) {
    const bytes = request[field];
    if (bytes === null) words.push(`${field} absent`);
    else if (bytes !== undefined) words.push(`${field}=[${decodeUtf8(bytes as Uint8Array)}]`);
  }
  return words.join(' ');
}

const line = (text: string): string => summary(parseLine(toByteString(text)));

describe('a line', () => {
  test.each([
    ['PUT mykey hello world', 'PUT key=[mykey] value=[hello world]'],
    ['GET mykey', 'GET key=[mykey]'],
    ['DEL mykey', 'DEL key=[mykey]'],
    ['METRICS', 'metrics'],
    ['ping', 'ping'],
    ['  pUt\tk\t  v  ', 'PUT key=[k] value=[v  ]'],
    ['PUT k v\r', 'PUT key=[k] value=[v]'],
    [String.raw`PUT "my key" "a \"b\" c"`, 'PUT key=[my key] value=[a "b" c]'],
    ['PUT k say "hi"', 'PUT key=[k] value=[say "hi"]'],
    ['PUT k ""', 'PUT key=[k] value=[]'],
    ['PUT "" v', 'PUT key=[] value=[v]'],
    ['PUT ключ 值 €', 'PUT key=[ключ] value=[值 €]'],
    ['APPEND k more and more', 'APPEND key=[k] value=[more and more]'],
    ['CAS k old new value', 'CAS key=[k] expected=[old] value=[new value]'],
    ['CAS k (nil) new', 'CAS key=[k] expected absent value=[new]'],
    ['CAS k "(nil)" new', 'CAS key=[k] expected=[(nil)] value=[new]'],
    ['INCR n', 'INCR key=[n] by=[1]'],
    ['INCR n -3', 'INCR key=[n] by=[-3]'],
    ['PUT k @name', 'PUT key=[k] value=[@name]'],
    ['SET k v', 'SET key=[k] value=[v]'],
    [`SET 'my key' '{"id": 7}'`, 'SET key=[my key] value=[{"id": 7}]'],
    [String.raw`'SET' '' 'it\'s \n'`, String.raw`SET key=[] value=[it's \n]`],
    ["SET k name='a b'", 'SET key=[k] value=[name=a b]'],
    ["SET O'Brien it's", "SET key=[O'Brien] value=[it's]"],
    ["PUT 'my key' 'a b'", "PUT key=[my key] value=['a b']"],
    ["PUT o'neil the Smiths' house", "PUT key=[o'neil] value=[the Smiths' house]"],
    ["APPEND k 'tis", "APPEND key=[k] value=['tis]"],
    ["CAS k 'old' 'new'", "CAS key=[k] expected=['old'] value=['new']"],
    ['', 'empty'],
    ['  \t', 'empty'],
    ['quit', 'quit'],
    ['EXIT', 'quit'],
    ['help', 'help'],
  ])('%s', (text, meaning) => {
    expect(line(text)).toBe(meaning);
  });

  test('a value passes byte by byte, text or not', () => {
    const parsed = parseLine('PUT k \xff\x00\xfe');
    expect(parsed.action).toMatchObject({ request: { value: Uint8Array.of(255, 0, 254) } });
  });

  test('GET … STALE asks for a stale read, in either case', () => {
    expect(parseLine('GET k stale').action).toMatchObject({ isStale: true });
    expect(parseLine('GET k').action).toMatchObject({ isStale: false });
  });

  test.each([
    ['PUT k', 'MALFORMED the value is missing (an empty one is written ""); usage: PUT key value'],
    ['GET', 'MALFORMED the key is missing (an empty one is written ""); usage: GET key [STALE]'],
    ['GET k v', 'MALFORMED only STALE may follow the key; usage: GET key [STALE]'],
    ['TYPE a b', 'MALFORMED too many arguments; usage: TYPE key'],
    ['SET k hello world', 'MALFORMED "world" is not an option'],
    ['SET k v NX IFEQ w', 'MALFORMED IFEQ cannot follow NX'],
    ['SET k v EX 1 KEEPTTL', 'MALFORMED KEEPTTL cannot follow EX'],
    ['SET k v EX 0', 'MALFORMED the time must be at least 1'],
    ['SET k v EX 1.5', 'MALFORMED the time "1.5" is no integer'],
    ['SET k v EX 9223372036854776', 'MALFORMED the time must be at most'],
    ['EXPIRE k 1 GT NX', 'MALFORMED NX and XX, GT or LT options'],
    ['MSET a 1 b', 'MALFORMED wrong number of arguments'],
    ['SETEX a 1', 'MALFORMED the value is missing'],
    ['MOVE a', 'MALFORMED the database is missing'],
    ['SCAN 18446744073709551616', 'MALFORMED the cursor must be at most'],
    ['CHECK k', 'MALFORMED the condition is missing'],
    ['FLUSHALL now', 'MALFORMED syntax error; usage: FLUSHALL [ASYNC | SYNC]'],
    ['\x1b[2J', String.raw`UNKNOWN_COMMAND "\u{1b}[2J"`],
    ['PUT k "v" w', 'MALFORMED nothing may follow "…"; a value that begins with a quote'],
    ['GET "a"b', 'MALFORMED a space is missing after "…"; usage: GET key [STALE]'],
    ['GET "a', 'MALFORMED the closing quote is missing; usage: GET key [STALE]'],
    ['PING x y', 'MALFORMED too many arguments; usage: PING'],
    ['delete a', 'UNKNOWN_COMMAND "delete"; did you mean DEL?'],
    ['GTE k', 'UNKNOWN_COMMAND "GTE"; did you mean GET?'],
    ['metrix', 'UNKNOWN_COMMAND "metrix"; did you mean METRICS?'],
    ['GET\u00a0k', 'UNKNOWN_COMMAND "GET\u00a0k" has a no-break space'],
    ['NONSENSE 1', 'UNKNOWN_COMMAND "NONSENSE"; HELP lists the commands'],
    ['SELECT 16', 'MALFORMED the database must be at most 15'],
    ['hello 3', 'UNKNOWN_COMMAND "hello"; it needs a Redis connection'],
    ['config', 'UNKNOWN_COMMAND "config"; HELP CONFIG lists its subcommands'],
    ['config gte a', 'UNKNOWN_COMMAND "config gte"; did you mean CONFIG GET?'],
  ])('%s is rejected with the reason', (text, problem) => {
    expect(line(text).slice(0, problem.length)).toBe(problem);
  });
});

describe('shell arguments', () => {
  test.each([
    [['put', 'k', 'hello', 'world'], 'PUT key=[k] value=[hello world]'],
    [['PUT', 'k', '"as it is"'], 'PUT key=[k] value=["as it is"]'],
    [['PUT', 'a key', ' v '], 'PUT key=[a key] value=[ v ]'],
    [['PUT', 'k', ''], 'PUT key=[k] value=[]'],
    [['CAS', 'k', '(nil)', 'v'], 'CAS key=[k] expected absent value=[v]'],
    [['GET'], 'MALFORMED the key is missing'],
    [['PUT', 'k', 'a\ufffd'], 'MALFORMED an argument is not UTF-8'],
  ])('%j', (words, meaning) => {
    expect(summary(parseShellWords(words)).slice(0, meaning.length)).toBe(meaning);
  });
});

test.each([
  ["RPUSH jobs 'a b", 'the closing quote is missing'],
  ["RPUSH jobs 'a'b", "a space is missing after '…'"],
])('%s is refused, as by redis-cli', (text, message) => {
  expect(line(text)).toContain(message);
});

test("single quotes around a command's name do not bring a password into the history", () => {
  const lines = ["'AUTH' secret", "ACL 'SETUSER' u >secret", "'CONFIG' 'SET' requirepass secret"];
  expect(lines.map(secretCommandOf)).toEqual(["'AUTH'", "ACL 'SETUSER'", "'CONFIG' 'SET'"]);
});

test('a password that is given to SETTINGS SET by mistake stays out of the history', () => {
  expect(secretCommandOf('settings set requirepass secret')).toBe('settings set');
});

test('PUT and GET read the same key from a word with quotes inside', () => {
  for (const text of ["PUT user:'bob' v", "GET user:'bob'"])
    expect(line(text)).toContain('key=[user:bob]');
});
