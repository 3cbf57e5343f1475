/** The keys of an RDB file as the records of an import, and what a cluster cannot take of it. */

import { lookalikeNamed, wholeTypeNamed } from '../../core/apply/data-types.ts';
import type { SourcePart } from '../../core/features/gap.ts';
import { LIBRARIES, libraryNameIn } from '../../core/features/scripts/functions/holding.ts';
import { SEARCH_DECLARATIONS } from '../../core/features/search/holding.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import type { FileEvent, KeyStart } from '../../core/rdb/file.ts';
import { TOO_LONG } from '../../core/rdb/input.ts';
import { DATABASES, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../core/types.ts';
import { sizeText } from '../../terminal/progress.ts';
import { escapeControls } from '../../terminal/quoting.ts';
import type { Account } from '../account.ts';
import type { ClusterConnection } from '../connection.ts';
import type { Pass, RecordSource } from '../files/from-file.ts';
import { FileFault, type ReadRecord, type RecordPages } from '../files/records.ts';
import { isModuleType } from '../follow/module-data.ts';
import { WIDEST } from '../limits.ts';
import { listGap, listKey } from '../listed-gaps.ts';
import { isOneValue, type Part, whyAltered, whyTooLarge } from '../parts.ts';
import { KeyPages } from './key-pages.ts';
import type { RdbFile } from './rdb-file.ts';
import { tailsIn } from './stream-tails.ts';

const NOTHING: Part = { type: 'string', value: new Uint8Array(0) };
const NAME_BYTES_SHOWN = 256;
/** The names under which the search modules of Redis and Valkey store their indexes. */
const SEARCH_MODULE = /^(ft_index|Vk-Search)/;
const UNREAD_INDEXES = 'search indexes; import from the running server, or create them again';
const LONG_MESSAGES = 'lacks the idempotent messages whose names are too long';

export class RdbRecords implements RecordSource {
  readonly unit = 'byte';
  position = 0;
  skipped = 0;
  /** A key that exceeds these is skipped. */
  limits = WIDEST;
  /** How many of the skipped items are keys or other data of modules. */
  skippedOfModules = 0;
  /** The sources of the function libraries. The last pass collects them, unless it takes only some keys. */
  readonly libraries: Uint8Array[] = [];
  readonly #file: RdbFile;
  readonly #account: Account;
  readonly #modules = new Set<string>();
  readonly #knowsIndexes: boolean;

  /** `knowsIndexes`: the caller has the definitions of the search indexes from the running server. */
  constructor(file: RdbFile, account: Account, knowsIndexes = false) {
    this.#knowsIndexes = knowsIndexes;
    this.#file = file;
    this.#account = account;
  }

  async *pages(pass: Pass): RecordPages {
    for await (const record of this.records(pass)) yield [record];
  }

  async *records(pass: Pass): AsyncGenerator<ReadRecord> {
    const tails = tailsIn(this.#file);
    /** The pages of the current key, or null if the key is left out. */
    let pages: KeyPages | null = null;
    let offsetBefore = 0;
    this.position = 0;
    try {
      for await (const { events, offset, position } of this.#file.batches()) {
        // A record may keep its whole chunk, or be much larger than its bytes in the file.
        this.position += offset - offsetBefore;
        offsetBefore = offset;
        for (const event of events) {
          if (event.kind === 'key') {
            const tail = event.type === 'stream' ? (await tails.next()).value : null;
            if (tail === undefined) throw new FileFault('it has changed while it was read');
            pages = this.#takes(event, pass) ? new KeyPages(event, tail) : null;
            if (pages !== null && pass.isLast && tail?.head.idempotence?.lacksMessages) {
              const lack = { key: event.name, type: event.type, reason: LONG_MESSAGES };
              listKey(this.#account, lack, event.database);
            }
          } else if (event.kind === 'library' || event.kind === 'module') this.#note(event, pass);
          else if (pages !== null && event.kind !== 'selected') {
            // A full page waits for the next part, so that a key's last page is never empty.
            const ends =
              event.kind === 'end' ? !pages.isEmpty : event.kind === 'gap' || pages.isFull;
            const record: ReadRecord | null = ends
              ? this.#recordOf(pages, event, pass, offset)
              : null;
            if (record !== null) yield record;
            if (event.kind === 'end' || record?.end === 'gone') pages = null;
            else pages.add(event);
          }
        }
        this.#account.progress.show(pass.label, position, this.#file.size, sizeText);
      }
    } finally {
      await tails.return();
    }
  }

  /** Loads the file's function libraries into the cluster, and returns how many it accepted. */
  async loadLibraries(connection: ClusterConnection): Promise<number> {
    let loaded = 0;
    for (const source of this.libraries) {
      const [reply] = await connection.send([['FUNCTION', 'LOAD', 'REPLACE', source]]);
      if (reply!.kind !== '-') loaded++;
      else this.#list(LIBRARIES, libraryNameIn(source), 'library', escapeControls(textOf(reply!)!));
    }
    return loaded;
  }

  #takes(start: KeyStart, pass: Pass): boolean {
    if (pass.wants?.(start.name) === false) return false;
    const reason = whyNotTaken(start);
    if (reason !== null) this.#skip(start, reason, pass);
    return reason === null;
  }

  #recordOf(pages: KeyPages, event: FileEvent, pass: Pass, line: number): ReadRecord {
    const { database: db, name: key, type, expiresAtMs: expiresAt } = pages.start;
    const end = event.kind === 'end' ? 'last' : 'more';
    this.position += pages.bytes;
    const part = event.kind === 'gap' ? null : pages.take(end === 'last');
    const limit = this.limits[type === 'string' ? 'string' : 'value'];
    const tooLong = `${isOneValue(type) ? 'value' : type === 'stream' ? 'entry' : 'element'} over ${limit.text}`;
    const reason = part === null ? tooLong : whyTooLarge(key, part, this.limits);
    const altered = reason === null && pass.isLast ? whyAltered(part!) : null;
    if (altered !== null) listKey(this.#account, { key, type, reason: altered }, db);
    if (reason === null) return { db, key, part: part!, expiresAt, end, line };
    this.#skip(pages.start, reason, pass);
    return { db, key, part: NOTHING, expiresAt: null, end: 'gone', line };
  }

  #note(event: Extract<FileEvent, { kind: 'library' | 'module' }>, pass: Pass): void {
    if (!pass.isLast || pass.wants !== null) return;
    if (event.kind === 'module') {
      const isSearch = SEARCH_MODULE.test(event.name);
      if (isSearch && this.#knowsIndexes) return;
      const reason = isSearch ? UNREAD_INDEXES : 'data outside its keys';
      if (this.#modules.has(event.name)) return;
      const isOfIndexes = isSearch && !this.#account.allows('module data');
      this.#list(isOfIndexes ? SEARCH_DECLARATIONS : 'module data', event.name, 'module', reason);
      this.#modules.add(event.name);
      this.skippedOfModules++;
    } else if (event.source === TOO_LONG || event.source.length > VALUE_BYTES_MAX) {
      this.#list(LIBRARIES, libraryNameIn(event.source), 'library', 'source over 8 MiB');
    } else this.libraries.push(new Uint8Array(event.source));
  }

  /** A key that has expired is no loss. */
  #skip({ name, type, database, expiresAtMs }: KeyStart, reason: string, pass: Pass): void {
    if (!pass.isLast || (expiresAtMs !== null && expiresAtMs <= Date.now())) return;
    const key = name.length > KEY_BYTES_MAX ? name.subarray(0, NAME_BYTES_SHOWN) : name;
    if (isModuleType(type)) this.skippedOfModules++;
    this.skipped++;
    listKey(this.#account, { key, type, reason }, database);
  }

  #list(part: SourcePart, ...cells: string[]): void {
    this.skipped++;
    listGap(this.#account, part, ...cells);
  }
}

function whyNotTaken({ name, type, isUnread, database }: KeyStart): string | null {
  const ofModule = isUnread
    ? (wholeTypeNamed(type)?.inRedis?.otherVersion ?? lookalikeNamed(type)?.whyNotImported)
    : undefined;
  if (ofModule !== undefined) return ofModule;
  if (isUnread) return type === 'array' ? 'type of Redis 8.8' : 'type of a module';
  if (name === TOO_LONG || name.length > KEY_BYTES_MAX) return 'key over 64 KiB';
  return database < DATABASES ? null : 'database over 15';
}
