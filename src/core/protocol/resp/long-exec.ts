/**
 * The reply to an EXEC with many local commands, such as INFO. Running them all in one turn would
 * delay the heartbeats, so the node runs a few in each (node/clients/exec-builder.ts).
 *
 * 1. The store has already run the commands on keys, atomically. Their result is copied here.
 * 2. Nothing is sent, and no further command of the connection is parsed, until the reply is whole.
 * 3. Pushes may overtake the reply. So they keep the protocol from before a HELLO of the transaction.
 */
import { WORK } from '../../budget/budget.ts';
import type { Reply } from '../../commands/replies.ts';
import { Rows } from '../../commands/result-reader.ts';
import { RespWriter } from '../../commands/writer.ts';

/** An EXEC whose local commands need more work is long. All long ones do this much in a turn. */
export const LOCAL_WORK_MAX = 16 * WORK.REPORT;

/** One command of the transaction. */
export interface ExecPart {
  readonly reply: Reply;
  /** It is 0 for a command that the store has run. */
  readonly work: number;
}

export class LongExec {
  readonly #parts: readonly ExecPart[];
  readonly #connection: { isResp3: boolean };
  readonly #rows = new Rows();
  readonly #out = new RespWriter();
  /** The protocol as the commands so far have left it. */
  #isResp3: boolean;
  #next = 0;

  constructor(parts: readonly ExecPart[], result: Rows, connection: { isResp3: boolean }) {
    const bytes = new Uint8Array(result.source.subarray(result.at, result.end));
    this.#parts = parts;
    this.#connection = connection;
    this.#isResp3 = connection.isResp3;
    this.#rows.beginRows(bytes, bytes.length);
    this.#out.isResp3 = connection.isResp3;
    this.#out.array(parts.length);
  }

  get isDone(): boolean {
    return this.#next === this.#parts.length;
  }

  /** The size of the store's result and of the reply so far. */
  get bytes(): number {
    return this.#rows.source.length + this.#out.arena.pendingBytes;
  }

  /** Writes the next replies until their work reaches `most`, and returns that work. */
  advance(most: number): number {
    const connection = this.#connection;
    const { isResp3: forPushes } = connection;
    connection.isResp3 = this.#isResp3;
    let spent = 0;
    while (spent < most && !this.isDone) {
      const { reply, work } = this.#parts[this.#next++]!;
      reply(this.#out, this.#rows);
      spent += work;
    }
    this.#isResp3 = connection.isResp3;
    if (!this.isDone) connection.isResp3 = forPushes;
    return spent;
  }

  take(): Uint8Array {
    return this.#out.arena.take();
  }
}
