/** Turns the keys of an export into JSON lines or CSV, whether they come from snapshots or from scans. */

import { typeName } from '../../core/apply/data-types.ts';
import type { Holding, LinesTarget } from '../../core/features/holding.ts';
import type { Account } from '../account.ts';
import { IDEMPOTENT_MESSAGES } from '../pages.ts';
import { bytesIn, type Part, wordsOfPart } from '../parts.ts';
import { PATHS, type Path } from '../paths.ts';
import type { CsvWriter } from './csv.ts';
import { jsonLine, wordsLine } from './json-writer.ts';
import { nameOf } from './leases.ts';
import type { KeyRecord } from './records.ts';

export const NOT_IN_FORMAT = 'because the format cannot hold them';
export const ONLY_STRINGS = 'CSV holds only strings; use --format jsonl';

/** The output is due at this size. Each part counts with some bytes beyond its own. */
const DUE = { BYTES: 256 * 1024, PART_BYTES: 128 };

export class TextOutput implements LinesTarget {
  exported = 0;
  readonly path: Path;
  /** The writer of CSV, or null if the format is JSON lines. */
  readonly csv: CsvWriter | null;
  readonly #account: Account;
  #text: string;
  #records: KeyRecord[] = [];
  /** The latest part of the current key. The last line has the expiry, so each part waits for the next. */
  #open: KeyRecord | null = null;
  #bytes = 0;

  constructor(csv: CsvWriter | null, account: Account) {
    this.csv = csv;
    this.path = csv === null ? PATHS.lines : PATHS.csv;
    this.#account = account;
    this.#text = csv?.header ?? '';
  }

  get isFull(): boolean {
    return this.#bytes >= DUE.BYTES;
  }

  declare(field: string, lines: readonly (readonly Uint8Array[])[]): void {
    for (const words of lines) this.#text += wordsLine(field, words);
  }

  /** Whether the format has this type. If not, the key is a gap. */
  takes(db: number, key: Uint8Array, type: string): boolean {
    if (this.csv !== null && type !== 'string') this.skip(db, key, type, ONLY_STRINGS);
    return this.csv === null || type === 'string';
  }

  /** Adds the next part of the current key, or begins a key. */
  add(db: number, key: Uint8Array, part: Part): void {
    if ('elements' in part && part.elements.length === 0) return;
    this.#bytes += DUE.PART_BYTES + key.length + bytesIn(wordsOfPart(part));
    const open = this.#open?.part;
    if (part.type === 'stream' && part.head?.idempotence?.messages.length)
      this.lacks(db, key, IDEMPOTENT_MESSAGES);
    // A snapshot gives a stream's head and its last pending entries as parts without entries.
    if (
      open?.type === 'stream' &&
      part.type === 'stream' &&
      !(open.entries[0] && part.entries[0])
    ) {
      const entries = [...open.entries, ...part.entries];
      part = { ...open, entries, pending: [...open.pending, ...part.pending] };
    } else if (this.#open !== null) this.#records.push(this.#open);
    this.#open = { db, key, part, expiresAt: null, end: 'more' };
  }

  /** Ends the current key with its expiry. An import leaves out the lines of a key that is gone. */
  end(expiresAt: number | null | 'gone'): void {
    if (this.#open === null) return;
    if (expiresAt === 'gone') this.#records.push({ ...this.#open, end: 'gone' });
    else this.#records.push({ ...this.#open, expiresAt, end: 'last' });
    this.exported += Number(expiresAt !== 'gone');
    this.#open = null;
  }

  /** Returns the text since the last call. */
  take(): string {
    const text =
      this.#text + (this.csv?.rows(this.#records) ?? this.#records.map(jsonLine).join(''));
    [this.#text, this.#records, this.#bytes] = ['', [], 0];
    return text;
  }

  skip(db: number, key: Uint8Array, type: string, reason: string): void {
    const text = `skipped the ${typeName(type)} ${nameOf(key)} in database ${db}: ${reason}`;
    this.#account.miss({ part: 'keys', text });
  }

  lacks(db: number, key: Uint8Array, what: string): void {
    this.#account.miss({
      part: 'keys',
      text: `the key ${nameOf(key)} in database ${db} lacks ${what}`,
    });
  }

  miss(holding: Holding, cause: string): void {
    this.#account.miss({
      part: holding,
      text: `${holding.name} are left out, ${cause}`,
      count: null,
    });
  }
}
