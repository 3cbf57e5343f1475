/** Writes the keys of a cluster as JSON lines or as CSV. */

import { EXIT } from '../../base/exit.ts';
import { Glob } from '../../base/glob.ts';
import { AccessError } from '../../client/access.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { typeName } from '../../core/apply/data-types.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { Holding, KeyName, LinesTarget } from '../../core/features/holding.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { DATABASES } from '../../core/types.ts';
import type { ReadGrant } from '../../ports/reader.ts';
import { countText } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { Additions, partsAround } from '../additions.ts';
import type { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { hasAny } from '../inventory.ts';
import { KeyChanged, type Server } from '../pages.ts';
import type { Part } from '../parts.ts';
import { apartText, carriageOf, PATHS } from '../paths.ts';
import {
  type Batch,
  CHANGED,
  type Expiry,
  type Item,
  KeyReader,
  type LargeKey,
  type Skipped,
} from '../reader.ts';
import { databasesIn } from '../redis/survey.ts';
import { findShortfall } from '../safety/counts.ts';
import { reportShortfall } from '../safety/second-check.ts';
import { converse, requesting, serverOf } from '../talk.ts';
import type { CsvWriter } from './csv.ts';
import { jsonLine, wordsLine } from './json-writer.ts';
import { attachedKeys, leasedGap, nameOf } from './leases.ts';
import type { Write } from './output-file.ts';
import type { KeyRecord } from './records.ts';
import { hasEveryName, readableOf, Scope, type Selection } from './scopes.ts';

/** A key that changes during each of so many attempts to read it is a gap. */
const ATTEMPTS = 3;
/** A flush removes the latest keys of a scan. Clients may well remove fewer than MIN at once. */
const WITNESSES = { MIN: 8, MAX: 32 };

export class FileExport {
  exported = 0;
  /** The number of keys that were read and left out. */
  #skipped = 0;
  /** Whether the latest read has met a lost value. */
  #isLost = false;
  readonly #connection: ClusterConnection;
  readonly #account: Account;
  /** The writer of CSV, or null if the format is JSON lines. */
  readonly #csv: CsvWriter | null;
  readonly #server: Server;
  readonly #reader: KeyReader;
  /** The number of keys to export, or 0 if it is unknown. */
  #total = 0;
  readonly #additions = new Additions([]);

  constructor(connection: ClusterConnection, csv: CsvWriter | null, account: Account) {
    this.#connection = connection;
    this.#csv = csv;
    this.#account = account;
    const reason = csv && 'CSV holds only strings; use --format jsonl';
    const lacks = (key: Uint8Array, what: string): void => {
      const text = `the key ${nameOf(key)} in database ${connection.database} lacks ${what}`;
      this.#account.miss({ part: 'keys', text });
    };
    const lost = (): void => {
      this.#isLost = true;
    };
    this.#server = { send: (commands) => connection.send(commands), refusalOf, lacks, lost };
    this.#reader = new KeyReader(this.#server, {
      tells: { remaining: false, exact: true },
      whyNoCollections: reason,
      note: (text) => this.#account.miss({ part: 'keys', text, count: null }),
    });
  }

  async run(selection: Selection, write: Write): Promise<void> {
    const path = this.#csv === null ? PATHS.lines : PATHS.csv;
    const takesAll = selection.db === null && hasEveryName(selection);
    for (const holding of HOLDINGS) {
      const carriage = carriageOf(path, holding);
      if (carriage === 'carried') await this.#carry(holding, selection, write);
      else if (carriage === 'gap' && (await this.#covers(selection, holding)))
        await this.#missAny(holding, 'the format cannot hold them');
    }
    await this.#writeKeys(selection, write);
    if (takesAll) this.#account.progress.say(apartText(path));
  }

  /** An export of only some names has no declarations. */
  async #covers(selection: Selection, { isIn }: Holding): Promise<boolean> {
    if (selection.db === null || !hasEveryName(selection)) return hasEveryName(selection);
    return isIn !== undefined && converse(isIn(selection.db, serverOf(this.#connection).ask));
  }

  /** Writes a holding, or reads what it adds to the selected keys. */
  async #carry(holding: Holding, { db, pattern }: Selection, write: Write): Promise<void> {
    const [{ write: writeAll, additions }, server] = [holding.lines!, serverOf(this.#connection)];
    const file: LinesTarget = {
      write: (field, lines) =>
        requesting(async () => {
          if (lines.length > 0) await write(lines.map((it) => wordsLine(field, it)).join(''));
        }),
    };
    const glob = new Glob(pattern);
    const wants = ({ database, key }: KeyName): boolean =>
      (db ?? database) === database && glob.matches(key, 0, key.length);
    const isWanted = await this.#covers({ db, pattern }, holding);
    const isWritten = !writeAll || !isWanted || (await converse(writeAll(server, file)));
    const added = additions ? await converse(additions(server, wants)) : [];
    this.#additions.add(added ?? []);
    if (!isWritten || added === null) await this.#missAny(holding, 'this user may not read them');
  }

  async #missAny(holding: Holding, reason: string): Promise<void> {
    const has = await hasAny(this.#connection, holding);
    if (has === false) return;
    const which = has ? '' : ', if the cluster has any';
    const text = `${holding.name} are left out${which}, because ${reason}`;
    this.#account.miss({ part: holding, text, count: null });
  }

  async #writeKeys(selection: Selection, write: Write): Promise<void> {
    const connection = this.#connection;
    const readable = await readableOf(connection);
    for (const [db, scope] of await this.#scopes(selection, readable)) {
      connection.database = db;
      const attached = await attachedKeys({ server: this.#server, readable, db, scope });
      let counted = 0;
      const shortfall = await findShortfall(
        async () => (counted = await scope.count(this.#reader, this.#account.progress)),
        () => this.#writeDatabase(scope, attached, write, counted),
      );
      reportShortfall(shortfall, `database ${db}`, this.#account);
    }
    for (const added of this.#additions.restAt(Date.now())) {
      const { expiresAt } = added;
      const expiry = expiresAt === null ? null : { at: BigInt(expiresAt) };
      const item = { key: added.key, parts: partsAround(added).flat(), expiry };
      await write(recordsOf(added.database, item).map(jsonLine).join(''));
      this.exported++;
    }
  }

  #withAdditions(db: number, item: Item): Item {
    const [before, after] = partsAround(this.#additions.take(db, item.key, item.parts[0]!.type));
    return { ...item, parts: [...before, ...item.parts, ...after] };
  }

  /** Exports the selected database, and returns the number of keys read. */
  async #writeDatabase(scope: Scope, attached: ReadonlySet<string>, write: Write, counted: number) {
    const [db, before] = [this.#connection.database, this.#read];
    const isWanted = (key: Uint8Array): boolean => {
      const isAttached = attached.size > 0 && attached.has(latin1(key));
      if (isAttached) this.#skip({ key, type: 'leased', reason: '' });
      return !isAttached;
    };
    let [witnesses, isFlushed]: [Uint8Array[], boolean] = [[], false];
    for await (const batch of scope.batches(this.#reader, isWanted)) {
      await this.#writeBatch(batch, write, 1);
      const gone = await this.#reader.missing(witnesses);
      isFlushed ||= gone.length >= WITNESSES.MIN && gone.length === witnesses.length;
      witnesses = [...witnesses, ...batch.items.map(({ key }) => key)].slice(-WITNESSES.MAX);
    }
    // A flush before the first page leaves no witnesses.
    isFlushed ||= this.#read - before < WITNESSES.MIN && counted >= 2 * WITNESSES.MIN;
    const text = `the keys were flushed, swapped or all replaced while database ${db} was read`;
    if (isFlushed) this.#account.miss({ part: 'keys', text, count: null });
    return this.#read - before;
  }

  async #writeBatch({ items, large, skipped }: Batch, write: Write, attempt: number) {
    const db = this.#connection.database;
    const records = items.flatMap((item) => recordsOf(db, this.#withAdditions(db, item)));
    await write(this.#csv?.rows(records) ?? records.map(jsonLine).join(''));
    this.exported += items.length;
    for (const each of large) await this.#writeLarge(each, write, skipped);
    for (const each of skipped) {
      if (each.reason !== CHANGED) this.#skip(each);
      else if (attempt < ATTEMPTS) {
        this.#isLost = false;
        for await (const again of this.#reader.batchesOf([each.key]))
          await this.#writeBatch(again, write, attempt + 1);
      } else this.#skip(this.#isLost ? { ...each, reason: 'a value is lost' } : each);
    }
    this.#show('');
  }

  get #read(): number {
    return this.exported + this.#skipped;
  }

  async #scopes({ db, pattern }: Selection, readable: readonly ReadGrant[]) {
    const connection = this.#connection;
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
        this.#total += Number(textOf((await connection.send([['DBSIZE']]))[0]!)) || 0;
      }
    }
    return scopes;
  }

  /** The last line has the expiry, so each part waits for the next. */
  async #writeLarge({ key, type, parts }: LargeKey, write: Write, skipped: Skipped[]) {
    const about = { db: this.#connection.database, key, expiresAt: null };
    let last: Part | null = null;
    let isOpen = false;
    let isChanged = false;
    const added = this.#additions.take(about.db, key, type);
    const [before, after] = partsAround(added);
    async function* allParts() {
      for (const some of [before, parts, after]) yield* some;
    }
    try {
      for await (const part of allParts()) {
        if (last !== null) await write(jsonLine({ ...about, part: last, end: 'more' }));
        isOpen = last !== null;
        last = part;
        this.#show(` (at the large ${typeName(type)} ${nameOf(key)})`);
      }
    } catch (error) {
      if (!(error instanceof KeyChanged)) throw error;
      isChanged = true;
    }
    const expiry = await this.#reader.expiryOf(key);
    if (last === null || isChanged || expiry === 'gone') {
      if (isOpen) await write(jsonLine({ ...about, part: last!, end: 'gone' }));
      this.#additions.add(added === null ? [] : [added]);
      skipped.push({ key, type, reason: CHANGED });
      return;
    }
    await write(jsonLine({ ...about, part: last, expiresAt: timeOf(expiry), end: 'last' }));
    this.exported++;
  }

  #show(detail: string): void {
    const label =
      this.#total === 0 ? `exported ${countText(this.exported, 'key')}` : 'exporting keys';
    this.#account.progress.show(label + detail, this.#read, this.#total);
  }

  #skip({ key, type, reason }: Skipped): void {
    const { database } = this.#connection;
    const text = `skipped the ${typeName(type)} ${nameOf(key)} in database ${database}: ${reason}`;
    this.#account.miss(
      type.startsWith('lease') ? leasedGap(key, database, type) : { part: 'keys', text },
    );
    this.#skipped++;
  }
}

type Exported = Pick<Item, 'key' | 'parts'> & { readonly expiry: Pick<Expiry, 'at'> | null };

const timeOf = (expiry: Pick<Expiry, 'at'> | null): number | null => expiry && Number(expiry.at);

function recordsOf(db: number, { key, parts, expiry }: Exported): KeyRecord[] {
  return parts.map((part, at) =>
    at < parts.length - 1
      ? { db, key, part, expiresAt: null, end: 'more' }
      : { db, key, part, expiresAt: timeOf(expiry), end: 'last' },
  );
}

function refusalOf(command: string, reply: RespReply): Error {
  const message = `the cluster refused ${command}: ${textOf(reply)}`;
  return accessErrorOf(reply) ?? new TransferFailure(EXIT.ERROR, message);
}
