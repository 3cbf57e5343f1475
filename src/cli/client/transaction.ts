/** The watches and queued commands of the next EXEC. They fit one request. */
import type { TransactionResult } from '../../../clients/js/apex_kv.mjs';
import { TX_BYTES_MAX, TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../../core/transaction.ts';
import { type Steps, steps } from './commands/command.ts';
import { whyFailed } from './commands/options.ts';
import type { KeyCondition, Step } from './connect.ts';
import type { Parsed } from './grammar.ts';
import { printable } from './quoting.ts';
import {
  conditionFailed,
  type Label,
  mistake,
  OK,
  type Refused,
  type Reply,
  refused,
} from './reply.ts';

export class Transaction {
  /** Whether MULTI has come. */
  isOpen = false;
  abortedBecause: string | null = null;
  /** The watches, then the CHECKs. */
  readonly conditions: KeyCondition[] = [];
  readonly #queued: { readonly label: Label; readonly action: Steps }[] = [];
  #watches = 0;
  #bytes = TX_HEAD_BYTES;

  get steps(): Step[] {
    return this.#queued.flatMap(({ action }) => action.steps);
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

  replyOf({ succeeded, failedCondition, results, revision }: TransactionResult): Reply {
    if (!succeeded) return this.#failureOf(failedCondition!, revision);
    let at = 0;
    const items = this.#queued.map(({ label, action }) => {
      const from = at;
      at += action.steps.length;
      return { label, reply: action.reply(results.slice(from, at)) };
    });
    return { kind: 'list', status: 'VALUE', items, revision };
  }

  #failureOf(at: number, revision: number): Reply {
    const check = this.conditions[at]!;
    const why = at < this.#watches ? 'changed after WATCH' : whyFailed(check, revision);
    const key = printable(Buffer.from(check.key));
    return conditionFailed(`the key ${key} ${why}; no command ran`, revision);
  }

  #add(parsed: Parsed): Reply | null {
    const { name, action } = parsed;
    if (action.kind === 'mistake') return action;
    if (action.kind !== 'steps' && action.kind !== 'check') {
      return mistake('MALFORMED', `${name} cannot be used between MULTI and EXEC`);
    }
    const failure = this.#reserve(action.kind === 'check' ? [action.condition] : action.steps);
    if (failure !== null) return failure;
    if (action.kind === 'check') this.conditions.push(action.condition);
    const queued = action.kind === 'check' ? steps([], () => OK) : action;
    this.#queued.push({ label: parsed, action: queued });
    return null;
  }

  #reserve(parts: readonly (Step | KeyCondition)[]): Refused | null {
    for (const part of parts) this.#bytes += TX_COMMAND_BYTES + bytesIn(part);
    if (this.#bytes <= TX_BYTES_MAX) return null;
    return refused('TRANSACTION_TOO_LARGE', 'the watches and queued commands exceed 16 MiB');
  }
}

/** The length of all keys and values in a step or a condition. */
function bytesIn(part: unknown): number {
  if (part instanceof Uint8Array) return part.length;
  if (typeof part !== 'object' || part === null) return 0;
  return Object.values(part).reduce((sum: number, field) => sum + bytesIn(field), 0);
}
