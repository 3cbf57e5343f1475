/** Exports keys as JSON lines or as CSV by scans, which show each key at another moment. */

import type { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { EXIT } from '../../base/exit.ts';
import { Glob } from '../../base/glob.ts';
import { AccessError } from '../../client/access.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { Holding, KeyName } from '../../core/features/holding.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { DATABASES } from '../../core/types.ts';
import type { ReadGrant } from '../../ports/reader.ts';
import type { Account } from '../account.ts';
import { Additions, partsAround } from '../additions.ts';
import type { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { hasAny } from '../inventory.ts';
import { KeyChanged, type Server } from '../pages.ts';
import { carriageOf } from '../paths.ts';
import {
  type Batch,
  CHANGED,
  type Expiry,
  KeyReader,
  type LargeKey,
  type Skipped,
} from '../reader.ts';
import { databasesIn } from '../redis/survey.ts';
import { findShortfall } from '../safety/counts.ts';
import { reportShortfall } from '../safety/second-check.ts';
import { inRanges } from '../string-ranges.ts';
import { converse, serverOf } from '../talk.ts';
import { attachedKeys, leasedGap } from './leases.ts';
import type { Write } from './output-file.ts';
import { hasEveryName, readableOf, Scope, type Selection } from './scopes.ts';
import { NOT_IN_FORMAT, ONLY_STRINGS, type TextOutput } from './text-output.ts';
import { WITNESSES, Witnesses, witnessOf } from './witnesses.ts';

/** A key that changes during each of so many attempts to read it is a gap. */
const ATTEMPTS = 3;
/** A scan reads a database of up to so many keys at once. */
const SMALL_KEYS_MAX = 1000;

export interface Scan {
  readonly connection: ClusterConnection;
  /** It reads revisions, which Redis' protocol does not tell. */
  readonly client: ApexClient;
  readonly output: TextOutput;
  readonly write: Write;
}

export class ScanExport {
  /** The number of keys that were read and left out. */
  #skipped = 0;
  /** Whether the latest read has met a lost value. */
  #isLost = false;
  readonly #scan: Scan;
  readonly #account: Account;
  readonly #server: Server;
  readonly #reader: KeyReader;
  readonly #witnesses: Witnesses;
  /** The most keys that each database has counted since the start. */
  readonly #counts = new Array<number>(DATABASES).fill(0);
  readonly #additions = new Additions([]);

  constructor(scan: Scan, account: Account) {
    const { connection, output } = scan;
    this.#scan = scan;
    this.#account = account;
    this.#witnesses = new Witnesses(scan.client);
    this.#server = {
      send: (commands) => connection.send(commands),
      refusalOf,
      lacks: (key, what) => output.lacks(connection.database, key, what),
      lost: () => {
        this.#isLost = true;
      },
    };
    this.#reader = new KeyReader(this.#server, {
      tells: { remaining: false, exact: true },
      whyNoCollections: output.csv && ONLY_STRINGS,
      note: (text) => account.miss({ part: 'keys', text, count: null }),
    });
  }

  async run(selection: Selection): Promise<void> {
    for (const holding of HOLDINGS) {
      const carriage = carriageOf(this.#scan.output.path, holding);
      if (carriage === 'carried') await this.#carry(holding, selection);
      else if (carriage === 'gap' && (await this.#covers(selection, holding)))
        await this.#missAny(holding, NOT_IN_FORMAT);
    }
    await this.#writeKeys(selection);
  }

  /** An export of only some names has no declarations. */
  async #covers(selection: Selection, { isIn }: Holding): Promise<boolean> {
    if (selection.db === null || !hasEveryName(selection)) return hasEveryName(selection);
    return isIn !== undefined && converse(isIn(selection.db, serverOf(this.#scan.connection).ask));
  }

  /** Writes a holding, or reads what it adds to the selected keys. */
  async #carry(holding: Holding, selection: Selection): Promise<void> {
    const [{ write, additions }, server] = [holding.lines!, serverOf(this.#scan.connection)];
    const glob = new Glob(selection.pattern);
    const wants = ({ database, key }: KeyName): boolean =>
      (selection.db ?? database) === database && glob.matches(key, 0, key.length);
    const isWanted = write !== undefined && (await this.#covers(selection, holding));
    const isWritten = !isWanted || (await converse(write(server, this.#scan.output)));
    const added = additions ? await converse(additions(server, wants)) : [];
    this.#additions.add(added ?? []);
    if (!isWritten || added === null)
      await this.#missAny(holding, 'because this user may not read them');
  }

  async #missAny(holding: Holding, cause: string): Promise<void> {
    const has = await hasAny(this.#scan.connection, holding);
    if (has !== false)
      this.#scan.output.miss(holding, (has ? '' : 'if the cluster has any, ') + cause);
  }

  async #writeKeys(selection: Selection): Promise<void> {
    const { connection, output, write } = this.#scan;
    const readable = await readableOf(connection);
    for (const [db, scope] of await this.#scopes(selection, readable)) {
      connection.database = db;
      const attached = await attachedKeys({ server: this.#server, readable, db, scope });
      const count = async (): Promise<number> => {
        const keys = await scope.count(this.#reader, this.#account.progress);
        this.#counts[db] = Math.max(this.#counts[db]!, keys);
        return keys;
      };
      const shortfall = await findShortfall(count, () => this.#writeDatabase(scope, attached));
      reportShortfall(shortfall, `database ${db}`, this.#account);
    }
    for (const added of this.#additions.restAt(Date.now())) {
      for (const part of partsAround(added).flat()) output.add(added.database, added.key, part);
      output.end(added.expiresAt);
    }
    await write(output.take());
  }

  /** Exports the selected database, and returns the number of keys read. */
  async #writeDatabase(scope: Scope, attached: ReadonlySet<string>): Promise<number> {
    const [db, before] = [this.#scan.connection.database, this.#read];
    const isWanted = (key: Uint8Array): boolean => {
      const isAttached = attached.size > 0 && attached.has(latin1(key));
      if (isAttached) this.#skip({ key, type: 'leased', reason: '' });
      return !isAttached;
    };
    const isSmall = this.#counts[db]! <= SMALL_KEYS_MAX;
    let isFlushed = false;
    for await (const batch of scope.batches(this.#reader, isWanted)) {
      const keys = [...batch.items, ...batch.large].map(({ key }) => key);
      isFlushed ||= await this.#witnesses.haveAllChanged(db, keys, isSmall);
      await this.#writeBatch(batch, 1);
    }
    const read = this.#read - before;
    // A flush before the first page leaves no witnesses.
    if (isFlushed || (read < WITNESSES.MIN && this.#counts[db]! >= 2 * WITNESSES.MIN)) {
      const text = `the keys were flushed, swapped or all replaced while database ${db} was read`;
      this.#account.miss({ part: 'keys', text, count: null });
    }
    return read;
  }

  async #writeBatch({ items, large, skipped }: Batch, attempt: number): Promise<void> {
    const [db, { output }] = [this.#scan.connection.database, this.#scan];
    for (const { key, parts, expiry } of items) {
      const [before, after] = partsAround(this.#additions.take(db, key, parts[0]!.type));
      for (const part of [...before, ...parts, ...after]) output.add(db, key, part);
      output.end(timeOf(expiry));
    }
    for (const each of large)
      if (!(await this.#writeLarge(each))) skipped.push({ ...each, reason: CHANGED });
    await this.#flush();
    for (const each of skipped) {
      if (each.reason !== CHANGED) this.#skip(each);
      else if (attempt < ATTEMPTS) {
        this.#isLost = false;
        for await (const again of this.#reader.batchesOf([each.key]))
          await this.#writeBatch(again, attempt + 1);
      } else this.#skip(this.#isLost ? { ...each, reason: 'a value is lost' } : each);
    }
  }

  get #read(): number {
    return this.#scan.output.exported + this.#skipped;
  }

  async #scopes({ db, pattern }: Selection, readable: readonly ReadGrant[]) {
    const { connection } = this.#scan;
    const wanted = db === null ? Array.from({ length: DATABASES }, (_, at) => at) : [db];
    const all = wanted.map((each) => [each, new Scope(readable, each, pattern)] as const);
    const scopes = new Map(all.filter(([, scope]) => !scope.isEmpty));
    if (scopes.size === 0)
      throw new AccessError('FORBIDDEN', 'the user may read none of these keys');
    const partial = all.filter(([, scope]) => !scope.isWhole).map(([each]) => each);
    if (partial.length > 0) {
      const [info] = await connection.send([['INFO', 'keyspace']]);
      const used = databasesIn(info!).map(({ index }) => index);
      for (const each of partial.filter((it) => info!.kind === '-' || used.includes(it))) {
        const text = `this user may not read all of the wanted keys in database ${each}. Name its keys with --prefix and --db`;
        this.#account.miss({ part: 'keys', text, count: null });
      }
    } else if (Buffer.from(pattern).toString() === '*') {
      for (const each of wanted) {
        connection.database = each;
        this.#counts[each] = Number(textOf((await connection.send([['DBSIZE']]))[0]!)) || 0;
      }
    }
    return scopes;
  }

  /** Returns false if the key has changed meanwhile. The reader of a list notices that itself, and a string is read at one moment. */
  async #writeLarge({ key, type, parts }: LargeKey): Promise<boolean> {
    const [db, { client, output }] = [this.#scan.connection.database, this.#scan];
    const revisionOf = async () =>
      type === 'list' || type === 'string' || (await witnessOf(client, db, key)).revision;
    const added = this.#additions.take(db, key, type);
    const [[before, after], revision] = [partsAround(added), await revisionOf()];
    try {
      for (const some of [before, parts, after]) {
        for await (const part of some) {
          for (const each of inRanges(part)) {
            output.add(db, key, each);
            await this.#flush();
          }
        }
      }
      const expiry = await this.#reader.expiryOf(key);
      if (expiry === 'gone' || revision !== (await revisionOf())) throw new KeyChanged();
      output.end(timeOf(expiry));
      return true;
    } catch (error) {
      if (!(error instanceof KeyChanged)) throw error;
      output.end('gone');
      if (added !== null) this.#additions.add([added]);
      return false;
    }
  }

  #flush(): Promise<void> {
    return this.#scan.write(this.#scan.output.take());
  }

  #skip({ key, type, reason }: Skipped): void {
    const db = this.#scan.connection.database;
    if (type.startsWith('lease')) this.#account.miss(leasedGap(key, db, type));
    else this.#scan.output.skip(db, key, type, reason);
    this.#skipped++;
  }
}

const timeOf = (expiry: Expiry | null): number | null => expiry && Number(expiry.at);

function refusalOf(command: string, reply: RespReply): Error {
  const message = `the cluster refused ${command}: ${textOf(reply)}`;
  return accessErrorOf(reply) ?? new TransferFailure(EXIT.ERROR, message);
}
