/**
 * Estimates the work of a request before it runs, in the units of core/budget/budget.ts.
 *
 * It counts the request's bytes, its keys and their values. A command's row says what differs from
 * that. An estimate decides only when the connection's next request is parsed (clients/intake.ts).
 * summary.ts reads the request, and asks here for each of its steps or commands.
 */

import { WORK } from '../../core/budget/budget.ts';
import type { CommandView } from '../../core/command.ts';
import { type Arguments, latin1 } from '../../core/commands/arguments.ts';
import { BLOCK_BYTES_MAX } from '../../core/commands/cells/blocks.ts';
import { SCANNED_CELLS } from '../../core/commands/cells/scan.ts';
import {
  COMMAND,
  type Command,
  countedKeys,
  hasFlag,
  lastKey,
  someKey,
} from '../../core/commands/row.ts';
import { readCatalog } from '../../core/engine/catalog.ts';
import { peekCollection } from '../../core/engine/collections/peek.ts';
import { LARGE_BYTES } from '../../core/engine/table/large-keys.ts';
import { limitIn, RANGE_BYTES_MAX } from '../../core/features/ranges/public.ts';
import { LIBRARIES_RECORD, readList } from '../../core/features/scripts/public.ts';
import {
  coversKey,
  type Definition,
  isIndexable,
  NAME_BYTES_MAX,
  searchOf,
} from '../../core/features/search/public.ts';
import type { RequestLane } from '../../core/protocol/requests.ts';
import { RESP_FLAG } from '../../core/protocol/resp/state.ts';
import { isCall } from '../../core/protocol/wire.ts';
import { hasTarget, isWriting, SCAN_KEYS_MAX, TX, usesKey } from '../../core/transaction.ts';
import type { TxReader } from '../../core/transaction-reader.ts';
import { CATALOG, OPERATION, VALUE_BYTES_MAX } from '../../core/types.ts';
import { RecentCells } from './recent-cells.ts';
import type { KeyName } from './recent-sizes.ts';
import { ValueSizes } from './value-sizes.ts';
import type { RequestsView } from './view.ts';

/** A report such as CLIENT LIST has a line for each connection. */
const LINE_WORK = 4 * WORK.KEY;
/** What a request costs more than GET and PUT, which have a fast path. */
export const SLOW_PATH_WORK = 3 * WORK.KEY;
const SHORT_PATTERN_BYTES = 64;
/** The most short listings that a connection may have unanswered. It is low, because their keys may be long or expired. */
const OPEN_LISTINGS_MAX = 8;
/** The same for slow reads of small inputs, whose exact sizes are not known. */
const OPEN_SLOW_READS_MAX = 32;
/** The work of parsing or compressing one byte of a library. */
const LIBRARY_BYTE_WORK = 8 * WORK.STEP;
/** Adding up a longer list of libraries would itself take long. */
const SUMMED_LIST_BYTES_MAX = 256;
/** One step compares 32 pairs of bytes. */
const PAIR_WORK = WORK.STEP / 32;

/** The work of a command that spans keys, or is slow. Only a short SCAN and a SHALLOW one are likely cheap. */
function spanningWork(
  { config: { limits } }: RequestsView,
  command: Command,
  args: Arguments,
): number {
  const least = Math.floor(limits.openWorkMax / OPEN_LISTINGS_MAX);
  if (hasFlag(command, COMMAND.SHALLOW) && hasFlag(command, COMMAND.READS)) return least;
  if (command.split !== 'by-cursor' || args.spanBytes > 2 * SHORT_PATTERN_BYTES)
    return limits.openWorkMax;
  return Math.min(
    limits.openWorkMax,
    Math.max(least, WORK.KEY * SCANNED_CELLS.cells(args, SCAN_KEYS_MAX)),
  );
}

/** The work for one byte of a document in this index. Most of that of a text is for the lists of its words. */
const indexedByteWork = ({ attributes }: Definition): number =>
  attributes.some(({ type }) => type === 'TEXT') ? 32 * WORK.STEP : 2 * WORK.STEP;

const WORD_WORK = 16 * WORK.STEP;
/** The work of compiling one byte of a script. */
const COMPILE_WORK = 16 * WORK.STEP;
const SCRIPT_WORDS_MAX = 16;

/**
 * Appending to a large value takes several times as long as a SET, and sometimes moves the value. This
 * lets about 200 short appends of one connection share an entry.
 */
