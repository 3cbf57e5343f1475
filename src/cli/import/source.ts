/** Reads the strings of a running Redis. It sends only commands that read. */
import { EXIT } from '../../base/errors.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { type Address, addressText } from '../../client/address.ts';
import { ConnectionLost, RespConnection } from '../../client/resp-connection.ts';
import { type RespReply, textOf, type Word } from '../../core/protocol/resp/client.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../core/types.ts';
import { ImportFailure } from './failure.ts';

const PAGE_KEYS = 1000;
/** Bounds the values in memory, and in flight to the cluster. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;

export interface RedisUrl {
  readonly address: Address;
  readonly usesTls: boolean;
  readonly user: string;
  readonly password: string;
  readonly database: number;
}

export interface Item {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Unix milliseconds, or null. */
  readonly expiresAt: string | null;
}

export interface Skipped {
  readonly key: Uint8Array;
  readonly type: string;
  readonly reason: string;
}

export interface Batch {
  readonly items: readonly Item[];
  readonly skipped: readonly Skipped[];
}

/** Null: it is not `redis[s]://[[user]:password@]host[:port][/database]`. */
export function parseRedisUrl(text: string): RedisUrl | null {
  const url = URL.parse(text);
  if (url === null || !['redis:', 'rediss:'].includes(url.protocol)) return null;
  if (url.hostname === '' || url.search !== '' || !/^(\/\d*)?$/.test(url.pathname)) return null;
  const unescaped = (part: string): string =>
    part.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
  return {
    address: { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 6379) },
    usesTls: url.protocol === 'rediss:',
    user: unescaped(url.username),
    password: unescaped(url.password),
    database: Number(url.pathname.slice(1)),
  };
}

export class Source {
  readonly #url: RedisUrl;
  readonly #connection: RespConnection;
  /** Redis 7 tells the exact expiry. Older versions tell only the remaining time. */
  #hasExpireTime = false;

  constructor(url: RedisUrl, timeoutMs: number) {
    this.#url = url;
    this.#connection = new RespConnection(url.address, { timeoutMs, usesTls: url.usesTls });
  }

  /** Returns the number of keys, and a note for each part of the server that is not imported. */
  async open(fallbackPassword: string): Promise<{ keys: number; notes: string[] }> {
    const { user, database } = this.#url;
    const password = this.#url.password || encodeUtf8(fallbackPassword);
    if (password.length > 0) await this.#ask([['AUTH', ...(user === '' ? [] : [user]), password]]);
    if (database > 0) await this.#ask([['SELECT', `${database}`]]);
    const [size] = await this.#ask([['DBSIZE']]);
    const [probe, info] = await this.#send([['PEXPIRETIME', ''], ['INFO']]);
    this.#hasExpireTime = probe!.kind === ':' || textOf(probe!)!.startsWith('MOVED');
    return { keys: Number(textOf(size!)), notes: notesOf(textOf(info!) ?? '', database) };
  }

  async *batches(pattern: string): AsyncGenerator<Batch> {
    let cursor = '0';
    do {
      const scan = ['SCAN', cursor, 'MATCH', encodeUtf8(pattern), 'COUNT', `${PAGE_KEYS}`];
      const [page] = await this.#ask([scan]);
      cursor = textOf(page!.items[0]!)!;
      yield* this.#readPage(page!.items[1]!.items.map(({ value }) => value!));
    } while (cursor !== '0');
  }

  close(): void {
    this.#connection.close();
  }

  async *#readPage(keys: readonly Uint8Array[]): AsyncGenerator<Batch> {
    const lengths = await this.#ask(keys.map((key) => ['STRLEN', key]));
    let from = 0;
    while (from < keys.length) {
      const strings: Uint8Array[] = [];
      const others: Uint8Array[] = [];
      for (let bytes = 0; from < keys.length && bytes < BATCH_BYTES_MAX; from++) {
        const length = Number(textOf(lengths[from]!));
        const fits = length <= VALUE_BYTES_MAX && keys[from]!.length <= KEY_BYTES_MAX;
        (fits ? strings : others).push(keys[from]!);
        if (fits) bytes += length;
      }
      const items = await this.#readStrings(strings, others);
      yield { items, skipped: await this.#describe(others) };
    }
  }

  /** Adds to `others` the keys that have meanwhile changed their type or grown too large. */
  async #readStrings(keys: readonly Uint8Array[], others: Uint8Array[]): Promise<Item[]> {
    const expiry = this.#hasExpireTime ? 'PEXPIRETIME' : 'PTTL';
    const base = this.#hasExpireTime ? 0n : BigInt(Date.now());
    const replies = await this.#ask(
      keys.flatMap((key) => [
        ['GET', key],
        [expiry, key],
      ]),
    );
    const items: Item[] = [];
    for (const [at, key] of keys.entries()) {
      const { kind, value } = replies[2 * at]!;
      const time = BigInt(textOf(replies[2 * at + 1]!)!);
      if (value === null || time === -2n) continue;
      if (kind === '-' || value.length > VALUE_BYTES_MAX) others.push(key);
      else items.push({ key, value, expiresAt: time < 0n ? null : `${base + time}` });
    }
    return items;
  }

  async #describe(keys: readonly Uint8Array[]): Promise<Skipped[]> {
    const types = await this.#ask(keys.map((key) => ['TYPE', key]));
    const skipped = keys.map((key, at) => {
      const type = textOf(types[at]!)!;
      const size = key.length > KEY_BYTES_MAX ? 'key over 64 KiB' : 'value over 8 MiB';
      return { key, type, reason: type === 'string' ? size : 'not a string' };
    });
    return skipped.filter(({ type }) => type !== 'none');
  }

  /** Any error but WRONGTYPE ends the import. */
  async #ask(commands: readonly (readonly Word[])[]): Promise<RespReply[]> {
    const replies = await this.#send(commands);
    for (const [at, reply] of replies.entries()) {
      const text = reply.kind === '-' ? textOf(reply)! : null;
      if (text === null || text.startsWith('WRONGTYPE')) continue;
      const message = `${this.#name} refused ${commands[at]![0]}: ${text}`;
      if (!/^(NOAUTH|WRONGPASS|NOPERM)/.test(text)) throw new ImportFailure(EXIT.ERROR, message);
      const remedy =
        'Put a user that may read in the URL, with its password there or in REDISCLI_AUTH.';
      throw new ImportFailure(EXIT.NOT_AUTHORISED, `${message} ${remedy}`);
    }
    return replies;
  }

  async #send(commands: readonly (readonly Word[])[]): Promise<RespReply[]> {
    try {
      return await this.#connection.pipeline(commands);
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      throw new ImportFailure(
        EXIT.UNAVAILABLE,
        `cannot read from ${this.#name}: ${error.message}.`,
      );
    }
  }

  get #name(): string {
    return `Redis at ${addressText(this.#url.address)}`;
  }
}

function notesOf(info: string, database: number): string[] {
  const notes = [...info.matchAll(/^db(\d+):keys=(\d+)/gm)]
    .filter(([, index]) => Number(index) !== database)
    .map(
      ([, index, keys]) =>
        `database ${index} has ${keys} keys; end the URL with /${index} to import them`,
    );
  if (/^cluster_enabled:1/m.test(info)) {
    notes.push('this is one node of a Redis Cluster; import each of its masters');
  }
  return notes;
}
