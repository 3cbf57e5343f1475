/**
 * Runs parsed commands on a client, and holds what MULTI and WATCH collect. It touches neither a
 * terminal nor files.
 *
 * 1. A command sends its request before `run` returns, so pipelined commands keep their order.
 *    The exceptions are those that `runsAlone` names.
 * 2. After MULTI nothing is sent until EXEC. A transaction never runs without one of its parts: after
 *    an invalid command or a failed WATCH, EXEC sends nothing.
 * 3. Commands go as steps if they can, because only steps return statuses and revisions.
 *    A transaction goes as words if one of its commands must.
 */

import { ApexError } from '../../../clients/js/apex_kv.mjs';
import type { Login } from '../../client/access.ts';
import type { Connector } from '../../client/connector.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Call, Listing, Steps } from './commands/command.ts';
import { conditional } from './commands/options.ts';
import { commandNamed } from './commands/table.ts';
import type { Parsed } from './grammar.ts';
import { guardedKeysOf, runGuarded } from './guard.ts';
import { helpOn } from './help.ts';
import { conditionFailed, mistake, OK, type Reply, refusalOf, refused, replyOf } from './reply.ts';
import { maySpread, runSpread } from './spread.ts';
import { type Listener, subscribe } from './subscription.ts';
import { MIXED, Transaction } from './transaction.ts';
import { wait } from './waiting.ts';

/** Takes the keys of KEYS page by page, instead of the reply. Returns false to stop the listing. */
export type KeySink = (keys: readonly Uint8Array[]) => boolean;

const KEYS_PER_PAGE = 4096;
/** How often EXEC checks its conditions again, if their keys keep changing. */
const CHECKS_MAX = 16;
const NOTHING_RAN = { succeeded: true, failedCondition: null, revision: 0, results: [] };

const NOT_RUN = {
  collection: refused('WRONG_TYPE', 'the key holds a collection, not a string; nothing ran'),
  busy: refused('OVERLOADED', 'the key kept changing; nothing ran'),
};

export class Interpreter {
  readonly #connector: Connector;
  #transaction = new Transaction();
  #database: number;

  constructor(connector: Connector, database = 0) {
    this.#connector = connector;
    this.#database = database;
  }

  get prompt(): string {
    const database = this.#database === 0 ? '' : `[${this.#database}]`;
    return `apex${database}${this.#transaction.isOpen ? '(tx)' : ''}> `;
  }

  /** Whether the commands before and after this one must wait: it takes several requests. */
  runsAlone({ name, action }: Parsed): boolean {
    if (action.kind === 'steps') return guardedKeysOf([action]).length > 0 || maySpread(action);
    if (action.kind === 'exec') return this.#transaction.takesRounds;
    return action.kind === 'keys' || action.kind === 'auth' || isGuard(name);
  }

