/** Keys as rows of CSV. docs/migrate/files.md has the format. */

import { isUtf8 } from 'node:buffer';
import { Readable } from 'node:stream';
import { CsvError, parse } from 'csv-parse';
import { parse as parseAll } from 'csv-parse/sync';
import { stringify } from 'csv-stringify/sync';
import { attempt } from '../../base/attempt.ts';
import { wordsOfPart } from '../parts.ts';
import { guarded, UNSAFE_CHARACTER, unguarded } from './cells.ts';
import { partInCell } from './json-reader.ts';
import {
  atLine,
  bufferOf,
  bytesOfBase64,
  databaseIn,
  demandHarmless,
  EXPIRY_NAMES,
  expiryIn,
  FileFault,
  type KeyRecord,
  LINE_LENGTH_MAX,
  type Note,
  plainName,
  type ReadRecord,
  type RecordPages,
  rangeIn,
  shown,
  timeText,
} from './records.ts';
import { countLineEnds, LINE_END, type TextFile } from './text-file.ts';

const HEADER = ['db', 'key', 'value', 'expires_at', 'base64'];
const COLUMNS = [...HEADER.map(plainName), 'type', ...EXPIRY_NAMES];
const DELIMITERS = [',', ';', '\t', '|'];
/** In a row with a part of a long string, the column base64 ends with its offset, the string's length, and how the key goes on. */
const RANGE = /(\d+)\/(\d+)(?: (more|gone))?$/;
const TITLE_LINES_MAX = 100;
/** Excel cuts a longer cell. */
const CELL_LENGTH_MAX = 32_767;

export class CsvWriter {
  readonly #delimiter: string;
  readonly #note: Note;
  readonly header: string;

  /** Excel reads a file as UTF-8 only if it has a byte-order mark. */
  constructor(delimiter: string, hasMark: boolean, note: Note) {
    this.#delimiter = delimiter;
    this.#note = note;
    this.header = (hasMark ? '\ufeff' : '') + this.#lines([HEADER]);
  }

  /** Formats records as rows. Every record must be of the type string. */
  rows(records: readonly KeyRecord[]): string {
    return this.#lines(records.map((record) => this.#row(record)));
  }

  #row({ db, key, part, expiresAt, end }: KeyRecord): string[] {
    const encoded: string[] = [];
    const cell = (name: string, bytes: Uint8Array): string => {
      const text = isUtf8(bytes) ? bufferOf(bytes).toString() : null;
      if (text !== null && !UNSAFE_CHARACTER.test(text)) return guarded(text);
      encoded.push(name);
      return guarded(bufferOf(bytes).toString('base64'));
    };
    const value = wordsOfPart(part)[0]!;
    const cells = [cell('key', key), value.length === 0 ? '' : cell('value', value)];
    if (cells.some(({ length }) => length > CELL_LENGTH_MAX)) {
      const name = shown(bufferOf(key).toString());
      this.#note(
        'long',
        `some cells, as for ${name}, are too long for Excel, which would cut them`,
      );
    }
    if ('offset' in part)
      encoded.push(`${part.offset}/${part.length}`, ...(end === 'last' ? [] : [end]));
    const time = expiresAt === null ? '' : guarded(timeText(expiresAt));
    return [`${db}`, ...cells, time, encoded.length === 0 ? '' : guarded(encoded.join(' '))];
  }

  /** A spreadsheet may split at several delimiters at once. */
  #lines(rows: string[][]): string {
    const delimiter = this.#delimiter;
    return stringify(rows, { delimiter, record_delimiter: '\r\n', quoted_match: /[,;\n]/ });
  }
}

interface Header {
  readonly line: number;
  /** The number of characters before the header's line. */
  readonly offset: number;
  readonly delimiter: string;
  /** What ends a row. A lone CR does so only if the header ends with one. */
  readonly rowEnds: string[];
  readonly cells: readonly string[];
  readonly names: readonly string[];
}

