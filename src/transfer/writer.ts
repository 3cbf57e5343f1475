/**
 * Writes keys of any type to a cluster. Its session applies each request once, also across a
 * change of leader. Many keys may be under way at a time.
 *
 * A key appears whole or not at all. A small one takes one transaction. A large one grows under
 * another name, and is then renamed. A lease removes that staged key if the writer dies, and keeps
 * eviction away from it. A time to live would attract eviction, so it serves only where a lease is not enough.
 * A long string takes one transaction too: a few ranges if it is sparse, and otherwise one long word.
 */

import { randomBytes } from 'node:crypto';
import {
  ApexClient,
  ApexError,
  type Expiry,
  type Reply,
  ResultLostError,
} from '../../clients/js/apex_kv.mjs';
import { assert } from '../base/assert.ts';
import { errorRow, isErrorCode } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { type Access, AccessError, clientOptionsOf } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { routesOf } from '../client/endpoints.ts';
import { readRefusal } from '../client/refusals.ts';
import { accessErrorOf } from '../client/resp-login.ts';
import type { Words } from '../core/features/talk.ts';
import { textOf } from '../core/protocol/resp/client.ts';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../core/types.ts';
import { printable } from '../terminal/quoting.ts';
import { Batcher, bytesOfWord, isLongCommand, refusalIn } from './batcher.ts';
import { CollectionCommands, KEY, type Template } from './commands.ts';
import { isPassing, TransferFailure, unlessRefused } from './failure.ts';
import { isFailedRequest, LongRequests, RequestError } from './long-requests.ts';
import { bytesIn, hasExpiringFields, type Part, type RangePart } from './parts.ts';
import { joinRanges } from './string-ranges.ts';

const REQUEST_BYTES = 512 * 1024;
/** What a word counts beyond its bytes. It bounds the elements of a request. */
const WORD_BYTES = 64;
const LIMITS = { commands: Infinity, words: REQUEST_BYTES / WORD_BYTES, bytes: REQUEST_BYTES };
/** Strings join one MSET if the key and the value together have at most so many bytes. */
const SMALL_BYTES = 512;
const STAGED_TTL_MS = 600_000;
const FULL = 'the quota is used up, or `maxmemory`. Raise it with `kv config set`.';

export interface Destination {
  readonly db: number;
  readonly key: Uint8Array;
  /** A key that exists is left as it is. */
  readonly onlyIfMissing?: boolean;
}

export interface WholeKey {
  readonly to: Pick<Destination, 'db' | 'key'>;
  readonly part: Part;
  readonly expiry: Expiry;
}

export class KeyWriter {
  readonly #client: ApexClient;
  readonly #long: LongRequests;
  /** The cluster has refused an MSET: it has several groups or little room, or the user lacks the right. */
  #isMsetRefused = false;

  private constructor(client: ApexClient, long: LongRequests) {
    this.#client = client;
    this.#long = long;
  }

  /** Connects to the cluster. `timeoutMs` is how long the cluster may be unavailable. */
  static async open(to: readonly Address[], timeoutMs: number, given: Access): Promise<KeyWriter> {
    const { addresses, access } = await routesOf(to, given);
    const waits = { timeoutMs, stallTimeoutMs: Math.ceil(timeoutMs / 3) };
    const options = { ...clientOptionsOf(access), ...waits, redirects: false };
    return new KeyWriter(
      new ApexClient(addresses, options),
      new LongRequests(to, timeoutMs, given),
    );
  }

