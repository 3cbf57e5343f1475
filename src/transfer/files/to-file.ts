/** Writes the keys of a cluster as JSON lines or as CSV. */

import { EXIT } from '../../base/exit.ts';
import { Glob } from '../../base/glob.ts';
import { AccessError } from '../../client/access.ts';
import { accessErrorOf } from '../../client/resp-login.ts';
import { typeName } from '../../core/apply/data-types.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { Addition, KeyName, LinesPath } from '../../core/features/holding.ts';
import { type RespReply, textOf } from '../../core/protocol/resp/client.ts';
import { DATABASES } from '../../core/types.ts';
import type { ReadGrant } from '../../ports/reader.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { Additions, partsAround } from '../additions.ts';
import type { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import { type Carriers, carriersIn, leftOutText } from '../holdings.ts';
import { KeyChanged, type Server } from '../pages.ts';
import type { Part } from '../parts.ts';
import {
  CHANGED,
  type Expiry,
  type Item,
  KeyReader,
  type LargeKey,
  type Skipped,
} from '../reader.ts';
import { findShortfall } from '../safety/counts.ts';
import { reportShortfall } from '../safety/second-check.ts';
import { converse, requesting, serverOf, voiceOf } from '../talk.ts';
import type { CsvWriter } from './csv.ts';
import { jsonLine, wordsLine } from './json-writer.ts';
import { attachedKeys } from './leases.ts';
import type { Write } from './output-file.ts';
import type { KeyRecord } from './records.ts';
import { readableOf, Scope } from './scopes.ts';

const SKIPPED_SHOWN_MAX = 20;
const NAME_BYTES_SHOWN = 100;

export interface Selection {
  /** The database to export, or null for all databases. */
  readonly db: number | null;
  readonly pattern: Uint8Array;
}

export class FileExport {
  exported = 0;
  skipped = 0;
  /** The number of leases and attached keys left out, because an import would make them last for ever. */
  leased = 0;
  readonly #connection: ClusterConnection;
  readonly #progress: Progress;
  /** The writer of CSV, or null if the format is JSON lines. */
  readonly #csv: CsvWriter | null;
  readonly #server: Server;
  readonly #reader: KeyReader;
  /** The number of keys to export, or 0 if it is unknown. */
  #total = 0;
  #additions = new Additions([]);

  constructor(connection: ClusterConnection, csv: CsvWriter | null, progress: Progress) {
    this.#connection = connection;
    this.#csv = csv;
    this.#progress = progress;
    const reason = csv && 'CSV holds only strings; use --format jsonl';
    this.#server = { send: (commands) => connection.send(commands), refusalOf };
    this.#reader = new KeyReader(this.#server, {
      tells: { remaining: false, exact: true },
      whyNoCollections: reason,
      note: (text) => progress.say(`note: ${text}`),
    });
  }

  async run(selection: Selection, write: Write): Promise<void> {
    const carriers: Carriers<() => Promise<void>> = {
      settings: 'left-out',
      users: 'left-out',
      holding: ({ lines }) => {
        if (lines?.write === undefined) return lines?.additions ? 'with-keys' : 'left-out';
        return () => this.#writeHolding(lines, selection, write);
      },
      keys: () => this.#writeKeys(selection, write),
      leases: 'left-out',
    };
    for (const carry of carriersIn(carriers)) await carry();
    const takesAll = selection.db === null && latin1(selection.pattern) === '*';
    if (takesAll) this.#progress.say(leftOutText('the file', carriers));
  }

  /** An export of only some keys has no holdings. */
  async #writeHolding(path: LinesPath, { db, pattern }: Selection, write: Write): Promise<void> {
    if ((db ?? 0) !== 0 || latin1(pattern) !== '*') return;
    const talk = path.write!(serverOf(this.#connection), {
      ...voiceOf(this.#progress),
      whyOnlyKeys: this.#csv && 'CSV holds only strings',
      write: (field, lines) =>
        requesting(async () => {
          if (lines.length > 0) await write(lines.map((it) => wordsLine(field, it)).join(''));
        }),
    });
    await converse(talk);
  }

  async #writeKeys(selection: Selection, write: Write): Promise<void> {
    const connection = this.#connection;
    const readable = await readableOf(connection);
    if (this.#csv === null) this.#additions = await this.#readAdditions(selection);
    for (const [db, scope] of await this.#scopes(selection, readable)) {
      connection.database = db;
      const attached = await attachedKeys({ server: this.#server, readable, db, scope });
      const shortfall = await findShortfall(
        () => scope.count(this.#reader, this.#progress),
        () => this.#writeDatabase(scope, attached, write),
      );
      reportShortfall(shortfall, `database ${db}`, this.#progress);
    }
    for (const added of this.#additions.restAt(Date.now())) {
      const { expiresAt } = added;
      const expiry = expiresAt === null ? null : { at: BigInt(expiresAt) };
      const item = { key: added.key, parts: partsAround(added).flat(), expiry };
      await write(recordsOf(added.database, item).map(jsonLine).join(''));
      this.exported++;
    }
  }

  /** Reads what the holdings add to the selected keys at present. */
  async #readAdditions({ db, pattern }: Selection): Promise<Additions> {
    const [all, glob] = [[] as Addition[][], new Glob(pattern)];
    const wants = ({ database, key }: KeyName): boolean =>
      (db ?? database) === database && glob.matches(key, 0, key.length);
    for (const { lines } of HOLDINGS) {
      if (lines?.additions)
        all.push(await converse(lines.additions(serverOf(this.#connection), wants)));
    }
    return new Additions(all.flat());
  }

  #withAdditions(db: number, item: Item): Item {
    const [before, after] = partsAround(this.#additions.take(db, item.key, item.parts[0]!.type));
    return { ...item, parts: [...before, ...item.parts, ...after] };
  }

  /** Exports the selected database, and returns the number of keys read. */
  async #writeDatabase(scope: Scope, attached: ReadonlySet<string>, write: Write): Promise<number> {
    const [db, before] = [this.#connection.database, this.#read];
    const isWanted = (key: Uint8Array): boolean => {
      const isAttached = attached.size > 0 && attached.has(latin1(key));
      if (isAttached) this.leased++;
      return !isAttached;
    };
    for await (const { items, large, skipped } of scope.batches(this.#reader, isWanted)) {
      const records = items.flatMap((item) => recordsOf(db, this.#withAdditions(db, item)));
      await write(this.#csv?.rows(records) ?? records.map(jsonLine).join(''));
      this.exported += items.length;
      for (const each of skipped) this.#skip(each);
      for (const each of large) await this.#writeLarge(each, write);
      this.#show('');
    }
    return this.#read - before;
  }

  get #read(): number {
    return this.exported + this.skipped + this.leased;
  }

  async #scopes({ db, pattern }: Selection, readable: readonly ReadGrant[]) {
    const connection = this.#connection;
    const wanted = db === null ? Array.from({ length: DATABASES }, (_, at) => at) : [db];
    const all = wanted.map((each) => [each, new Scope(readable, each, pattern)] as const);
    const scopes = new Map(all.filter(([, scope]) => !scope.isEmpty));
    if (scopes.size === 0)
      throw new AccessError('FORBIDDEN', 'the user may read none of these keys');
    if (all.some(([, scope]) => !scope.isWhole)) {
      this.#progress.say(
        'note: only the keys that this user may read are exported, and their count is not checked',
      );
    } else if (Buffer.from(pattern).toString() === '*') {
      for (const each of wanted) {
        connection.database = each;
        this.#total += Number(textOf((await connection.send([['DBSIZE']]))[0]!)) || 0;
      }
    }
    return scopes;
  }

  /** The last line has the expiry, so each part waits for the next. */
  async #writeLarge({ key, type, length, parts }: LargeKey, write: Write): Promise<void> {
    const about = { db: this.#connection.database, key, expiresAt: null };
    let last: Part | null = null;
    let isOpen = false;
    let isChanged = false;
    const [before, after] = partsAround(this.#additions.take(about.db, key, type));
    async function* allParts() {
      for (const some of [before, parts, after]) yield* some;
    }
    // Each of the added parts has one element.
    let elements = -before.length - after.length;
    try {
      for await (const part of allParts()) {
        if (last !== null) await write(jsonLine({ ...about, part: last, end: 'more' }));
        isOpen = last !== null;
        last = part;
        if (part.type === 'list') elements += part.elements.length;
        this.#show(` (at the large ${typeName(type)} ${nameOf(key)})`);
      }
    } catch (error) {
      if (!(error instanceof KeyChanged)) throw error;
      isChanged = true;
    }
    const expiry = await this.#reader.expiryOf(key);
    if (last === null || isChanged || expiry === 'gone') {
      if (isOpen) await write(jsonLine({ ...about, part: last!, end: 'gone' }));
      if (expiry !== 'gone') this.#skip({ key, type, reason: CHANGED });
      return;
    }
    await write(jsonLine({ ...about, part: last, expiresAt: timeOf(expiry), end: 'last' }));
    this.exported++;
    if (type === 'list' && elements !== length) {
      this.#progress.say(
        `note: the list ${nameOf(key)} ${CHANGED}; elements may be missing or repeated`,
      );
    }
  }

  #show(detail: string): void {
    const label =
      this.#total === 0 ? `exported ${countText(this.exported, 'key')}` : 'exporting keys';
    this.#progress.show(label + detail, this.#read, this.#total);
  }

  #skip({ key, type, reason }: Skipped): void {
    if (type === 'lease') this.leased++;
    if (type === 'lease' || ++this.skipped > SKIPPED_SHOWN_MAX) return;
    const { database } = this.#connection;
    this.#progress.say(
      `skipped the ${typeName(type)} ${nameOf(key)} in database ${database}: ${reason}`,
    );
  }
}

const nameOf = (key: Uint8Array): string => printable(key.subarray(0, NAME_BYTES_SHOWN));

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
