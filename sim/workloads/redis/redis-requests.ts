/**
 * Draws a Redis client's next commands, and judges their replies.
 *
 * They use the keys of the native clients, and enter the same history. So the oracle and the
 * linearizability checker see both protocols at once.
 */
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { NOT_FOUND, OK, refused, type StoreCall } from '../../check/linearizable/store.ts';
import { violate } from '../../check/online/violate.ts';
import type { Stream } from '../../world/streams.ts';
import { expiringKey } from '../entries/expiring-keys.ts';
import { put } from '../native/actions.ts';
import type { History, Pending } from '../replies/history.ts';

export interface RedisRequest {
  readonly words: readonly string[];
  /** The calls in the history that its reply ends. */
  readonly pending: readonly Pending[];
  /** Gets any reply but an error. */
  readonly served: (reply: RespReply) => void;
  /** Any error is a valid reply. */
  readonly mayFail?: boolean;
}

/** A command on one key, and the model's view of it. */
interface Operation {
  readonly words: readonly string[];
  readonly key: string;
  readonly call: StoreCall;
  readonly resultOf: (reply: RespReply) => string | null;
}

export interface RedisRequestOptions {
  readonly name: string;
  readonly stream: Stream;
  readonly history: History;
  readonly keys: number;
  /** The number of the current connection in the history. */
  readonly order: () => number;
}

export function wrong(what: string): never {
  violate('client-oracle', `a Redis client: ${what}`);
}

/** A command that is not part of the history, and has one right reply. */
const expecting = (text: string, ...words: string[]): RedisRequest => ({
  words,
  pending: [],
  served: (reply) => {
    if (textOf(reply) !== text) wrong(`${words[0]} got ${textOf(reply)}, not ${text}`);
  },
});

const get = (key: string): Operation => ({
  words: ['GET', key],
  key,
  call: { name: 'get' },
  resultOf: textOf,
});

const set = (key: string, value: string, ...options: string[]): Operation => ({
  words: ['SET', key, value, ...options],
  key,
  call: put(value),
  resultOf: (reply) => (textOf(reply) === 'OK' ? OK : wrong(`SET got ${textOf(reply)}`)),
});

const remove = (key: string): Operation => ({
  words: ['DEL', key],
  key,
  call: { name: 'delete' },
  resultOf: (reply) => (textOf(reply) === '1' ? OK : NOT_FOUND),
});

const OTHER_PERMILLE = 80;

export class RedisRequests {
  readonly #options: RedisRequestOptions;
  readonly #lastSeen = new Map<string, string | null>();
  #serial = 0;

  constructor(options: RedisRequestOptions) {
    this.#options = options;
  }

  /** Commands to send at once, without waiting for replies. */
  draw(): RedisRequest[] {
    const { stream, keys } = this.#options;
    const key = `k${stream.below(keys)}`;
    switch (stream.weighted([8, 3, 4, 1, 1])) {
      case 0:
        return [this.#single(this.#operation(key))];
      case 1: {
        const own = stream.pick([key, key, `n${key}`, `a${key}`]);
        const count = stream.between(1, 3);
        return this.#transaction(Array.from({ length: count }, () => this.#operationOn(own)));
      }
      case 2:
        return this.#watched(key);
      case 3: {
        const text = this.#value();
        return [expecting(text, 'ECHO', text)];
      }
      default:
        return [{ words: ['KEYS', key], pending: [], served: (reply) => checkKeys(reply, key) }];
    }
  }

  /** The same for a client that nearly always reads. */
  drawRead(): RedisRequest[] {
    const { stream } = this.#options;
    if (stream.permille(OTHER_PERMILLE)) return this.draw();
    if (stream.permille(700)) return [this.#single(get(this.#anyKey()))];
    const reads = Array.from({ length: stream.between(1, 4) }, () => get(this.#anyKey()));
    const pending = reads.map((read) => this.#call(read));
    const served = ({ items }: RespReply): void => {
      if (items.length !== reads.length) wrong(`MGET got ${items.length} values`);
      for (const [at, read] of reads.entries()) this.#answer(read, pending[at]!, items[at]!);
    };
    return [{ words: ['mget', ...reads.map(({ key }) => key)], pending, served }];
  }

  #anyKey(): string {
    const { stream, keys } = this.#options;
    if (stream.permille(300)) return expiringKey(stream);
    return `${stream.pick(['', '', '', 'n', 'a'])}k${stream.below(keys)}`;
  }

  #value(): string {
    return `${this.#options.name}.${++this.#serial}`;
  }

  #operation(key: string): Operation {
    return this.#operationOn(this.#options.stream.pick(['', '', '', 'n', 'a']) + key);
  }

  /** As in actions.ts, counters and appended texts have their own keys. */
  #operationOn(key: string): Operation {
    const { stream } = this.#options;
    const kind = stream.below(10);
    if (kind < 3) return get(key);
    if (kind < 4)
      return { ...get(key), words: ['MGET', key], resultOf: (it) => textOf(it.items[0]!) };
    if (kind < 6) return remove(key);
    if (key.startsWith('n')) {
      const by = stream.pick(['1', '10000', '100000000']);
      return { words: ['INCRBY', key, by], key, call: { name: 'increment', by }, resultOf: textOf };
    }
    if (key.startsWith('a')) {
      const value = `${this.#value()};`;
      return {
        words: ['APPEND', key, value],
        key,
        call: { name: 'append', value },
        resultOf: () => OK,
      };
    }
    return kind < 8 ? set(key, this.#value(), ...stream.pick([[], ['KEEPTTL']])) : this.#swap(key);
  }

  #swap(key: string): Operation {
    const expected = this.#lastSeen.get(key) ?? null;
    const value = this.#value();
    return {
      words: ['SET', key, value, 'GET', ...(expected === null ? ['NX'] : ['IFEQ', expected])],
      key,
      call: { name: 'swap', expected, value, deadline: null },
      resultOf: (reply) => (textOf(reply) === expected ? OK : refused(textOf(reply))),
    };
  }

  #call({ key, call }: Operation): Pending {
    const { history, name, order } = this.#options;
    return history.call(name, key, call, order());
  }

