/**
 * Says what a log entry holds, for a person: in a node's log line, and in the tools.
 *
 * An entry holds the *requests* of several clients (command.ts encodes one). A request is atomic,
 * and has one command, or the several commands of a transaction.
 *
 * 1. Nothing here throws, whatever the bytes are, because it describes entries that broke apply.
 * 2. A command's name comes from our tables, never from the entry, so it is safe to print.
 * 3. The words of a command that may hold a password's hash never leave this file.
 */

import { getU32, getU32BE } from '../../base/bytes.ts';
import { ABSENT, type CommandView, newCommandView, readCommand } from '../command.ts';
import { ASKS, CONDITION_KIND, LIST_HEAD_BYTES } from '../commands/payload.ts';
import { IS_STRING, STAGED_WORD, UPLOAD } from '../commands/pieces.ts';
import { COMMAND, hasFlag, someKey } from '../commands/row.ts';
import { ListReader } from '../engine/transactions/payload-reader.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, readEntryHeader } from '../entry.ts';
import { KIND, parseRequest, type Request } from '../etcd/requests.ts';
import { hasTarget, TX, TX_HEAD_BYTES, usesKey } from '../transaction.ts';
import { TxReader } from '../transaction-reader.ts';
import { OPERATION } from '../types.ts';
import { storeCommand } from './table.ts';

/** `describeEntry` lists at most this many different names. */
const NAMES_MAX = 8;
/** `describeEntry` reads at most this many commands, because a serving node calls it between two turns. */
const COMMANDS_MAX = 4096;
const MALFORMED = '(malformed)';

export interface EntryRequest extends CommandView {
  /** The request's position in its entry, from 0. */
  readonly ordinal: number;
  /** The request's offset in its entry. */
  readonly at: number;
}

export interface Word {
  /** Whatever is not a key counts as a value: also fields, options and scripts. */
  readonly isKey: boolean;
  readonly bytes: Uint8Array;
  /** The length of a word that earlier entries have brought in pieces. `bytes` is then its stand-in. */
  readonly stagedBytes?: number;
}

export interface CommandSummary {
  readonly name: string;
  readonly database: number;
  /** The first words after the name, as views into the entry. */
  readonly words: readonly Word[];
  /** The number of all words after the name. */
  readonly wordCount: number;
  /** The command may hold a secret, so `words` is empty. */
  readonly isSecret: boolean;
}

/**
 * Names an entry's commands in one short line of ASCII, such as `PUT x2, EVAL`, without keys or
 * values. With `ordinal`, it names only those of that request, if the entry has such a request.
 */
export function describeEntry(entry: Uint8Array, ordinal: number | null = null): string {
  const header = readEntryHeader(entry, 0, entry.length);
  if (header === null) return MALFORMED;
  if (header.kind === ENTRY_KIND.FORMATION) return "the cluster's formation";
  if (header.kind === ENTRY_KIND.CONFIGURATION) return 'a change of members';
  if (header.count === 0) return 'no command';
  const only = ordinal !== null && ordinal < header.count ? ordinal : null;
  const counts: { readonly name: string; count: number }[] = [];
  let others = 0;
  let read = 0;
  const listed = (): string =>
    counts.map(({ name, count }) => (count === 1 ? name : `${name} x${count}`)).join(', ');
  for (const request of requestsOf(entry)) {
    if (only !== null && request.ordinal !== only) continue;
    for (const { name } of commandsOf(entry, request, 0)) {
      if (++read > COMMANDS_MAX) return `${listed()} and more`;
      const known = counts.find((it) => it.name === name);
      if (known !== undefined) known.count++;
      else if (counts.length < NAMES_MAX) counts.push({ name, count: 1 });
      else others++;
    }
  }
  return (listed() || MALFORMED) + (others > 0 ? ` and ${others} more` : '');
}

/** The requests that apply would run: those before the first one that cannot be decoded. */
export function* requestsOf(entry: Uint8Array): Generator<EntryRequest> {
  const header = readEntryHeader(entry, 0, entry.length);
  if (header?.kind !== ENTRY_KIND.COMMANDS) return;
  const view = newCommandView();
  for (let ordinal = 0, at = ENTRY_HEADER_BYTES; ordinal < header.count; ordinal++) {
    if (!readCommand(entry, at, entry.length, view)) return;
    yield { ordinal, at, ...view };
    at += view.size;
  }
}

/** The commands of one request, each with at most `wordsMax` of its words. */
export function* commandsOf(
  entry: Uint8Array,
  request: CommandView,
  wordsMax: number,
): Generator<CommandSummary> {
  const { operation, database, keyAt, valueAt, valueBytes } = request;
  const payload = entry.subarray(valueAt, valueAt + valueBytes);
  if (operation === OPERATION.COMMANDS) return yield* listedCommands(payload, wordsMax);
  // A node renews a session in other groups with a request that is beyond every window and never runs.
  const lines: Iterable<Line> =
    request.sequence === Number.MAX_SAFE_INTEGER
      ? [['RENEW_SESSION']]
      : linesOf(operation, entry.subarray(keyAt, valueAt), payload);
  for (const [name, ...words] of lines) {
    const wordCount = words.length;
    yield { name, database, words: words.slice(0, wordsMax), wordCount, isSecret: false };
  }
}

