/** The lanes of a client. It starts each call on the lane of its key, or of its key's group. */
const { Call, CANCELLED } = require('./calls.js');
const { badArgument, errorOf, failure } = require('./errors.js');
const { Lane } = require('./lane.js');
const { Members } = require('./members.js');
const {
  checkAddresses,
  checkDatabase,
  checkDuration,
  checkNames,
  checkOptions,
} = require('./options.js');
const { bare, COMMAND, DATABASE_SHIFT, FLAG, isCall } = require('./requests.js');
const { pointOf, Ring } = require('./ring.js');
const { Subscription } = require('./subscription.js');
const { decodeReply, encodeWords, withOwnCode } = require('./words.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Reply } from './replies.js' */
/** @import { Request } from './requests.js' */
/** @import { Feed } from './subscriber.js' */

const CALL_OPTIONS = ['timeoutMs', 'signal', 'stale', 'db'];
const CLOSED = failure('CLOSED', 'the client is closed');
/** The point of all calls that started before the ring was known. Its rules may change theirs. */
const BLIND = 0n;

class Pool {
  #lanes;
  #members;
  #options;
  #emit;
  /** @type {{ ring: Ring, lanes: Lane[] } | null} */
  #groups = null;
  /**
   * Unfinished calls on the first lanes, by their key's point. Later calls must not overtake them.
   * @type {Map<bigint, number>}
   */
  #early = new Map();
  /** @type {Promise<void> | null} */
  #closed = null;

  /** @param {unknown} addresses @param {Api.ClientOptions | undefined} given */
  constructor(addresses, given) {
    const members = new Members(checkAddresses(addresses));
    const options = checkOptions(given);
    const emit = given?.onEvent === undefined ? null : guarded(given.onEvent);
    this.#members = members;
    this.#options = options;
    this.#emit = emit;
    this.#lanes = Array.from({ length: options.poolSize }, () => new Lane(members, options, emit));
  }

  /** @param {Api.CallOptions | undefined} options */
  databaseOf(options) {
    return options?.db === undefined ? this.#options.db : checkDatabase(options.db);
  }

  /** @param {Api.Bytes | null} key */
  laneOf(key) {
    const { length } = this.#lanes;
    return /** @type {Lane} */ (
      this.#lanes[key === null || length === 1 ? 0 : fnv1a(key) % length]
    );
  }

  /**
   * @param {string} operation @param {Request} request @param {Api.ReadOptions | undefined} options
   * @returns {Promise<Reply>}
   */
  call(operation, request, options) {
    return new Promise((resolve, reject) => {
      if (this.#closed !== null) throw errorOf(CLOSED);
      if (options !== undefined) checkCall(request, options);
      const timeoutMs = this.timeoutOf(options);
      // A CALL has its databases in its payload.
      const hasDatabase = request.key !== null && !isCall(request.command);
      const db = hasDatabase ? this.databaseOf(options) : 0;
      const flags = (db << DATABASE_SHIFT) | (options?.stale === true ? FLAG.STALE : 0);
      const what = { operation, request, flags, timeoutMs };
      const { key } = request;
      const mayRoute = this.#options.redirects && !this.#options.ordered;
      if (key === null || !mayRoute || this.#members.groups === 0) {
        this.laneOf(key).submit(new Call(what, resolve, reject), options?.signal);
      } else this.#route(key, new Call(what, resolve, reject), options?.signal);
    });
  }

  /** @param {Api.Bytes} key @param {Call} call @param {AbortSignal | undefined} signal */
  #route(key, call, signal) {
    const { groups, rules } = this.#members;
    if (groups !== null && this.#groups === null) {
      const lane = (/** @type {number} */ at) =>
        new Lane(this.#members, this.#options, this.#emit, at + 1);
      const lanes = Array.from({ length: groups }, (_, at) => lane(at));
      this.#groups = { ring: new Ring(groups, rules), lanes };
    }
    const [known, early] = [this.#groups, this.#early];
    const point = known === null ? pointOf(key) : known.ring.pointOf(key);
    const follows = early.size > 0 && (early.has(point) || (rules !== '' && early.has(BLIND)));
    if (known !== null && !follows) {
      known.lanes[known.ring.ownerOf(point)]?.submit(call, signal);
      return;
    }
    this.laneOf(key).submit(call, signal);
    const points = known === null ? [point, BLIND] : [point];
    for (const one of points) early.set(one, (early.get(one) ?? 0) + 1);
    call.onEnd = () => {
      for (const one of points) {
        const left = (early.get(one) ?? 1) - 1;
        if (left > 0) early.set(one, left);
        else early.delete(one);
      }
    };
  }

  /** @param {Api.CallOptions | undefined} options */
  timeoutOf(options) {
    return options?.timeoutMs ?? this.#options.timeoutMs;
  }

  /**
   * @param {string} operation @param {readonly (readonly Api.Word[])[]} commands
   * @param {Api.ReadOptions | undefined} options @param {number} command CALL or READ_CALL
   */
  callWords(operation, commands, options, command = COMMAND.CALL) {
    const db = this.databaseOf(options);
    const encoded = encodeWords(commands, { conditions: [], db, isStale: false });
    const request = { ...encoded, command, isWrite: command === COMMAND.CALL };
    return /** @type {Promise<Api.Result>} */ (this.call(operation, request, options));
  }

  /**
   * The raw reply of a command on ranges or leases.
   * @param {string} operation @param {Api.Word[]} words
   * @param {Api.ReadOptions | undefined} options @param {number} [command]
   */
  async ask(operation, words, options, command) {
    try {
      const result = await this.callWords(operation, [words], options, command);
      return /** @type {Api.RawReply} */ (decodeReply(result, true));
    } catch (error) {
      throw withOwnCode(error);
    }
  }

  /** @template T @param {Feed<T>} feed @param {Api.CallOptions | undefined} options */
  listen(feed, options) {
    if (this.#closed !== null) throw errorOf(CLOSED);
    if (options !== undefined) checkCall(bare(COMMAND.PING), options);
    return Subscription.open(this.#members, this.#options, feed, options);
  }

  get isClosed() {
    return this.#closed !== null;
  }

  close() {
    const lanes = [...this.#lanes, ...(this.#groups?.lanes ?? [])];
    this.#closed ??= Promise.all(lanes.map((lane) => lane.close())).then(() => {});
    return this.#closed;
  }
}

/** @param {Request} request @param {Api.ReadOptions} options */
function checkCall(request, options) {
  checkNames(options, CALL_OPTIONS);
  const { timeoutMs, signal, stale } = options;
  if (timeoutMs !== undefined) checkDuration('timeoutMs', timeoutMs);
  if (stale && (request.isWrite || request.payload.length === 0)) {
    throw badArgument('only a read of the store can be stale');
  }
  if (signal !== undefined && typeof signal?.addEventListener !== 'function') {
    throw badArgument('signal must be an AbortSignal');
  }
  if (signal?.aborted) throw errorOf(CANCELLED, { cause: signal.reason });
}

/**
 * Separates a command's own options from those of the call.
 * @template {Api.ReadOptions} T
 * @param {T | undefined} options @param {readonly string[]} names
 * @returns {[own: Omit<T, keyof Api.ReadOptions> | undefined, call: Api.ReadOptions | undefined]}
 */
function split(options, names) {
  if (options === undefined) return [undefined, undefined];
  checkNames(options, [...names, ...CALL_OPTIONS]);
  const { timeoutMs, signal, stale, db, ...own } = options;
  return [own, { timeoutMs, signal, stale, db }];
}

/** @typedef {(event: Api.ClientEvent) => unknown} Hook */

/** @param {Hook} hook @returns {Hook} */
function guarded(hook) {
  return (event) => {
    try {
      const result = hook(event);
      // Node ends the process at a rejection that nobody handles.
      if (typeof result === 'object') Promise.resolve(result).catch(() => {});
    } catch {
      // A broken logger must not decide the outcome of a call.
    }
  };
}

/** @param {Api.Bytes} key */
function fnv1a(key) {
  let hash = 0x811c9dc5;
  for (const byte of typeof key === 'string' ? Buffer.from(key) : key) {
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  return hash >>> 0;
}

exports.Pool = Pool;
exports.split = split;
