/** Runs the calls that the conformance runner sends as JSON lines (clients/conformance/README.md). */
const { once } = require('node:events');
const { createInterface } = require('node:readline');
const {
  ApexClient,
  ApexError,
  NotAppliedError,
  ResultLostError,
  Script,
  UnknownOutcomeError,
} = require('../apex_kv.js');

/** @import * as Api from '../apex_kv.js' */

/**
 * Each op uses some of these fields.
 * @typedef {{ id: number, op: string, client: string, target: number, addresses: string[],
 *   options: Api.ClientOptions, timeoutMs?: number, stale?: boolean, ttlMs: number, key: Buffer,
 *   keys: Buffer[], value: Buffer, expected: Buffer | null, by: string, prefix?: Buffer,
 *   pattern?: Buffer, condition: Api.Condition, conditions: Api.KeyCondition[],
 *   commands: Api.Command[], calls: Line[], words: Buffer[], source: string, readOnly?: boolean,
 *   channels?: string[], patterns?: string[], cursor?: string, values?: boolean, waitMs?: number,
 *   range: Api.Range, ifUnchanged: boolean }} Line
 */

const HEX_FIELDS = [
  'key',
  'value',
  'expected',
  'prefix',
  'pattern',
  'from',
  'after',
  'to',
  'before',
];

/** @type {Map<string, { client: ApexClient, events: Api.ClientEvent[] }>} */
const clients = new Map();
/** @type {Map<ApexClient, Api.Subscription>} */
const subscriptions = new Map();
/**
 * @typedef {{ watch: Api.Watch, mirror: Api.Mirror, lease: Api.Lease,
 *   observer?: AsyncGenerator<Api.Holder | null, void> }} Kept
 * @type {Map<ApexClient, Kept>}
 */
const kept = new Map();
/** @type {Map<number, AbortController>} */
const running = new Map();
/** Each client's conditions from its last call of `unchanged`. */
const unchanged = new WeakMap();

/** @param {Buffer | null} bytes */
const hex = (bytes) => bytes?.toString('hex') ?? null;
/** @param {string} text */
const unhex = (text) => Buffer.from(text, 'hex');

/** @param {ApexClient} client */
function keptBy(client) {
  if (!kept.has(client)) kept.set(client, /** @type {Kept} */ ({}));
  return /** @type {Kept} */ (kept.get(client));
}

/** @param {Api.Item | Api.Change} item */
function itemOf({ keyBytes, value, revision, type }) {
  return { key: hex(keyBytes), value: hex(value), revision, type };
}

/** @param {Api.Holder | null} holder */
const holderOf = (holder) => holder && { token: holder.token, value: hex(holder.value) };

/** @param {Api.RawReply} reply @returns {unknown} */
function describe(reply) {
  if (Buffer.isBuffer(reply)) return { bytes: hex(reply) };
  if (reply instanceof ApexError) return { error: reply.detail };
  if (reply instanceof Map) return { map: [...reply].map((pair) => pair.map(describe)) };
  if (reply instanceof Set) return { set: [...reply].map(describe) };
  if (Array.isArray(reply)) return reply.map(describe);
  if (typeof reply === 'bigint') return { integer: String(reply) };
  if (typeof reply !== 'number' || Number.isFinite(reply)) return reply;
  return { double: String(reply).toLowerCase().replace('infinity', 'inf') };
}