const EDIT_WORK = 14 * WORK.KEY;
/** EDIT_WORK slows a pipeline down, so it applies only if another client has sent a request within this time. */
const SHARED_MS = 100;
/** Until V8 has compiled the general way of a write, it takes about ten times as long. This lets about 50 share an entry. */
const UNCOMPILED_WORK = 72 * WORK.KEY;
/** The work for one byte of a JSON text with short strings and numbers. */
const DOCUMENT_BYTE_WORK = 2 * WORK.STEP;

const ADDED_CELL_WORK = WORK.KEY;
/** This many cells without large values cost about as much as their key. */
const FEW_CELLS = 16;
/**
 * A command may or may not return a collection's outsized cell. This share of its bytes keeps a turn's
 * replies below `turnValueBytesMax` if all do, and still lets requests for the small cells share a turn.
 */
const OUTSIZED_SHARE = 1 / 32;
/**
 * Most trims end before the first pending entry, so each counts far less than a visit. That still
 * limits a connection's open requests to about 130,000 pending entries in all.
 */
const PENDING_WORK = WORK.CELL / 4;
/** `portion.cells` may parse all options, so it is called for only this many keys. */
const EXACT_KEYS_MAX = 2;
const CELLS_MAX = 2 ** 30;
const WORK_MAX = 2 ** 28;
/** The commands of these groups can write a hash or a JSON key. */
const INDEXED_GROUPS = ['hash', 'json', 'generic'];

const NO_BYTES = new Uint8Array(0);
/** The size of a change of the libraries is noted under this name. */
const LIBRARIES: KeyName = { source: NO_BYTES, at: 0, bytes: 0, database: CATALOG };

/** The work of a request that the node answers itself. */
export function localWork(node: RequestsView, requests: RequestLane, row: number): number {
  const isBlocking = (requests.flags[row]! & RESP_FLAG.BLOCKS) !== 0;
  const isReport = isBlocking || isCall(requests.command[row]!);
  return isReport ? WORK.REPORT + LINE_WORK * node.connections.count : 0;
}

/** What one of a process's first writes counts more. Like EDIT_WORK, it applies only beside other clients. */
export const uncompiledWork = ({ now, connections }: RequestsView): number =>
  now - connections.intake.sharedAt > SHARED_MS ? 0 : UNCOMPILED_WORK;

/** Each estimate also notes how large the request may leave its values. So ask only once. */
export class Estimator {
  readonly sizes = new ValueSizes();
  /** Whether some group has a search index. The caller sets it before it asks about a write. */
  hasIndexes = false;
  readonly #recent = new RecentCells();
  readonly #key: KeyName = { source: NO_BYTES, at: 0, bytes: 0, database: 0 };

  plainWork(node: RequestsView, source: Uint8Array, head: CommandView): number {
    const { operation, valueBytes } = head;
    this.#key.source = source;
    this.#key.database = head.database;
    const key = this.#keyAt(head.keyAt, head.keyBytes);
    const isSwap = operation === OPERATION.COMPARE_AND_SWAP;
    let work = isSwap || operation === OPERATION.GET ? this.sizes.sizeOf(node, key) : 0;
    if (this.hasIndexes && operation !== OPERATION.GET) work += this.#indexingWork(node, key);
    if (operation === OPERATION.APPEND) return SLOW_PATH_WORK + this.#append(node, key, valueBytes);
    this.sizes.noteValue(node, key, valueBytes);
    const isDirect = operation === OPERATION.GET || operation === OPERATION.PUT;
    return isDirect ? work : SLOW_PATH_WORK + work;
  }

  stepWork(node: RequestsView, step: TxReader, database: number): number {
    this.#key.source = step.bytes;
    this.#key.database = database;
    if (usesKey(step.operation)) {
      const work = WORK.KEY + this.#keyStepWork(node, step);
      if (!this.hasIndexes || !isWriting(step.operation)) return work;
      const own = work + this.#indexingWork(node, this.#keyAt(step.keyAt, step.keyBytes));
      if (!hasTarget(step.operation)) return own;
      return own + this.#indexingWork(node, this.#keyAt(step.valueAt, step.valueBytes));
    }
    return this.#isShortScan(node, step) ? WORK.KEY * step.second : node.config.limits.openWorkMax;
  }

