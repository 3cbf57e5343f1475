import { PassThrough } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { EXIT } from '../../base/exit.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { parseLine } from './grammar.ts';
import { type Form, Printer } from './printer.ts';
import { type Reply, type Result, refused } from './reply.ts';

const GET = parseLine('GET k');

function result(status: Result['status'], value: Uint8Array | string | null = null): Result {
  const bytes = typeof value === 'string' ? encodeUtf8(value) : value;
  return { kind: 'result', status, value: bytes, line: null, revision: 3 };
}

function list(...replies: Reply[]): Reply {
  const items = replies.map((reply) => ({ label: GET, reply }));
  return { kind: 'list', status: 'VALUE', items, revision: 4 };
}

const METRICS: Reply = {
  kind: 'metrics',
  metrics: { ops_get: 12345, ops_put: 6789, p99_get_us: 234, p99_put_us: 1102 },
};

function textOf(stream: PassThrough): string {
  let text = '';
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) {
    text += chunk.toString('latin1');
  }
  return text;
}

function say(
  form: Form,
  answers: readonly Reply[],
  { isOneShot = false, isTerminal = false } = {},
) {
  const stdout = Object.assign(new PassThrough(), { isTTY: isTerminal });
  const stderr = new PassThrough();
  const printer = new Printer({ form, stdout, stderr, isOneShot });
  for (const answer of answers) printer.print(GET, answer);
  printer.end(null);
  return { out: textOf(stdout), complaints: textOf(stderr), exit: printer.exit };
}

describe('text', () => {
  test('prints one line per command', () => {
    const answers = [
      result('OK'),
      result('VALUE', 'hello world'),
      { kind: 'word', word: 'PONG' },
      METRICS,
    ];
    const { out, exit } = say('text', answers as Reply[]);
    const metrics = 'ops_get=12345 ops_put=6789 p99_get=234µs p99_put=1102µs';
    const expected = `OK\nhello world\nPONG\n${metrics}\n`;
    expect(Buffer.from(out, 'latin1').toString()).toBe(expected);
    expect(exit).toBe(EXIT.OK);
  });

  test('a missing key is (nil), and fails only a one-shot command', () => {
    expect(say('text', [result('NOT_FOUND')])).toMatchObject({ out: '(nil)\n', exit: 0 });
    const { exit } = say('text', [result('NOT_FOUND')], { isOneShot: true });
    expect(exit).toBe(EXIT.NOT_FOUND);
  });

  test('a value passes byte by byte, but not to a terminal', () => {
    const bytes = Uint8Array.of(0xff, 0x1b, 0x41);
    expect(say('text', [result('VALUE', bytes)]).out).toBe('\xff\x1bA\n');
    const { out } = say('text', [result('VALUE', bytes)], { isTerminal: true });
    expect(out).toBe('"\\xff\\u{1b}A"\n');
  });

  test('an error prints its code and message, with the remedy on stderr', () => {
    const answer = refused('NO_LEADER', 'an election\nis under way');
    const { out, complaints, exit } = say('text', [answer]);
    expect(out).toBe('NO_LEADER an election is under way\n');
    expect(complaints).toMatch(/^ {2}Retry/);
    expect(exit).toBe(EXIT.UNAVAILABLE);
    expect(say('text', [answer], { isOneShot: true }).out).toBe('');
  });

  test('a failed swap prints the current value', () => {
    const { out, exit } = say('text', [
      { ...result('CONDITION_FAILED', 'x'), line: 'CONDITION_FAILED it holds x' },
    ]);
    expect(out).toBe('CONDITION_FAILED it holds x\n');
    expect(exit).toBe(EXIT.PRECONDITION_FAILED);
  });
});

test('raw is the value and nothing else', () => {
  expect(say('raw', [result('VALUE', 'v'), result('OK')]).out).toBe('v');
  const { out, complaints } = say('raw', [refused('OVERLOADED', 'full')]);
  expect([out, complaints.split('\n')[0]]).toEqual(['', 'OVERLOADED full']);
});

