/**
 * Runs parsed commands on a client, and holds what MULTI and WATCH collect. It touches neither a
 * terminal nor files.
 *
 * 1. A command sends its request before `run` returns, so pipelined commands keep their order.
 *    The exceptions are those that `runsAlone` names.
 * 2. After MULTI nothing is sent until EXEC. A transaction never runs without one of its parts: after
 *    an invalid command or a failed WATCH, EXEC sends nothing.
 */
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import type { Listing, Steps } from './commands/command.ts';
import { conditional } from './commands/options.ts';
import type { Client, KeyCondition } from './connect.ts';
import type { Parsed } from './grammar.ts';
import { helpOn } from './help.ts';
import { printable } from './quoting.ts';
import { conditionFailed, mistake, OK, type Reply, replyOf } from './reply.ts';
import { Transaction } from './transaction.ts';

/** Takes the keys of KEYS page by page, instead of the reply. Returns false to stop the listing. */
export type KeySink = (keys: readonly Uint8Array[]) => boolean;

/** Whether the commands before and after this one must wait: it takes several steps. */
export const runsAlone = ({ name }: Parsed): boolean => name === 'KEYS' || name === 'WATCH';

const KEYS_PER_PAGE = 4096;
const NOTHING_RAN = { succeeded: true, failedCondition: null, revision: 0, results: [] };

export class Interpreter {
  readonly #client: Client;
  #transaction = new Transaction();

  constructor(client: Client) {
    this.#client = client;
  }

  get prompt(): string {
    return this.#transaction.isOpen ? 'apex(tx)> ' : 'apex> ';
  }

  /** Null: the command has no answer. */
  async run(parsed: Parsed, sink: KeySink | null = null): Promise<Reply | null> {
    const { action } = parsed;
    if (action.kind === 'empty' || action.kind === 'quit') return null;
    if (action.kind === 'help') return helpOn(action.topic);
    const transaction = this.#transaction;
    const running = transaction.isOpen ? this.#runInMulti(parsed) : this.#runNow(parsed, sink);
    const reply = await running.catch(refusalOf);
    if (parsed.name === 'WATCH' && reply !== OK) transaction.abort('a WATCH failed');
    return reply;
  }

  /** At the end of the input: the error for a MULTI that is still open. */
  end(): Reply | null {
    if (!this.#take().isOpen) return null;
    return mistake('MALFORMED', 'MULTI without EXEC; the queued commands were not sent');
  }

  async #runNow({ name, action }: Parsed, sink: KeySink | null): Promise<Reply> {
    switch (action.kind) {
      case 'mistake':
        return action;
      case 'steps':
        return await this.#steps(action);
      case 'check': {
        const { condition } = action;
        return await this.#steps(conditional({ op: 'check', key: condition.key, if: condition }));
      }
      case 'keys':
        return await this.#keys(action, sink);
      case 'watch':
        return await this.#watch(action.keys);
      case 'unwatch':
        this.#take();
        return OK;
      case 'multi':
        this.#transaction.isOpen = true;
        return OK;
      case 'ping':
        await this.#client.ping();
        return { kind: 'word', word: 'PONG' };
      case 'metrics':
        return { kind: 'metrics', metrics: await this.#client.metrics() };
      default:
        return mistake('MALFORMED', `${name} without MULTI`);
    }
  }

  async #runInMulti(parsed: Parsed): Promise<Reply> {
    switch (parsed.action.kind) {
      case 'exec':
        return await this.#exec(this.#take());
      case 'discard':
        this.#take();
        return OK;
      default:
        return this.#transaction.queue(parsed);
    }
  }

  #take(): Transaction {
    const transaction = this.#transaction;
    this.#transaction = new Transaction();
    return transaction;
  }

  async #exec(transaction: Transaction): Promise<Reply> {
    const { abortedBecause, steps, conditions } = transaction;
    if (abortedBecause !== null) {
      return mistake('MALFORMED', `EXEC sent nothing, because ${abortedBecause}`);
    }
    if (steps.length + conditions.length === 0) return transaction.replyOf(NOTHING_RAN);
    return transaction.replyOf(await this.#client.transaction(conditions, steps));
  }

  async #steps({ steps, reply, request, isStale }: Steps): Promise<Reply> {
    const options = { stale: isStale };
    if (request === null)
      return reply((await this.#client.transaction([], steps, options)).results);
    const result = await this.#client.send(request, options);
    if (result.status !== 'CONDITION_FAILED') return replyOf(result);
    // Only CAS has a condition here, and it returns the current value.
    const { value, revision } = result;
    const why =
      value.length === 0 ? 'the key does not exist or is empty' : `it holds ${printable(value)}`;
    return { ...conditionFailed(why, revision), value };
  }

  async #watch(keys: readonly Uint8Array[]): Promise<Reply> {
    const reads = keys.map((key) => ({ op: 'length', key }) as const);
    const { results } = await this.#client.transaction([], reads);
    const checks = results.map(
      ({ revision }, at): KeyCondition => ({ key: keys[at]!, is: 'revision', revision }),
    );
    return this.#transaction.watch(checks) ?? OK;
  }

  async #keys({ pattern, isStale }: Listing, sink: KeySink | null): Promise<Reply> {
    const keys: Uint8Array[] = [];
    const options = { pattern, count: KEYS_PER_PAGE, stale: isStale };
    let cursor = 0n;
    do {
      const page = await this.#client.scanPage(cursor, options);
      cursor = page.cursor;
      if (sink === null) keys.push(...page.keys);
      else if (!sink(page.keys)) break;
    } while (cursor !== 0n);
    return { kind: 'keys', keys, cursor: null };
  }
}

function refusalOf(error: unknown): Reply {
  if (!(error instanceof ApexError)) throw error;
  const { code, detail, outcome, retryAfterMs } = error;
  return { kind: 'refused', code, message: detail, outcome, retryAfterMs };
}