  wordsWork(node: RequestsView, command: Command, args: Arguments, database: number): number {
    this.#key.source = args.source;
    this.#key.database = database;
    if (command.cost === 'script') return this.#scriptWork(node, command, args);
    if (command.cost === 'page') return this.#pageWork(node, args);
    if (hasFlag(command, COMMAND.SPANS_KEYS | COMMAND.SLOW))
      return this.#slowWork(node, command, args);
    let work = WORK.KEY;
    if (this.hasIndexes && hasFlag(command, COMMAND.WRITES))
      work += this.#keysIndexingWork(node, command, args);
    if (command.cost === 'cells') return work + this.#cellsWork(node, command, args);
    if (command.cost === 'documents') return work + this.#documentsWork(node, command, args);
    return work + this.#valuesWork(node, command, args);
  }

  #slowWork(node: RequestsView, command: Command, args: Arguments): number {
    if (command.scope === 'libraries') this.sizes.noteValue(node, LIBRARIES, args.spanBytes);
    let work: number;
    if (command.cost === 'square') work = PAIR_WORK * this.#valuesWork(node, command, args) ** 2;
    else if (command.cost === 'libraries') work = this.#librariesWork(node, args);
    else return spanningWork(node, command, args);
    const { openWorkMax } = node.config.limits;
    return Math.ceil(Math.min(openWorkMax, Math.max(work, openWorkMax / OPEN_SLOW_READS_MAX)));
  }

  /** Each group has a copy of the libraries. The request that has paused a store may be loading one. */
  #librariesWork(node: RequestsView, args: Arguments): number {
    const store = node.groups[0]?.store;
    if (store?.paused !== null || args.spanBytes > 2 * SHORT_PATTERN_BYTES) return WORK_MAX;
    const list = readCatalog(store, LIBRARIES_RECORD)?.value ?? NO_BYTES;
    if (list.length > SUMMED_LIST_BYTES_MAX) return WORK_MAX;
    let bytes = this.sizes.sizeOf(node, LIBRARIES);
    for (const { size } of readList(list).values()) bytes += size;
    return LIBRARY_BYTE_WORK * bytes;
  }

  #keysIndexingWork(node: RequestsView, command: Command, args: Arguments): number {
    const added = INDEXED_GROUPS.includes(command.group) ? args.spanBytes : null;
    let work = 0;
    someKey(command, args, ({ at, bytes }, word) => {
      work += this.#indexingWork(node, this.#keyAt(at[word]!, bytes[word]!), added);
      return work >= WORK_MAX;
    });
    return Math.min(work, WORK_MAX);
  }

  /**
   * In each index that covers it, a key costs what its bytes would as text, or what such keys have cost
   * lately. Whether the write changes an indexed field is known only afterwards. `addedBytes` is null for a
   * write that makes no document. Such a write, like SET, may still take a stored one out of its indexes.
   */
  #indexingWork(node: RequestsView, key: KeyName, addedBytes: number | null = null): number {
    let work = 0;
    for (const { store } of node.groups) {
      if (key.database !== 0 || store.hooks.derived === null) continue;
      if (addedBytes === null && !isIndexable(peekCollection(store, 0, key)?.type ?? -1)) continue;
      const { catalog, meanWork } = searchOf(store);
      const end = key.at + Math.min(key.bytes, NAME_BYTES_MAX);
      const start = latin1(key.source.subarray(key.at, end));
      const indexes = catalog.indexes.filter((index) => coversKey(index, start));
      const bytes =
        indexes.length === 0 ? 0 : this.sizes.cellsOf(node, key).bytes + (addedBytes ?? 0);
      const byteWork = indexes.reduce((sum, index) => sum + indexedByteWork(index), 0);
      work += indexes.length === 0 ? WORK.KEY : Math.max(meanWork, byteWork * bytes);
    }
    return Math.min(work, WORK_MAX);
  }

  release(): void {
    this.#key.source = NO_BYTES;
  }

  #keyAt(at: number, bytes: number): KeyName {
    this.#key.at = at;
    this.#key.bytes = bytes;
    return this.#key;
  }

  /** With short keys and a short pattern, a SCAN costs about as much as finding its keys. */
  #isShortScan(node: RequestsView, { operation, second, valueBytes }: TxReader): boolean {
    if (operation !== TX.SCAN || this.sizes.hasLarge(node)) return false;
    return second <= SCAN_KEYS_MAX && valueBytes <= SHORT_PATTERN_BYTES;
  }

  #keyStepWork(node: RequestsView, step: TxReader): number {
    const { sizes } = this;
    const { operation, valueBytes } = step;
    const key = this.#keyAt(step.keyAt, step.keyBytes);
    if (operation === TX.GET) return sizes.sizeOf(node, key);
    if (operation === TX.GET_RANGE) return part(sizes.sizeOf(node, key), step.number, step.second);
    if (operation === TX.SET_RANGE) return this.#grow(node, key, step.number + valueBytes);
    if (operation === TX.APPEND) return this.#append(node, key, valueBytes);
    if (hasTarget(operation)) {
      const size = sizes.sizeOf(node, key);
      const copied = operation === TX.COPY ? size + this.#copyWork(node, key) : 0;
      sizes.noteValue(node, this.#keyAt(step.valueAt, valueBytes), size);
      return copied;
    } else sizes.noteValue(node, key, valueBytes);
    return 0;
  }

  /** The work of an append. A large value is edited in place, so only a cold one costs its size. */
  #append(node: RequestsView, key: KeyName, bytes: number): number {
    this.sizes.noteAppend(node, key, bytes);
    const coldBytes = this.sizes.coldSizeOf(node, key);
    if (coldBytes > 0) return coldBytes;
    if (node.now - node.connections.intake.sharedAt > SHARED_MS) return 0;
    return this.sizes.sizeOf(node, key) < LARGE_BYTES ? 0 : EDIT_WORK + 2 * bytes;
  }

  /** The bytes that a value gains if it is made at least this long, or those of a long string's block. */
  #grow(node: RequestsView, key: KeyName, bytes: number): number {
    const stored = this.sizes.sizeOf(node, key);
    // The old block stays in memory beside the new one until the entry ends.
    if (stored > VALUE_BYTES_MAX) return 2 * BLOCK_BYTES_MAX;
    if (bytes < LARGE_BYTES) return 0;
    const size = Math.min(bytes, VALUE_BYTES_MAX);
    const gained = Math.max(0, size - stored);
    this.sizes.noteValue(node, key, size);
    return gained;
  }

  /** The work of a command on scripts. Its source may have to be compiled, and each word becomes a Lua string. */
  #scriptWork(node: RequestsView, command: Command, args: Arguments): number {
    if ((command.flags & COMMAND.SCRIPT) === 0)
      return WORK.KEY * args.count + COMPILE_WORK * args.spanBytes;
    const namedBytes = this.sizes.hasHuge(node) ? this.#largestNamed(node, args) : 0;
    let work = node.scriptCosts.estimate(args, node.now, namedBytes) + WORD_WORK * args.count;
    if (!this.hasIndexes || !hasFlag(command, COMMAND.WRITES)) return work;
    // Indexing follows a script, so its recent runs do not show that work.
    for (let word = 3; word < Math.min(args.count, SCRIPT_WORDS_MAX); word++)
      work += this.#indexingWork(node, this.#keyAt(args.at[word]!, args.bytes[word]!));
    return work;
  }

  /** Returns the size of the largest value that a script's first words name. Any argument may be a key. */
  #largestNamed(node: RequestsView, { count, at, bytes }: Arguments): number {
    let largest = 0;
    for (let word = 3; word < Math.min(count, SCRIPT_WORDS_MAX); word++) {
      if (bytes[word]! >= LARGE_BYTES) continue;
      largest = Math.max(largest, this.sizes.sizeOf(node, this.#keyAt(at[word]!, bytes[word]!)));
    }
    return largest;
  }

  #pageWork(node: RequestsView, args: Arguments): number {
    const keys = limitIn(args) + 1;
    const bytes = this.sizes.hasLarge(node) ? RANGE_BYTES_MAX : keys * LARGE_BYTES;
    return WORK.KEY * keys + Math.min(bytes, RANGE_BYTES_MAX);
  }

  #mayFindManyCells(node: RequestsView): boolean {
    return this.sizes.hasTrees(node) || this.#recent.hasAny(node.now);
  }

  #mayFindLargeCells(node: RequestsView, command: Command, args: Arguments): boolean {
    return someKey(command, args, ({ at, bytes }, word) =>
      this.sizes.mayHaveLargeCells(node, this.#keyAt(at[word]!, bytes[word]!)),
    );
  }

  #copyWork(node: RequestsView, key: KeyName): number {
    if (!this.#mayFindManyCells(node)) return 0;
    const { count, bytes } = this.sizes.cellsOf(node, key);
    return Math.min(ADDED_CELL_WORK * this.#cellsToCopy(node, key, count) + bytes, WORK_MAX);
  }

  /** The cells that a copy of the key will have. Recent writes count too, because this replica may lag behind its leader. */
  #cellsToCopy({ now }: RequestsView, key: KeyName, stored: number): number {
    this.#recent.note(now, key, stored);
    return Math.max(stored, this.#recent.countOf(now, key));
  }

  /** The work of a command on collections. Each word may add or find a cell. The row says how much of the stored ones it visits. */
  #cellsWork(node: RequestsView, command: Command, args: Arguments): number {
    const { sizes } = this;
    const { portion } = command;
    let work = ADDED_CELL_WORK * (args.count - 1);
    const options = command.visitsPendingWith;
    if (options !== null && hasOption(args, options))
      work += this.#pendingWork(node, command, args);
    if (args.spanBytes >= LARGE_BYTES && hasFlag(command, COMMAND.GROWS)) {
      const key = this.#keyAt(args.at[1]!, args.bytes[1]!);
      sizes.noteAppend(node, key, args.spanBytes);
      sizes.noteCell(node, key, longestWordBytes(args));
      this.#recent.note(node.now, key, args.count);
    }
    if (hasFlag(command, COMMAND.SHALLOW)) return work;
    const visitsMax = portion === null ? CELLS_MAX : portion.cells(args, CELLS_MAX);
    const isFew = visitsMax <= FEW_CELLS;
    const isSmall = !sizes.hasLarge(node);
    if (isFew && (isSmall || !this.#mayFindLargeCells(node, command, args))) return work;
    if (isSmall && !this.#mayFindManyCells(node)) return work;
    return Math.min(work + this.#visitsWork(node, command, args, visitsMax), WORK_MAX);
  }

  /** The work of a JSON command. The words may be JSON text, and a path makes the command parse the stored documents. */
  #documentsWork(node: RequestsView, command: Command, args: Arguments): number {
    const { sizes } = this;
    const [first, , step] = command.keys;
    const last = lastKey(command, args);
    const isWrite = hasFlag(command, COMMAND.WRITES);
    let bytes = args.spanBytes;
    let keys = 0;
    for (let word = first; word <= last; word += step, keys++) {
      const key = this.#keyAt(args.at[word]!, args.bytes[word]!);
      if (sizes.hasLarge(node)) bytes += Math.min(sizes.cellsOf(node, key).bytes, VALUE_BYTES_MAX);
      const added = first === last ? args.spanBytes : (args.bytes[word + 2] ?? 0);
      if (isWrite && added >= LARGE_BYTES) sizes.noteAppend(node, key, added);
    }
    return Math.min(2 * WORK.KEY * keys + DOCUMENT_BYTE_WORK * bytes, WORK_MAX);
  }

  #pendingWork(node: RequestsView, command: Command, args: Arguments): number {
    let work = 0;
    someKey(command, args, ({ at, bytes }, word) => {
      const stream = this.sizes.groupsOf(node, this.#keyAt(at[word]!, bytes[word]!));
      if (stream !== null) work += WORK.KEY * stream.groups + PENDING_WORK * stream.pending;
      return work >= node.config.limits.openWorkMax;
    });
    return Math.min(work, WORK_MAX);
  }

  /** The work of visiting stored cells, at most `visitsMax` of each key. */
  #visitsWork(node: RequestsView, command: Command, args: Arguments, visitsMax: number): number {
    const { sizes } = this;
    const { portion } = command;
    let work = 0;
    let keys = 0;
    const isCopying = hasFlag(command, COMMAND.EXPANDS);
    const visit = isCopying ? ADDED_CELL_WORK : 2 * WORK.CELL;
    // Every replica builds the replies of a write, and holds them until the entry ends.
    const outsizedShare = command.echoesCells ? 1 : OUTSIZED_SHARE;
    const perCell = visit + (portion?.cellWork ?? 0);
    someKey(command, args, ({ at, bytes }, word) => {
      const key = this.#keyAt(at[word]!, bytes[word]!);
      const size = sizes.cellsOf(node, key);
      const isSource = isCopying && !isDestination(command, word);
      const count = Math.max(1, isSource ? this.#cellsToCopy(node, key, size.count) : size.count);
      const isExact = portion !== null && ++keys <= EXACT_KEYS_MAX;
      const visits = isExact ? portion.cells(args, count) : Math.min(count, visitsMax);
      work += visits * Math.ceil(perCell + size.bytes / count);
      work += Math.ceil(outsizedShare * size.outsizedBytes);
      return work >= node.config.limits.openWorkMax;
    });
    return work;
  }

  #valuesWork(node: RequestsView, command: Command, args: Arguments): number {
    const [first, , step] = command.keys;
    const counted = countedKeys(command, args) ?? 0;
    if (first === 0) {
      if (counted > 0 && args.spanBytes >= LARGE_BYTES) this.#noteCounted(node, command, args);
      return WORK.KEY * counted;
    }
    const last = lastKey(command, args);
    const keys = Math.floor((last - first) / step) + 1;
    const { sizes } = this;
    let total = 0;
    let largest = 0;
    const isSized = keys > 1 || (command.flags & COMMAND.SHALLOW) === 0;
    for (let word = first; isSized && word <= last && sizes.hasLarge(node); word += step) {
      const size = sizes.sizeOf(node, this.#keyAt(args.at[word]!, args.bytes[word]!));
      total += size;
      if (word !== targetOf(command, last)) largest = Math.max(largest, size);
    }
    if (command.readsRange && args.count > 3) {
      total = part(total, args.integer(2) ?? 0, args.integer(3) ?? 0);
    } else if (hasFlag(command, COMMAND.SHALLOW)) total = 0;
    const keepsValue = command.replaces === null && command.effect !== 'deletes';
    if (total === 0 && keepsValue && (command.flags & COMMAND.WRITES) !== 0)
      total = sizes.coldSizeOf(
        node,
        this.#keyAt(args.at[first]!, args.bytes[first]!),
        command.changesExpiry,
      );
    if (command.cost === 'copy')
      total += this.#copyWork(node, this.#keyAt(args.at[1]!, args.bytes[1]!));
    const grown = this.#growKeys(node, command, args, keys > 1 ? largest : 0);
    return WORK.KEY * (keys + counted - 1) + total + grown;
  }

  /** Notes the sizes of the values that follow each of the keys after `numkeys`. */
  #noteCounted(node: RequestsView, command: Command, args: Arguments): void {
    someKey(command, args, ({ at, bytes }, word) => {
      this.sizes.noteValue(node, this.#keyAt(at[word]!, bytes[word]!), bytes[word + 1] ?? 0);
      return false;
    });
  }

  /**
   * Notes how large the command may leave its values, and returns the bytes that it pads. `moved`:
   * the largest value that may come from another of its keys.
   */
  #growKeys(node: RequestsView, command: Command, args: Arguments, moved: number): number {
    if (!hasFlag(command, COMMAND.WRITES) || hasFlag(command, COMMAND.FREES)) return 0;
    const [first, , step] = command.keys;
    const last = lastKey(command, args);
    const isMoving = hasFlag(command, COMMAND.EXPANDS) || !hasFlag(command, COMMAND.GROWS);
    for (let word = first; word <= last; word += step) {
      const key = this.#keyAt(args.at[word]!, args.bytes[word]!);
      if (command.reach !== null) return this.#grow(node, key, command.reach(args));
      const next = word + 1 < args.count ? args.bytes[word + 1]! : 0;
      const given = first === last ? args.spanBytes : next;
      if (isMoving) {
        if (word === (targetOf(command, last) ?? word)) this.sizes.noteValue(node, key, moved);
      } else if (hasFlag(command, COMMAND.SHALLOW)) this.sizes.noteAppend(node, key, given);
      else this.sizes.noteValue(node, key, given);
    }
    return 0;
  }
}

/**
 * The only word among a command's keys that gets a value from the others, or null if any may. A size that is
 * noted for a source, or taken from the target, would grow again with each request.
 */
function targetOf({ effect, keys }: Command, last: number): number | null {
  if (effect === 'stores-first') return keys[0];
  return effect === 'renames' || effect === 'copies' ? last : null;
}

/** A command on collections that stores in its last key has only one source, which is word 1. */
function isDestination({ effect }: Command, word: number): boolean {
  return effect === (word === 1 ? 'stores-first' : 'stores-last');
}

/** Whether any word is one of the options. A field that is spelled like one only makes the estimate higher. */
function hasOption(args: Arguments, options: readonly string[]): boolean {
  for (let word = 1; word < args.count; word++) if (args.oneOf(word, options) !== null) return true;
  return false;
}

function longestWordBytes({ count, bytes }: Arguments): number {
  let longest = 0;
  for (let word = 2; word < count; word++) longest = Math.max(longest, bytes[word]!);
  return longest;
}

/** The bytes of a value from `first` through `last`. A negative position counts from the end. */
function part(size: number, first: number, last: number): number {
  const from = Math.max(0, first < 0 ? size + first : first);
  return Math.max(0, Math.min(size - 1, last < 0 ? size + last : last) - from + 1);
}
