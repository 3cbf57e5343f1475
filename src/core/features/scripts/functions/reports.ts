/** The commands that describe the libraries. */
import { Glob } from '../../../../base/glob.ts';
import { WORK } from '../../../budget/budget.ts';
import type { Job } from '../../../budget/job.ts';
import { type Arguments, latin1, latin1Bytes } from '../../../commands/arguments.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import type { Run } from '../../../commands/row.ts';
import type { LibraryFunction } from '../../../commands/script-engine.ts';
import { FLAG_BY_NAME } from '../../../commands/shebang.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { OPCODE, VERSION } from '../../../rdb/format.ts';
import type { RdbOutput } from '../../../rdb/output.ts';
import { replyWithPayload } from '../../../rdb/payload.ts';
import { PATTERN_BYTES_MAX } from '../../../transaction.ts';
import { Libraries } from './libraries.ts';
import { LIBRARIES_RECORD, type StoredLibrary, sourceIn } from './records.ts';

const lowerBytes = (text: string): Uint8Array =>
  latin1Bytes(text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()));

export function* list(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  let hasCode = false;
  let glob: Glob | null = null;
  for (let word = 2; word < args.count; word++) {
    if (!hasCode && args.is(word, 'WITHCODE')) hasCode = true;
    else if (glob !== null || !args.is(word, 'LIBRARYNAME')) {
      return out.error(`ERR Unknown argument ${args.quoted(word)}`);
    } else if (++word === args.count) return out.error('ERR library name argument was not given');
    else if (args.bytes[word]! > PATTERN_BYTES_MAX) {
      return out.error(`ERR A pattern has at most ${PATTERN_BYTES_MAX} bytes`);
    } else glob = new Glob(lowerBytes(latin1(args.view(word))));
  }
  const libraries = new Libraries(keys);
  const { mark } = out;
  let count = 0;
  for (const name of libraries.names) {
    if (glob === null || glob.matches(lowerBytes(name), 0, name.length)) {
      writeLibrary(out, libraries.read(name), hasCode);
      count++;
    }
    keys.spend(WORK.STEP * (glob?.takeSteps() ?? 0));
    if (keys.isDue) yield;
  }
  out.insertHeader(mark, 'array', count);
}

function writeLibrary(out: RespWriter, library: StoredLibrary, hasCode: boolean): void {
  out.map(hasCode ? 4 : 3);
  for (const text of ['library_name', library.name, 'engine', 'LUA', 'functions']) out.string(text);
  out.array(library.functions.length);
  for (const known of library.functions) writeFunction(out, known);
  if (!hasCode) return;
  const source = sourceIn(library.record);
  out.string('library_code');
  out.bulk(source, 0, source.length);
}

function writeFunction(out: RespWriter, { name, description, flags }: LibraryFunction): void {
  out.map(3);
  for (const text of ['name', name, 'description']) out.string(text);
  if (description === null) out.null();
  else out.string(description);
  const set = flags === 0 ? [] : [...FLAG_BY_NAME].filter(([, flag]) => (flags & flag) !== 0);
  out.string('flags');
  out.set(set.length);
  for (const [word] of set) out.raw(`+${word}\r\n`);
}

/** It waits for a running function like any other read, so it never sees one. */
export const stats: Run = (_args, keys, out) => {
  const listed = [...new Libraries(keys).list.values()];
  out.map(2);
  out.string('running_script');
  out.null();
  out.string('engines');
  out.map(1);
  out.string('LUA');
  const count = listed.reduce((sum, { functions }) => sum + functions, 0);
  out.fields(Object.entries({ libraries_count: listed.length, functions_count: count }));
};

function* writeSources(output: RdbOutput, libraries: Libraries): Job<number> {
  for (const name of libraries.names) {
    output.byte(OPCODE.FUNCTION);
    yield* output.string(sourceIn(libraries.recordOf(name)));
  }
  return VERSION.COMMON;
}

export const dump: Run = (_args, keys, out) =>
  replyWithPayload(out, keys, (output) => writeSources(output, new Libraries(keys)));

/** The words that FUNCTION ADOPT takes. */
export function* offer(_: Arguments, keys: KeySpace, out: RespWriter): Job {
  const libraries = new Libraries(keys);
  out.array(1 + libraries.list.size);
  out.string(`${keys.catalog(LIBRARIES_RECORD).revision}`);
  for (const name of libraries.names) {
    const record = libraries.recordOf(name);
    out.bulk(record, 0, record.length);
    if (keys.isDue) yield;
  }
}
