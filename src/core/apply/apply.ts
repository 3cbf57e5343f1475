/**
 * Applies one committed entry.
 *
 *   check the entry → advance time → remove expired items → commands, reads at their ordinals
 *   → the features' work → free and seal pages → hash chain → applied index
 *
 * 1. Entries arrive in order, once each, and their stamps never decrease. Apply checks the CRCs
 *    again, so memory corruption stops this node before it diverges.
 * 2. An entry first removes at most N expired keys, ordered by (deadline, database, hash, key). From
 *    feature level 4 on, that takes a revision. It also ends at most N idle or surplus sessions,
 *    least recently used first. An expired item counts as absent even before its removal. Expired
 *    fields of a hash count as keys (expire-fields.ts).
 * 3. Each command yields one result row. If a command cannot be decoded, it and the rest of the
 *    entry are MALFORMED.
 * 4. The applied index advances last. A replica that stored the index before the entry's effects
 *    could skip the entry after a crash.
 * 5. It pauses when the budget is spent, between commands or inside a transaction (step.ts).
 * 6. Short commands can bring long values back to memory. So while the store is far above its budget of
 *    memory, an entry pauses after each command, and values can leave meanwhile.
 * 7. It also pauses at a damaged value, and runs that command again once the value is repaired (interruptions.ts).
 */

import { assert } from '../../base/assert.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import { SINCE } from '../capabilities.ts';
import { ceilingsAt } from '../ceilings.ts';
import { COMMAND_FLAG, type CommandView, FLAGS_AT, readCommand } from '../command.ts';
import { advanceChain } from '../engine/chain.ts';
import { CHANGE } from '../engine/change-lane.ts';
import { endSession, nextRevision, removeRecord, useSession } from '../engine/changes.ts';
import { endEntry } from '../engine/collections/garbage.ts';
import { firstToExpire, hasCapability, hasLeaseClock, newTable } from '../engine/databases.ts';
import { removeExpiredFields } from '../engine/expire-fields.ts';
import { Notifier } from '../engine/notifier.ts';
import { enterCeilings } from '../engine/quota/ceilings.ts';
import {
  dropExcessValues,
  dropSilentValues,
  mayKeep,
  mustAcknowledge,
} from '../engine/sessions/kept-results.ts';
import type { Session } from '../engine/sessions/sessions.ts';
import { NO_VALUE } from '../engine/sessions/window.ts';
import { setSettings } from '../engine/settings.ts';
import type { Paused, ReadBatch, StoreOut, StoreState } from '../engine/state.ts';
import { addFirstKey } from '../engine/table/first-key.ts';
import { LOOK_AHEAD_KEYS } from '../engine/table/look-ahead.ts';
import { prefetchKeys } from '../engine/table/prefetch.ts';
import { compactSome, freeSome } from '../engine/table/reclaim.ts';
import { hasPassed } from '../engine/table/record.ts';
import { endBatch, setEntryTime } from '../engine/transactions/context.ts';
import { PHASE } from '../engine/transactions/progress.ts';
import { resumeTransaction } from '../engine/transactions/words.ts';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_KIND,
  type EntryHeader,
  isEntryBodyIntact,
  readEntryHeader,
} from '../entry.ts';
import { lineageAfter } from '../lineage.ts';
import { decodeConfiguration } from '../members.ts';
import type { ResultLane } from '../results.ts';
import { decodeFormation } from '../settings.ts';
import { OPERATION, SESSION_WINDOW, STATUS } from '../types.ts';
import { closeSession, execute, pushStatus } from './commands.ts';
import { interrupt } from './interruptions.ts';
import { ReadCursor } from './reads.ts';
import { releaseKey } from './shortcuts/held-key.ts';
import { isWellFormed } from './well-formed.ts';

const COMMAND_BYTES_MIN = 16;
/** Each entry frees this many records of retired tables, plus two per command. */
const FREED_PER_ENTRY = 64;
const MOVES_PER_COMMAND = 2;
/** One entry ages a session by at most the idle timeout divided by this number. */
const ENTRIES_PER_IDLE_TIME = 4;

/** The removal of expired keys has taken its revision, and waits for the value of its first key. */
const NONE_EXPIRED_YET = -1;

