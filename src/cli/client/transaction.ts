/** The watches and queued commands of the next EXEC. They fit one request. */
import type { TransactionResult } from '../../../clients/js/apex_kv.mjs';
import {
  ABSENT_SINCE,
  TX_BYTES_MAX,
  TX_COMMAND_BYTES,
  TX_HEAD_BYTES,
} from '../../core/transaction.ts';
import { printable } from '../../terminal/quoting.ts';
import { type Call, type Steps, steps } from './commands/command.ts';
import { whyFailed } from './commands/options.ts';
import type { KeyCondition, RawReply, Step } from './connect.ts';
import type { Parsed } from './grammar.ts';
import { guardedKeysOf } from './guard.ts';
import {
  conditionFailed,
  type Label,
  mistake,
  OK,
  type Refused,
  type Reply,
  refused,
} from './reply.ts';

type Queued = { readonly label: Label; readonly action: Steps | Call };

/** A CHECK is a condition, so it has no steps and no words. */
const CHECKED = steps([], () => OK);

export const MIXED = mistake(
  'MALFORMED',
  'REVISION, SET or DELEX with IFREV, and SCAN with PREFIX cannot share a transaction with ' +
    'a command on collections, bits or scripts; use CHECK key IFREV, or SCAN with MATCH',
);

type Ask = (call: Call) => Promise<Reply>;

export class Transaction {
  /** Whether MULTI has come. */
  isOpen = false;
  abortedBecause: string | null = null;
  /** The watches, then the CHECKs. */
  readonly conditions: KeyCondition[] = [];
  readonly #queued: Queued[] = [];
  #hasCall = false;
  #hasStepsOnly = false;
  #watches = 0;
  #bytes = TX_HEAD_BYTES;

  get steps(): Step[] {
    return this.#queued.flatMap(({ action }) => (action.kind === 'steps' ? action.steps : []));
  }

  get guardedKeys(): KeyCondition['key'][] {
    return guardedKeysOf(
      this.#queued.flatMap(({ action }) => (action.kind === 'steps' ? action : [])),
    );
  }

  /** The same commands as words. */
  get calls(): Call[] {
    return this.#queued.flatMap(({ action }) => storeCallOf(action) ?? []);
  }

  /** Whether steps cannot express a command. */
  get needsWords(): boolean {
    return this.#hasCall;
  }

  get canBeWords(): boolean {
    return !this.#hasStepsOnly;
  }

  /** Whether EXEC takes more than one request. */
  get takesRounds(): boolean {
    return this.#queued.some(({ action }) => action.kind === 'call') || this.guardedKeys.length > 0;
  }

  abort(because: string): void {
    this.abortedBecause ??= because;
  }

  watch(checks: readonly KeyCondition[]): Refused | null {
    const failure = this.#reserve(checks);
    if (failure !== null) return failure;
    for (const check of checks) this.#watches = this.conditions.push(check);
    return null;
  }

  queue(parsed: Parsed): Reply {
    const failure = this.#add(parsed);
    if (failure === null) return { kind: 'word', word: 'QUEUED' };
    this.abort('a command after MULTI was refused');
    return failure;
  }

  /** What EXEC prints for the steps' rows. `ask` runs a command that the node answers. */
  replyOfRows({ results, revision }: TransactionResult, ask: Ask): Promise<Reply> {
    let at = 0;
    return this.#list(revision, (action) => {
      if (action.kind === 'call') return ask(action);
      at += action.steps.length;
      return action.reply(results.slice(at - action.steps.length, at));
    });
  }

  /** What EXEC prints for the replies of `calls`. */
  replyOfCalls(raws: readonly RawReply[], ask: Ask): Promise<Reply> {
    let at = 0;
    return this.#list(null, (action) => {
      const call = storeCallOf(action);
      if (call !== null) return call.reply(raws[at++]!);
      return action.kind === 'call' ? ask(action) : OK;
    });
  }

  async #list(
    revision: number | null,
    answer: (action: Steps | Call) => Reply | Promise<Reply>,
  ): Promise<Reply> {
    const items = [];
    for (const { label, action } of this.#queued)
      items.push({ label, reply: await answer(action) });
    return { kind: 'list', status: 'VALUE', items, revision };
  }

  failureOf(result: TransactionResult): Reply {
    const at = result.failedCondition!;
    const revision = result.revision < ABSENT_SINCE ? result.revision : 0;
    const check = this.conditions[at]!;
    const why = at < this.#watches ? 'changed after WATCH' : whyFailed(check, revision);
    const key = printable(Buffer.from(check.key));
    return conditionFailed(`the key ${key} ${why}; no command ran`, revision);
  }

  #add(parsed: Parsed): Reply | null {
    const { name, action } = parsed;
    if (action.kind === 'mistake') return action;
    if (action.kind === 'check') {
      const failure = this.#reserve([action.condition]);
      if (failure !== null) return failure;
      this.conditions.push(action.condition);
      this.#queued.push({ label: parsed, action: CHECKED });
      return null;
    }
    if (action.kind !== 'steps' && action.kind !== 'call') {
      return mistake('MALFORMED', `${name} cannot be used between MULTI and EXEC`);
    }
    if (action.kind === 'call') this.#hasCall ||= !action.isLocal;
    else this.#hasStepsOnly ||= action.call === null;
    if (this.#hasCall && this.#hasStepsOnly) return MIXED;
    const failure = this.#reserve(action.kind === 'call' ? [action.words] : action.steps);
    if (failure === null) this.#queued.push({ label: parsed, action });
    return failure;
  }

  #reserve(parts: readonly (Step | KeyCondition | Call['words'])[]): Refused | null {
    for (const part of parts) this.#bytes += TX_COMMAND_BYTES + bytesIn(part);
    if (this.#bytes <= TX_BYTES_MAX) return null;
    return refused('TRANSACTION_TOO_LARGE', 'the watches and queued commands exceed 16 MiB');
  }
}

function storeCallOf(action: Steps | Call): Call | null {
  if (action.kind === 'steps') return action.call;
  return action.isLocal ? null : action;
}

/** The length of all keys and values in a step or a condition. */
function bytesIn(part: unknown): number {
  if (part instanceof Uint8Array) return part.length;
  if (typeof part !== 'object' || part === null) return 0;
  return Object.values(part).reduce((sum: number, field) => sum + bytesIn(field), 0);
}
