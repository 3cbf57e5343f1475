/**
 * The held pops of a group, as a running request sees them (ADR 0033).
 *
 * 1. They are records of the catalog, so snapshots and the state hash cover them like any other.
 * 2. Their bytes count towards the quota of other writes. The quota refuses no return, and it
 *    refuses a pop only while the catalog is very large.
 * 3. Returns undo pops from the newest to the oldest, so that a list gets its order back.
 * 4. An element returns to the name of its key, also if that was deleted. A key of another type drops
 *    it. A member that is in its sorted set again keeps its new score.
 * 5. From feature level 8 on, a key that the return creates gets the expiry that it had at the pop. If that
 *    has passed, the element is dropped. A flush removes the held pops of its databases.
 * 6. From that level on, a script counts as a pop if its only write removes one member of a sorted set,
 *    and its reply is that member.
 */

import { compareBytes, concatBytes, equalBytes, getU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { formatDouble } from '../../../base/double.ts';
import { asciiBytes } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1 } from '../../commands/arguments.ts';
import { type Span, spanOf, viewOf } from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { type Command, ONE_KEY, type PopEnd } from '../../commands/row.ts';
import { LIST, ZSET } from '../../commands/value-types.ts';
import { tableOf } from '../../engine/databases.ts';
import { featureState } from '../../engine/hooks.ts';
import type { Pops } from '../../engine/roles.ts';
import type { StoreState } from '../../engine/state.ts';
import { recordsOf } from '../../engine/stored-records.ts';
import { NO_DEADLINE } from '../../engine/table/record.ts';
import type { TxContext } from '../../engine/transactions/context.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import {
  CATALOG,
  DATABASES,
  HELD_NAME_BYTES,
  KEY_BYTES_MAX,
  KEY_OVERHEAD_BYTES,
  VALUE_BYTES_MAX,
} from '../../types.ts';
import { addMember, scoreIn } from '../zsets/public.ts';
import { HeldKeys } from './held-keys.ts';
import {
  DATABASE_AT,
  encodeHeldPop,
  type HeldPop,
  HOLDER_BYTES,
  PART_BYTES,
  partsOf,
  readHeldPop,
  recordName,
  revisionOfHeldPop,
  scoreOfWord,
  sizeOfHeldPop,
  TICKET_BYTES,
  ticketIn,
  wordsPerElement,
  writeHeldPop,
} from './held-pop.ts';
import { checksumOf, ReturnedJobs } from './returned-jobs.ts';
import { jobIn, TakenJobs } from './taken-jobs.ts';

/** Rule 2: from this size of the catalog on, the quota judges a held pop like any other growth. */
const FREE_CATALOG_BYTES = 64 * 1024 * 1024;
/** One request returns at most this many elements, and begins no further pop after this many bytes. */
const RETURNED_ELEMENTS_MAX = 65_536;
const RETURNED_BYTES_MAX = 4 * 1024 * 1024;
const RETURNED_POPS_MAX = 4096;

const EVENTS = { LEFT: emits('l', 'lpush'), RIGHT: emits('l', 'rpush'), SCORE: emits('z', 'zadd') };

const clamped = (time: number): number => Math.min(Math.max(0, time), Number.MAX_SAFE_INTEGER);

/** Whether the database of a held pop was flushed after that pop. */
export const wasFlushed = (state: StoreState, pop: Uint8Array): boolean =>
  (heldPopsOf(state).flushRevisions[pop[DATABASE_AT]!] ?? 0) > revisionOfHeldPop(pop);

/** The elements of the held pops that the group has committed. */
export const heldElements = ({ tables }: StoreState): number =>
  tables.find(({ database }) => database === CATALOG)?.heldElements ?? 0;

/**
 * Visits the committed held pops. `revision` is that of the pop or of its last renewal. The ticket is
 * valid only during the call.
 */
export function forEachHeld(
  state: StoreState,
  visit: (ticket: Uint8Array, revision: number, database: number) => void,
): void {
  if (heldElements(state) === 0) return;
  for (const record of recordsOf(tableOf(state, CATALOG))) {
    const ticket = ticketIn({ source: record.bytes, at: record.keyAt, bytes: record.keyBytes });
    if (ticket !== null)
      visit(ticket, record.revision, record.bytes[record.valueAt + DATABASE_AT]!);
  }
}

