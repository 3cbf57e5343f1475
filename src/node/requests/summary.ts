/**
 * Reads a request, so that the rest of the node need not know how it is encoded.
 *
 * A request is a command of core/command.ts, whose body has one of three encodings:
 *
 *   plain   one key and one value, as in GET and PUT
 *   steps   a native transaction (core/transaction.ts)
 *   words   Redis' commands (core/commands/payload.ts), each described by its row
 *
 * One pass over any of them fills the same fields. A node has one summary, so its fields are valid
 * only until the next request is read. Sending a request may read it, or others.
 *
 * 1. The intake calls `accept` once for each request, to learn its cost. Most plain GETs and PUTs are not
 *    read, and nor are words that the RESP parser still holds.
 * 2. With several groups, the same pass notes the group of an ordinary request in the request's row.
 *    So most requests reach the log without another pass.
 * 3. The others need `read`: a request that has no single group or loads scripts, and any request
 *    while the leader is short of space or the feature level lacks some command.
 */

import { equalBytes } from '../../base/bytes.ts';
import { clearList } from '../../base/lists.ts';
import type { GroupId } from '../../base/units.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { WORK } from '../../core/budget/budget.ts';
import { SINCE } from '../../core/capabilities.ts';
import { type CommandView, newCommandView, readCommand, rewritten } from '../../core/command.ts';
import { Arguments } from '../../core/commands/arguments.ts';
import { CONDITION_KIND, CommandList } from '../../core/commands/payload.ts';
import { COMMAND, type Command, hasFlag, someKey } from '../../core/commands/row.ts';
import { LARGE_BYTES } from '../../core/engine/table/large-keys.ts';
import { ListReader } from '../../core/engine/transactions/payload-reader.ts';
import { ENTRY_HEADER_BYTES } from '../../core/entry.ts';
import { isFreeingWrite } from '../../core/etcd/command.ts';
import { fixedStart } from '../../core/features/keys/public.ts';
import { indexNameIn } from '../../core/features/search/public.ts';
import { POSTPONABLE, type RequestLane } from '../../core/protocol/requests.ts';
import type { Call } from '../../core/protocol/resp/state.ts';
import type { Ring } from '../../core/router/ring.ts';
import { ALL_DATABASES, hasTarget, isWriting, TX, usesKey } from '../../core/transaction.ts';
import { TxReader } from '../../core/transaction-reader.ts';
import {
  CATALOG_GROUP,
  HOME_GROUP,
  isCommandList,
  isRead,
  isTransaction,
  KEY_OVERHEAD_BYTES,
  OPERATION,
  VALUE_BYTES_MAX,
} from '../../core/types.ts';
import type { RequestBytes } from '../group-state/batch.ts';
import { Estimator, localWork, SLOW_PATH_WORK, uncompiledWork } from './estimate.ts';
import { isGuessed } from './guesses.ts';
import type { RequestsView } from './view.ts';

export const NO_OWNER = -1;
export const SEVERAL_OWNERS = -2;

const NO_BYTES = new Uint8Array(0);

/**
 * The group that orders the messages whose channel has no tag. Without a home group it is the
 * catalog's, which every node has.
 */
export const messageGroupOf = (ring: Ring): GroupId => ring.homeGroup ?? CATALOG_GROUP;

/** A visitor gets each operation, step or command of an entry's requests. A request of etcd's API counts as plain. */
export interface RequestVisitor {
  plain(source: Uint8Array, head: CommandView): void;
  step(step: TxReader, database: number): void;
  words(command: Command, args: Arguments, database: number): void;
}

export class Summary {
  /** The COMMAND bits of its commands. A step on a whole group counts as SPANS_KEYS. */
  flags = 0;
  /** Only after `read`: the lowest feature level that can run it. */
  level = 0;
  /** The most that it may add to the quota, in bytes: what it holds, and what it may copy or pad. */
  growth = 0;
  expansion = 0;
  /** Only in `accept`: the estimated work of its steps or commands (estimate.ts). */
  cost = 0;
  /** The request has steps or commands, and those that write only remove data. */
  isFreeing = false;
  /** Whether the request runs, loads or asks about a script. */
  hasScripts = false;
  /** The number of its steps or commands, and the last one. */
  commands = 0;
  readonly step = new TxReader();
  command: Command | null = null;

  // The fields below are filled only for a ring of several groups.