function* listedCommands(payload: Uint8Array, wordsMax: number): Generator<CommandSummary> {
  const reader = new ListReader(storeCommand);
  const { args } = reader;
  if (payload.length < LIST_HEAD_BYTES) return;
  reader.begin(payload, 0, payload.length);
  let staged = payload.subarray(0, 0);
  for (let left = reader.conditions; left > 0; left--) {
    if (!reader.nextCondition()) return;
    const { kind, keyAt, keyBytes } = reader;
    if (kind === CONDITION_KIND.STAGED)
      staged = payload.subarray(keyAt + UPLOAD.BYTES, keyAt + keyBytes);
  }
  for (let left = reader.commands; left > 0 && reader.nextCommand(ASKS.ANY); left--) {
    const row = storeCommand(args);
    const names = row?.name.toUpperCase().split('|') ?? ['(unknown)'];
    // A later version's command may hold a secret too.
    const isSecret = row === null || hasFlag(row, COMMAND.SECRET);
    const wordCount = args.count - names.length;
    const words = Array.from({ length: isSecret ? 0 : Math.min(wordCount, wordsMax) }, (_, at) =>
      value(args.view(names.length + at)),
    );
    for (; staged.length >= STAGED_WORD.BYTES; staged = staged.subarray(STAGED_WORD.BYTES)) {
      if (getU32BE(staged, STAGED_WORD.COMMAND) !== reader.commands - left) break;
      const at = getU32BE(staged, STAGED_WORD.WORD) - names.length;
      const stagedBytes = getU32BE(staged, STAGED_WORD.LENGTH) % IS_STRING;
      if (at in words) words[at] = { ...words[at]!, stagedBytes };
    }
    const markKey = (_: unknown, word: number): boolean => {
      const at = word - names.length;
      if (at >= 0 && at < words.length) words[at] = key(words[at]!.bytes);
      return false;
    };
    if (words.length > 0) someKey(row!, args, markKey);
    yield { name: names.join(' '), database: reader.database, words, wordCount, isSecret };
  }
}

type Line = readonly [name: string, ...words: Word[]];

const key = (bytes: Uint8Array): Word => ({ isKey: true, bytes });
const value = (bytes: Uint8Array): Word => ({ isKey: false, bytes });

const nameIn = (table: Readonly<Record<string, number>>, code: number): string =>
  Object.keys(table).find((name) => table[name] === code) ?? MALFORMED;

function linesOf(operation: number, keyBytes: Uint8Array, payload: Uint8Array): Iterable<Line> {
  const name = nameIn(OPERATION, operation);
  switch (operation) {
    case OPERATION.PUT:
    case OPERATION.INCREMENT:
    case OPERATION.APPEND:
      return [[name, key(keyBytes), value(payload)]];
    case OPERATION.DELETE:
      return [[name, key(keyBytes)]];
    case OPERATION.COMPARE_AND_SWAP:
      return [[name, key(keyBytes), ...swapped(payload).map(value)]];
    case OPERATION.TRANSACTION:
      return stepLines(payload);
    case OPERATION.ETCD:
      return etcdLines(parseRequest(payload[0] ?? 0, payload, 1, payload.length));
    default:
      return [[name]];
  }
}

/** The expected value, if there is one, and the new value. */
function swapped(payload: Uint8Array): Uint8Array[] {
  const length = payload.length < 4 ? ABSENT : getU32(payload, 0);
  if (length === ABSENT) return [payload.subarray(4)];
  return [payload.subarray(4, 4 + length), payload.subarray(4 + length)];
}

function* stepLines(payload: Uint8Array): Generator<Line> {
  if (payload.length < TX_HEAD_BYTES) return;
  const reader = new TxReader();
  reader.begin(payload, 0, payload.length);
  while (reader.next()) {
    const { operation, keyAt, keyBytes, valueAt, valueBytes } = reader;
    const words = usesKey(operation) ? [key(payload.subarray(keyAt, keyAt + keyBytes))] : [];
    const bytes = payload.subarray(valueAt, valueAt + valueBytes);
    if (valueBytes > 0) words.push({ isKey: hasTarget(operation), bytes });
    yield [nameIn(TX, operation), ...words];
  }
}

/** A Txn is followed by the operations of both of its branches. */
function* etcdLines(request: Request | null): Generator<Line> {
  if (request === null) return;
  const words = 'key' in request ? [key(request.key)] : [];
  if ('end' in request && request.end.length > 0) words.push(key(request.end));
  if (request.kind === KIND.PUT) words.push(value(request.value));
  yield [`ETCD ${nameIn(KIND, request.kind)}`, ...words];
  if (request.kind !== KIND.TXN) return;
  for (const operation of [...request.success, ...request.failure]) yield* etcdLines(operation);
}