export class DraftHeldPops implements Pops {
  /** Elements of held pops that this replica has put back, and that it has dropped. */
  returnedElements = 0;
  droppedElements = 0;
  /** By database: this replica has applied a flush after all pops below this revision. No result depends on it. */
  readonly flushRevisions = new Float64Array(DATABASES);
  readonly takenJobs = new TakenJobs();
  readonly returnedJobs = new ReturnedJobs();
  /** The node sets this when it adds to `returnedJobs`. */
  followsAll = false;
  readonly #state: StoreState;
  readonly #context: TxContext;
  readonly #keys = new HeldKeys();
  readonly #confirmed = spanOf(new Uint8Array(TICKET_BYTES));
  /** The writes of the request's scripts, and what the only one has removed from a sorted set. */
  #scriptWrites = 0;
  #removed: { readonly key: DraftKey; readonly member: Uint8Array; readonly score: number } | null =
    null;

  constructor(state: StoreState) {
    this.#state = state;
    this.#context = state.scratch.transaction;
  }

  noteWrite(command: Command): void {
    this.takenJobs.note(this.#context, command);
  }

  noteAny(command: Command): void {
    const { call, list, draft } = this.#context;
    const job = list.commands === 1 ? jobIn(call.out.arena, command) : null;
    if (job !== null) this.returnedJobs.noteTaken(checksumOf(job), draft.revision);
    this.followsAll = this.returnedJobs.byChecksum.size > 0;
  }

  begin(): void {
    this.#scriptWrites = 0;
    this.#removed = null;
  }

  /** Call it before each write of a script in a request with a ticket. The member's score is gone afterwards. */
  noteScriptWrite({ name }: { readonly name: string }, args: Arguments): void {
    const { call, draft } = this.#context;
    this.#removed = null;
    const mayBePop = ++this.#scriptWrites === 1 && name === 'zrem' && args.count === 3;
    if (!mayBePop || call.level < SINCE.defaultRedelivery) return;
    const key = draft.find(args.source, args.at[1]!, args.bytes[1]!, draft.database);
    if (!key.exists || key.type !== ZSET.code) return;
    const [{ cells }, member] = [draft.collections.of(key), Uint8Array.from(args.view(2))];
    if (cells.find(spanOf(member))) this.#removed = { key, member, score: scoreIn(cells.value) };
  }

  /**
   * Ends a request that has a ticket at `ticketAt`, before its commit. It confirms the earlier pop that
   * the request names. Returns whether the request is a pop whose elements are held now.
   */
  hold(ticketAt: number): boolean {
    const { list, call, draft } = this.#context;
    const pop = this.#popOfRequest();
    const [source, numberAt] = [list.bytes, ticketAt + TICKET_BYTES];
    if ((getU32(source, numberAt) | getU32(source, numberAt + 4)) !== 0) {
      const confirmed = this.#confirmed.source;
      copyBytes(confirmed, 0, source, ticketAt, HOLDER_BYTES);
      copyBytes(confirmed, HOLDER_BYTES, source, numberAt, TICKET_BYTES - HOLDER_BYTES);
      this.remove(this.#confirmed);
    }
    if (pop === null) return false;
    const bytes = writeHeldPop(call.allocate(sizeOfHeldPop(pop)), pop);
    this.write({ source, at: ticketAt, bytes: TICKET_BYTES }, bytes);
    if (tableOf(this.#state, CATALOG).logicalBytes >= FREE_CATALOG_BYTES) {
      draft.addedBytes += HELD_NAME_BYTES + bytes.length + KEY_OVERHEAD_BYTES;
    }
    return true;
  }

  /** Null: the request is no lone pop, has taken nothing, or the setting excludes it. */
  #popOfRequest(): HeldPop | null {
    const { list, call, draft } = this.#context;
    const command = list.commands === 1 ? this.#state.config.findCommand(list.args) : null;
    if (command === null) return null;
    if (command.popEnd === null) return this.#popOfScript();
    if (draft.changedCount !== 1) return null;
    const { arena } = call.out;
    const words = stringsIn(arena.bytes, arena.start + RESULT_HEAD_BYTES, arena.used);
    // The reply of a pop that can name several keys starts with the key.
    if (command.keys !== ONE_KEY) words.shift();
    if (words.length === 0) return null;
    return this.#popOf(draft.changed[0]!, command.popEnd(list.args), words);
  }

  /** Rule 6. */
  #popOfScript(): HeldPop | null {
    const { bytes, start, used } = this.#context.call.out.arena;
    const [removed, replyAt] = [this.#removed, start + RESULT_HEAD_BYTES];
    if (removed === null || bytes[replyAt] !== DOLLAR) return null;
    const [reply] = stringsIn(bytes, replyAt, used);
    if (reply === undefined || !equalBytes(viewOf(reply), removed.member)) return null;
    const score = spanOf(asciiBytes(formatDouble(removed.score)));
    return this.#popOf(removed.key, 'SCORE', [reply, score]);
  }

  #popOf(from: DraftKey, end: PopEnd, words: readonly Span[]): HeldPop | null {
    const { key: source, keyAt: at, keyBytes: bytes, database, deadline } = from;
    const { revision, clockOffset } = this.#context.draft;
    const { named, featureLevel } = this.#state.settings!;
    const keys = this.#keys;
    keys.follow(named.redeliverPrefixes, featureLevel);
    if (bytes > KEY_BYTES_MAX || !(keys.hasDefaults || keys.covers(source, at, bytes))) return null;
    const hasExpiry = keys.hasDefaults && deadline !== NO_DEADLINE;
    const expiresAt = hasExpiry ? clamped(deadline - clockOffset) : null;
    return { revision, database, end, key: { source, at, bytes }, words, expiresAt };
  }

  /** Rule 5, for one database or, with null, for all. */
  flush(database: number | null): void {
    const state = this.#state;
    // An importer flushes a standby after it has copied the pops of its source.
    if (state.settings!.featureLevel < SINCE.defaultRedelivery || state.fence.refusesWrites) return;
    const { revision } = this.#context.draft;
    if (database === null) this.flushRevisions.fill(revision);
    else this.flushRevisions[database] = revision;
    const tickets: Span[] = [];
    forEachHeld(state, (ticket, _, its) => {
      if ((database ?? its) === its) tickets.push(spanOf(Uint8Array.from(ticket)));
    });
    // The order of the table differs between replicas.
    tickets.sort((left, right) => compareBytes(left.source, right.source));
    for (const ticket of tickets) this.remove(ticket);
  }

  /** The committed tickets in order, with one character for each byte. */
  tickets(): string[] {
    const tickets: string[] = [];
    forEachHeld(this.#state, (ticket) => tickets.push(latin1(ticket)));
    this.#context.call.spend(WORK.KEY * tickets.length);
    return tickets.sort();
  }

  /** Null: the ticket is not held, or its pop has more than `bytesMax`. */
  read(ticket: Span, bytesMax = Number.POSITIVE_INFINITY): Uint8Array | null {
    const parts = partsOf(ticket, (name) => this.#valueOf(name));
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    if (parts.length === 0 || bytes > bytesMax) return null;
    this.#context.call.spend(bytes);
    return concatBytes(parts);
  }

  #valueOf(name: Uint8Array): Uint8Array | null {
    const { call } = this.#context;
    const record = call.catalog(name);
    return record.exists ? call.bytes(record) : null;
  }

  /** `bytes` must not change afterwards. */
  write(ticket: Span, bytes: Uint8Array): void {
    const { call, draft } = this.#context;
    // Each part counts in full below.
    if (bytes.length > VALUE_BYTES_MAX && call.level >= SINCE.largeValues)
      draft.workBytes += call.workOfLongValue(bytes.length) - bytes.length;
    let [part, isLonger] = [0, false];
    for (let at = 0; at < bytes.length; at += PART_BYTES) {
      const record = call.catalog(recordName(ticket, part++));
      isLonger = call.length(record) === PART_BYTES;
      call.replace(record, bytes.length > PART_BYTES ? bytes.subarray(at, at + PART_BYTES) : bytes);
    }
    if (isLonger) this.remove(ticket, part);
  }

  remove(ticket: Span, firstPart = 0): void {
    const { call } = this.#context;
    for (let part = firstPart, hasMore = true; hasMore; part++) {
      const record = call.catalog(recordName(ticket, part));
      hasMore = call.length(record) === PART_BYTES;
      call.remove(record);
      call.spend(WORK.KEY);
    }
  }

  /** Gives the pop's record the request's revision. */
  renew(ticket: Span): void {
    const { call } = this.#context;
    call.touch(call.catalog(recordName(ticket, 0)));
    call.spend(WORK.KEY);
  }

  /** Puts their elements back, as many as one request may. Returns how many of the pops are left. */
  *giveBack(tickets: readonly Span[]): Job<number> {
    const { call, draft } = this.#context;
    const held: { readonly ticket: Span; readonly revision: number }[] = [];
    for (const ticket of tickets) {
      const first = this.#valueOf(recordName(ticket, 0));
      if (first !== null) held.push({ ticket, revision: revisionOfHeldPop(first) });
      call.spend(WORK.KEY);
      if (call.isDue) yield;
    }
    held.sort((left, right) => right.revision - left.revision);
    const { addedBytes } = draft;
    let [done, elements, bytes] = [0, 0, 0];
    for (; done < Math.min(held.length, RETURNED_POPS_MAX); done++) {
      if (elements === RETURNED_ELEMENTS_MAX || bytes >= RETURNED_BYTES_MAX) break;
      const { ticket } = held[done]!;
      const stored = this.read(ticket);
      if (stored === null) continue;
      const pop = readHeldPop(stored)!;
      const width = wordsPerElement(pop.end);
      const kept = Math.max(0, pop.words.length - width * (RETURNED_ELEMENTS_MAX - elements));
      yield* this.#putBack(pop, kept);
      elements += (pop.words.length - kept) / width;
      bytes += stored.length;
      if (kept > 0) {
        const rest = { ...pop, words: pop.words.slice(0, kept) };
        this.write(ticket, encodeHeldPop(rest));
        break;
      }
      this.remove(ticket);
    }
    // Rule 2. The elements have counted all along.
    draft.addedBytes = addedBytes;
    return held.length - done;
  }

  /** Puts the words from `first` on back into their key (rules 3 to 5). */
  *#putBack({ database, end, key, words, expiresAt }: HeldPop, first: number): Job {
    const { call, draft } = this.#context;
    const found = draft.find(key.source, key.at, key.bytes, database);
    const collection = draft.collections.ofType(found, end === 'SCORE' ? ZSET : LIST);
    const width = wordsPerElement(end);
    const count = (words.length - first) / width;
    const deadline =
      found.exists || expiresAt === null ? null : clamped(expiresAt + draft.clockOffset);
    if (collection === null || (deadline !== null && draft.logTime > deadline)) {
      this.droppedElements += count;
      return;
    }
    this.returnedElements += count;
    if (this.followsAll) this.returnedJobs.noteReturned(checksumOf(words[first]!));
    draft.notifier?.beginCommand(EVENTS[end], call.args);
    const { cells } = collection;
    for (let at = words.length - width; at >= first; at -= width) {
      if (end === 'SCORE') addMember(collection, words[at]!, scoreOfWord(words[at + 1]!));
      else cells.insert(end === 'LEFT' ? 0 : cells.count, words[at]!);
      if (call.isDue) yield;
    }
    if (deadline !== null) draft.setDeadline(found, deadline);
    draft.endCommand();
  }
}

export const heldPopsOf = featureState((state) => new DraftHeldPops(state));

const [CR, DOLLAR, COMMA, MINUS, ZERO] = [0x0d, 0x24, 0x2c, 0x2d, 0x30];

/** The bulk strings and doubles of a reply, whatever arrays they are in. */
function stringsIn(source: Uint8Array, from: number, end: number): Span[] {
  const strings: Span[] = [];
  for (let at = from; at < end;) {
    const start = at + 1;
    const kind = source[at];
    while (source[at] !== CR) at++;
    if (kind === COMMA) strings.push({ source, at: start, bytes: at - start });
    else if (kind === DOLLAR && source[start] !== MINUS) {
      let bytes = 0;
      for (let digit = start; digit < at; digit++) bytes = 10 * bytes + source[digit]! - ZERO;
      strings.push({ source, at: at + 2, bytes });
      at += 2 + bytes;
    }
    at += 2;
  }
  return strings;
}