/** @type {Record<string, (client: ApexClient, line: Line, options: Api.ReadOptions) => Promise<unknown>>} */
const CALLS = {
  get: (client, { key }, options) => client.get(key, options),
  getBytes: (client, { key }, options) => client.getBytes(key, options).then(hex),
  getEntry: async (client, { key }, options) => {
    const entry = await client.getEntry(key, options);
    return entry && { value: hex(entry.value), revision: entry.revision };
  },
  put: async (client, { key, value, ttlMs }, options) => {
    await client.put(key, value, { ...options, ttlMs });
  },
  delete: (client, { key }, options) => client.delete(key, options),
  compareAndSwap: (client, { key, expected, value }, options) =>
    client.compareAndSwap(key, expected, value, options),
  increment: (client, { key, by }, options) =>
    client.increment(key, BigInt(by), options).then(String),
  append: (client, { key, value }, options) => client.append(key, value, options),
  ping: (client, _, options) => client.ping(options),
  metrics: (client, _, options) => client.metrics(options),
  putIf: (client, { key, value, condition, ttlMs }, options) =>
    client.putIf(key, value, condition, { ...options, ttlMs }),
  deleteIf: (client, { key, condition }, options) => client.deleteIf(key, condition, options),
  incrementFloat: (client, { key, by }, options) => client.incrementFloat(key, Number(by), options),
  expire: (client, { key, ttlMs }, options) => client.expire(key, ttlMs, options),
  persist: (client, { key }, options) => client.persist(key, options),
  ttl: async (client, { key }, options) => {
    const leftMs = await client.ttl(key, options);
    return leftMs === Number.POSITIVE_INFINITY ? -1 : leftMs;
  },
  getMany: (client, { keys }, options) => client.getMany(keys, options),
  scan: async (client, { prefix, pattern }, options) => {
    const keys = [];
    for await (const key of client.scanBytes({ ...options, prefix, pattern })) keys.push(hex(key));
    return keys;
  },
  count: (client, _, options) => client.count(options),
  unchanged: async (client, { keys }, options) => {
    unchanged.set(client, await client.unchanged(keys, options));
    return null;
  },
  transaction: async (client, { conditions, commands, ifUnchanged }, options) => {
    const all = ifUnchanged ? [...unchanged.get(client), ...conditions] : conditions;
    const { succeeded, results } = await client.transaction(all, commands, options);
    return { succeeded, values: results.map(({ value }) => hex(value)) };
  },
  call: (client, { words }, options) =>
    client.call(words, { ...options, raw: true }).then(describe),
  eval: (client, { source, readOnly, keys, words }, options) =>
    client
      .eval(new Script(source, { readOnly }), keys, words, { ...options, raw: true })
      .then(describe),
  publish: (client, { key, value }, options) => client.publish(key, value, options),
  subscribe: async (client, { channels, patterns }, options) => {
    subscriptions.set(client, await client.subscribe({ channels, patterns }, options));
  },
  receive: async (client) => {
    const item = (await subscriptions.get(client)?.next())?.value;
    if (item?.kind !== 'message') return item?.kind;
    return { channel: item.channel, pattern: item.pattern, data: hex(item.data) };
  },
  unsubscribe: async (client) => subscriptions.get(client)?.close(),
  watch: async (client, { key, prefix, cursor, values }, options) => {
    keptBy(client).watch = await client.watch({ key, prefix, after: cursor, values }, options);
  },
  update: async (client) => {
    const { value: item } = await keptBy(client).watch.next();
    if (item?.kind !== 'update') return item?.kind;
    const changes = item.changes.map((it) => ({ kind: it.kind, ...itemOf(it) }));
    return { changes, cursor: item.cursor };
  },
  unwatch: async (client) => keptBy(client).watch.close(),
  mirror: async (client, { prefix = '' }, options) => {
    keptBy(client).mirror = await client.mirror(prefix, options);
  },
  mirrored: async (client) => {
    const { mirror } = keptBy(client);
    const entries = Object.fromEntries([...mirror].map((it) => [hex(it.keyBytes), hex(it.value)]));
    return { entries, staleMs: mirror.staleMs, error: mirror.error?.code ?? null };
  },
  mirrorGet: async (client, { key }) => {
    const entry = keptBy(client).mirror.getEntry(key);
    return entry && { value: hex(entry.value), revision: entry.revision };
  },
  changed: (client) => keptBy(client).mirror.changed(),
  unmirror: async (client) => keptBy(client).mirror.close(),
  range: async (client, { range }, options) => {
    const pages = [];
    for (let rest = /** @type {Api.Range | null} */ (range); rest !== null;) {
      const { items, count, cursor, next } = await client.range(rest, options);
      pages.push({ items: items.map(itemOf), count, cursor });
      rest = next;
    }
    return pages;
  },
  lock: async (client, { key, ttlMs, value, waitMs }, options) => {
    const terms = { ...options, ttlMs, value };
    const lease = await (waitMs === undefined
      ? client.lock(key, terms)
      : client.tryLock(key, { ...terms, waitMs }));
    if (lease !== null) keptBy(client).lease = lease;
    return lease?.token;
  },
  lease: async (client, { prefix = '', ttlMs }, options) => {
    keptBy(client).lease = await client.lease(prefix, { ...options, ttlMs });
    return keptBy(client).lease.name;
  },
  held: async (client) => keptBy(client).lease.isHeld,
  regained: (client) => keptBy(client).lease.regained(),
  ended: async (client) => {
    const { signal } = keptBy(client).lease;
    if (!signal.aborted) await once(signal, 'abort');
    throw signal.reason;
  },
  release: (client) => keptBy(client).lease.release(),
  guardedPut: (client, { key, value }, options) => keptBy(client).lease.put(key, value, options),
  attach: (client, { key, value }, options) => keptBy(client).lease.attach(key, value, options),
  setValue: (client, { value }, options) => keptBy(client).lease.setValue(value, options),
  guardedCall: async (client, { words }, options) =>
    describe(await keptBy(client).lease.call(words, { ...options, raw: true })),
  guardedAll: async (client, { calls }, options) => {
    const commands = calls.map(({ words }) => words);
    return describe(await keptBy(client).lease.callAll(commands, { ...options, raw: true }));
  },
  holder: (client, { key }, options) => client.holder(key, options).then(holderOf),
  observe: async (client, { key }) => {
    const its = keptBy(client);
    its.observer ??= client.observe(key);
    return holderOf((await its.observer.next()).value ?? null);
  },
  pipeline: (client, { calls }, options) =>
    Promise.all(calls.map((call) => settle(start(client, call, options)))),
  close: (client) => client.close(),
};

