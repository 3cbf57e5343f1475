/** One key of the store, as one user sees it. */
import type { ApexClient, RawReply, Script, Word } from '../../../clients/js/apex_kv.mjs';
import { DATA_TYPES } from '../../core/apply/features.ts';
import { encodeKey } from '../http/key-text.ts';
import type { KeyFacts, KeyType } from './types.ts';

/** The words before the key of the command that returns the size of each type. */
const LENGTHS: Readonly<Record<string, readonly string[]>> = {
  hash: ['HLEN'],
  list: ['LLEN'],
  set: ['SCARD'],
  zset: ['ZCARD'],
  stream: ['XLEN'],
  ...Object.fromEntries(
    DATA_TYPES.map(({ shape, sizeCommand = ['MEMORY', 'USAGE'] }) => [shape.name, sizeCommand]),
  ),
};

const LEASE_VALUE_BYTES = 256;

export class StoredKey {
  readonly name: Uint8Array;
  readonly #client: ApexClient;
  readonly #db: number;

  constructor(client: ApexClient, db: number, name: Uint8Array) {
    this.#client = client;
    this.#db = db;
    this.name = name;
  }

  /** Null: it is missing. */
  async facts(): Promise<KeyFacts | null> {
    const key = this.name;
    const reads = (['length', 'ttl'] as const).map((op) => ({ op, key }));
    const [length, ttl] = (await this.#client.transaction([], reads, { db: this.#db })).results;
    if (length!.status === 'NOT_FOUND') return null;
    if (length!.type === 'lease') return await this.#leaseFacts(ttl!.revision);
    const type = length!.type as KeyType | undefined;
    const size = Number(
      type === undefined ? length!.value : await this.call([...LENGTHS[type]!, key]),
    );
    const ttlMs = Number(ttl!.value);
    return {
      type: type ?? 'string',
      size,
      ttlMs: ttlMs > 0 ? ttlMs : null,
      revision: ttl!.revision,
    };
  }

  async #leaseFacts(revision: number): Promise<KeyFacts | null> {
    const info = (await this.call(['LEASE', 'INFO', this.name])) as Map<RawReply, RawReply> | null;
    if (info === null) return null;
    const [token, ttl, owner, value, keys] = info.values();
    const lease = {
      token: Number(token),
      owner: encodeKey(owner as Buffer),
      value: encodeKey((value as Buffer).subarray(0, LEASE_VALUE_BYTES)),
    };
    const ttlMs = Number(ttl) > 0 ? Number(ttl) : null;
    return { type: 'lease', size: Number(keys), ttlMs, revision, lease };
  }

  /** The replies of HPTTL or HPEXPIRETIME. Null: the field does not expire. */
  async fieldTimes(command: string, fields: readonly Buffer[]): Promise<(number | null)[]> {
    if (fields.length === 0) return [];
    const times = await this.call([command, this.name, 'FIELDS', fields.length, ...fields]);
    return (times as bigint[]).map((ms) => (ms < 0n ? null : Number(ms)));
  }

  call(words: readonly Word[]): Promise<RawReply> {
    return this.#client.call(words, { db: this.#db, raw: true });
  }

  run(script: Script, args: readonly Word[]): Promise<RawReply> {
    return this.#client.eval(script, [this.name], args, { db: this.#db, raw: true });
  }

  /** Null: the key no longer has `revision`. Throws the first error among the replies. */
  async change(
    commands: readonly (readonly Word[])[],
    revision: number | null,
  ): Promise<RawReply[] | null> {
    const conditions = revision === null ? [] : [{ key: this.name, revision }];
    const replies = await this.#client.callAll(commands, { db: this.#db, conditions, raw: true });
    const error = replies?.find((reply) => reply instanceof Error);
    if (error !== undefined) throw error;
    return replies;
  }
}
