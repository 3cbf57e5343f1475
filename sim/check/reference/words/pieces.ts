/** Staged words, from docs/internals/protocol/commands.md. Each part of an upload is a string of the catalog. */
import { SINCE } from '../../../../src/core/capabilities.ts';
import { failureText } from '../../../../src/core/commands/failures.ts';
import type { Draft } from '../draft.ts';
import { CATALOG } from '../key-space.ts';
import { integerOf } from '../values.ts';
import { ErrorReply, fail, OK, type Reply, type Rows } from './row.ts';

const MARK = '#';
const UPLOAD_BYTES = 22;
const WORD_BYTES = 12;
const INVALID = 'the upload or the piece is not valid';

const nameOf = (upload: string, part: number): string =>
  MARK + upload.slice(0, 16) + String.fromCharCode(part);

const u32In = (text: string, at: number): number =>
  [...text.slice(at, at + 4)].reduce((high, byte) => high * 256 + byte.charCodeAt(0), 0);

/** Checks the first two words of both commands. Returns the names of all the upload's parts. */
function partsOf(draft: Draft, group: string, upload: string): string[] {
  if (integerOf(group) !== BigInt(draft.group)) fail('no such group');
  if (upload.length !== UPLOAD_BYTES) fail(INVALID);
  if (draft.fence !== null && upload[21] === '\0') throw new ErrorReply(failureText(draft.fence));
  return Array.from({ length: upload.charCodeAt(20) + 1 }, (_, part) => nameOf(upload, part));
}

function add(draft: Draft, group: string, upload: string, ...rest: string[]): Reply {
  const names = partsOf(draft, group, upload);
  const [part, offset] = rest.slice(0, 2).map((word) => Number(integerOf(word) ?? -1));
  const [name, piece] = [names[part!], rest[2]!];
  if (name === undefined || offset! < 0 || piece.length > 1024 * 1024) fail(INVALID);
  if (offset! + piece.length > 512 * 1024 * 1024) fail(INVALID);
  const before = draft.text(name, CATALOG) ?? '';
  if (offset! > before.length) fail('an earlier piece is missing');
  const after = before + piece.slice(before.length - offset!);
  const deadline = draft.deadline(BigInt(u32In(upload, 16)), false);
  for (const each of names) {
    const value = each === name ? after : draft.text(each, CATALOG);
    if (value) draft.putPart(each, value, deadline);
  }
  return OK;
}

function exceed(draft: Draft, group: string, upload: string, ...rest: string[]): Reply {
  if (2 * draft.spareBytes + draft.settings.named.requestMemoryBytes > 0)
    draft.request.recordBytesMax = Number.POSITIVE_INFINITY;
  return add(draft, group, upload, ...rest);
}

function drop(draft: Draft, group: string, upload: string): Reply {
  for (const name of partsOf(draft, group, upload)) draft.remove(name, CATALOG);
  return OK;
}

export const isStagedKey = ({ length }: string): boolean =>
  length > UPLOAD_BYTES && (length - UPLOAD_BYTES) % WORD_BYTES === 0;

/** Puts the words that a condition's key lists into `commands`, and removes their parts. False: one is missing. */
export function takeWords(draft: Draft, key: string, commands: readonly string[][]): boolean {
  const shared = draft.text(nameOf(key, 0), CATALOG) ?? '';
  let [read, parts] = [0, 0];
  for (let at = UPLOAD_BYTES; at < key.length; at += WORD_BYTES) {
    const length = u32In(key, at + 8) % 2 ** 31;
    const isString = u32In(key, at + 8) > length;
    const word = isString ? draft.text(nameOf(key, ++parts), CATALOG) : shared.substr(read, length);
    if (word?.length !== length) return false;
    if (!isString) read += length;
    commands[u32In(key, at)]![u32In(key, at + 4)] = word;
  }
  if (read !== shared.length) return false;
  const { spareBytes } = draft;
  draft.remove(nameOf(key, 0), CATALOG);
  draft.request.stagedBytes = draft.spareBytes - spareBytes;
  for (let part = 1; part <= parts; part++) draft.remove(nameOf(key, part), CATALOG);
  return true;
}

export const PIECES_ROWS: Rows = {
  'PIECES ADD': [7, 'write', add, SINCE.largeValues],
  'PIECES EXCEED': [7, 'free', exceed, SINCE.largeValues],
  'PIECES DROP': [4, 'free', drop, SINCE.largeValues],
};
