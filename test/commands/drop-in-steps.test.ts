import { expect, test } from 'vitest';
import { millis } from '../../src/base/units.ts';
import { Session } from '../../src/core/apply/testing/fixture-queries.ts';
import { newCommandView, readCommand } from '../../src/core/command.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import { ProtocolOut } from '../../src/core/protocol/requests.ts';
import { RespAnswers } from '../../src/core/protocol/resp/answer.ts';
import type { ProtocolEvent } from '../../src/core/protocol/state.ts';
import { protocol } from '../../src/core/protocol/step.ts';

/** A Redis connection and a store, whose index has more documents than one request deletes. */
class Connection {
  readonly session = new Session({ expiredPerEntryMax: 1 });
  replies = '';
  hasLeader = true;
  /** The tags of its requests. INFO commandstats counts the one whose request has the reply. */
  readonly tags = new Set<number>();
  readonly #state = protocol.init({ connection: 1, mode: 'unknown' });
  readonly #out = new ProtocolOut();
  readonly #answers = new RespAnswers();

  constructor(documents = 401, otherKeys = 'PREFIX 1 other') {
    this.session.run(`FT.CREATE other ${otherKeys} SCHEMA g TAG`);
    this.session.run('FT.CREATE i PREFIX 1 k SCHEMA g TAG');
    this.session.run(
      'FT.ALIASADD alias i',
      ...Array.from({ length: documents }, (_, n) => `HSET k${n} g x`),
    );
  }

  send(line: string): this {
    this.#step({ kind: 'received', bytes: latin1Bytes(`${line}\r\n`) });
    return this;
  }

  /** Lets the connection go on, until it has replied. */
  resume(): string {
    while (this.#state.resp!.flow === 'answered') this.#step({ kind: 'resume' });
    return this.replies;
  }

  #step(event: ProtocolEvent): void {
    protocol.step(this.#state, event, millis(0), this.#out);
    const { requests } = this.#out;
    const { replica } = this.session;
    for (let row = 0; row < requests.count; row++) {
      const answers = this.#answers.to(this.#state.resp!, requests.flags[row]!);
      this.tags.add(requests.tag[row]!);
      const view = newCommandView();
      readCommand(requests.commands, requests.at[row]!, requests.commandBytes, view);
      const value = requests.commands.slice(view.valueAt, view.valueAt + view.valueBytes);
      if (this.hasLeader) {
        replica.one({ operation: view.operation, value });
        answers.result(requests.takeReply(row)!, requests.command[row]!, replica.out.writes, 0);
      } else answers.failure('NO_LEADER');
      this.replies += latin1(answers.out.arena.take());
    }
    this.#out.clear();
  }
}

test('FT.DROPINDEX DD replies when the keys of a large index are gone, and others run meanwhile', () => {
  const connection = new Connection().send('ft.dropindex alias dd');
  expect([connection.session.run('HSET k99 g new'), connection.replies]).toEqual([0, '']);
  expect([connection.resume(), connection.tags.size]).toEqual(['+OK\r\n', 1]);
  expect(connection.session.run('KEYS *')).toEqual(['k99']);
  expect(connection.send('FT.DROPINDEX i DD').resume()).toBe('+OK\r\n-i: no such index\r\n');
});

test('it deletes a small index in one request', () => {
  const connection = new Connection(400).send('FT.DROPINDEX i DD');
  expect([connection.replies, connection.session.run('DBSIZE')]).toEqual(['+OK\r\n', 0]);
});

// One request could not take 4,000 documents with 600 words each out of the other index.
test.each(['ON HASH', 'PREFIX 2 other k1'])(
  'it deletes more than 16 documents in steps if another index with %s has them too',
  (otherKeys) => {
    expect(new Connection(16, otherKeys).send('FT.DROPINDEX i DD').replies).toBe('+OK\r\n');
    const connection = new Connection(17, otherKeys).send('FT.DROPINDEX i DD');
    expect([connection.replies, connection.resume()]).toEqual(['', '+OK\r\n']);
    expect(connection.session.run('DBSIZE')).toBe(0);
    expect(connection.session.run('FT.TAGVALS other g')).toEqual([]);
  },
);

test('a failure after the first step says that the index is dropped, and no client retries it', () => {
  const connection = new Connection().send('FT.DROPINDEX i DD');
  connection.hasLeader = false;
  expect(connection.resume()).toMatch(/^-ERR The index is dropped, .*NO_LEADER\)\r\n$/);
  connection.replies = '';
  expect(connection.send('FT.DROPINDEX other DD').resume()).not.toContain('is dropped');
});