/** An entry that is being applied. */
interface EntryRun extends Paused {
  readonly entry: Uint8Array;
  readonly header: EntryHeader;
  reads: ReadCursor | null;
  readonly firstRow: number;
  /** What the removal of expired keys had counted when it paused, or NONE_EXPIRED_YET. 0: it has ended. */
  expired: number;
  /** The next command and its offset. */
  ordinal: number;
  at: number;
  /** That command has begun. If no transaction is running, it was interrupted and starts again. */
  isInCommand: boolean;
  isBetweenCommands: boolean;
  /** The work on pages that follows the commands, once it has begun. */
  ending: Job | null;
}

export function applyEntry(
  state: StoreState,
  entry: Uint8Array,
  batch: ReadBatch | null,
  out: StoreOut,
): void {
  const header = validateEntry(state, entry);
  state.budget.spent += WORK.KEY + entry.length;
  reportTo(state, out);
  const hasLevel = state.settings !== null && state.settings.featureLevel >= SINCE.ceilings;
  const ceilings = hasLevel && header.kind === ENTRY_KIND.COMMANDS ? ceilingsAt(entry) : 0;
  if (ceilings > 0) enterCeilings(state, entry, ceilings);
  advanceTime(state, header);
  const expired = state.fence.holdsExpiry ? 0 : removeExpiredKeys(state, 0);
  if (state.sessions.count > 0) {
    expireSessions(state);
    dropSilentValues(state);
  }
  if (header.kind === ENTRY_KIND.CONFIGURATION) applyConfiguration(state, entry);
  else if (header.kind === ENTRY_KIND.FORMATION) applyFormation(state, entry);
  const reads = batch === null ? null : new ReadCursor(batch);
  const firstRow = out.writes.count;
  const at = ENTRY_HEADER_BYTES;
  const run: EntryRun = {
    entry,
    header,
    reads,
    firstRow,
    expired,
    ordinal: 0,
    at,
    isInCommand: false,
    isBetweenCommands: false,
    ending: null,
    resume,
  };
  continueEntry(state, run, out);
}

function resume(this: EntryRun, state: StoreState, out: StoreOut): void {
  if (state.slab.cold.givesUp) giveUp(state, this);
  continueEntry(state, this, out);
}

/** Lets the entry end without its remaining work. The state is then wrong, so nobody hears of further changes. */
function giveUp(state: StoreState, run: EntryRun): void {
  state.history?.commit(state.revision);
  state.changes = null;
  state.history = null;
  state.notifier = null;
  run.reads = null;
  run.expired = 0;
  run.isInCommand = false;
  run.ordinal = run.header.count;
}

/** Makes an entry that is paused between two commands skip its remaining ones. Only a tool's replica may do that. */
export function skipRestOfEntry({ paused }: StoreState): void {
  const run = paused as EntryRun;
  assert(!run.isInCommand, 'internal', 'half a command is skipped');
  run.ordinal = run.header.count;
}

function reportTo(state: StoreState, out: StoreOut): void {
  const { messages } = state.scratch.transaction.call;
  const isNotifying = out.notifications !== 0 && out.messages !== null;
  state.changes = out.changes;
  state.history = out.history;
  state.notifier = isNotifying ? new Notifier(out.notifications, messages) : null;
  messages.target = out.messages;
}

function continueEntry(state: StoreState, run: EntryRun, out: StoreOut): void {
  const { header, reads } = run;
  run.isBetweenCommands = false;
  if (run.expired !== 0 && !state.budget.isSpent && state.slab.cold.awaited === null)
    run.expired = removeExpiredKeys(state, run.expired);
  if (run.expired !== 0) {
    state.paused = run;
    return;
  }
  const isApplied = header.kind !== ENTRY_KIND.COMMANDS || applyCommands(state, run, out);
  state.table.ahead.reset();
  const isRead = isApplied && reads?.answerThrough(state, run.ordinal, out.reads) !== false;
  releaseKey(state);
  endBatch(state);
  const hasPageWork = !state.pages.isUnused || state.hooks.endEntry !== null;
  const isDone = isRead && (!hasPageWork || endPages(state, run));
  state.paused = isDone ? null : run;
  if (!isDone) return;
  advanceChain(state, header, out.writes, run.firstRow);
  state.history?.commit(state.revision);
  state.changes = null;
  state.history = null;
  state.notifier = null;
  state.ceilings.current = null;
  state.appliedTerm = header.term;
  state.appliedIndex = header.index;
  freeSome(state, FREED_PER_ENTRY + 2 * header.count);
}

function endPages(state: StoreState, run: EntryRun): boolean {
  run.ending ??= state.hooks.endEntry === null ? endEntry(state) : workAndEnd(state, run);
  return run.ending.next().done === true;
}

