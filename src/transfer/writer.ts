/**
 * Writes keys of any type to a cluster. Its session applies each request once, also across a
 * change of leader. Many keys may be under way at a time.
 *
 * A key appears whole or not at all. A small one takes one transaction. A large one grows under
 * another name, which expires if the writer dies, and is then renamed.
 */
import { randomBytes } from 'node:crypto';
import {
  ApexClient,
  ApexError,
  type Expiry,
  type Reply,
  ResultLostError,
} from '../../clients/js/apex_kv.mjs';
import { errorRow, isErrorCode } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import { type Access, AccessError, clientOptionsOf } from '../client/access.ts';
import type { Address } from '../client/address.ts';
import { routesOf } from '../client/endpoints.ts';
import { readRefusal } from '../client/refusals.ts';
import { KEY_BYTES_MAX } from '../core/types.ts';
import { CollectionCommands, KEY, type Template } from './commands.ts';
import { TransferFailure } from './failure.ts';
import { hasExpiringFields, type Part } from './parts.ts';

const REQUEST_BYTES = 512 * 1024;
/** What a word counts beyond its bytes. It bounds the elements of a request. */
const WORD_BYTES = 64;
const STAGED_TTL_MS = 600_000;
const FULL = 'the quota is used up, or `maxmemory`. Raise it with `kv config set`.';

export interface Destination {
  readonly db: number;
  readonly key: Uint8Array;
  /** A key that exists is left as it is. */
  readonly onlyIfMissing?: boolean;
}

export class KeyWriter {
  readonly #client: ApexClient;

  private constructor(client: ApexClient) {
    this.#client = client;
  }

  /** `timeoutMs`: how long the cluster may be unavailable. */
  static async open(to: readonly Address[], timeoutMs: number, given: Access): Promise<KeyWriter> {
    const { addresses, access } = await routesOf(to, given);
    const waits = { timeoutMs, stallTimeoutMs: Math.ceil(timeoutMs / 3) };
    const options = { ...clientOptionsOf(access), ...waits, redirects: false };
    return new KeyWriter(new ApexClient(addresses, options));
  }