  /** Null: the command has no answer. Subscribing and waiting need `listener`. */
  async run(
    parsed: Parsed,
    sink: KeySink | null = null,
    listener: Listener | null = null,
  ): Promise<Reply | null> {
    const { action } = parsed;
    if (action.kind === 'empty' || action.kind === 'quit') return null;
    if (action.kind === 'help') return helpOn(action.topic);
    const transaction = this.#transaction;
    if (action.kind === 'subscribe' && listener !== null && !transaction.isOpen) {
      return await subscribe(this.#connector, action, listener);
    }
    if (action.kind === 'call' && action.waits && listener !== null && !transaction.isOpen) {
      return await this.#wait(action, listener);
    }
    const running = transaction.isOpen ? this.#runInMulti(parsed) : this.#runNow(parsed, sink);
    const reply = await running.catch(refusalOfError);
    if (reply !== OK && isGuard(parsed.name)) transaction.abort('a WATCH failed');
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
      case 'call':
        return await this.#call(action);
      case 'select':
        return this.#select(action.database);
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
      case 'auth':
        return await this.#logIn(action.login);
      case 'ping':
        await this.#connector.client.ping();
        return { kind: 'word', word: 'PONG' };
      case 'metrics':
        return { kind: 'metrics', metrics: await this.#connector.client.metrics() };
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

  async #logIn(login: Login): Promise<Reply> {
    if (this.#connector.logIn === undefined) {
      return mistake('MALFORMED', 'the console runs as the user of the page; use its Log in');
    }
    await this.#connector.logIn(login);
    return OK;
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
    if (transaction.needsWords) {
      return transaction.canBeWords ? await this.#execWords(transaction) : MIXED;
    }
    const guarded = { conditions, steps, keys: transaction.guardedKeys };
    const result =
      steps.length + conditions.length === 0
        ? NOTHING_RAN
        : await runGuarded(this.#connector.client, guarded, { db: this.#database });
    if (typeof result === 'string') {
      return transaction.canBeWords ? await this.#execWords(transaction) : NOT_RUN[result];
    }
    if (!result.succeeded) return transaction.failureOf(result);
    return await transaction.replyOfRows(result, (call) => this.#call(call));
  }

  /** Words can only depend on revisions. So it tests the conditions, and then pins their keys. */
  async #execWords(transaction: Transaction): Promise<Reply> {
    const db = this.#database;
    const { conditions: checks } = transaction;
    const reads = checks.map(({ key }) => ({ op: 'length', key }) as const);
    const commands = transaction.calls.map(({ words }) => words);
    for (let attempt = 0; attempt < CHECKS_MAX; attempt++) {
      const test =
        checks.length === 0
          ? NOTHING_RAN
          : await this.#connector.client.transaction(checks, reads, { db });
      if (!test.succeeded) return transaction.failureOf(test);
      // A watch keeps its own number, which also says since when a key is missing.
      const conditions = checks.map((check, at) => ({
        key: check.key,
        revision: check.is === 'revision' ? Number(check.revision) : test.results[at]!.revision,
      }));
      const raws = await this.#connector.client.callAll(commands, { db, conditions, raw: true });
      if (raws !== null) return await transaction.replyOfCalls(raws, (call) => this.#call(call));
    }
    return refused('OVERLOADED', 'the keys of CHECK kept changing; no command ran');
  }

  /** It asks no node: if SELECT could fail, a script would go on in the wrong database. */
  #select(database: number): Reply {
    if (this.#transaction.conditions.length > 0 && database !== this.#database) {
      this.#transaction.abort('SELECT came after WATCH; a transaction has one database');
    }
    this.#database = database;
    return OK;
  }

  #call({ words, reply, isStale }: Call): Promise<Reply> {
    const options = { db: this.#database, stale: isStale, raw: true } as const;
    return this.#connector.client.call(words, options).then(reply, refusalOfError);
  }

  /** Only a command that finds nothing needs a connection. It may name keys of several groups. */
  async #wait(action: Call, listener: Listener): Promise<Reply | null> {
    const database = this.#database;
    const first = await this.#call(action);
    const isEmpty = first.kind === 'result' && first.status === 'NOT_FOUND';
    if (!isEmpty && !(first.kind === 'refused' && first.code === 'CROSSSLOT')) return first;
    return await wait(this.#connector, { words: action.words as Uint8Array[], database }, listener);
  }

  async #steps(action: Steps): Promise<Reply> {
    if (maySpread(action)) return await runSpread(this.#connector.client, action, this.#database);
    const { steps, reply, request, call, isStale } = action;
    const options = { db: this.#database, stale: isStale };
    if (request === null) {
      const guarded = { conditions: [], steps, keys: guardedKeysOf([action]) };
      const result = await runGuarded(this.#connector.client, guarded, options);
      if (typeof result !== 'string') return reply(result.results);
      return result === 'busy' && call !== null ? await this.#call(call) : NOT_RUN[result];
    }
    const result = await this.#connector.client.send(request, options);
    if (result.status !== 'CONDITION_FAILED') return replyOf(result);
    // Only CAS has a condition here, and it returns the current value.
    const { value, revision } = result;
    const why =
      value.length === 0 ? 'the key does not exist or is empty' : `it holds ${printable(value)}`;
    return { ...conditionFailed(why, revision), value };
  }

  async #watch(keys: readonly Uint8Array[]): Promise<Reply> {
    const checks = await this.#connector.client.unchanged(keys, { db: this.#database });
    return this.#transaction.watch(checks) ?? OK;
  }

  async #keys(listing: Listing, sink: KeySink | null): Promise<Reply> {
    const keys: Uint8Array[] = [];
    let cursor = 0n;
    do {
      const page = await this.#page(listing, cursor);
      cursor = page.cursor;
      if (sink === null) keys.push(...page.keys);
      else if (!sink(page.keys)) break;
    } while (cursor !== 0n);
    return { kind: 'keys', keys, cursor: null };
  }

  async #page({ pattern, type, isStale }: Listing, cursor: bigint) {
    const { client } = this.#connector;
    const options = { db: this.#database, stale: isStale };
    if (type === null)
      return client.scanPage(cursor, { ...options, pattern, count: KEYS_PER_PAGE });
    const words = ['SCAN', cursor, 'MATCH', pattern, 'COUNT', KEYS_PER_PAGE, 'TYPE', type];
    const [next, keys] = (await client.call(words, { ...options, raw: true })) as [
      Buffer,
      Buffer[],
    ];
    return { cursor: BigInt(`${next}`), keys };
  }
}

function refusalOfError(error: unknown): Reply {
  if (!(error instanceof ApexError)) throw error;
  return refusalOf(error);
}

const isGuard = (name: string): boolean => commandNamed(name)?.trait === 'guard';