export async function* readCsv(file: TextFile, note: Note): RecordPages {
  const header = await findHeader(file, note);
  const { delimiter, rowEnds, cells, names } = header;
  // If the header has spaces around its names, they are layout.
  const trim = cells.some((cell) => cell.trim() !== cell);
  /** Where the next row starts. The parser counts the lines on which rows end. */
  let next = header.line;
  const starts: number[] = [];
  const parser = parse({
    ...{ delimiter, trim, record_delimiter: rowEnds, relax_column_count: true },
    max_record_size: LINE_LENGTH_MAX,
    on_record: (row: string[]) => {
      starts.push(next);
      next += row.reduce((lines, cell) => lines + countLineEnds(cell), 1);
      return row;
    },
  });
  const source = Readable.from(after(header.offset, file.chunks()), { highWaterMark: 1 });
  source.on('error', (error) => parser.destroy(error)).pipe(parser);
  const isName = (cell: string, at: number): boolean => plainName(cell) === (names[at] ?? '');
  /** The previous record, if the next row must continue its string. */
  let open = null as ReadRecord | null;
  function* recordsFrom(first: string[]): Generator<ReadRecord> {
    for (let unread: string[] | null = first; unread !== null; unread = parser.read()) {
      const [row, line] = [unread, starts.shift()!];
      if (line === header.line || row.every((cell) => cell.trim() === '')) continue;
      if (row.every(isName)) note('header', `line ${line} repeats the header, and is ignored`);
      else {
        const record = atLine(line, () => recordOf(row, header, { line, open }, note));
        open = record.end === 'more' ? record : null;
        yield record;
      }
    }
  }
  try {
    for await (const row of parser as AsyncIterable<string[]>) yield recordsFrom(row);
    if (open !== null)
      throw new FileFault(
        'the rest of a long string is missing, so the file is cut off',
        open.line,
      );
  } catch (error) {
    throw error instanceof CsvError ? faultOf(error, header, next) : error;
  } finally {
    source.destroy();
  }
}

async function* after(offset: number, chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let left = offset;
  for await (const chunk of chunks) {
    if (chunk.length > left) yield chunk.slice(left);
    left = Math.max(0, left - chunk.length);
  }
}

async function findHeader(file: TextFile, note: Note): Promise<Header> {
  const start: string = (await file.chunks().next()).value;
  const lines = start.split(LINE_END, TITLE_LINES_MAX);
  const ends = start.match(LINE_END) ?? [];
  let offset = 0;
  for (const [at, text] of lines.entries()) {
    for (const delimiter of DELIMITERS) {
      const cells = cellsOf(text, delimiter);
      const names = cells.map(plainName);
      if (!names.includes('key') || !names.includes('value')) continue;
      const rowEnds = ['\r\n', '\n', ...(ends[at] === '\r' ? ['\r'] : [])];
      const header = { line: at + 1, offset, delimiter, rowEnds, cells, names };
      checkHeader(header);
      if (/[\p{L}\d]/u.test(start.slice(0, offset))) {
        note('title', `the text above the header in line ${at + 1} is ignored`);
      }
      return header;
    }
    offset += text.length + (ends[at]?.length ?? 0);
  }
  const first = Math.max(
    0,
    lines.findIndex((text) => text.trim() !== ''),
  );
  const remedy = 'Add a line that names the columns, such as: key,value';
  throw new FileFault(`no header with the columns key and value was found. ${remedy}`, first + 1);
}

function cellsOf(line: string, delimiter: string): string[] {
  const cells = attempt(() => parseAll(line, { delimiter, relax_quotes: true })[0]) ?? [];
  return cells.map((cell) => cell.replace(/^(\s*)"(.*)"(\s*)$/, '$1$2$3'));
}

function checkHeader({ cells, names, line }: Header): void {
  const at = names.findIndex((name, at) => COLUMNS.includes(name) && names.indexOf(name) < at);
  if (at >= 0) throw new FileFault(`the header has the column ${shown(cells[at]!)} twice`, line);
}

