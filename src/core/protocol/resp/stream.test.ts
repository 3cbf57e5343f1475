import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ERROR_CODES, errorRow } from '../../../base/errors.ts';
import { millis } from '../../../base/units.ts';
import { newCommandView, readCommand } from '../../command.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { failureText } from '../../commands/failures.ts';
import { TxReader } from '../../transaction-reader.ts';
import { isRead, isTransaction, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../types.ts';
import { ProtocolOut } from '../requests.ts';
import type { ProtocolEvent } from '../state.ts';
import { protocol } from '../step.ts';
import { commandRow } from '../wire.ts';
import { RespAnswers } from './answer.ts';
import { encodeCommands, type Word } from './client.ts';
import { LINE_BYTES_MAX } from './parser.ts';
import { COMMANDS } from './table.ts';

/** One connection of a node without a store: it refuses every request that needs one. */
class Connection {
  readonly state = protocol.init({ connection: 1, mode: 'unknown' });
  /** A local reply's bytes, or a request's name, key and value. */
  readonly rows: string[] = [];
  readonly #out = new ProtocolOut();
  readonly #answers = new RespAnswers();

  receive(...pieces: (string | Uint8Array)[]): this {
    for (const piece of pieces) {
      this.#step({
        kind: 'received',
        bytes: typeof piece === 'string' ? latin1Bytes(piece) : piece,
      });
      while (this.state.resp?.flow === 'answered' && this.state.mode === 'resp') {
        this.#step({ kind: 'resume' });
      }
    }
    return this;
  }

  #step(event: ProtocolEvent): void {
    protocol.step(this.state, event, millis(0), this.#out);
    protocol.check(this.state);
    const { requests, closes } = this.#out;
    for (let row = 0; row < requests.count; row++) {
      const answers = this.#answers.to(this.state.resp!, requests.flags[row]!);
      if (requests.operation[row] === 0) answers.local(requests.takeReply(row)!);
      else answers.failure('NO_LEADER');
      const reply = latin1(answers.out.arena.take());
      this.rows.push(requests.operation[row] === 0 ? reply : this.#describe(row));
    }
    if (closes.length > 0) this.rows.push('closed');
    this.#out.clear();
  }

  #describe(row: number): string {
    const { commands, at, command, commandBytes } = this.#out.requests;
    const view = newCommandView();
    expect(readCommand(commands, at[row]!, commandBytes, view)).toBe(true);
    const { operation, keyAt, valueAt, valueBytes } = view;
    const end = valueAt + valueBytes;
    if (isTransaction(operation)) {
      expect(new TxReader().validate(commands, valueAt, end, !isRead(operation))).toBe(null);
    }
    const parts = [commands.subarray(keyAt, valueAt), commands.subarray(valueAt, end)];
    return [commandRow(command[row]!)!.name, ...parts.map(latin1)].join(' ').trimEnd();
  }
}

const encoded = (...commands: (readonly Word[])[]): string => latin1(encodeCommands(commands));
const rowsOf = (...pieces: (string | Uint8Array)[]): string[] =>
  new Connection().receive(...pieces).rows;

const WORD = fc.constantFrom(
  ...['k', '', '\r\n', '0', '1', '-1', '9223372036854775807', '-9223372036854775808', '*'],
  ...['EX', 'pxat', 'NX', 'GT', 'GET', 'IFEQ', 'KEEPTTL', 'PERSIST', 'COUNT', 'MATCH', 'DB'],
);
const NAME = fc.constantFrom(...COMMANDS.map(({ name }) => name.split('|')), ['multi'], ['exec']);
const COMMAND = fc.tuple(NAME, fc.array(WORD, { maxLength: 5 })).map((parts) => parts.flat());
const NOISE = fc.string({ unit: fc.constantFrom(...'*$-019\r\n"\'\\x P'), maxLength: 8 });
const PIECE = fc.oneof(
  { weight: 20, arbitrary: COMMAND.map((words) => encoded(words)) },
  { weight: 4, arbitrary: COMMAND.map((words) => `${words.join(' ')}\r\n`) },
  { weight: 1, arbitrary: NOISE },
);

