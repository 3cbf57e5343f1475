/**
 * linearizable: a client's transactions and calls give the results of the reference store.
 *
 * 1. The committed log is the order of all writes. A write's reply is what the reference answered
 *    at its place in the log. A write runs at most once, and never if it was refused.
 * 2. A read's reply is what the reference would have answered at some point since the read was sent.
 *    No log tells which subscribers its node has counted, so a script may list any of the channels.
 *
 * A payload identifies its request. The reference may learn of a commit after the client does, so a
 * reply without a match stays open until the run ends.
 */
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import { LateViolation } from '../../world/faults.ts';
import { violate } from '../online/violate.ts';
import type { Answer } from '../reference/answer.ts';
import { REPLIES_AT, withoutCounts } from '../reference/command-list.ts';
import type { TextCommand } from '../reference/commands.ts';
import { showCall, showResults, showText } from '../reference/show.ts';
import type { ReferenceStore } from '../reference/store.ts';
import { POSSIBLE_COUNTS } from '../reference/subscribers.ts';

interface Sent {
  readonly name: string;
  readonly isWrite: boolean;
  /** Null for a CALL, whose commands name their databases. */
  readonly database: number | null;
}

interface Request extends Sent {
  /** What the reference has answered, or for a read could have. */
  readonly answers: Answer[];
  reply: Answer | 'refused' | null;
  readonly payload: string;
  repliedUs: number;
}

const isSame = (left: Answer, right: Answer): boolean =>
  left.status === right.status && left.revision === right.revision && left.value === right.value;

/** A CALL's result has only the replies. */
const repliesOf = (answer: Answer): Answer =>
  answer.status === STATUS.VALUE ? { ...answer, value: answer.value!.slice(REPLIES_AT) } : answer;

/** What the store could answer to a read in its present state. */
function readIn(store: ReferenceStore, payload: string, { database }: Sent): Answer[] {
  if (database !== null) return [store.read(payload, { database })];
  const counts = payload.includes('CHANNELS') ? POSSIBLE_COUNTS : [[]];
  return counts.map((subscribers) => repliesOf(store.readCommands(payload, subscribers)));
}

export class TransactionResults {
  readonly #writes = new Map<string, Request>();
  readonly #reads = new Map<string, Request>();
  #store: ReferenceStore | null = null;
  readonly #nowUs: () => number;

  constructor(nowUs: () => number) {
    this.#nowUs = nowUs;
  }

  sent(payload: string, sent: Sent): void {
    const { isWrite } = sent;
    const answers = isWrite || this.#store === null ? [] : readIn(this.#store, payload, sent);
    (isWrite ? this.#writes : this.#reads).set(payload, {
      ...sent,
      answers,
      reply: null,
      payload,
      repliedUs: 0,
    });
  }

  /** 'refused': the node said that it was not applied. */
  replied(payload: string, reply: Answer | 'refused'): void {
    const write = this.#writes.get(payload);
    Object.assign(write ?? this.#reads.get(payload)!, { reply, repliedUs: this.#nowUs() });
    if (write !== undefined) checkWrite(write);
    else this.#closeIfMatched(payload);
  }

  /** The client will get no reply. A write may still be applied. */
  abandoned(payload: string): void {
    this.#reads.delete(payload);
  }

  /** The reference has run a command. */
  applied({ operation, database, value }: TextCommand, answer: Answer): void {
    const isCall = operation === OPERATION.COMMANDS;
    if (!isCall && operation !== OPERATION.TRANSACTION) return;
    const write = this.#writes.get(isCall ? withoutCounts(value) : value);
    if (write === undefined) return;
    if (write.database !== (isCall ? null : database)) {
      violate('linearizable', `transaction ${write.name} ran in database ${database}`);
    }
    write.answers.push(isCall ? repliesOf(answer) : answer);
    checkWrite(write);
  }

  /** The reference has started an entry or applied a command. */
  changed(store: ReferenceStore): void {
    this.#store = store;
    for (const [payload, read] of this.#reads) {
      read.answers.push(...readIn(store, payload, read));
      this.#closeIfMatched(payload);
    }
  }

  /** Call it once the reference has every committed entry. */
  checkAllMatched(): void {
    for (const read of this.#reads.values()) {
      const { reply, answers } = read;
      if (reply === null || reply === 'refused') continue;
      const first =
        answers[0] && `\n  It has ${showResults(reply, answers[0])} when the read was sent.`;
      fail(read, `shows a state that never existed${first ?? ''}`);
    }
    for (const write of this.#writes.values()) {
      const { reply, answers } = write;
      if (reply === null || reply === 'refused' || answers.length > 0) continue;
      fail(write, 'was answered, but is not in the log');
    }
  }

  #closeIfMatched(payload: string): void {
    const { reply, answers } = this.#reads.get(payload)!;
    if (reply === null) return;
    if (reply === 'refused' || answers.some((answer) => isSame(answer, reply))) {
      this.#reads.delete(payload);
    }
  }
}

function fail({ name, isWrite, payload, repliedUs }: Request, what: string): never {
  const commands = showCall(payload) ?? `the transaction ${showText(payload)}`;
  const message = `${isWrite ? 'transaction' : 'read'} ${name} ${what}\n  The client sent: ${commands}`;
  if (repliedUs === 0) violate('linearizable', message);
  throw new LateViolation('linearizable', message, repliedUs);
}

function checkWrite(write: Request): void {
  const { name, answers, reply } = write;
  const [answer] = answers;
  if (answer === undefined) return;
  if (answers.length > 1) violate('linearizable', `transaction ${name} ran twice`);
  if (answer.status === STATUS.MALFORMED) {
    violate('linearizable', `transaction ${name} was proposed below its feature level`);
  }
  if (reply === 'refused') {
    // A result that does not fit its turn is refused, if the transaction changed nothing.
    if (answer.status !== STATUS.VALUE) return;
    fail(write, 'was refused, but is applied');
  } else if (reply !== null && !isSame(answer, reply) && !isDropped(answer, reply)) {
    fail(write, `has ${showResults(reply, answer)}`);
  }
}

const isDropped = (answer: Answer, reply: Answer): boolean =>
  (answer.status === STATUS.VALUE && reply.status === STATUS.APPLIED_RESULT_DROPPED) ||
  (answer.status === STATUS.CONDITION_FAILED &&
    reply.status === STATUS.CONDITION_FAILED_VALUE_DROPPED);