function* workAndEnd(state: StoreState, { entry, header }: EntryRun): Job {
  const hasFlags = header.kind === ENTRY_KIND.COMMANDS && header.count > 0;
  const flags = hasFlags ? entry[ENTRY_HEADER_BYTES + FLAGS_AT]! : 0;
  const hasLevel = state.settings !== null && state.settings.featureLevel >= SINCE.memoryLimits;
  const isFlagged = hasLevel && (flags & COMMAND_FLAG.FOR_MEMORY) !== 0;
  yield* state.hooks.endEntry!(state, isFlagged || state.ceilings.current?.isMemoryShort === true);
  yield* endEntry(state);
}

/**
 * Log time can stall for hours and then jump, when a clock is set or nodes come back. Key expiry
 * follows the jump. Session time limits it, so that active sessions do not all expire.
 */
function advanceTime(state: StoreState, header: EntryHeader): void {
  const { stamp, term } = header;
  const { sessions, settings, lineage } = state;
  if (settings !== null && settings.featureLevel >= SINCE.lineage) {
    // Nearly every entry continues a dated epoch of its term, and then costs no call.
    const last = lineage.length === 0 ? null : lineage[lineage.length - 1]!;
    if (last?.term !== term || last.stamp === last.stampBefore)
      state.lineage = lineageAfter(lineage, header, state.logTime);
  }
  const elapsed = stamp - state.logTime;
  state.logTime = stamp;
  if (hasLeaseClock(state)) state.leaseClock.advance(elapsed, term !== state.appliedTerm);
  setEntryTime(state.scratch.transaction, stamp);
  state.hooks.batchBegins?.(state);
  if (state.fence.holdsExpiry) state.scratch.transaction.logTime = 0;
  if (settings === null || settings.featureLevel < SINCE.sessionTime) {
    sessions.time = stamp;
  } else {
    const elapsedMax = Math.ceil(settings.sessionIdleMs / ENTRIES_PER_IDLE_TIME);
    sessions.time += Math.min(elapsed, elapsedMax);
  }
}

/** Validates the entry and returns its header. */
function validateEntry(state: StoreState, entry: Uint8Array): EntryHeader {
  const header = readEntryHeader(entry, 0, entry.length);
  assert(header !== null, 'internal', 'entry header damaged');
  assert(isEntryBodyIntact(entry, 0, entry.length, header), 'internal', 'entry body damaged');
  assert(header.group === state.config.group, 'state-machine-safety', 'entry of another group');
  assert(
    header.index === state.appliedIndex + 1,
    'index-order',
    'an entry was skipped or applied twice',
  );
  assert(header.term >= state.appliedTerm, 'monotonic', 'applied term decreased');
  assert(header.stamp >= state.logTime, 'monotonic', 'log time decreased');
  assert(
    header.count * COMMAND_BYTES_MIN <= header.bodyBytes,
    'internal',
    'more commands than bytes',
  );
  return header;
}

function applyFormation(state: StoreState, entry: Uint8Array): void {
  const formation = decodeFormation(entry, ENTRY_HEADER_BYTES, entry.length);
  assert(formation !== null, 'internal', 'formation ill-formed');
  assert(state.settings === null, 'state-machine-safety', 'a cluster formed twice');
  setSettings(state, formation.settings);
  state.configuration = formation.configuration;
  state.table = newTable(state, 0);
  state.tables = [state.table];
}

function applyConfiguration(state: StoreState, entry: Uint8Array): void {
  const configuration = decodeConfiguration(entry, ENTRY_HEADER_BYTES, entry.length);
  assert(configuration !== null, 'internal', 'configuration ill-formed');
  state.configuration = configuration;
}