describe('json', () => {
  const answers = [result('VALUE', 'v'), refused('UNCERTAIN', 'lost')];

  test('jsonl is one object a line', () => {
    const { out } = say('jsonl', answers);
    const [first, second] = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(first).toEqual({ command: 'GET', key: 'k', status: 'VALUE', value: 'v', revision: 3 });
    expect(second.error).toMatchObject({ code: 'UNCERTAIN', outcome: 'unknown' });
  });

  test('json is an array for a script and an object for one command', () => {
    expect(JSON.parse(say('json', answers).out)).toHaveLength(2);
    expect(JSON.parse(say('json', []).out)).toEqual([]);
    expect(JSON.parse(say('json', answers.slice(0, 1), { isOneShot: true }).out).value).toBe('v');
  });

  test('binary data is printed as base64', () => {
    const { out } = say('jsonl', [result('VALUE', Uint8Array.of(0xff))]);
    expect(JSON.parse(out)).toMatchObject({ valueBase64: '/w==' });
  });
});

describe('a list', () => {
  const nested = list(result('OK'), list(result('VALUE', 'a\n'), result('NOT_FOUND')));
  const page: Reply = {
    kind: 'keys',
    cursor: 2n ** 64n - 1n,
    keys: [encodeUtf8('k'), Uint8Array.of(0xff)],
  };

  test('is numbered only on a terminal', () => {
    expect(say('text', [nested], { isTerminal: true }).out).toBe(
      '1) OK\n2) 1) "a\\n"\n   2) (nil)\n',
    );
    expect(say('text', [nested]).out).toBe('OK\na\n\n(nil)\n');
    expect(say('raw', [nested]).out).toBe('\na\n\n\n');
  });

  test('fails if an item fails, but not for a missing key', () => {
    expect(say('text', [nested], { isOneShot: true }).exit).toBe(EXIT.OK);
    const { out, complaints, exit } = say('raw', [list(refused('NOT_AN_INTEGER', 'text'))]);
    expect([out, complaints.split('\n')[0], exit]).toEqual([
      '\n',
      'NOT_AN_INTEGER text',
      EXIT.ERROR,
    ]);
  });

  test('of keys keeps all bits of the cursor, and binary keys', () => {
    expect(say('text', [page]).out).toBe('18446744073709551615\nk\n\xff\n');
    expect(JSON.parse(say('jsonl', [page]).out)).toMatchObject({
      cursor: '18446744073709551615',
      keys: ['k'],
      keysBase64: ['/w=='],
    });
  });
});

test('the first failure is the exit status', () => {
  const answers = [
    result('NOT_FOUND'),
    refused('OVERLOADED', 'full'),
    refused('UNCERTAIN', 'lost'),
  ];
  expect(say('text', answers).exit).toBe(EXIT.OVERLOADED);
});

test('an unknown outcome exits with 6 for any error code', () => {
  const answer: Reply = { ...refused('NO_LEADER', ''), code: 'NEWER', outcome: 'unknown' };
  expect(say('text', [answer]).exit).toBe(EXIT.OUTCOME_UNKNOWN);
});

describe('characters that could control a terminal', () => {
  test.each([
    ['json', true],
    ['json', false],
    ['jsonl', false],
  ] as const)('are escaped in %s (one command: %s)', (form, isOneShot) => {
    const value = '\x7f\x9b\u202e\u2028\u{e0041}';
    const { out } = say(form, [result('VALUE', value)], { isOneShot, isTerminal: true });
    expect(out).toContain(String.raw`"\u007f\u009b\u202e\u2028\udb40\udc41"`);
    expect([JSON.parse(out)].flat()).toMatchObject([{ value }]);
  });

  test('are escaped in an error', () => {
    const { out } = say('text', [refused('MALFORMED', 'a\x1b[2J')], { isTerminal: true });
    expect(out).toBe('MALFORMED a\\u{1b}[2J\n');
  });
});
