/** A local map of one prefix. clients/conformance/README.md has its rules. */
const { setTimeout: sleep } = require('node:timers/promises');
const { CANCELLED } = require('./calls.js');
const { ApexError, errorOf, hasCode } = require('./errors.js');
const { copyKey } = require('./requests.js');
const { WatchFeed } = require('./watch.js');
const { textOf } = require('./words.js');

/** @import * as Api from '../apex_kv.js' */
/** @import { Pool } from './pool.js' */
/** @import { Subscription } from './subscription.js' */
/** @import { WatchItem } from './watch.js' */
/** @typedef {Map<string, Api.MirrorEntry>} Entries by the key's bytes as Latin-1 */

const PAGE_KEYS = 1000;
const SYNC_AFTER_MS = 500;
const RETRY_AFTER_MS = 250;

/** @implements {Api.Mirror} */
class Mirror {
  /** @type {Api.ApexError | null} */
  error = null;
  #client;
  #pool;
  #prefix;
  #closing = new AbortController();
  #call;
  #feed;
  /** @type {Subscription<WatchItem> | null} */
  #watch = null;
  /** @type {Entries} */
  #entries = new Map();
  /** A new listing. It replaces the entries once the watch has caught up with it. @type {Entries | null} */
  #draft = null;
  #mustList = true;
  #listedAt = 0;
  #freshAt = Number.NEGATIVE_INFINITY;
  #isChanged = false;
  /** @type {(() => void)[]} */
  #waiters = [];

  /**
   * @param {Api.ApexClient} client @param {Pool} pool @param {Api.Bytes} prefix
   * @param {Api.CallOptions} options
   */
  constructor(client, pool, prefix, options) {
    const db = pool.databaseOf(options);
    this.#client = client;
    this.#pool = pool;
    this.#prefix = copyKey(prefix);
    this.#call = { db, timeoutMs: options.timeoutMs, signal: this.#closing.signal };
    this.#feed = new WatchFeed({ prefix }, db);
  }

  /** Resolves when it has the keys, and goes on in the background. @param {Api.CallOptions} options */
  async open(options) {
    const { signal } = options;
    const close = () => this.close();
    signal?.addEventListener('abort', close);
    try {
      this.#watch = await this.#pool.listen(this.#feed, options);
      while (this.staleMs === Number.POSITIVE_INFINITY) await this.#step(this.#watch);
    } catch (error) {
      this.close();
      throw error;
    } finally {
      signal?.removeEventListener('abort', close);
    }
    this.#isChanged = false;
    this.#follow(this.#watch);
    return this;
  }

  get size() {
    return this.#entries.size;
  }

  get staleMs() {
    return performance.now() - this.#freshAt;
  }

  /** @param {Api.Bytes} key */
  get(key) {
    const entry = this.getEntry(key);
    return entry && textOf(entry.value);
  }

  /** @param {Api.Bytes} key */
  getEntry(key) {
    return this.#entries.get(nameOf(copyKey(key))) ?? null;
  }