/** Returns false if it has stopped at the budget. */
function applyCommands(state: StoreState, run: EntryRun, out: StoreOut): boolean {
  const { entry, header, reads } = run;
  assert(
    state.settings !== null || header.count === 0,
    'state-machine-safety',
    'a command before the formation',
  );
  const { budget, hooks } = state;
  const { command, transaction } = state.scratch;
  const end = ENTRY_HEADER_BYTES + header.bodyBytes;
  const begun = run.ordinal;
  if (run.isInCommand && !resumeCommand(state, run, out.writes)) return false;
  for (const first = run.ordinal; run.ordinal < header.count;) {
    if (hooks.derived?.isBehind === true && !hooks.derived.catchUp()) return false;
    const { ordinal, at } = run;
    if ((ordinal - first) % LOOK_AHEAD_KEYS === 0) lookAhead(state, entry, at, end);
    if (reads?.answerThrough(state, ordinal, out.reads) === false) return false;
    if (budget.isSpent || (state.slab.cold.mustLeave && ordinal > begun)) {
      run.isBetweenCommands = true;
      return false;
    }
    if (at < end && readCommand(entry, at, end, command)) {
      const { revision } = state;
      const { limit } = budget;
      try {
        applyCommand(state, entry, command, out.writes);
        run.isInCommand = transaction.progress.phase !== PHASE.IDLE;
      } catch (error) {
        run.isInCommand = !failCommand(state, error, out.writes, { revision, limit });
        if (!run.isInCommand) cacheIfInSession(state, out.writes);
      }
      if (run.isInCommand) return false;
      endCommand(state, run, out.writes);
    } else {
      pushStatus(out.writes, STATUS.MALFORMED);
      run.at = end;
      run.ordinal++;
    }
  }
  return hooks.derived?.isBehind !== true || hooks.derived.catchUp();
}

/** Goes on with a transaction, or starts an interrupted command again. Returns whether it has ended. */
function resumeCommand(state: StoreState, run: EntryRun, lane: ResultLane): boolean {
  const { command, transaction } = state.scratch;
  const before = { revision: state.revision, limit: state.budget.limit };
  readCommand(run.entry, run.at, run.entry.length, command);
  try {
    // Its session has counted the first attempt.
    if (transaction.progress.phase === PHASE.IDLE) execute(state, run.entry, command, lane);
    else resumeTransaction(state, lane);
    run.isInCommand = transaction.progress.phase !== PHASE.IDLE;
  } catch (error) {
    run.isInCommand = !failCommand(state, error, lane, before);
  }
  if (run.isInCommand) return false;
  cacheIfInSession(state, lane);
  endCommand(state, run, lane);
  return true;
}

/** Rule 7. True: the command has failed, and its result is pushed. A command that has changed the state cannot be undone. */
function failCommand(
  state: StoreState,
  error: unknown,
  lane: ResultLane,
  { revision, limit }: { readonly revision: number; readonly limit: number },
): boolean {
  const { operation } = state.scratch.command;
  if (state.revision !== revision || operation > OPERATION.COMMANDS) throw error;
  return interrupt(state, error, lane, { isRead: false, limit });
}

function cacheIfInSession(state: StoreState, lane: ResultLane): void {
  const { flags, session, sequence } = state.scratch.command;
  if ((flags & COMMAND_FLAG.SESSION) !== 0)
    cacheResult(state, state.sessions.find(session)!, sequence, lane);
}

function endCommand(state: StoreState, run: EntryRun, lane: ResultLane): void {
  state.budget.spent += WORK.KEY + lane.valueBytes[lane.count - 1]!;
  if (state.hooks.commandEnded !== null) {
    releaseKey(state);
    state.hooks.commandEnded(state, run.entry, lane);
  }
  run.at += state.scratch.command.size;
  run.ordinal++;
  if (!state.slab.isFragmented()) return;
  releaseKey(state);
  compactSome(state, MOVES_PER_COMMAND);
}

/** Prefetches the keys of the next commands, up to the first malformed one. */
function lookAhead({ table, scratch }: StoreState, entry: Uint8Array, from: number, end: number) {
  const { ahead } = table;
  const { command } = scratch;
  ahead.begin(entry);
  for (let at = from; at < end && !ahead.isFull; at += command.size) {
    if (!readCommand(entry, at, end, command)) break;
    addFirstKey(ahead, entry, command);
  }
  prefetchKeys(table, entry, true);
}

/** Applies a command. A command in a session is applied exactly once. */
function applyCommand(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  if ((view.flags & COMMAND_FLAG.SESSION) === 0) {
    execute(state, bytes, view, lane);
    return;
  }
  const session = liveSession(state, view.session);
  if (session === null) {
    pushStatus(lane, STATUS.SESSION_EXPIRED);
  } else if (view.operation === OPERATION.CLOSE_SESSION && isWellFormed(view)) {
    closeSession(state, session, lane);
  } else {
    useSession(state, session, view.lowestUnacknowledged);
    applyInSession(state, bytes, { view, session }, lane);
  }
}