  /**
   * Writes a whole key. Returns false if the key exists and `onlyIfMissing` is set. Throws
   * TransferFailure or AccessError.
   */
  async write(to: Destination, parts: readonly Part[], expiry: Expiry): Promise<boolean> {
    const value = shortStringIn(parts[0]!);
    if (value !== null) return await putString(this.#client, to, value, expiry);
    const upload = this.begin(to);
    for (const part of parts) await upload.add(part);
    return await upload.finish(expiry);
  }

  /**
   * Writes about a thousand different keys in any order, and ends as `allEnded` does. Small strings without
   * an expiry share an MSET, which costs both sides far less than a request for each.
   */
  async writeAll(keys: Iterable<WholeKey>, onWritten: (keys: number) => void): Promise<void> {
    const one = ({ to, part, expiry }: WholeKey) =>
      this.write(to, [part], expiry).then(() => onWritten(1));
    const many = async (db: number, strings: readonly WholeKey[]): Promise<void> => {
      const words: (string | Uint8Array)[] = ['MSET'];
      for (const { to, part } of strings) words.push(to.key, (part as { value: Uint8Array }).value);
      const reply = await this.#client.call(words, { db }).catch(throwFailure).catch(unlessRefused);
      if (reply !== null) return onWritten(strings.length);
      this.#isMsetRefused = true;
      await allEnded(strings.map(one));
    };
    const byDatabase = Map.groupBy(keys, ({ to, part, expiry }) => {
      const isSmall = to.key.length + (shortStringIn(part)?.length ?? Infinity) <= SMALL_BYTES;
      const isLasting = (expiry.expiresAtMs ?? expiry.ttlMs) === undefined;
      return isSmall && isLasting && !this.#isMsetRefused ? to.db : null;
    });
    await allEnded(
      [...byDatabase].flatMap<Promise<void>>(([db, all]) =>
        db === null ? all.map(one) : many(db, all),
      ),
    );
  }

  /** Begins to write a key whose parts come one by one. Check each with `whyTooLarge`. */
  begin(to: Destination): Upload {
    return new Upload(this.#client, this.#long, to);
  }

  close(): Promise<void> {
    return this.#client.close();
  }
}

/** Like `Promise.all`, but it fails only when all have ended. So a count of the written keys is final. */
export async function allEnded(writes: readonly Promise<unknown>[]): Promise<void> {
  const failed = (await Promise.allSettled(writes)).find((it) => it.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

const shortStringIn = (part: Part): Uint8Array | null =>
  part.type === 'string' && 'value' in part && part.value.length <= VALUE_BYTES_MAX
    ? part.value
    : null;

async function putString(
  client: ApexClient,
  { db, key, onlyIfMissing }: Destination,
  value: Uint8Array,
  expiry: Expiry,
): Promise<boolean> {
  const options = { db, ...expiry };
  const put = onlyIfMissing
    ? client.putIf(key, value, { is: 'absent' }, options)
    : client.put(key, value, options);
  return (await put.catch(throwFailure)) !== null;
}

export class Upload {
  readonly #client: ApexClient;
  readonly #long: LongRequests;
  readonly #to: Destination;
  readonly #commands = new CollectionCommands();
  #string: Uint8Array | null = null;
  readonly #ranges: RangePart[] = [];
  /** The commands of the first request. It is the only one for most keys. */
  readonly #first: Template[] = [];
  #firstBytes = 0;
  /** The key that grows, and the writer of the later requests. It is null until something has been sent. */
  #growing: { readonly key: Uint8Array; readonly batcher: Batcher } | null = null;
  #lease: { readonly key: Uint8Array; readonly token: number } | null = null;
  #hasExpiringFields = false;
  #isRefused = false;
  /** A field that keeps a staged hash from ending with its other fields, or null if none is needed. */
  #placeholder: Uint8Array | null = null;

  constructor(client: ApexClient, long: LongRequests, to: Destination) {
    this.#long = long;
    this.#client = client;
    this.#to = to;
  }

  async add(part: Part): Promise<void> {
    if (part.type === 'string') {
      if ('value' in part) this.#string = part.value;
      else if (this.#ranges.length === 0 || part.bytes.length > 0) this.#ranges.push(part);
      return;
    }
    this.#hasExpiringFields ||= hasExpiringFields(part);
    if (this.#growing === null && this.#hasExpiringFields) this.#placeholder ??= randomBytes(16);
    await this.#write(this.#commands.of(part)).catch((error) => this.#giveUp(error));
  }

  /** Completes the key. Returns false if the key exists and `onlyIfMissing` is set. */
  async finish(expiry: Expiry): Promise<boolean> {
    const ranges = this.#ranges;
    if (WORD_BYTES * ranges.length + bytesIn(ranges.map(({ bytes }) => bytes)) > REQUEST_BYTES)
      this.#string = joinRanges(ranges);
    for (const range of ranges) this.#first.push(...this.#commands.of(range));
    if (this.#string !== null) {
      if (this.#string.length <= VALUE_BYTES_MAX)
        return await putString(this.#client, this.#to, this.#string, expiry);
      this.#first.push(['SET', KEY, this.#string]);
    }
    const { key } = this.#to;
    const last = [...this.#commands.last(), expiring(expiry)];
    if (this.#growing === null) {
      const whole: Template[] = [['DEL', KEY], ...this.#first, ...last];
      return await this.#replace(whole).catch((error) => this.#giveUp(error));
    }
    if (this.#isRefused) return false;
    const { key: grown, batcher } = this.#growing;
    try {
      await this.#write(grown === key ? last : [...last.slice(0, -1), PROBE]);
      await batcher.drain();
      if (grown === key) return true;
      const isRenamed = await this.#replace([
        ['RENAME', grown, KEY],
        ...this.#onPlaceholder('HDEL'),
        expiring(expiry),
        ...this.#release(),
      ]);
      if (!isRenamed) await this.abandon();
      return isRenamed;
    } catch (error) {
      return await this.#giveUp(error);
    }
  }

  /** Removes what has been sent. */
  async abandon(): Promise<void> {
    if (this.#growing === null || this.#isRefused) return;
    // A batch in flight would create the key again.
    await Promise.allSettled([this.#growing.batcher.drain()]);
    await this.#send(this.#growing.key, [['DEL', KEY], ...this.#release()]);
  }

  /** Removing a staged key frees the quota at once. If that fails too, the first error tells more. */
  async #giveUp(error: unknown): Promise<never> {
    try {
      throwFailure(error);
    } catch (failure) {
      const isStaged = this.#growing?.key !== this.#to.key;
      if (isStaged && !isPassing(failure)) await Promise.allSettled([this.abandon()]);
      if (!(failure instanceof TooLarge)) throw failure;
      // The sizes have been checked, so only the limits on indexing are left.
      throw new TooLarge(failure.exit, tooMuchToIndex(this.#to.key, failure));
    }
  }

  #onPlaceholder(command: string, ...rest: string[]): Template[] {
    return this.#placeholder === null ? [] : [[command, KEY, this.#placeholder, ...rest]];
  }

  #bytesOf(word: Template[number]): number {
    if (word === KEY) return WORD_BYTES + 2 * this.#to.key.length;
    return WORD_BYTES + (word instanceof Uint8Array ? word.length : 0);
  }

  async #write(commands: Iterable<Template>): Promise<void> {
    for (const command of commands) {
      if (this.#growing === null) {
        for (const word of command) this.#firstBytes += this.#bytesOf(word);
        if (this.#first.length > 0 && this.#firstBytes > REQUEST_BYTES) await this.#start();
      }
      if (this.#growing === null) this.#first.push(command);
      else if (!this.#isRefused) {
        const { key, batcher } = this.#growing;
        batcher.write(withKey(command, key), this.#to.db, true);
        if (batcher.isFull) await batcher.room();
      }
    }
  }

  /** Without a second name, or the right to use it, the key itself grows. */
  async #start(): Promise<void> {
    const staged = stagedKeyOf(this.#to.key);
    if (staged !== null && (await this.#stage(staged).catch(unlessForbidden))) return;
    this.#grow(this.#to.key, () => []);
    this.#isRefused = !(await this.#replace([...this.#release(), ['DEL', KEY], ...this.#first]));
  }

  async #stage(staged: Uint8Array): Promise<true> {
    const key = Buffer.concat([staged, LEASE_SUFFIX]);
    const grant = ['LEASE', 'GRANT', KEY, STAGED_TTL_MS];
    const token = (await this.#send(key, [grant]).catch(unlessForbidden))?.[0];
    if (typeof token === 'number') this.#lease = { key, token };
    this.#grow(staged, () => this.#keep(staged));
    const first = [...this.#onPlaceholder('HSET', ''), ...this.#first];
    await this.#send(staged, [...first, ...this.#keep(staged)]);
    return true;
  }

  /**
   * LEASE ATTACH refuses a hash with expiring fields, because the expiry of one takes it out of the
   * lease. So such a hash also has a time to live, and steps aside while its name is attached.
   */
  #keep(staged: Uint8Array): Template[] {
    const expire = ['PEXPIRE', KEY, STAGED_TTL_MS];
    if (this.#lease === null) return [PROBE, expire];
    const { key, token } = this.#lease;
    const renew = ['LEASE', 'RENEW', key, token, STAGED_TTL_MS];
    const attach = ['LEASE', 'ATTACH', key, token, 1, KEY];
    if (!this.#hasExpiringFields) return [PROBE, renew, attach];
    const aside = Buffer.concat([staged, ASIDE_SUFFIX]);
    return [expire, ['RENAME', KEY, aside], renew, attach, ['RENAME', aside, KEY]];
  }

  #release(): Template[] {
    return this.#lease === null ? [] : [['DEL', this.#lease.key]];
  }

  #grow(key: Uint8Array, head: () => Template[]): void {
    const batcher = new Batcher({
      database: this.#to.db,
      limits: LIMITS,
      head: () => head().map((command) => withKey(command, key)),
      send: async (payload, _, long) => {
        const result = await this.#long.call(this.#client, payload, long).catch(unlessLost);
        const refusal = result === undefined ? null : refusalIn(payload, result);
        if (refusal === null) return;
        const isGone = refusal.text === 'ERR no such key';
        const message = isGone ? STAGED_IS_GONE : `the cluster refused a write: ${refusal.text}`;
        throw accessErrorOf(refusal.reply) ?? new TransferFailure(EXIT.ERROR, message);
      },
    });
    this.#growing = { key, batcher };
  }

  /** Runs the commands on the final key as one transaction. Returns false if the key exists and must stay. */
  async #replace(commands: readonly Template[]): Promise<boolean> {
    assert(this.#growing?.batcher.isIdle ?? true, 'internal', 'a key would appear in part');
    const { key, onlyIfMissing } = this.#to;
    return (await this.#send(key, commands, onlyIfMissing)) !== null;
  }

  async #send(
    key: Uint8Array,
    commands: readonly Template[],
    onlyIfMissing = false,
  ): Promise<Reply[] | null> {
    const words = commands.map((command) => withKey(command, key));
    if (
      words.some((all) =>
        isLongCommand(all.map((it) => (it instanceof Uint8Array ? it.length : 0))),
      )
    ) {
      const sent = words.map((all) => ({ database: this.#to.db, words: all.map(bytesOfWord) }));
      const replies = await this.#long
        .send(sent, false, onlyIfMissing ? key : null)
        .catch(throwFailure);
      const error = replies?.find(({ kind }) => kind === '-');
      return error
        ? throwFailure(new RequestError('COMMAND_FAILED', textOf(error)!))
        : replies && [];
    }
    const conditions = onlyIfMissing ? [{ key, revision: 0 }] : [];
    const replies = await this.#client
      .callAll(words, { db: this.#to.db, conditions })
      .catch((error) => (error instanceof ResultLostError ? [] : throwFailure(error)));
    const error = replies?.find((reply) => reply instanceof ApexError);
    return error === undefined ? replies : throwFailure(error);
  }
}

/** This command changes nothing. It fails if the staged key is gone, or the user may not rename it. */
const PROBE: Template = ['RENAME', KEY, KEY];
/** Both suffixes have the same length, so `stagedKeyOf` checks only one against the limit. */
const [LEASE_SUFFIX, ASIDE_SUFFIX] = [Buffer.from(':lease'), Buffer.from(':aside')];
const STAGED_IS_GONE =
  'a large key was deleted, evicted or had expired before it was complete. In a full cache, raise `maxmemory`.';

const tooMuchToIndex = (key: Uint8Array, { message }: TooLarge): string =>
  `${/DOCUMENT_TOO_LARGE/.exec(message) ?? 'TRANSACTION_TOO_LARGE'}: the cluster's search indexes cannot take the key ${printable(key)} in one request. Drop them with FT.DROPINDEX, and run this command again. Then create any index that is still missing, because its build can take such a key.`;

const withKey = (command: Template, key: Uint8Array): Words => command.map((word) => word ?? key);

function unlessForbidden(error: unknown): undefined {
  if (!(error instanceof AccessError && error.code === 'FORBIDDEN')) throw error;
}

/** Ignores the error which says that a request was applied, and only its replies are gone. */
function unlessLost(error: unknown): undefined {
  if (!(error instanceof ResultLostError)) throw error;
}

function expiring({ ttlMs, expiresAtMs }: Expiry): Template {
  if (expiresAtMs !== undefined) return ['PEXPIREAT', KEY, expiresAtMs];
  return ttlMs === undefined ? ['PERSIST', KEY] : ['PEXPIRE', KEY, ttlMs];
}

/**
 * Returns a temporary name in the key's group, or null if there is none. The name starts with the
 * key, so that rights on prefixes cover it.
 */
function stagedKeyOf(key: Uint8Array): Uint8Array | null {
  const name = Buffer.from(key).toString('latin1');
  const hasTag = /^[^{]*\{[^}]+\}/.test(name);
  if (!hasTag && !/^[^{}]+$/.test(name)) return null;
  // The braces come first, because a tag pattern could match the suffix.
  const staged = `${name}${hasTag ? '' : `{${name}}`}:partial:${randomBytes(6).toString('hex')}`;
  return staged.length + LEASE_SUFFIX.length <= KEY_BYTES_MAX
    ? Buffer.from(staged, 'latin1')
    : null;
}

/** A request exceeds a limit of one transaction. Its halves may fit. */
export class TooLarge extends TransferFailure {
  readonly code = 'TRANSACTION_TOO_LARGE';
}

export function throwFailure(error: unknown): never {
  if (!isFailedRequest(error)) throw error;
  const { code, detail } = error;
  const refusal = (cause: string): string => `the cluster refused a write: ${cause}`;
  const reply = readRefusal(detail);
  if (reply.code === 'FORBIDDEN') throw new AccessError(reply.code, reply.detail);
  if (!isErrorCode(code)) throw new TransferFailure(EXIT.ERROR, refusal(detail));
  const { exit, remedy } = errorRow(code);
  if (exit === EXIT.NOT_AUTHORISED) throw new AccessError(code, detail);
  if (exit === EXIT.UNAVAILABLE || exit === EXIT.OUTCOME_UNKNOWN) {
    throw new TransferFailure(EXIT.UNAVAILABLE, `cannot write to the cluster: ${code} ${detail}`);
  }
  const cause = code === 'QUOTA_EXCEEDED' ? FULL : `${code} ${detail}. ${remedy}`;
  const isTooLarge = code === 'TRANSACTION_TOO_LARGE' || code === 'DOCUMENT_TOO_LARGE';
  throw new (isTooLarge ? TooLarge : TransferFailure)(exit, refusal(cause));
}