  /** Offsets into the request's source. The first `watched` are those of conditions on words. */
  readonly keys = new Arguments();
  watched = 0;
  /** The group of all its keys, NO_OWNER or SEVERAL_OWNERS. */
  owner = NO_OWNER;
  /** The group in which the request runs if it has no keys. */
  fallback = CATALOG_GROUP;
  /** How many commands act on every group, only count keys, and pin or clear scripts. */
  spanning = 0;
  counting = 0;
  caching = 0;
  /** The request's first command that runs only in a cluster of one group. */
  ofOneGroup: Command | null = null;
  /** The `keyPrefixes` of its commands, and the prefixes of its scans. */
  readonly prefixes: Uint8Array[] = [];
  /** The sources of the scripts that it loads, as offsets too, and whether each stays for good. */
  readonly scripts = new Arguments();
  readonly isPinned: boolean[] = [];

  /** The work that a request is charged for each byte whose growth is only guessed (guesses.ts). */
  guessWork = 0;

  /** While the node has waiters: `accept` shows it each command that adds elements (waiters/pushes.ts). */
  pushes: RequestVisitor | null = null;

  readonly #head = newCommandView();
  readonly #list = new ListReader(storeCommand);
  readonly #estimator = new Estimator();
  /** The estimated writes as words or steps, up to `uncompiledWrites`. */
  #writes = 0;
  #source: Uint8Array = NO_BYTES;
  #ring: Ring | null = null;
  #visitor: RequestVisitor | null = null;
  /** An earlier command has named the only group that the later ones act on. */
  #isConfined = false;

  /** The words of `command`, and the protocol of its reply. */
  get args(): Arguments {
    return this.#list.args;
  }

  get isResp3(): boolean {
    return this.#list.isResp3;
  }