function applyInSession(
  state: StoreState,
  bytes: Uint8Array,
  { view, session }: { readonly view: CommandView; readonly session: Session },
  lane: ResultLane,
): void {
  const { sequence } = view;
  if (sequence < session.floor) {
    pushStatus(lane, STATUS.SEQUENCE_BELOW_FLOOR);
  } else if (sequence >= session.floor + SESSION_WINDOW) {
    pushStatus(lane, STATUS.SEQUENCE_BEYOND_WINDOW);
  } else if (session.results.has(sequence)) {
    pushCachedResult(session, sequence, lane);
  } else if (mustAcknowledge(state, session, sequence)) {
    pushStatus(lane, STATUS.RESULTS_FULL);
  } else {
    execute(state, bytes, view, lane);
    const hasEnded = state.scratch.transaction.progress.phase === PHASE.IDLE;
    if (hasEnded) cacheResult(state, session, sequence, lane);
  }
}

/** Answers a retry with the cached result of the first attempt. */
function pushCachedResult(session: Session, sequence: number, lane: ResultLane): void {
  const { results } = session;
  const status = results.statusOf(sequence);
  const value = results.valueOf(sequence);
  const revision = results.revisionOf(sequence);
  if (value === null) lane.push(withoutValue(status), revision, NO_VALUE, 0, 0);
  else lane.push(status, revision, value, 0, value.length);
}

/** The status of a retry whose original value was too large to cache. */
const withoutValue = (status: number): number =>
  status === STATUS.CONDITION_FAILED
    ? STATUS.CONDITION_FAILED_VALUE_DROPPED
    : STATUS.APPLIED_RESULT_DROPPED;

/** Caches the last result row for retries. */
function cacheResult(
  state: StoreState,
  session: Session,
  sequence: number,
  lane: ResultLane,
): void {
  const row = lane.count - 1;
  // Nothing has run, and the retry brings new pieces.
  if (lane.status[row] === STATUS.PIECES_MISSING) return;
  const size = lane.valueBytes[row]!;
  const value = size === 0 ? NO_VALUE : mayKeep(state, size) ? lane.value(row).slice() : null;
  const result = { status: lane.status[row]!, revision: lane.revision[row]!, value };
  state.sessions.cacheResult(session, sequence, result);
  dropExcessValues(state, session);
}

/** Returns the session, or null if it is unknown or expired. */
function liveSession(state: StoreState, id: number): Session | null {
  const session = state.sessions.find(id);
  if (session === null || !isIdle(state, session)) return session;
  endSession(state, session);
  return null;
}

function isIdle({ sessions, settings }: StoreState, session: Session): boolean {
  return sessions.time - session.lastUsedTime > settings!.sessionIdleMs;
}

/** Returns 0 at its end. It may pause after a hash, and after any key if data is derived from keys. Call it again then, with what it has returned. */
function removeExpiredKeys(state: StoreState, removedBefore: number): number {
  const selected = state.table;
  const { derived, dependents } = state.hooks;
  const most = state.config.expiredPerEntryMax;
  let hasBegun = removedBefore !== 0;
  for (let removed = Math.max(0, removedBefore); ;) {
    if (derived?.isBehind === true) {
      if (!derived.catchUp()) return removed;
      if (derived.isStepFull) break;
    }
    if (removed >= most) break;
    const table = firstToExpire(state);
    if (!hasPassed(table.earliestDeadline(), state.logTime)) break;
    if (!hasBegun && hasCapability(state, SINCE.expiryRevisions)) nextRevision(state);
    if (!hasBegun) derived?.beginStep();
    hasBegun = true;
    state.table = table;
    table.locateRecord(table.firstToExpire());
    const fields = table.expiringHashes > 0 ? removeExpiredFields(state, most - removed) : 0;
    if (fields === null) {
      state.table = selected;
      return removed || NONE_EXPIRED_YET;
    }
    if (fields === 0) removeRecord(state, CHANGE.EXPIRE);
    removed += fields || 1 + (dependents?.release() ?? 0);
    state.budget.spent += WORK.KEY;
    state.table = selected;
    if ((fields > 0 || derived !== null) && state.budget.isSpent) return removed;
  }
  return 0;
}

function expireSessions(state: StoreState): void {
  const { sessions, settings, config } = state;
  for (let ended = 0; ended < config.expiredPerEntryMax; ended++) {
    const oldest = sessions.count === 0 ? null : sessions.oldest();
    if (oldest === null) return;
    if (!isIdle(state, oldest) && sessions.count <= settings!.sessionsMax) return;
    endSession(state, oldest);
  }
}
