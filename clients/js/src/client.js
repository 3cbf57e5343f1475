/** The calls of a client: arguments to requests, and results to values. apex_kv.d.ts documents them. */
const { ApexError, badArgument, errorOf, failure, named } = require('./errors.js');
const { Lock, uniqueName } = require('./locks.js');
const { Mirror } = require('./mirror.js');
const { Pool, split } = require('./pool.js');
const { readRange } = require('./ranges.js');
const { bare, COMMAND, checkPayload, swap, withKey, withValue } = require('./requests.js');
const { evalWords } = require('./script.js');
const { TopicFeed } = require('./topics.js');
const {
  amountText,
  checkPositive,
  decodeTransaction,
  EXPIRE_FLAGS,
  encodeTransaction,
  int64,
  NO_SUCH_REVISION,
  PUT_EXPIRY,
  SCAN_FILTER,
} = require('./transactions.js');
const { WatchFeed } = require('./watch.js');
const { decodeReplies, decodeReply, encodeWords, textOf } = require('./words.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Request } from './requests.js' */
/** @typedef {Api.ApexClient} Client */

/** Row statuses that are errors when the command runs alone. @type {Record<string, string>} */
const ROW_ERRORS = {
  NOT_A_FLOAT: 'the value, or the amount to add, is not a decimal number',
  OUT_OF_RANGE: 'the sum would be infinite',
  WRONG_TYPE: 'the key holds a collection; use call with the commands of its type',
};

const LEASE_TERMS = ['ttlMs', 'value'];

/** @implements {Client} */
class ApexClient {
  #pool;

  /**
   * @param {Api.Addresses} addresses or a host, if a port follows
   * @param {number | Api.ClientOptions} [port] @param {Api.ClientOptions} [options]
   */
  constructor(addresses, port, options) {
    this.#pool =
      port === undefined || typeof port === 'object'
        ? new Pool(addresses, port)
        : new Pool([{ host: addresses, port }], options);
  }

  get address() {
    return this.#pool.laneOf(null).address;
  }

  /** @type {Client['get']} */
  async get(key, options) {
    try {
      const { status, value } = await this.#call('get', withKey(COMMAND.GET, key), options);
      return status === 'VALUE' ? textOf(value) : null;
    } catch (error) {
      throw named(error, 'get');
    }
  }

  /** @type {Client['getBytes']} */
  async getBytes(key, options) {
    return (await this.getEntry(key, options))?.value ?? null;
  }

  /** @type {Client['getEntry']} */
  async getEntry(key, options) {
    const { status, ...entry } = await this.send({ op: 'get', key }, options);
    return status === 'VALUE' ? entry : null;
  }

  /** @type {Client['getMany']} */
  async getMany(keys, options) {
    if (!Array.isArray(keys)) throw badArgument('getMany takes a list of keys');
    if (keys.length === 0) return [];
    const gets = keys.map((key) => /** @type {Api.Command} */ ({ op: 'get', key }));
    const { results } = await this.#transact('getMany', [], gets, options);
    return results.map(({ value }) => value && textOf(value));
  }

  /** @type {Client['put']} */
  async put(key, value, options) {
    try {
      const [expiry, call] = split(options, PUT_EXPIRY);
      if (expiry === undefined || Object.values(expiry).every((given) => given === undefined)) {
        return (await this.#call('put', withValue(COMMAND.PUT, key, value), call)).revision;
      }
      return (await this.#run({ op: 'put', key, value, ...expiry }, call)).revision;
    } catch (error) {
      throw named(error, 'put');
    }
  }

  /** @type {Client['putIf']} */
  async putIf(key, value, condition, options) {
    const [expiry, call] = split(options, PUT_EXPIRY);
    const row = await this.#run({ op: 'put', key, value, if: needed(condition), ...expiry }, call);
    return row.status === 'OK' ? row.revision : null;
  }

  /** @type {Client['delete']} */
  async delete(key, options) {
    return (await this.#call('delete', withKey(COMMAND.DEL, key), options)).status === 'OK';
  }

  /** @type {Client['deleteIf']} */
  async deleteIf(key, condition, options) {
    return (await this.#run({ op: 'delete', key, if: needed(condition) }, options)).status === 'OK';
  }

  /** @type {Client['compareAndSwap']} */
  async compareAndSwap(key, expected, value, options) {
    const request = swap(key, expected, value);
    const result = await this.#call('compareAndSwap', request, options).catch(asFailedCondition);
    return result.status === 'OK';
  }

  /**
   * @template {number | bigint} [N=number]
   * @param {Api.Bytes} key @param {N} [by] @param {Api.CallOptions} [options]
   * @returns {Promise<N extends bigint ? bigint : number>}
   */
  async increment(key, by, options) {
    const request = withValue(COMMAND.INCREMENT, key, String(int64('the amount', by ?? 1)));
    const text = (await this.#call('increment', request, options)).value.toString('latin1');
    const sum = typeof by === 'bigint' ? BigInt(text) : Number(text);
    if (typeof sum === 'number' && !Number.isSafeInteger(sum)) {
      const message = `the sum ${text} does not fit a number; pass a bigint to get a bigint`;
      throw errorOf(failure('APPLIED_RESULT_DROPPED', message, 'applied'));
    }
    return /** @type {N extends bigint ? bigint : number} */ (sum);
  }

  /** @type {Client['incrementFloat']} */
  async incrementFloat(key, by, options) {
    return Number((await this.#run({ op: 'incrementFloat', key, by }, options)).value);
  }

  /** @type {Client['append']} */
  async append(key, tail, options) {
    return Number(
      (await this.#call('append', withValue(COMMAND.APPEND, key, tail), options)).value,
    );
  }

  /** @type {Client['expire']} */
  async expire(key, ttlMs, options) {
    checkPositive('ttlMs', ttlMs);
    const [flags, call] = split(options, EXPIRE_FLAGS);
    return (await this.#run({ op: 'expire', key, ttlMs, ...flags }, call)).status === 'OK';
  }

  /** @type {Client['persist']} */
  async persist(key, options) {
    return (await this.#run({ op: 'persist', key }, options)).status === 'OK';
  }

  /** @type {Client['ttl']} */
  async ttl(key, options) {
    const { value } = await this.#run({ op: 'ttl', key }, options);
    if (value === null) return null;
    return Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value);
  }

  /** @type {Client['count']} */
  async count(options) {
    return Number((await this.#run({ op: 'count' }, options)).value);
  }

  /** @param {Api.ReadOptions & Api.ScanFilter} [options] */
  async *scan(options) {
    try {
      for await (const key of this.scanBytes(options)) yield textOf(key);
    } catch (error) {
      throw named(error, 'scan');
    }
  }

  /** @param {Api.ReadOptions & Api.ScanFilter} [options] */
  async *scanBytes(options) {
    let cursor = 0n;
    do {
      const page = await this.scanPage(cursor, options).catch(failing('scanBytes'));
      yield* page.keys;
      cursor = page.cursor;
    } while (cursor !== 0n);
  }

  /** @type {Client['scanPage']} */
  async scanPage(cursor, options) {
    const [filter, call] = split(options, SCAN_FILTER);
    const { page } = await this.#run({ op: 'scan', cursor, ...filter }, call);
    return /** @type {Api.Page} */ (page);
  }

  /** @type {Client['transaction']} */
  async transaction(conditions, commands, options) {
    const [own, call] = split(options, ['partial']);
    return await this.#transact('transaction', conditions, commands, call, own?.partial !== true);
  }

  /** @type {Client['unchanged']} */
  async unchanged(keys, options) {
    if (!Array.isArray(keys)) throw badArgument('unchanged takes a list of keys');
    if (keys.length === 0) return [];
    const never = /** @type {const} */ ({ is: 'revision', revision: NO_SUCH_REVISION });
    const checks = keys.map((key) => /** @type {Api.Command} */ ({ op: 'check', key, if: never }));
    const { results } = await this.#transact('unchanged', [], checks, options);
    return results.map(({ revision }, at) => ({ key: keys[at], is: 'revision', revision }));
  }

  /**
   * @template {boolean} [Raw=false]
   * @param {readonly Api.Word[]} words @param {Api.WordsOptions<Raw>} [options]
   */
  async call(words, options) {
    const [own, call] = split(options, ['raw']);
    const result = await this.#call('call', this.#encode([words], call), call);
    return /** @type {Api.ReplyOf<Raw>} */ (decodeReply(result, own?.raw === true));
  }

  /**
   * @template {boolean} [Raw=false]
   * @param {readonly (readonly Api.Word[])[]} commands @param {Api.CallAllOptions<Raw>} [options]
   */
  async callAll(commands, options) {
    const [own, call] = split(options, ['raw', 'conditions']);
    const request = this.#encode(commands, call, own?.conditions);
    const { length } = commands;
    const result = await this.#call('callAll', request, call).catch(asFailedCondition);
    if (result.status === 'CONDITION_FAILED') return null;
    return /** @type {Api.ReplyOf<Raw>[]} */ (decodeReplies(result, length, own?.raw === true));
  }

  /**
   * @template {boolean} [Raw=false]
   * @param {Api.Script} script @param {readonly Api.Bytes[]} [keys]
   * @param {readonly Api.Word[]} [args] @param {Api.WordsOptions<Raw>} [options]
   */
  async eval(script, keys = [], args = [], options = undefined) {
    const [own, call] = split(options, ['raw']);
    const [bySha, bySource] = evalWords(script, keys, args);
    const kind = script.readOnly ? { command: COMMAND.READ_CALL, isWrite: false } : {};
    const key = keys[0] ?? null;
    /** @param {Api.Word[]} words @param {Api.ReadOptions | undefined} how */
    const run = (words, how) =>
      this.#call('eval', { ...this.#encode([words], how), ...kind, key }, how);
    const began = performance.now();
    let result = await run(bySha, call);
    // A script may give this error itself, after a write.
    if (result.revision === 0 && result.value.toString('latin1', 0, 9) === '-NOSCRIPT') {
      const timeoutMs = Math.max(1, began + this.#pool.timeoutOf(call) - performance.now());
      result = await run(bySource, { ...call, timeoutMs });
    }
    return /** @type {Api.ReplyOf<Raw>} */ (decodeReply(result, own?.raw === true));
  }

  /** @type {Client['publish']} */
  async publish(channel, message, options) {
    const request = this.#encode([['PUBLISH', channel, message]], options);
    return Number(decodeReply(await this.#call('publish', request, options), false));
  }

  /** @type {Client['subscribe']} */
  async subscribe(topics, options) {
    return await this.#pool.listen(new TopicFeed(topics), options);
  }

  /** @type {Client['watch']} */
  async watch(target, options) {
    const feed = new WatchFeed(target, this.#pool.databaseOf(options));
    return /** @type {Api.Watch} */ (await this.#pool.listen(feed, options));
  }

  /** @type {Client['mirror']} */
  async mirror(prefix, options = {}) {
    return await new Mirror(this, this.#pool, prefix, options).open(options);
  }

  /** @type {Client['range']} */
  range(range, options) {
    return readRange(this.#pool, range, options);
  }

  /** @type {Client['lock']} */
  async lock(name, options) {
    const [terms = {}, call] = split(options, LEASE_TERMS);
    const lock = new Lock(this.#pool, name, call);
    return /** @type {Api.Lease} */ (await lock.acquire(terms, Number.POSITIVE_INFINITY));
  }

  /** @type {Client['tryLock']} */
  async tryLock(name, options) {
    const [terms = {}, call] = split(options, [...LEASE_TERMS, 'waitMs']);
    return await new Lock(this.#pool, name, call).acquire(terms, terms.waitMs ?? 0);
  }

  /** @type {Client['lease']} */
  async lease(prefix, options) {
    return await this.lock(uniqueName(prefix), options);
  }

  /** @type {Client['holder']} */
  async holder(name, options) {
    return await new Lock(this.#pool, name, options).holder();
  }

  /** @param {Api.Bytes} name @param {Api.CallOptions} [options] */
  async *observe(name, options) {
    try {
      yield* new Lock(this.#pool, name, options).observe();
    } catch (error) {
      throw named(error, 'observe');
    }
  }

  /** @type {Client['send']} */
  async send(request, options) {
    const result = await this.#call(request.op, encode(request), options);
    const { status, revision, staleMs, value } = result;
    // A view would keep the whole chunk of replies in memory.
    const fillsChunk = 2 * value.length > value.buffer.byteLength && value.length > Buffer.poolSize;
    return { status, revision, staleMs, value: fillsChunk ? value : Buffer.from(value) };
  }

  /** @type {Client['callEncoded']} */
  async callEncoded(bytes, options) {
    if (!(bytes instanceof Uint8Array)) throw badArgument('callEncoded takes bytes');
    const payload = Buffer.from(bytes.buffer, bytes.byteOffset, checkPayload(bytes.length));
    const request = { command: COMMAND.CALL, payload, isWrite: true, key: null };
    const { status, revision, staleMs, value } = await this.#call('callEncoded', request, options);
    return { status, revision, staleMs, value: Buffer.from(value) };
  }

  /** @type {Client['ping']} */
  async ping(options) {
    await this.#pool.call('ping', bare(COMMAND.PING), options);
  }

  /** @type {Client['metrics']} */
  async metrics(options) {
    const reply = await this.#pool.call('metrics', bare(COMMAND.METRICS), options);
    return /** @type {{ metrics: Api.Metrics }} */ (reply).metrics;
  }

  close() {
    return this.#pool.close();
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  /** @param {string} operation @param {Request} request @param {Api.ReadOptions} [options] */
  #call(operation, request, options) {
    return /** @type {Promise<Api.Result>} */ (this.#pool.call(operation, request, options));
  }

  /**
   * @param {readonly (readonly Api.Word[])[]} commands @param {Api.ReadOptions | undefined} options
   * @param {readonly Api.RevisionCondition[]} [conditions]
   */
  #encode(commands, options, conditions = []) {
    const db = this.#pool.databaseOf(options);
    return encodeWords(commands, { conditions, db, isStale: options?.stale === true });
  }

  /** Runs one command as a transaction. @param {Api.Command} command @param {Api.ReadOptions} [options] */
  async #run(command, options) {
    const operation = 'if' in command ? `${command.op}If` : command.op;
    const { results } = await this.#transact(operation, [], [command], options);
    const row = /** @type {Api.CommandResult} */ (results[0]);
    const message = ROW_ERRORS[row.status];
    if (message !== undefined) throw errorOf(failure(row.status, message));
    return row;
  }

  /**
   * @param {string} operation @param {readonly Api.KeyCondition[]} conditions
   * @param {readonly Api.Command[]} commands @param {Api.ReadOptions} [options]
   * @param {boolean} [isAllOrNothing]
   */
  async #transact(operation, conditions, commands, options, isAllOrNothing = false) {
    const request = encodeTransaction(conditions, commands, isAllOrNothing);
    const ops = commands.map(({ op }) => op);
    const result = await this.#call(operation, request, options).catch(asFailedCondition);
    try {
      return decodeTransaction({ ...result, value: Buffer.from(result.value) }, ops);
    } catch (cause) {
      const message = 'the result cannot be read; upgrade this client';
      const lost = failure('APPLIED_RESULT_DROPPED', message, 'applied');
      throw errorOf(request.isWrite ? lost : failure('MALFORMED', message), { cause });
    }
  }
}

/** These cannot fail, or name themselves. That saves `get` and `put` a promise for each call. */
const UNWRAPPED = ['constructor', 'address', 'close', 'scan', 'scanBytes', 'observe', 'get', 'put'];

// Every call names itself in its errors, whichever layer made them.
for (const name of Object.getOwnPropertyNames(ApexClient.prototype)) {
  if (UNWRAPPED.includes(name)) continue;
  const call = Reflect.get(ApexClient.prototype, name);
  const fail = failing(/** @type {Api.Operation} */ (name));
  /** @this {ApexClient} @param {unknown[]} given */
  const namedCall = function (...given) {
    return call.apply(this, given).catch(fail);
  };
  Reflect.set(ApexClient.prototype, name, namedCall);
}

/** @param {Api.Operation} operation @returns {(error: unknown) => never} */
function failing(operation) {
  return (error) => {
    throw named(error, operation);
  };
}

/** @param {Api.SingleRequest} request */
function encode(request) {
  switch (request.op) {
    case 'get':
      return withKey(COMMAND.GET, request.key);
    case 'delete':
      return withKey(COMMAND.DEL, request.key);
    case 'put':
      return withValue(COMMAND.PUT, request.key, request.value);
    case 'append':
      return withValue(COMMAND.APPEND, request.key, request.value);
    case 'increment':
      return withValue(COMMAND.INCREMENT, request.key, amountText(request.by));
    case 'compareAndSwap':
      return swap(request.key, request.expected, request.value);
    default:
      throw badArgument('send takes get, put, delete, append, increment or compareAndSwap');
  }
}

/** A forgotten condition must not become an unconditional write. @param {Api.Condition} condition */
function needed(condition) {
  if (condition === undefined) throw badArgument("give a condition, such as { is: 'absent' }");
  return condition;
}

/** A retry learns that its condition failed, but not the value. @param {unknown} error @returns {Api.Result} */
function asFailedCondition(error) {
  if (!(error instanceof ApexError) || error.code !== 'CONDITION_FAILED_VALUE_DROPPED') throw error;
  return { status: 'CONDITION_FAILED', revision: 0, staleMs: 0, value: Buffer.alloc(0) };
}

module.exports = { ApexClient };
