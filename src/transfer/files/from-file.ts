/** Imports a file. The first pass only checks it, so a faulty file changes nothing. rounds.ts orders the later ones. */

import { Glob } from '../../base/glob.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { Declaration } from '../../core/features/search/public.ts';
import { KEY_BYTES_MAX } from '../../core/types.ts';
import { countText, sizeText } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import type { Limits } from '../limits.ts';
import { listKey } from '../listed-gaps.ts';
import { hasExpiringFields, type Part, QUEUE_TYPES, whyAltered, whyTooLarge } from '../parts.ts';
import { earlierOf, earliestEnd, type WrittenKeys } from '../safety/written-keys.ts';
import type { KeyWriter, Upload, WholeKey } from '../writer.ts';
import { readCsv } from './csv.ts';
import { readJsonLines } from './json-reader.ts';
import { nameOf } from './leases.ts';
import { FileFault, type Note, type ReadRecord, type RecordPages } from './records.ts';
import { Rounds } from './rounds.ts';
import type { TextFile } from './text-file.ts';

const BATCH = { keys: 1000, fileBytes: 2 * 1024 * 1024 };

export type Format = 'jsonl' | 'csv';

export function formatOfName(path: string): Format | null {
  if (/\.[ct]sv$/i.test(path)) return 'csv';
  return /\.(jsonl?|ndjson)$/i.test(path) ? 'jsonl' : null;
}

const isPast = (ms: number | null): boolean => ms !== null && ms <= Date.now();

const hasNoFieldLeft = (part: Part): boolean =>
  hasExpiringFields(part) && part.expiresAt.every(isPast);

/** One reading of a file. */
export interface Pass {
  /** The name of the pass in the progress line. */
  readonly label: string;
  readonly note: Note;
  /** Selects the keys to read. With null, all keys are read. */
  readonly wants: ((key: Uint8Array) => boolean) | null;
  /** Whether this is the last pass over the whole file, which reports its gaps. */
  readonly isLast: boolean;
}

export interface RecordSource {
  /** What the `line` of a record or a fault counts. */
  readonly unit: 'line' | 'byte';
  /** A counter that grows with the bytes that the records of the latest pass hold. */
  readonly position: number;
  /** The search indexes and aliases that the latest pass has found, if the format can hold them. */
  readonly declarations?: readonly Declaration[];
  /** Whether a pass has found that `kv standby go-back` wrote the file. */
  readonly hasSavedWrites?: boolean;
  pages(pass: Pass): RecordPages;
}