  #answer(operation: Operation, pending: Pending, reply: RespReply): void {
    if (reply.kind === '-') wrong(`${operation.words[0]} in EXEC got ${textOf(reply)}`);
    const result = operation.resultOf(reply);
    if (operation.call.name === 'get') this.#lastSeen.set(operation.key, result);
    this.#options.history.answered(pending, result);
  }

  #single(operation: Operation): RedisRequest {
    const pending = this.#call(operation);
    const served = (reply: RespReply): void => this.#answer(operation, pending, reply);
    return { words: operation.words, pending: [pending], served };
  }

  /** `check` gets EXEC's reply: its elements, or none if a watch failed. */
  #transaction(
    operations: readonly Operation[],
    check = ({ items }: RespReply): void => {
      if (items.length === 0) wrong('EXEC failed without a WATCH');
    },
  ): RedisRequest[] {
    const pending = operations.map((operation) => this.#call(operation));
    const served = (reply: RespReply): void => {
      check(reply);
      for (const [at, operation] of operations.entries()) {
        if (reply.items.length === 0) this.#options.history.declined(pending[at]!);
        else this.#answer(operation, pending[at]!, reply.items[at]!);
      }
    };
    const queued = operations.map(({ words }) => expecting('QUEUED', ...words));
    return [expecting('OK', 'MULTI'), ...queued, { words: ['EXEC'], pending, served }];
  }

  /**
   * If EXEC runs, WATCH has succeeded, the connection has not changed the key since, and the key
   * still has the value that was read.
   */
  #watched(key: string): RedisRequest[] {
    const { stream } = this.#options;
    const watch = expecting('OK', 'WATCH', key);
    const changes = stream.permille(200) ? [set(key, this.#value()), remove(key)] : [];
    const steps = [...changes, get(key)].map((operation) => this.#single(operation));
    const replies = new Map<RedisRequest, string | null>();
    const noted = [watch, ...steps].map((request) => ({
      ...request,
      served: (reply: RespReply): void => {
        request.served(reply);
        replies.set(request, textOf(reply));
      },
    }));
    const transaction = this.#transaction([get(key), set(key, this.#value())], ({ items }) => {
      if (items.length === 0) return;
      if (!replies.has(watch)) wrong('EXEC ran although WATCH failed');
      const read = replies.get(steps.at(-1)!);
      const hasWritten = changes.length > 0 && replies.has(steps[0]!);
      if (hasWritten || (read !== undefined && read !== textOf(items[0]!))) {
        wrong(`EXEC ran although ${key} changed after WATCH`);
      }
    });
    return [...noted, ...transaction];
  }
}

function checkKeys({ kind, items }: RespReply, key: string): void {
  if (kind === '*' && items.length <= 1 && items.every((item) => textOf(item) === key)) return;
  wrong(`KEYS ${key} got ${items.map(textOf)}`);
}