  /** False: the key exists, and `onlyIfMissing` is set. Throws TransferFailure or AccessError. */
  async write(to: Destination, parts: readonly Part[], expiry: Expiry): Promise<boolean> {
    const [first] = parts;
    if (first?.type === 'string') return await putString(this.#client, to, first.value, expiry);
    const upload = this.begin(to);
    for (const part of parts) await upload.add(part);
    return await upload.finish(expiry);
  }

  /** For a key whose parts come one by one. Check each with `whyTooLarge`. */
  begin(to: Destination): Upload {
    return new Upload(this.#client, to);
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
  readonly #to: Destination;
  readonly #commands = new CollectionCommands();
  #string: Uint8Array | null = null;
  #unsent: Template[] = [];
  #unsentBytes = 0;
  /** The key that grows. Null: nothing has been sent. */
  #growing: Uint8Array | null = null;
  #isRefused = false;
  /** A field that keeps a staged hash from ending with its other fields. Null: it needs none. */
  #placeholder: Uint8Array | null = null;

  constructor(client: ApexClient, to: Destination) {
    this.#client = client;
    this.#to = to;
  }

  async add(part: Part): Promise<void> {
    if (part.type === 'string') {
      this.#string = part.value;
      return;
    }
    if (this.#growing === null && hasExpiringFields(part)) this.#placeholder ??= randomBytes(16);
    for (const command of this.#commands.of(part)) {
      const bytes = command.reduce<number>((sum, word) => sum + this.#bytesOf(word), 0);
      if (this.#unsent.length > 0 && this.#unsentBytes + bytes > REQUEST_BYTES) await this.#flush();
      this.#unsent.push(command);
      this.#unsentBytes += bytes;
    }
  }

  /** Returns like `KeyWriter.write`. */
  async finish(expiry: Expiry): Promise<boolean> {
    if (this.#string !== null) return await putString(this.#client, this.#to, this.#string, expiry);
    const { key } = this.#to;
    this.#unsent.push(...this.#commands.last());
    if (this.#growing === null) {
      return (await this.#replace(key, [['DEL', KEY], ...this.#unsent, expiring(expiry)])) !== null;
    }
    await this.#flush();
    if (this.#isRefused) return false;
    if (this.#growing === key) return (await this.#send(key, [expiring(expiry)])) !== null;
    const renamed = await this.#replace(key, [
      ['RENAME', this.#growing, KEY],
      ...this.#onPlaceholder('HDEL'),
      expiring(expiry),
    ]);
    if (renamed === null) await this.abandon();
    return renamed !== null;
  }

  /** Removes what has been sent. */
  async abandon(): Promise<void> {
    if (this.#growing !== null && !this.#isRefused) await this.#send(this.#growing, [['DEL', KEY]]);
  }

  #onPlaceholder(command: string, ...rest: string[]): Template[] {
    return this.#placeholder === null ? [] : [[command, KEY, this.#placeholder, ...rest]];
  }

  #bytesOf(word: Template[number]): number {
    if (word === KEY) return WORD_BYTES + 2 * this.#to.key.length;
    return WORD_BYTES + (word instanceof Uint8Array ? word.length : 0);
  }

  async #flush(): Promise<void> {
    const commands = this.#unsent;
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (this.#growing === null) return await this.#start(commands);
    if (this.#isRefused) return;
    if (this.#growing === this.#to.key) return void (await this.#send(this.#growing, commands));
    try {
      const replies = await this.#send(this.#growing, [KEEP_STAGED, ...commands]);
      if (replies?.[0] === 0) throw new TransferFailure(EXIT.ERROR, STAGED_IS_GONE);
    } catch (error) {
      // It frees the quota at once. If it fails too, the first error tells more.
      if ((error as TransferFailure).exit !== EXIT.UNAVAILABLE)
        await this.abandon().catch(() => {});
      throw error;
    }
  }

  /** Without a second name, or the right to use it, the key itself grows. */
  async #start(commands: readonly Template[]): Promise<void> {
    const { key } = this.#to;
    const staged = stagedKeyOf(key);
    try {
      if (staged !== null) {
        await this.#send(staged, [
          ...this.#onPlaceholder('HSET', ''),
          ...commands,
          KEEP_STAGED,
          ['RENAME', KEY, KEY],
        ]);
        this.#growing = staged;
        return;
      }
    } catch (error) {
      if (!(error instanceof AccessError && error.code === 'FORBIDDEN')) throw error;
    }
    this.#isRefused = (await this.#replace(key, [['DEL', KEY], ...commands])) === null;
    this.#growing = key;
  }

  /** Null: the key exists, and must stay. */
  #replace(key: Uint8Array, commands: readonly Template[]): Promise<Reply[] | null> {
    return this.#send(key, commands, this.#to.onlyIfMissing ? [{ key, revision: 0 }] : []);
  }

  async #send(
    key: Uint8Array,
    commands: readonly Template[],
    conditions: readonly { key: Uint8Array; revision: number }[] = [],
  ): Promise<Reply[] | null> {
    const words = commands.map((command) => command.map((word) => word ?? key));
    const replies = await this.#client
      .callAll(words, { db: this.#to.db, conditions })
      .catch((error) => (error instanceof ResultLostError ? [] : throwFailure(error)));
    const error = replies?.find((reply) => reply instanceof ApexError);
    return error === undefined ? replies : throwFailure(error);
  }
}

const KEEP_STAGED: Template = ['PEXPIRE', KEY, STAGED_TTL_MS];
const STAGED_IS_GONE = 'a large key was deleted or had expired before it was complete.';

function expiring({ ttlMs, expiresAtMs }: Expiry): Template {
  if (expiresAtMs !== undefined) return ['PEXPIREAT', KEY, expiresAtMs];
  return ttlMs === undefined ? ['PERSIST', KEY] : ['PEXPIRE', KEY, ttlMs];
}

/** It starts with the key, for rights on prefixes, and has the key's group. Null: there is none. */
function stagedKeyOf(key: Uint8Array): Uint8Array | null {
  const name = Buffer.from(key).toString('latin1');
  const hasTag = /^[^{]*\{[^}]+\}/.test(name);
  if (!hasTag && !/^[^{}]+$/.test(name)) return null;
  // The braces come first, because a tag pattern could match the suffix.
  const staged = `${name}${hasTag ? '' : `{${name}}`}:partial:${randomBytes(6).toString('hex')}`;
  return staged.length <= KEY_BYTES_MAX ? Buffer.from(staged, 'latin1') : null;
}

export function throwFailure(error: unknown): never {
  if (!(error instanceof ApexError)) throw error;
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
  throw new TransferFailure(exit, refusal(cause));
}