/** Reads the records of a text file. If `wanted` is null, the content decides the format. */
export const textRecords = (
  file: TextFile,
  wanted: Format | null,
  account: Account,
): RecordSource & { declarations: Declaration[]; hasSavedWrites: boolean } => ({
  unit: 'line',
  declarations: [],
  hasSavedWrites: false,
  get position() {
    return file.position;
  },
  async *pages({ label, note, wants, isLast }) {
    const start: string = (await file.chunks().next()).value;
    const format = wanted ?? (/^\s*([{[]|$)/.test(start) ? 'jsonl' : 'csv');
    // A pass for queues may stop early, so it must not replace the declarations.
    const declarations: Declaration[] = [];
    const onLost = (): void => {
      this.hasSavedWrites = true;
    };
    const pages =
      format === 'csv' ? readCsv(file, note) : readJsonLines(file, note, declarations, onLost);
    const takes = ({ key, part, db }: ReadRecord): boolean => {
      if (wants?.(key) === false) return false;
      const reason = isLast ? whyAltered(part) : null;
      if (reason !== null) listKey(account, { key, type: part.type, reason }, db);
      return true;
    };
    for await (const page of pages) {
      yield Iterator.from(page).filter(takes);
      account.progress.show(label, file.position, file.size, sizeText);
    }
    this.declarations = declarations;
  },
});

export interface FileWish {
  /** Whether the file is only checked, and not imported. */
  readonly isDryRun: boolean;
  /** The database to import into, or null to use each record's own. */
  readonly db: number | null;
  readonly pattern: string;
  readonly limits: Limits;
}

export class FileImport {
  /** The number of keys that the check has found. */
  keys = 0;
  /** The databases that those keys will be written to. */
  readonly databases = new Set<number>();
  imported = 0;
  expired = 0;
  readonly #file: RecordSource;
  readonly #wish: FileWish;
  /** The pending writes, by database and key. The writes of one batch may be applied in any order. */
  readonly #batch = new Map<string, WholeKey>();
  readonly #rounds = new Rounds();
  #flushedAt = 0;

  constructor(file: RecordSource, wish: FileWish) {
    this.#file = file;
    this.#wish = wish;
  }

  /** Checks the whole file, and throws FileFault. */
  async check(note: Note): Promise<void> {
    let first: ReadRecord | null = null;
    for await (const page of this.#pages('checking', note, this.#wish.isDryRun))
      for (const record of page) {
        const { line, key, part, end } = record;
        first ??= record;
        const tooLarge = whyTooLarge(key, part, this.#wish.limits);
        if (tooLarge !== null)
          throw new FileFault(
            `${tooLarge}, which is the limit${key.length > KEY_BYTES_MAX ? '' : `, in the key ${nameOf(key)}`}`,
            line,
          );
        if (this.#wish.db !== null && record.db !== first.db) {
          const cause = `it is for database ${record.db}, and ${this.#file.unit} ${first.line} for ${first.db}`;
          throw new FileFault(`${cause}. --db needs a file with one database`, line);
        }
        const db = this.#wish.db ?? record.db;
        this.databases.add(db);
        this.#rounds.add(record);
        if (end === 'last') this.keys++;
      }
  }

  async write(writer: KeyWriter, written: WrittenKeys): Promise<void> {
    for (const round of this.#rounds.all) {
      const label = round === 0 ? 'importing' : `importing each ${QUEUE_TYPES[round - 1]}`;
      const pages = this.#pages(label, () => {}, round === 0);
      this.#flushedAt = 0;
      await this.#writeRound(this.#rounds.select(round, pages), writer, written);
    }
  }

  async #writeRound(pages: RecordPages, writer: KeyWriter, written: WrittenKeys) {
    let upload: Upload | null = null;
    let endsAt: number | null = null;
    for await (const page of pages)
      for (const { key, part, expiresAt, end, db } of page) {
        const to = { db: this.#wish.db ?? db, key };
        const expiry = expiresAt === null ? {} : { expiresAtMs: expiresAt };
        const isWhole = end === 'last' && upload === null && !('offset' in part);
        const isExpired = isPast(expiresAt) || (isWhole && hasNoFieldLeft(part));
        endsAt = earliestEnd(earlierOf(upload === null ? null : endsAt, expiresAt), part);
        if (isExpired && end === 'last') this.expired++;
        else if (end === 'last') await written.add(to.db, key, endsAt);
        if (isExpired || end === 'gone') {
          await upload?.abandon();
          upload = null;
        } else if (isWhole) {
          const name = `${to.db} ${latin1(key)}`;
          if (this.#batch.has(name)) await this.#flush(writer);
          this.#batch.set(name, { to, part, expiry });
          const bytes = this.#file.position - this.#flushedAt;
          if (this.#batch.size >= BATCH.keys || bytes >= BATCH.fileBytes) await this.#flush(writer);
        } else {
          await this.#flush(writer);
          upload ??= writer.begin(to);
          await upload.add(part);
          if (end === 'more') continue;
          await upload.finish(expiry);
          this.imported++;
          upload = null;
        }
      }
    await this.#flush(writer);
  }

  get summary(): string {
    const expired = this.expired === 0 ? '' : `, and left out ${this.expired} that had expired`;
    return `imported ${countText(this.imported, 'key')}${expired}`;
  }

  async #flush(writer: KeyWriter): Promise<void> {
    await writer.writeAll(this.#batch.values(), (keys) => {
      this.imported += keys;
    });
    this.#batch.clear();
    this.#flushedAt = this.#file.position;
  }

  #pages(label: string, note: Note, isLast: boolean): RecordPages {
    const { pattern } = this.#wish;
    const glob = new Glob(Buffer.from(pattern));
    const wants = pattern === '*' ? null : (key: Uint8Array) => glob.matches(key, 0, key.length);
    return this.#file.pages({ label, note, wants, isLast });
  }
}