/** @param {ApexClient} client @param {Line} line @param {Api.ReadOptions} options */
function start(client, line, options) {
  const call = CALLS[line.op];
  if (call === undefined) throw new Error(`unknown op ${line.op}`);
  return call(client, line, { ...options, stale: line.stale });
}

/** @param {Line} line @param {AbortSignal} signal */
async function run(line, signal) {
  if (line.op === 'cancel') {
    running.get(line.target)?.abort();
    return true;
  }
  if (line.op === 'open') {
    /** @type {Api.ClientEvent[]} */
    const events = [];
    const options = { ...line.options, onEvent: events.push.bind(events) };
    clients.set(line.client, { client: new ApexClient(line.addresses, options), events });
    return null;
  }
  const known = clients.get(line.client);
  if (known === undefined) throw new Error(`unknown client ${line.client}`);
  if (line.op === 'events') return known.events;
  return await start(known.client, line, { timeoutMs: line.timeoutMs, signal });
}

/** @param {Promise<unknown>} call */
async function settle(call) {
  try {
    return { result: (await call) ?? null };
  } catch (error) {
    for (const [outcome, type] of Object.entries({
      'not-applied': NotAppliedError,
      unknown: UnknownOutcomeError,
      applied: ResultLostError,
    })) {
      if (error instanceof type)
        return { error: { code: error.code, outcome, message: error.message } };
    }
    throw error;
  }
}

createInterface({ input: process.stdin }).on('line', async (text) => {
  /** @type {Line} */
  const line = JSON.parse(text, (name, value) => {
    if (name === 'keys' || name === 'words') return value.map(unhex);
    return HEX_FIELDS.includes(name) && value !== null ? unhex(value) : value;
  });
  const controller = new AbortController();
  running.set(line.id, controller);
  const answer = await settle(run(line, controller.signal));
  running.delete(line.id);
  console.log(JSON.stringify({ id: line.id, ...answer }));
});
