/** A fake cluster in memory: one store with sessions, and a leader. It has no transactions. */
import { STATUS } from '../../../src/core/types.ts';
import { type Backend, type Link, NODES } from './backend.ts';
import * as frames from './frames.ts';

type Answer = frames.Result | frames.Refusal;

interface Session {
  floor: number;
  readonly answers: Map<number, Answer>;
}

/** Session ids use all 53 bits. */
const FIRST_SESSION = 2 ** 52 + 2 ** 31;

export class FakeBackend implements Backend {
  readonly #entries = new Map<string, frames.Result>();
  readonly #sessions = new Map<number, Session>();
  readonly #links = new Map<() => void, number>();
  #revision = 0;
  #leader = 0;
  #dead: number | null = null;

  connect(node: number, addresses: readonly string[], onDown: () => void): Link {
    this.#links.set(onDown, node);
    const serve = (request: frames.Request) =>
      new Promise<Buffer>((resolve) => {
        if (node === this.#dead) onDown();
        else resolve(this.#serve(request, node === this.#leader ? null : addresses[this.#leader]!));
      });
    return { serve, close: () => this.#links.delete(onDown) };
  }

  async leader(): Promise<number> {
    return this.#leader;
  }

  async killLeader(): Promise<void> {
    this.#dead = this.#leader;
    // Not the next address, so that the client needs a redirect.
    this.#leader = (this.#leader + 2) % NODES.length;
    for (const [onDown, node] of this.#links) if (node === this.#dead) onDown();
  }

  async restartWithAnotherLeader(): Promise<void> {
    this.#leader = (this.#leader + 2) % NODES.length;
    for (const onDown of this.#links.keys()) onDown();
  }

  #serve(request: frames.Request, leader: string | null): Buffer {
    const { command, seq } = request;
    if (command === 'HELLO') return frames.welcome(seq);
    if (command === 'AUTH')
      return frames.result(seq, { status: STATUS.OK, revision: 0, value: '' });
    if (command === 'PING') return frames.pong(seq);
    if (command === 'METRICS') return frames.metrics(seq);
    if (leader !== null && request.wantsRedirect && !request.isStale) {
      return frames.redirect(seq, leader);
    }
    const answer = request.session === 0 ? this.#apply(request) : this.#applyOnce(request);
    return 'code' in answer ? frames.refusal(seq, answer) : frames.result(seq, answer);
  }

  #applyOnce(request: frames.Request): Answer {
    const session = this.#sessions.get(request.session);
    if (session === undefined) return { code: 'SESSION_EXPIRED', outcome: 'unknown' };
    session.floor = Math.max(session.floor, request.floor);
    if (request.sequence < session.floor)
      return { code: 'SEQUENCE_BELOW_FLOOR', outcome: 'unknown' };
    const answer = session.answers.get(request.sequence) ?? this.#apply(request);
    session.answers.set(request.sequence, answer);
    return answer;
  }

  #apply({ command, payload, session }: frames.Request): Answer {
    const [key, first, second] = frames.stringsOf(payload) as [string, string, string];
    const old = this.#entries.get(key);
    const answer = (status: number, value = '') => ({ status, value, revision: this.#revision });
    const write = (value: string, returned: string | null) => {
      this.#revision++;
      this.#entries.set(key, answer(STATUS.VALUE, value));
      return returned === null ? answer(STATUS.OK) : answer(STATUS.VALUE, returned);
    };
    switch (command) {
      case 'OPEN_SESSION': {
        const id = FIRST_SESSION + ++this.#revision;
        this.#sessions.set(id, { floor: 0, answers: new Map() });
        return { ...answer(STATUS.OK), revision: id };
      }
      case 'CLOSE_SESSION':
        this.#sessions.delete(session);
        return answer(STATUS.OK);
      case 'GET':
        return old ?? answer(STATUS.NOT_FOUND);
      case 'PUT':
        return write(first, null);
      case 'DEL':
        return answer(this.#entries.delete(key) ? STATUS.OK : STATUS.NOT_FOUND);
      case 'COMPARE_AND_SWAP':
        if ((old?.value ?? null) === first) return write(second, null);
        return answer(STATUS.CONDITION_FAILED, old?.value);
      case 'APPEND': {
        const value = (old?.value ?? '') + first;
        return write(value, `${value.length}`);
      }
      case 'INCREMENT': {
        const text = old?.value ?? '0';
        if (!/^-?\d+$/.test(text)) return { code: 'NOT_AN_INTEGER', outcome: 'not-applied' };
        const sum = BigInt(text) + BigInt(first);
        if (BigInt.asIntN(64, sum) !== sum) return { code: 'OUT_OF_RANGE', outcome: 'not-applied' };
        return write(`${sum}`, `${sum}`);
      }
      default:
        return { code: 'UNKNOWN_COMMAND', outcome: 'not-applied' };
    }
  }
}