function recordOf(
  row: readonly string[],
  header: Header,
  { line, open }: { line: number; open: ReadRecord | null },
  note: Note,
): ReadRecord {
  const { names, delimiter } = header;
  const width = names.findLastIndex((name) => name !== '') + 1;
  const isShort = row.length <= Math.max(names.indexOf('key'), names.indexOf('value'));
  if (isShort || row.slice(width).some((cell) => cell.trim() !== '')) {
    const remedy = isShort
      ? `Separate key and value with ${shown(delimiter)}, or remove the line`
      : `Put a cell that contains ${shown(delimiter)} in double quotes`;
    throw new FileFault(`it has ${row.length} of the header's ${width} cells. ${remedy}`);
  }
  for (const [at, name] of names.entries()) {
    if (COLUMNS.includes(name)) continue;
    demandHarmless('column', header.cells[at]!, unguarded(row[at]?.trim() ?? ''));
    if (name !== '') note(name, `the column ${shown(header.cells[at]!)} is ignored`);
  }
  const cell = (name: string): string => row[names.indexOf(name)] ?? '';
  const form = unguarded(cell('base64')).toLowerCase();
  const range = RANGE.exec(form);
  const encoded = form.slice(0, range?.index).match(/\S+/g) ?? [];
  if (!encoded.every((name) => name === 'key' || name === 'value')) {
    throw new FileFault(`base64 is ${shown(cell('base64'))}, but may only name key and value`);
  }
  checkCells(cell('key'), cell('value'), (topic, text) => note(topic, `line ${line}: ${text}`));
  if (names.includes('type') && cell('type').trim() === '')
    throw new FileFault('the type is missing. Add it, or remove the line');
  const isExported = names.includes('base64');
  const bytes = (name: 'key' | 'value'): Uint8Array => {
    // The programs that write a column `type` put no apostrophe before a value.
    const isExact = name === 'value' && !isExported && names.includes('type');
    const text = isExact ? cell(name) : unguarded(cell(name));
    if ((encoded as string[]).includes(name)) return bytesOfBase64(text);
    // An export encodes each cell with a CR, so here an editor has converted the line ends.
    return Buffer.from(isExported ? text.replace(/\r\n?/g, '\n') : text);
  };
  const [db, key, value] = [databaseIn(cell('db')), bytes('key'), bytes('value')];
  if (open !== null && (range === null || open.db !== db || !bufferOf(key).equals(open.key)))
    throw new FileFault(`line ${open.line} has "more", but this one does not continue its key`);
  const end = (range?.[3] ?? 'last') as KeyRecord['end'];
  const before = end === 'gone' ? null : (open?.part ?? null);
  return {
    line,
    db,
    key,
    part: range
      ? rangeIn(range[2]!, range[1]!, value, before)
      : partInCell(cell('type'), value, note),
    expiresAt: expiryIn((name) => unguarded(cell(name)), note),
    end,
  };
}

function checkCells(key: string, value: string, note: Note): void {
  if (key.trim() === '') throw new FileFault('the key is missing. Add it, or remove the line');
  if (key.trim() !== key && unguarded(key) === key) {
    const remedy = 'Remove them, or keep them with an apostrophe before the key';
    throw new FileFault(`the key ${shown(key)} has spaces around it. ${remedy}`);
  }
  if (value.trim() !== value && unguarded(value) === value) {
    note('spaces', `the spaces around ${shown(value)} are kept, like those of any value`);
  }
  const rounded = [key, value].find((cell) => /^\d([.,]\d+)?E\+\d\d$/.test(cell));
  if (rounded !== undefined) note('rounded', `a spreadsheet may have rounded ${shown(rounded)}`);
}

/** `line` is where the faulty row starts. */
function faultOf(error: CsvError, header: Header, line: number): FileFault {
  const { code, lines } = error as CsvError & { lines?: number };
  if (code === 'CSV_QUOTE_NOT_CLOSED' || code === 'CSV_MAX_RECORD_SIZE') {
    const cause = code === 'CSV_MAX_RECORD_SIZE' ? ', or the row has over 384 MiB' : '';
    return new FileFault(`a double quote is never closed${cause}`, line);
  }
  const remedy = 'Put the whole cell in double quotes, and write each one inside it twice';
  return new FileFault(`a double quote is out of place. ${remedy}`, header.line + (lines ?? 1) - 1);
}