test('any stream gives valid requests, and the same rows wherever it is cut', async () => {
  const property = fc.property(fc.array(PIECE, { maxLength: 20 }), fc.nat(), (pieces, place) => {
    const text = pieces.join('');
    const whole = rowsOf(text);
    const cut = place % (text.length + 1);
    expect(rowsOf(text.slice(0, cut), text.slice(cut))).toEqual(whole);
    expect(rowsOf(...text)).toEqual(whole);
  });
  await fc.assert(property, { numRuns: 500, seed: 1 });
});

test('single commands without options become the plain requests', () => {
  expect(rowsOf('get k\r\nSeT k v\r\nUNLINK k\r\nDECRBY k 5\r\nAPPEND k v\r\n')).toEqual([
    'GET k',
    'PUT k v',
    'DEL k',
    'INCREMENT k -5',
    'APPEND k v',
  ]);
});

test('nothing after WATCH is parsed before its reply', () => {
  const state = protocol.init({ connection: 1, mode: 'unknown' });
  const out = new ProtocolOut();
  const events: ProtocolEvent[] = [
    { kind: 'received', bytes: latin1Bytes('WATCH k\r\nGET k\r\n') },
    { kind: 'received', bytes: latin1Bytes('GET k\r\n') },
    { kind: 'resume' },
  ];
  for (const event of events) protocol.step(state, event, millis(0), out);
  expect([out.requests.count, state.backlog.length]).toEqual([1, 14]);
});

test('a value that is too large is skipped without being buffered, and aborts a queue', () => {
  const connection = new Connection().receive('MULTI\r\n');
  const bytes = encodeCommands([['SET', 'k', new Uint8Array(VALUE_BYTES_MAX + 1), 'NX'], ['EXEC']]);
  for (let at = 0; at < bytes.length; at += 100_000) {
    connection.receive(bytes.subarray(at, at + 100_000));
    expect(connection.state.tail.used).toBe(0);
  }
  expect(connection.rows.slice(1)).toEqual([
    `-${failureText('VALUE_TOO_LARGE')} (the limit of this word is 8388608 bytes, and the word has 8388609)\r\n`,
    expect.stringMatching(/^-EXECABORT/),
  ]);
});

test('a command or a queue beyond 16 MiB is refused, and the connection goes on', () => {
  const value = new Uint8Array(VALUE_BYTES_MAX);
  const refusal = `-${failureText('TRANSACTION_TOO_LARGE')}\r\n`;
  const mset = ['MSET', 'a', value, 'b', value, 'c', 'v'];
  expect(rowsOf(encodeCommands([mset, ['PING']]))).toEqual([refusal, '+PONG\r\n']);
  const rows = rowsOf(
    encodeCommands([['MULTI'], ['SET', 'a', value], ['SET', 'b', value], ['EXEC']]),
  );
  expect(rows.slice(1)).toEqual(['+QUEUED\r\n', refusal, expect.stringMatching(/^-EXECABORT/)]);
});

test('a key that is too long is refused in any position', () => {
  const key = 'k'.repeat(KEY_BYTES_MAX + 1);
  const commands = [
    ['GET', key],
    ['SET', key, 'v'],
    ['MGET', 'k', key],
    ['COPY', 'k', key],
    ['WATCH', key],
  ];
  expect(rowsOf(encoded(...commands, ['MULTI'], ['EXEC']))).toEqual([
    ...commands.map(() => `-${failureText('KEY_TOO_LARGE')}\r\n`),
    ...['+OK\r\n', '*-1\r\n'],
  ]);
});

test.each([
  ['', 'inline request'],
  ['*', 'mbulk count string'],
  ['*1\r\n$', 'bulk count string'],
])('an endless line after %j closes the connection', (start, what) => {
  const rows = rowsOf(start, '1'.repeat(LINE_BYTES_MAX + 1));
  expect(rows).toEqual([`-ERR Protocol error: too big ${what}\r\n`, 'closed']);
});

test('an HTTP request runs nothing of its body', () => {
  expect(rowsOf('POST / HTTP/1.1\r\n\r\nFLUSHALL\r\n')).toEqual(['closed']);
  expect(rowsOf('PUT / HTTP/1.1\r\nhost: x\r\n\r\nFLUSHALL\r\n').slice(1)).toEqual(['closed']);
});

test('exactly the errors after which a command may have run start with UNCERTAIN', () => {
  for (const code of ERROR_CODES) {
    const isRefusal = errorRow(code).outcome === 'not-applied';
    expect(failureText(code).startsWith('UNCERTAIN '), code).toBe(!isRefusal);
  }
});