  /** Returns the estimated work of the request that the protocol has just validated, and notes its group in its row. */
  accept(node: RequestsView, requests: RequestLane, row: number, call: Call): number {
    const operation = requests.operation[row]!;
    const bytes = requests.bytes[row]!;
    const base = WORK.KEY + bytes;
    let hasIndexes = false;
    for (let at = 0; operation !== OPERATION.GET && at < node.groups.length; at++)
      hasIndexes ||= node.groups[at]!.store.hooks.derived !== null;
    this.#estimator.hasIndexes = hasIndexes;
    // A PUT may replace a document of a search index.
    const isSmall =
      operation === OPERATION.GET
        ? !this.#estimator.sizes.hasLarge(node)
        : operation === OPERATION.PUT && bytes < LARGE_BYTES && !hasIndexes;
    if (isSmall) return base;
    if (operation === 0) return base + localWork(node, requests, row);
    const ring = node.ring?.isSplit === true ? node.ring : null;
    this.#source = requests.commands;
    if (call.lone === null) {
      const at = requests.at[row]!;
      this.#begin(ring);
      readCommand(requests.commands, at, at + bytes, this.#head);
      if (isCommandList(operation)) this.#readWords(node);
      else if (isTransaction(operation)) this.#readSteps(node);
      else return base + this.#estimator.plainWork(node, requests.commands, this.#head);
    } else {
      if (ring !== null) {
        this.#begin(ring);
        this.#noteCommand(call.lone, call.args);
      }
      this.cost = this.#estimator.wordsWork(node, call.lone, call.args, call.database);
      if (call.lone.pushedWords > 0) this.pushes?.words(call.lone, call.args, call.database);
    }
    if (ring !== null && this.#isOrdinary(node)) requests.group[row] = this.owner;
    const isOneOfList = operation === OPERATION.READ_COMMANDS && this.commands === 1;
    const lone = call.lone ?? (isOneOfList ? this.command : null);
    if (lone?.isPostponable === true) requests.flags[row]! |= POSTPONABLE;
    let cost = base + SLOW_PATH_WORK + this.cost;
    if (this.#writes < node.config.uncompiledWrites && !isRead(operation)) {
      this.#writes++;
      cost += uncompiledWork(node);
    }
    const { guessWork } = this;
    if (guessWork === 0 || isRead(operation)) return cost;
    return Math.max(cost, guessWork * this.#guessedBytes(call, bytes));
  }

  /** The most that a cache may evict in vain for this write. A list or a transaction counts whole. */
  #guessedBytes({ lone, args }: Call, bytes: number): number {
    if (lone === null) return this.isFreeing ? 0 : bytes + this.growth;
    return isGuessed(lone) ? bytes + KEY_OVERHEAD_BYTES * (1 + (args.count >>> 1)) : 0;
  }

  /** Whether one data group runs the whole request. One that alone fills a connection's limit may not have been read to its end. */
  #isOrdinary({ config }: RequestsView): boolean {
    const isSpecial = this.spanning + this.scripts.count > 0 || (this.flags & COMMAND.CATALOG) > 0;
    return this.owner > CATALOG_GROUP && !isSpecial && this.cost < config.limits.openWorkMax;
  }

  /** Fills all fields for the request. A peer may have forwarded invalid words, which count as no commands. */
  read({ source, at, bytes }: RequestBytes, ring: Ring | null = null): this {
    readCommand(source, at, at + bytes, this.#head);
    this.#readBody(source, ring);
    return this;
  }

  /** Fills the fields of a ring for one command that is not encoded yet. */
  readCommand(command: Command, args: Arguments, ring: Ring): this {
    this.#begin(ring);
    this.#noteCommand(command, args);
    return this;
  }

  /** After `read`: whether the request only removes data. It parses a request of etcd's API, so ask only when the answer matters. */
  onlyFrees(): boolean {
    const { operation, valueAt, valueBytes } = this.#head;
    if (operation !== OPERATION.ETCD) return this.isFreeing;
    return isFreeingWrite(this.#source, valueAt, valueAt + valueBytes);
  }

  /** The growth of all requests in an entry. Without `isWorstCase`, it leaves out `expansion`. */
  growthOf(entry: Uint8Array, isWorstCase = true): number {
    const head = this.#head;
    let growth = 0;
    for (let at = ENTRY_HEADER_BYTES; readCommand(entry, at, entry.length, head); at += head.size) {
      this.#readBody(entry, null);
      growth += this.growth + (isWorstCase ? this.expansion : 0);
    }
    return growth;
  }

  visit(entry: Uint8Array, visitor: RequestVisitor): void {
    const head = this.#head;
    this.#visitor = visitor;
    for (let at = ENTRY_HEADER_BYTES; readCommand(entry, at, entry.length, head); at += head.size) {
      const hasParts = isTransaction(head.operation) || isCommandList(head.operation);
      if (hasParts) this.#readBody(entry, null);
      else visitor.plain(entry, head);
    }
    this.#visitor = null;
  }

  /** Like `read`, and it shows the request's steps or commands to `visitor`. */
  visitRequest(request: RequestBytes, visitor: RequestVisitor): void {
    this.#visitor = visitor;
    this.read(request);
    this.#visitor = null;
  }

  /** After `read`: the request with other commands in place of its only one, which is no script. */
  withWords(...commands: (readonly Uint8Array[])[]): Uint8Array {
    const head = this.#head;
    const list = this.#list;
    const copy = new CommandList();
    list.begin(this.#source, head.valueAt, head.valueAt + head.valueBytes);
    for (let left = list.conditions; left > 0; left--) {
      list.nextCondition();
      const { database, kind, revision, bytes, keyAt, keyBytes } = list;
      copy.addCondition({ database, kind, revision, key: bytes.subarray(keyAt, keyAt + keyBytes) });
    }
    const { flags } = list.next();
    for (const words of commands) copy.add(Arguments.of(words), flags, list.database, list.isResp3);
    if (list.isNoTouch) copy.askForNoTouch();
    copy.finish();
    const author = this.#source.subarray(head.keyAt, head.valueAt);
    return rewritten(head, author, copy.bytes.subarray(0, copy.used));
  }

  /** Drops the references to requests, whose buffers may be large. */
  release(): void {
    if (this.#source === NO_BYTES) return;
    this.#source = NO_BYTES;
    this.step.release();
    if (this.prefixes.length > 0) clearList(this.prefixes);
    this.#list.end();
    this.#estimator.release();
  }

  #begin(ring: Ring | null): void {
    this.flags = 0;
    this.growth = 0;
    this.expansion = 0;
    this.cost = 0;
    this.isFreeing = false;
    this.hasScripts = false;
    this.commands = 0;
    this.command = null;
    this.#ring = ring;
    if (ring === null) return;
    this.keys.begin(NO_BYTES);
    this.#isConfined = false;
    this.watched = 0;
    this.owner = NO_OWNER;
    this.fallback = CATALOG_GROUP;
    this.spanning = 0;
    this.counting = 0;
    this.caching = 0;
    this.ofOneGroup = null;
    this.scripts.begin(NO_BYTES);
    clearList(this.isPinned);
    clearList(this.prefixes);
  }

  #readBody(source: Uint8Array, ring: Ring | null): void {
    const { size, operation, database, keyAt, keyBytes, valueAt, valueBytes } = this.#head;
    this.#source = source;
    this.#begin(ring);
    this.growth = size + KEY_OVERHEAD_BYTES;
    this.level = database !== 0 || isCommandList(operation) ? SINCE.commandWords : 0;
    if (isTransaction(operation)) {
      this.level = Math.max(this.level, SINCE.transactions);
      this.#readSteps(null);
    } else if (operation === OPERATION.ETCD) this.#noteEtcd();
    else if (!isCommandList(operation)) this.#noteKey(source, keyAt, keyBytes);
    else if (this.#list.validate(source, valueAt, valueAt + valueBytes) === null) {
      this.level = Math.max(this.level, this.#list.level);
      this.#readWords(null);
    }
  }

  #noteEtcd(): void {
    this.level = SINCE.etcdKeys;
    this.owner = CATALOG_GROUP;
  }

  /** Summarizes a transaction. With a node, it also estimates the work, and stops once that fills a connection's limit. */
  #readSteps(node: RequestsView | null): void {
    const { step } = this;
    const { database, valueAt, valueBytes } = this.#head;
    step.begin(this.#source, valueAt, valueAt + valueBytes);
    this.commands = step.conditions + step.commands;
    this.isFreeing = true;
    while (!this.#endsEarly(node) && step.next()) {
      this.#noteStep(step);
      this.#visitor?.step(step, database);
      if (node !== null) this.cost += this.#estimator.stepWork(node, step, database);
    }
  }

  /** Summarizes a list of commands, which must be valid. */
  #readWords(node: RequestsView | null): void {
    const list = this.#list;
    const { valueAt, valueBytes } = this.#head;
    list.begin(this.#source, valueAt, valueAt + valueBytes);
    for (let left = list.conditions; left > 0; left--) {
      list.nextCondition();
      // A key that is only observed may be of any group: the others do not touch it.
      if (list.kind !== CONDITION_KIND.REVISION) continue;
      this.#noteKey(list.bytes, list.keyAt, list.keyBytes);
    }
    this.watched = this.keys.count;
    this.commands = list.commands;
    this.isFreeing = true;
    if (node !== null) this.cost = WORK.KEY * list.conditions;
    for (let left = list.commands; !this.#endsEarly(node) && left > 0; left--) {
      if (node !== null && WORK.KEY * list.nextWords > 2 * node.config.limits.openWorkMax) {
        this.cost += (WORK.KEY / 2) * list.nextWords;
        continue;
      }
      const command = list.next();
      this.#noteCommand(command, list.args);
      this.#visitor?.words(command, list.args, list.database);
      if (node !== null) {
        this.cost += this.#estimator.wordsWork(node, command, list.args, list.database);
        if (command.pushedWords > 0) this.pushes?.words(command, list.args, list.database);
      }
    }
  }

  /** Whether the cost already fills a connection's limit. If so, it adds one key's work for each command instead of reading on. */
  #endsEarly(node: RequestsView | null): boolean {
    if (node === null || this.cost < node.config.limits.openWorkMax) return false;
    this.cost += WORK.KEY * this.commands;
    return true;
  }

  #noteStep(step: TxReader): void {
    const { bytes, operation, keyAt, keyBytes } = step;
    const removes = operation === TX.DELETE || operation === TX.EXPIRE || operation === TX.FLUSH;
    if (isWriting(operation) && !removes) this.isFreeing = false;
    this.growth += KEY_OVERHEAD_BYTES;
    if (operation === TX.SET_RANGE) this.growth += Math.min(step.number, VALUE_BYTES_MAX);
    if (operation === TX.COPY) this.expansion += VALUE_BYTES_MAX;
    if (!usesKey(operation)) this.flags |= COMMAND.SPANS_KEYS;
    if (this.#ring === null) return;
    if (operation === TX.SCAN && !namesGroup(step) && this.#areAtHome([prefixOfScan(step)])) {
      this.#noteKey(bytes, 0, 0);
    } else if (!usesKey(operation) && !namesGroup(step)) this.spanning++;
    else this.#noteKey(bytes, keyAt, keyBytes);
    if (hasTarget(operation)) this.#noteKey(bytes, step.valueAt, step.valueBytes);
  }

  #noteCommand(command: Command, args: Arguments): void {
    const { flags } = command;
    this.command = command;
    this.flags |= flags;
    if ((flags & (COMMAND.WRITES | COMMAND.FREES)) === COMMAND.WRITES) this.isFreeing = false;
    this.hasScripts ||= command.cost === 'script';
    this.growth += KEY_OVERHEAD_BYTES * (args.count >>> 1);
    if ((flags & COMMAND.EXPANDS) !== 0) this.expansion += VALUE_BYTES_MAX;
    if (this.#ring === null) return;
    if (this.#isConfined) return void someKey(command, args, this.#noteWord);
    this.#isConfined = command.passesFence;
    if (command.keyPrefixes !== null && this.#areAtHome(command.keyPrefixes(args))) {
      someKey(command, args, this.#noteWord);
      // The empty key is never spread.
      this.#noteKey(args.source, 0, 0);
      return;
    }
    if (command.split === 'by-index') {
      this.#noteIndex(command, args);
      return;
    }
    if (command.needsOneGroup?.(args)) this.ofOneGroup ??= command;
    if (command.scriptCache !== null) this.#noteScript(command, args);
    if (command.split === 'to-all' && command.merge === 'sum') this.counting++;
    if (this.#spansGroups(command, args)) this.spanning++;
    else this.#noteGroups(this.#ring, command, args);
  }

  /** Notes the prefixes. Returns whether there are some, and the home group holds all their keys. */
  #areAtHome(prefixes: readonly Uint8Array[]): boolean {
    const ring = this.#ring!;
    for (const prefix of prefixes) this.prefixes.push(prefix);
    if (ring.homeGroup === null || prefixes.length === 0) return false;
    return prefixes.every((prefix) => ring.groupOfPrefix(prefix) === ring.homeGroup);
  }

  #noteIndex(command: Command, args: Arguments): void {
    const ring = this.#ring!;
    const group = ring.groupOfPrefix(indexNameIn(command, args)) ?? ring.homeGroup;
    // No such index can exist then. The first group says so, or refuses to create it.
    if (group === null) this.ofOneGroup ??= command;
    this.#noteOwner(group ?? HOME_GROUP);
  }

  #noteScript({ scriptCache }: Command, { at, bytes }: Arguments): void {
    if (scriptCache !== 'keeps') this.caching++;
    if (scriptCache === 'clears') return;
    const word = scriptCache === 'pins' ? 2 : 1;
    this.scripts.push(at[word]!, bytes[word]!);
    this.isPinned.push(scriptCache === 'pins');
  }

  #spansGroups(command: Command, args: Arguments): boolean {
    if (command.split === 'by-prefix') return this.#ring!.groupOfPrefix(args.view(1)) === null;
    if (command.scriptCache === 'clears' || hasFlag(command, COMMAND.SPANS_KEYS)) return true;
    // A restore declares the indexes and loads the libraries of one group at a time.
    const isForAll = command.split === 'to-all' || command.scope === 'libraries';
    return isForAll && (this.flags & COMMAND.RESTORES) === 0;
  }

  #noteGroups(ring: Ring, command: Command, args: Arguments): void {
    someKey(command, args, this.#noteWord);
    if (command.split === 'by-prefix') this.#noteWord(args, 1);
    else if (hasFlag(command, COMMAND.SCRIPT)) this.fallback = ring.ownerOf(NO_BYTES, 0, 0);
    else if (hasFlag(command, COMMAND.PUBLISHES)) {
      const channel = args.view(1);
      const group = command.isSharded
        ? ring.ownerOf(channel, 0, channel.length)
        : ring.groupOfPrefix(channel);
      // Other messages go through the group of messages, so that they keep one order.
      if (group !== null) this.fallback = group;
      else if (this.fallback === CATALOG_GROUP) this.fallback = messageGroupOf(ring);
    } else if (hasFlag(command, COMMAND.RESTORES) || command.split === 'by-group') {
      const named = args.integer(2) ?? NO_OWNER;
      if (named >= 0 && named < ring.groups) this.#noteOwner(named as GroupId);
    }
  }

  readonly #noteWord = ({ source, at, bytes }: Arguments, word: number): boolean => {
    this.#noteKey(source, at[word]!, bytes[word]!);
    return false;
  };

  #noteKey(source: Uint8Array, at: number, bytes: number): void {
    if (this.#ring === null) return;
    this.keys.push(at, bytes);
    if (this.owner !== SEVERAL_OWNERS) this.#noteOwner(this.#ring.ownerOf(source, at, at + bytes));
  }

  #noteOwner(group: GroupId): void {
    this.owner = this.owner === NO_OWNER || this.owner === group ? group : SEVERAL_OWNERS;
  }
}

/** A step on all keys may name a key, and then acts only on that key's group. */
const namesGroup = ({ bytes, keyAt, keyBytes }: TxReader): boolean =>
  keyBytes > 0 && !equalBytes(bytes.subarray(keyAt, keyAt + keyBytes), ALL_DATABASES);

/** The bytes with which every key starts that a SCAN step returns. */
export function prefixOfScan(step: TxReader): Uint8Array {
  const { bytes, expectedAt, expectedBytes, valueAt, valueBytes } = step;
  if (expectedBytes > 0) return bytes.subarray(expectedAt, expectedAt + expectedBytes);
  return fixedStart(bytes.subarray(valueAt, valueAt + valueBytes));
}
