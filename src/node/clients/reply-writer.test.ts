/** Replies are sent in order, and adjacent ones in one piece. */

import { describe, expect, test } from 'vitest';
import { asciiBytes } from '../../base/text.ts';
import { millis } from '../../base/units.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import { newRequestView, writeRequest } from '../../core/protocol/client.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { ReplyReader } from '../../core/protocol/replies.ts';
import { FLAG, REPLY, REQUEST } from '../../core/protocol/wire.ts';
import { PLAIN_HEADROOM } from '../../core/protocol/writer.ts';
import { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { Connections } from './connection-table.ts';
import { newConnections } from './testing/connections.ts';

const NONE = new Uint8Array(0);
const limits = {
  connectionsMax: 9,
  pipelineMax: 4096,
  unsentBytesMax: 1e6,
  unsentTotalBytesMax: 1e7,
  partialTotalBytesMax: 1e7,
  openWorkMax: 1_000,
  slowReaderMs: 1000,
};

class Fixture {
  readonly sent: Uint8Array[] = [];
  readonly lane = new ResultLane(PLAIN_HEADROOM);
  readonly connections: Connections;
  readonly #writer = new FrameWriter(0);
  readonly #view = newRequestView();
  #asked = 0;

  constructor(keepsBytes = true, unsentTotalBytesMax = limits.unsentTotalBytesMax) {
    const send = (_: number, bytes: Uint8Array) => void this.sent.push(bytes);
    this.connections = newConnections({ ...limits, unsentTotalBytesMax }, { keepsBytes, send });
    this.connections.open(1, millis(0));
  }

  /** Opens consecutive slots for requests. */
  ask(...requests: readonly { command: number; flags?: number }[]): void {
    for (const { command, flags = 0 } of requests) {
      this.#view.command = command;
      this.#view.flags = flags;
      this.#view.seq = this.#asked++;
      this.#view.key = asciiBytes('key');
      writeRequest(this.#writer, this.#view);
    }
    this.connections.receive(1, this.#writer.take(), millis(1));
    const { out } = this.connections;
    const connection = this.connections.find(1)!;
    for (let row = 0; row < out.requests.count; row++) this.connections.openSlot(connection, row);
    out.clear();
  }

  answer(slot: number, status: number, value: Uint8Array): void {
    this.lane.push(status, 1, value, 0, value.length);
    this.connections.complete(1, slot, this.lane, this.lane.count - 1);
  }

  /** Ends a turn. Returns the sent replies and the number of pieces. */
  flush(): { pieces: number; replies: [number, number, string][] } {
    this.connections.flush(millis(1));
    const reader = new ReplyReader();
    for (const bytes of this.sent) reader.receive(bytes);
    expect(reader.broken).toBe(false);
    const replies = Array.from({ length: reader.count }, (_, row): [number, number, string] => [
      reader.seq[row]!,
      reader.command[row]!,
      String.fromCharCode(...reader.value(row)),
    ]);
    const pieces = this.sent.splice(0).length;
    this.lane.clear();
    return { pieces, replies };
  }
}

const get = { command: REQUEST.GET };

describe('replies', () => {
  test('to a batch of plain GETs are sent in one piece, both hits and misses', () => {
    const fixture = new Fixture();
    fixture.ask(get, get, get, get);
    fixture.answer(0, STATUS.VALUE, asciiBytes('first'));
    fixture.answer(1, STATUS.NOT_FOUND, NONE);
    fixture.answer(2, STATUS.VALUE, asciiBytes('x'.repeat(300)));
    fixture.answer(3, STATUS.VALUE, asciiBytes('last'));
    expect(fixture.flush()).toEqual({
      pieces: 1,
      replies: [
        [0, REPLY.VALUE, 'first'],
        [1, REPLY.NOT_FOUND, ''],
        [2, REPLY.VALUE, 'x'.repeat(300)],
        [3, REPLY.VALUE, 'last'],
      ],
    });
  });

  test('without a value do not overwrite the previous value', () => {
    const fixture = new Fixture();
    fixture.ask(get, get);
    fixture.answer(0, STATUS.VALUE, asciiBytes('before'));
    fixture.answer(1, STATUS.VALUE, NONE);
    expect(fixture.flush().replies).toEqual([
      [0, REPLY.VALUE, 'before'],
      [1, REPLY.VALUE, ''],
    ]);
  });

  test('of other formats stay in order', () => {
    const fixture = new Fixture();
    fixture.ask(
      get,
      { command: REQUEST.GET, flags: FLAG.TYPED },
      get,
      { command: REQUEST.PUT },
      get,
      get,
    );
    fixture.answer(0, STATUS.VALUE, asciiBytes('a'));
    fixture.answer(1, STATUS.VALUE, asciiBytes('b'));
    fixture.answer(2, STATUS.VALUE, NONE);
    fixture.answer(3, STATUS.OK, NONE);
    fixture.connections.refuse(1, 4, { code: 'UNAVAILABLE', detail: 'x' });
    fixture.answer(5, STATUS.VALUE, asciiBytes('c'));
    const { replies } = fixture.flush();
    expect(replies.map(([seq]) => seq)).toEqual([0, 1, 2, 3, 4, 5]);
    expect(replies.map(([, command]) => command)).toEqual([
      ...[REPLY.VALUE, REPLY.RESULT, REPLY.VALUE, REPLY.OK, REPLY.ERROR, REPLY.VALUE],
    ]);
    expect(replies.map(([, , value]) => value).filter((value) => value.length === 1)).toEqual([
      ...['a', 'b', 'c'],
    ]);
  });

  test('keep their content while they wait for an earlier one', () => {
    const fixture = new Fixture();
    fixture.ask(get, get, get);
    fixture.answer(1, STATUS.VALUE, asciiBytes('early'));
    expect(fixture.flush().replies).toEqual([]);
    fixture.answer(2, STATUS.VALUE, asciiBytes('later'));
    fixture.answer(0, STATUS.VALUE, asciiBytes('first'));
    expect(fixture.flush().replies.map(([seq, , value]) => [seq, value])).toEqual([
      [0, 'first'],
      [1, 'early'],
      [2, 'later'],
    ]);
  });

  test('of several megabytes are sent to a Redis client one by one', () => {
    const fixture = new Fixture();
    const { connections } = fixture;
    connections.receive(1, asciiBytes('*2\r\n$3\r\nGET\r\n$1\r\nk\r\n'.repeat(3)), millis(1));
    for (const row of [0, 1, 2]) {
      connections.openSlot(connections.find(1)!, row);
      fixture.answer(row, STATUS.VALUE, new Uint8Array(5_000_000).fill(row));
    }
    connections.flush(millis(1));
    const replyBytes = 5_000_000 + '$5000000\r\n\r\n'.length;
    const pieces = fixture.sent.map((bytes) => [bytes.length, bytes.at(-3)]);
    expect(pieces).toEqual([0, 1, 2].map((row) => [replyBytes, row]));
  });

  test('beyond the bytes of one flush wait for later turns, and survive the reuse of their lane', () => {
    const fixture = new Fixture(true, 1e8);
    const { connections, lane, sent } = fixture;
    const rows = [0, 1, 2, 3, 4, 5, 6];
    const replyOf = (row: number): Buffer => Buffer.from(`+${`${row}`.repeat(5_000_000)}\r\n`);
    connections.receive(1, asciiBytes('*2\r\n$5\r\nHVALS\r\n$1\r\nk\r\n'.repeat(7)), millis(1));
    for (const row of rows) {
      connections.openSlot(connections.find(1)!, row);
      fixture.answer(
        row,
        STATUS.VALUE,
        Buffer.concat([Buffer.alloc(RESULT_HEAD_BYTES), replyOf(row)]),
      );
    }
    const laneBuffer = lane.values.buffer;
    const sentByTurn = [1, 2, 3].map((now) => {
      connections.flush(millis(now));
      lane.clear();
      lane.push(STATUS.VALUE, 1, new Uint8Array(20_000_000), 0, 20_000_000);
      return sent.length;
    });
    expect(sentByTurn).toEqual([3, 5, 7]);
    expect(connections.sender.deadline).toBe(Number.POSITIVE_INFINITY);
    expect(rows.filter((row) => !replyOf(row).equals(sent[row]!))).toEqual([]);
    expect(sent[6]!.buffer === laneBuffer).toBe(true);
  });

  test('reuse their buffer if the port copies them', () => {
    const fixture = new Fixture(false);
    const memories = new Set<unknown>();
    for (let turn = 0; turn < 50; turn++) {
      fixture.ask(get);
      fixture.answer(turn, STATUS.VALUE, new Uint8Array(20_000).fill(turn));
      expect(fixture.sent).toEqual([]);
      fixture.connections.flush(millis(1));
      const [bytes] = fixture.sent.splice(0);
      expect(bytes!.at(-1)).toBe(turn);
      memories.add(bytes!.buffer);
      fixture.lane.clear();
    }
    expect(memories.size).toBe(1);
  });

  test('are never overwritten if the port keeps them', () => {
    const fixture = new Fixture();
    const left: { bytes: Uint8Array; copy: Uint8Array }[] = [];
    for (let turn = 0; turn < 50; turn++) {
      fixture.ask(get);
      fixture.answer(turn, STATUS.VALUE, new Uint8Array(20_000).fill(turn));
      fixture.connections.flush(millis(1));
      for (const bytes of fixture.sent.splice(0)) left.push({ bytes, copy: bytes.slice() });
      fixture.lane.clear();
    }
    expect(left.length).toBe(50);
    expect(left.every(({ bytes, copy }) => bytes.every((byte, at) => byte === copy[at]))).toBe(
      true,
    );
  });
});

describe('the replies to a pipeline of reports', () => {
  const REPORT = 'COMMAND INFO nothing\r\n';
  const UNKNOWN = '*1\r\n$-1\r\n';

  /** Returns the fixture, and a function that runs a turn at a time and returns what it has sent. */
  function pipeline(text: string) {
    const { connections, sent } = new Fixture();
    connections.receive(1, asciiBytes(text), millis(1));
    const takeSent = () => sent.splice(0).map((bytes) => String.fromCharCode(...bytes));
    function turn(now: number): string[] {
      const { out } = connections;
      const connection = connections.find(1)!;
      connections.beginTurn(millis(now));
      for (let row = 0; row < out.requests.count; row++) {
        const slot = connections.openSlot(connection, row);
        if (out.requests.operation[row] === 0) connections.answerLocally(connection, slot);
      }
      out.clear();
      connections.flush(millis(now));
      return takeSent();
    }
    return { connections, turn, takeSent };
  }

  test('leave together, although each takes a turn', () => {
    const { turn } = pipeline(REPORT.repeat(3));
    expect([1, 1, 1].map(turn)).toEqual([[], [], [UNKNOWN.repeat(3)]]);
  });

  test('do not wait for a request that its turn does not answer', () => {
    const { turn } = pipeline(`${REPORT}GET key\r\n`);
    expect([1, 1].map(turn)).toEqual([[], [UNKNOWN]]);
  });

  test('leave once the first of them has waited for 2 ms', () => {
    const { turn } = pipeline(REPORT.repeat(5));
    expect([1, 2, 3].map(turn)).toEqual([[], [], [UNKNOWN.repeat(3)]]);
  });

  test('leave if the rest of the pipeline is not parsed', () => {
    const { connections, turn } = pipeline(REPORT.repeat(2));
    turn(1);
    connections.flow.throttle(connections.find(1)!, millis(1));
    expect(turn(connections.sender.deadline)).toEqual([UNKNOWN]);
  });

  test('are not overtaken by a push', () => {
    const { connections, turn, takeSent } = pipeline(REPORT.repeat(2));
    turn(1);
    connections.push(1, [asciiBytes('push')]);
    expect(takeSent()).toEqual([UNKNOWN, 'push']);
  });
});
