/** The commands that change the libraries. Each changes all that it names, or nothing. */

import { sha1Hex } from '../../../../base/sha1.ts';
import type { Job } from '../../../budget/job.ts';
import { refusalIn } from '../../../budget/refusal.ts';
import { type Arguments, latin1, latin1Bytes } from '../../../commands/arguments.ts';
import { hasFlushSyntax } from '../../../commands/databases.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { badSubcommand } from '../../../commands/replies.ts';
import { libraryName, NAME_BYTES_MAX } from '../../../commands/shebang.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import { expect, OPCODE } from '../../../rdb/format.ts';
import { TOO_LONG } from '../../../rdb/input.ts';
import { inputOf, openPayload, type Payload, WRONG_FRAME_TEXT } from '../../../rdb/payload.ts';
import { CATALOG_GROUP } from '../../../types.ts';
import { SHA_WORK, SOURCE_BYTES_MAX } from '../forms.ts';
import { scriptsOf } from '../runner.ts';
import { LIBRARIES_BYTES_MAX, LIBRARIES_MAX, Libraries, NO_ROOM, PARSE_WORK } from './libraries.ts';
import { ADOPTED_RECORD, readLibrary, type StoredLibrary, storedOf } from './records.ts';

const TOO_LARGE = 'ERR The library is larger than 1 MiB. Split it into several.';

/** Returns the library of that source, or an error. `isTaken`: its name may not be used. */
function compile(
  keys: KeySpace,
  source: Uint8Array,
  isTaken: (name: string) => boolean,
): StoredLibrary | string {
  if (source === TOO_LONG || source.length > SOURCE_BYTES_MAX) return TOO_LARGE;
  const header = libraryName(source);
  if (typeof header === 'string') return header;
  if (isTaken(header.name)) return `ERR Library '${header.name}' already exists`;
  keys.spend(SHA_WORK * source.length);
  const script = { sha: sha1Hex(source), source };
  const functions = scriptsOf(keys).loadLibrary(script);
  if (typeof functions === 'string') return functions;
  if (functions.length === 0) return 'ERR No functions registered';
  return storedOf(header.name, functions, script);
}

function finish(keys: KeySpace, libraries: Libraries, fault: string | null, out: RespWriter): void {
  scriptsOf(keys).countLibraries(libraries.addedBytes);
  if (fault === null) out.raw('+OK\r\n');
  else out.error(fault);
}

export function* load(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const last = args.count - 1;
  for (let word = 2; word < last; word++) {
    if (args.is(word, 'REPLACE')) continue;
    return out.error(`ERR Unknown option given: ${args.quoted(word)}`);
  }
  const libraries = new Libraries(keys);
  const library = compile(keys, args.view(last), (name) => last === 2 && libraries.list.has(name));
  if (typeof library === 'string') return out.error(library);
  const { name } = library;
  const fault = yield* libraries.exchange(libraries.list.has(name) ? [name] : [], [library]);
  scriptsOf(keys).countLibraries(libraries.addedBytes);
  if (fault === null) out.string(name);
  else out.error(fault);
}

export function* remove(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const libraries = new Libraries(keys);
  const name = latin1(args.view(2).subarray(0, NAME_BYTES_MAX + 1));
  if (!libraries.list.has(name)) return out.error('ERR Library not found');
  finish(keys, libraries, yield* libraries.exchange([name], []), out);
}

/** The error for the words of FUNCTION FLUSH, or null. */
function flushFault(args: Arguments): string | null {
  if (hasFlushSyntax(args, 2)) return null;
  if (args.count > 3) return badSubcommand(args, 'FUNCTION');
  return 'ERR FUNCTION FLUSH only supports SYNC|ASYNC option';
}

export function* flush(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const libraries = new Libraries(keys);
  const fault = flushFault(args) ?? (yield* libraries.exchange(libraries.names, []));
  finish(keys, libraries, fault, out);
}

export function* restore(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  if (args.count > 4) return out.error(badSubcommand(args, 'FUNCTION'));
  const policy = args.count === 3 ? 'APPEND' : args.oneOf(3, ['APPEND', 'REPLACE', 'FLUSH']);
  if (policy === null) {
    return out.error(
      'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.',
    );
  }
  const payload = yield* openPayload(args.view(2), keys);
  if (payload === null) return out.error(WRONG_FRAME_TEXT);
  const added = yield* librariesIn(payload, keys);
  if (typeof added === 'string') return out.error(added);
  const libraries = new Libraries(keys);
  const existing = added.map(({ name }) => name).filter((name) => libraries.list.has(name));
  if (policy === 'APPEND' && existing.length > 0) {
    return out.error(`ERR Library ${existing[0]} already exists`);
  }
  const removed = policy === 'FLUSH' ? libraries.names : existing;
  finish(keys, libraries, yield* libraries.exchange(removed, added), out);
}

function* librariesIn(payload: Payload, keys: KeySpace): Job<StoredLibrary[] | string> {
  const input = inputOf(payload, keys, SOURCE_BYTES_MAX);
  const libraries = new Map<string, StoredLibrary>();
  let [fault, bytes] = [null as string | null, 0];
  function* read(): Job {
    while (fault === null && !(yield* input.isAtEnd())) {
      const opcode = yield* input.byte();
      expect(opcode !== OPCODE.EARLY_FUNCTION, 'Pre-GA function format not supported');
      expect(opcode === OPCODE.FUNCTION, 'given type is not a function');
      const library = compile(keys, yield* input.string(), (name) => libraries.has(name));
      if (typeof library === 'string') fault = library;
      else {
        libraries.set(library.name, library);
        bytes += library.record.length;
        if (libraries.size > LIBRARIES_MAX || bytes > LIBRARIES_BYTES_MAX) fault = NO_ROOM;
      }
      if (keys.isDue) yield;
    }
  }
  const damage = yield* refusalIn(read());
  if (damage === null) return fault ?? [...libraries.values()];
  return `ERR ${damage.includes('function') ? damage : 'Failed loading library payload'}`;
}

/**
 * Takes over the libraries of group 0, unless it has later ones. Group 0 has accepted them, so neither
 * Lua nor the quota gets a say.
 */
export function* adopt(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const revision = args.integer(2) ?? 0;
  if (keys.group.id === CATALOG_GROUP) return out.error('ERR group 0 adopts no libraries');
  if (args.count - 3 > LIBRARIES_MAX || args.spanBytes > 2 * LIBRARIES_BYTES_MAX) {
    return out.error(NO_ROOM);
  }
  const adopted = keys.catalog(ADOPTED_RECORD);
  if (revision <= Number(latin1(keys.bytes(adopted)))) return out.raw('+OK\r\n');
  const added = new Map<string, StoredLibrary>();
  for (let word = 3; word < args.count; word++) {
    const library = readLibrary(args.view(word));
    if (library === null || added.has(library.name)) return out.error('ERR invalid library');
    added.set(library.name, library);
    keys.spend(PARSE_WORK * args.bytes[word]!);
    if (keys.isDue) yield;
  }
  const libraries = new Libraries(keys);
  const fault = yield* libraries.exchange(libraries.names, [...added.values()]);
  if (fault !== null) return out.error(fault);
  keys.replace(adopted, latin1Bytes(`${revision}`));
  out.raw('+OK\r\n');
}