  [Symbol.iterator]() {
    return [...this.#entries.values()].values();
  }

  async changed() {
    if (!this.#isChanged && !this.#closing.signal.aborted) {
      await new Promise((resolve) => this.#waiters.push(() => resolve(null)));
    }
    this.#isChanged = false;
    return !this.#closing.signal.aborted;
  }

  close() {
    this.#closing.abort();
    this.#watch?.close();
    this.#wake();
  }

  async [Symbol.asyncDispose]() {
    this.close();
  }

  #wake() {
    this.#isChanged = true;
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /** @param {Subscription<WatchItem>} watch */
  async #follow(watch) {
    const { signal } = this.#closing;
    while (!signal.aborted && !this.#pool.isClosed) {
      try {
        await this.#step(watch);
      } catch (error) {
        if (!(error instanceof ApexError)) throw error;
        if (!signal.aborted) this.error = error;
        await sleep(RETRY_AFTER_MS, null, { signal }).catch(() => {});
      }
    }
    this.close();
  }

  /** @param {Subscription<WatchItem>} watch */
  async #step(watch) {
    if (this.#mustList) {
      this.#draft = await this.#list();
      [this.#mustList, this.#listedAt] = [false, performance.now()];
    }
    if (this.#draft !== null || this.staleMs >= SYNC_AFTER_MS) watch.send(() => this.#feed.sync());
    const { value: item } = await watch.next();
    if (item === undefined) throw errorOf(CANCELLED);
    if (item.kind === 'synced') return this.#synced(item.asOf);
    // It stays set if a read fails. A flush does not name the keys of its group.
    this.#mustList = true;
    if (item.kind === 'gap' || item.changes.some(({ kind }) => kind === 'flush')) return;
    await this.#apply(item.changes);
    this.#mustList = false;
  }

  /** @param {number} asOf */
  #synced(asOf) {
    if (asOf < this.#listedAt) return;
    [this.#freshAt, this.error] = [asOf, null];
    if (this.#draft === null) return;
    [this.#entries, this.#draft] = [this.#draft, null];
    this.#wake();
  }

  /** Reads the values that are too large for an event. Then it changes all keys at once. @param {Api.Change[]} changes */
  async #apply(changes) {
    const entries = this.#draft ?? this.#entries;
    const lasts = new Map(changes.map((change) => [nameOf(change.keyBytes), change]));
    const news = [...lasts].filter(
      ([name, it]) => it.revision >= (entries.get(name)?.revision ?? 0),
    );
    const read = await Promise.all(news.map(([, it]) => this.#whole(it)));
    let isChanged = false;
    for (const [at, [name]] of news.entries()) {
      const entry = read[at];
      if (entry) entries.set(name, entry);
      if (entry || entries.delete(name)) isChanged = true;
    }
    if (isChanged && this.#draft === null) this.#wake();
  }

  async #list() {
    /** @type {Entries} */
    const entries = new Map();
    /** @param {(Api.MirrorEntry | null)[]} page */
    const add = (page) => {
      for (const entry of page) if (entry !== null) entries.set(nameOf(entry.keyBytes), entry);
    };
    const prefix = this.#prefix;
    try {
      /** @type {Api.Range | null} */
      let range = { prefix, limit: PAGE_KEYS };
      while (range !== null) {
        /** @type {Api.RangePage} */
        const page = await this.#client.range(range, this.#call);
        add(await Promise.all(page.items.map((it) => this.#whole(it))));
        range = page.next;
      }
      return entries;
    } catch (error) {
      if (!hasCode(error, 'NO_INDEX', 'INDEX_BUILDING')) throw error;
    }
    let cursor = 0n;
    do {
      const page = await this.#client.scanPage(cursor, { ...this.#call, prefix });
      add(await Promise.all(page.keys.map((key) => this.#read(Buffer.from(key)))));
      cursor = page.cursor;
    } while (cursor !== 0n);
    return entries;
  }

  /** Reads a string that was too long for its event or page. @param {Omit<Api.Item, 'type'> & { type: string | null }} it */
  #whole(it) {
    return it.type === 'string' && it.value === null ? this.#read(it.keyBytes) : entryOf(it);
  }

  /** @param {Buffer} keyBytes */
  async #read(keyBytes) {
    try {
      const entry = await this.#client.getEntry(keyBytes, this.#call);
      return entry && entryOf({ key: String(keyBytes), keyBytes, ...entry });
    } catch (error) {
      if (hasCode(error, 'WRONG_TYPE')) return null;
      throw error;
    }
  }
}

/** @param {Buffer} key */
function nameOf(key) {
  return key.toString('latin1');
}

/** @param {Omit<Api.Item, 'type'>} item @returns {Api.MirrorEntry | null} */
function entryOf({ key, keyBytes, value, revision }) {
  return value && { key, keyBytes, value, revision };
}

module.exports = { Mirror };
