/** Reads keys of any type from JSON. docs/migrate/files.md has the format. */

import { attempt } from '../../base/attempt.ts';
import { dataTypeNamed, KEY_TYPE_NAMES, typeName } from '../../core/apply/data-types.ts';
import { DATA_TYPES } from '../../core/apply/features.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { DataType } from '../../core/features/data-type.ts';
import type { Declaration } from '../../core/features/search/public.ts';
import { isOneValue, type KeyType, type Part, whyNoValue } from '../parts.ts';
import { whyInvalid } from '../search-indexes.ts';
import { type Item, itemsIn } from './json-items.ts';
import { StreamLines } from './json-stream.ts';
import {
  bytesOf,
  Fields,
  fieldsAndValuesOf,
  isObject,
  type Json,
  listOf,
  pairsOf,
  parseJson,
} from './json-values.ts';
import {
  atLine,
  bufferOf,
  databaseIn,
  expiryIn,
  FileFault,
  type Note,
  type ReadRecord,
  type RecordPages,
  rangeIn,
  shown,
  TEXT_BYTES_MAX,
  timeIn,
} from './records.ts';
import { SAVED_WRITES_MARK } from './saved-writes.ts';
import type { TextFile } from './text-file.ts';

const SCORE = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
/** The lines of `kv standby go-back` that hold no key to import. */
const LOST =
  /^\{"lost":"(removal|absent|popped|etcd-key|etcd-removal|etcd-absent|library|user|index|search)",/;

const DECLARATION = /^\{\s*"search"\s*:\s*\[/;

/** A string as an export writes it, if no character needs an escape. Such a line needs no parser of JSON. */
const PLAIN_STRING =
  /^\{"db":(\d|1[0-5]),"key":"([ !#-[\]-\ud7ff]*)","type":"string","value":"([ !#-[\]-\ud7ff]*)"(?:,"expiresAt":"(\d{4}-[\d:.TZ-]+)")?\}$/;

/** The lines that declare a search index or an alias are added to `declarations`. Each line with `lost` calls `onLost`. */
export async function* readJsonLines(
  file: TextFile,
  note: Note,
  declarations: Declaration[] = [],
  onLost = (): void => {},
): RecordPages {
  const parser = new KeyLines(note);
  function* recordsIn(items: readonly Item[]): Generator<ReadRecord> {
    for (const [given, line] of items) {
      // This also drops the byte-order mark of a file that was appended.
      const text = given.trim();
      if (text === SAVED_WRITES_MARK) onLost();
      else if (LOST.test(text)) {
        onLost();
        note('lost', `line ${line} and the others with "lost" are left out; apply them by hand`);
      } else if (DECLARATION.test(text)) {
        declarations.push(atLine(line, () => declarationOf(text, note)));
      } else if (text !== '') yield parser.read(text, line);
    }
  }
  for await (const items of itemsIn(file)) yield recordsIn(items);
  parser.end();
}

/** Reads the lines that hold keys. */
class KeyLines {
  readonly #note: Note;
  /** The previous record, if the next line must continue its key. */
  #open: ReadRecord | null = null;
  #stream: StreamLines;

  constructor(note: Note) {
    this.#note = note;
    this.#stream = new StreamLines(note);
  }

  read(text: string, line: number): ReadRecord {
    const plain = this.#open === null ? PLAIN_STRING.exec(text) : null;
    if (plain !== null) {
      const part = { type: 'string', value: Buffer.from(plain[3]!) } as const;
      const time = plain[4];
      const expiresAt = time === undefined ? null : atLine(line, () => timeIn(time, this.#note));
      return {
        line,
        db: Number(plain[1]),
        key: Buffer.from(plain[2]!),
        part,
        expiresAt,
        end: 'last',
      };
    }
    const record = atLine(line, () => this.recordOf(new Fields(jsonOf(text), 'the line'), line));
    this.#open = record.end === 'more' ? record : null;
    return record;
  }

  end(): void {
    if (this.#open === null) return;
    throw new FileFault('"more" promises a further line, so the file is cut off', this.#open.line);
  }

  recordOf(fields: Fields, line: number): ReadRecord {
    const db = databaseIn(fields.text('db'));
    const key = bytesOf(fields.required('key'), 'the key');
    const type = typeOf(fields.text('type'));
    const open = this.#open;
    if (
      open !== null &&
      (open.db !== db || open.part.type !== type || !bufferOf(key).equals(open.key))
    ) {
      throw new FileFault(`line ${open.line} has "more", but this one does not continue its key`);
    }
    const end = fields.flag('gone') ? 'gone' : fields.flag('more') ? 'more' : 'last';
    const part = end === 'gone' ? NOTHING : this.#partOf(type, fields);
    const expiresAt = expiryIn((name) => fields.text(name), this.#note);
    if (end === 'more' && ('value' in part || expiresAt !== null)) {
      throw new FileFault(
        '"more" is only for a collection or the parts of a string, and its last line has the expiry',
      );
    }
    if (end !== 'gone' && open === null && 'elements' in part && part.elements.length === 0) {
      throw new FileFault(`a ${type} cannot be empty. Remove the line`);
    }
    fields.noteUnread(this.#note);
    return { line, db, key, part, expiresAt, end };
  }

  #partOf(type: KeyType, fields: Fields): Part {
    if (type === 'stream') {
      if (this.#open === null) this.#stream = new StreamLines(this.#note);
      return this.#stream.read(fields);
    }
    const value = fields.required('value');
    const what = `the value of a ${typeName(type)}`;
    switch (type) {
      case 'string': {
        const [length, before] = [fields.text('stringLength'), this.#open?.part ?? null];
        if (length === '' && before === null) return { type, value: stringOf(value) };
        return rangeIn(length, fields.text('offset'), stringOf(value), before);
      }
      case 'hash':
        return hashOf(value, what, this.#note);
      case 'zset': {
        const pairs = pairsOf(value, what);
        const elements = pairs.flatMap(([name, score]) => [
          bytesOf(name, 'a member'),
          scoreOf(score),
        ]);
        return { type, elements };
      }
      case 'list':
      case 'set':
        return { type, elements: listOf(value, what).map((each) => bytesOf(each, 'an element')) };
      default:
        return addedPartOf(dataTypeNamed(type)!, value);
    }
  }
}

/** Reads the value of a whole key from a cell of CSV, in which a collection is JSON. */
export function partInCell(typeText: string, cell: Uint8Array, note: Note): Part {
  const type = typeOf(typeText);
  if (type === 'string') return { type, value: cell };
  const text = bufferOf(cell).toString();
  const value = isOneValue(type) ? text : (attempt(() => parseJson(text)) ?? text);
  return new KeyLines(note).recordOf(new Fields({ key: '', type, value }, 'the row'), 0).part;
}

function declarationOf(text: string, note: Note): Declaration {
  const fields = new Fields(jsonOf(text), 'the line');
  const words = listOf(fields.required('search'), '"search"').map((word) =>
    latin1(bytesOf(word, 'a word')),
  );
  fields.noteUnread(note);
  const fault = whyInvalid(words);
  if (fault === null) return words;
  throw new FileFault(`the search index cannot be declared: ${fault}`);
}

const NOTHING: Part = { type: 'list', elements: [] };

/** A field's time of expiry follows its value. */
function hashOf(value: Json, what: string, note: Note): Part {
  const hasTime = (item: Json): item is Json[] => Array.isArray(item) && item.length === 3;
  if (!Array.isArray(value) || !value.some(hasTime)) {
    return { type: 'hash', elements: fieldsAndValuesOf(value, what) };
  }
  const expiresAt = value.map((item) => {
    const time = hasTime(item) ? item.pop()! : null;
    if (time === null || typeof time === 'string') return time === null ? null : timeIn(time, note);
    throw new FileFault("a field's expiry must be a time, such as 2027-03-01T14:30:00Z");
  });
  const part = { type: 'hash', elements: fieldsAndValuesOf(value, what) } as const;
  return expiresAt.some((ms) => ms !== null) ? { ...part, expiresAt } : part;
}

function jsonOf(text: string): Json {
  try {
    if (text.startsWith('{')) return parseJson(text);
  } catch (error) {
    const at = /position (\d+)/.exec((error as Error).message)?.[1];
    const place = at === undefined ? '' : ` at character ${Number(at) + 1}`;
    throw new FileFault(
      `it is not valid JSON${place}. Write one object on each line, or all in one array`,
    );
  }
  const remedy = 'Remove it, or end the name of a CSV file with .csv';
  throw new FileFault(`it is not a JSON object. ${remedy}`);
}

function typeOf(text: string): KeyType {
  const name = text.trim().toLowerCase() || 'string';
  if (name === 'string') return name;
  const aliased = DATA_TYPES.find((each) => each.form === 'whole' && each.asText?.alias === name);
  const type = aliased?.shape.name ?? KEY_TYPE_NAMES.find((each) => each.toLowerCase() === name);
  if (type !== undefined) return type;
  throw new FileFault(`the type ${shown(text)} is not one of ${KEY_TYPE_NAMES.join(', ')}`);
}

function stringOf(value: Json): Uint8Array {
  const isBase64 = isObject(value) && Object.keys(value)[0]?.toLowerCase() === 'base64';
  if (typeof value !== 'object' || isBase64) return bytesOf(value, 'the value');
  throw new FileFault(
    'the value is no text. Name a "type" such as hash or list, or quote the JSON',
  );
}

/** Returns a part of a type that a feature adds. */
function addedPartOf(type: DataType, json: Json): Part {
  const { shape, title } = type;
  const rules = type.form === 'whole' ? type.asText : undefined;
  const { base64 = '' } = isObject(json) ? json : {};
  const isLong = `${base64}`.length > TEXT_BYTES_MAX;
  if (rules !== undefined && typeof json !== 'string' && !isLong)
    throw new FileFault(rules.unquoted);
  const bytes = bytesOf(json, 'the value');
  if (type.form === 'chunked') {
    if (type.isChunk(bytes)) return { type: shape.name, chunk: bytes };
    throw new FileFault(`the value of a ${title} must be what \`kv export\` has written`);
  }
  const fault = whyNoValue(type, bytes);
  if (fault === null) return { type: shape.name, value: bytes };
  throw new FileFault(`${rules?.invalid ?? `the ${title} cannot be stored`}: ${fault}`);
}

function scoreOf(json: Json): Uint8Array {
  const text = typeof json === 'string' ? json.trim() : '';
  const infinite = /^([+-]?)inf(inity)?$/i.exec(text);
  if (infinite !== null) return Buffer.from(`${infinite[1]}inf`);
  if (SCORE.test(text) && Number.isFinite(Number(text))) return Buffer.from(`${Number(text)}`);
  throw new FileFault(
    `the score ${shown(`${json}`)} is not a number such as 12.5, "inf" or "-inf"`,
  );
}
