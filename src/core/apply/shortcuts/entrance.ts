/**
 * Sends a request of words down the general way, or down a shortcut (ADR 0059).
 *
 * The general way is `runWords` in transactions/words.ts. It validates the request, checks its
 * conditions, and runs each command on a draft. It commits the draft if the limits and the quota
 * allow that, and pushes one result row. It can run any request, and can pause between commands.
 * A new command needs nothing else.
 *
 * Most requests are *lone*: one command, without conditions or rights. The files of this folder
 * leave out the parts of the general way that some lone commands do not need:
 *
 *   lone.ts         a command on one key           the loops over conditions, commands and changed keys
 *   held-key.ts     the next command on that key   finding the key again, and hashing its record each time
 *   timed-set.ts    SET with a time to live        its steps and the draft
 *   native-edit.ts  a native INCREMENT or APPEND   the same; commands.ts calls it
 *   mget.ts         MGET in a batch of reads       the same; reads.ts calls it while it prefetches keys
 *
 * 1. A shortcut gives the general way's reply and state, so logs and replicas cannot tell which ran.
 *    shortcuts.long.test.ts compares them.
 * 2. In an unusual case, a shortcut leaves the request to the general way.
 * 3. A shortcut stays only while it saves at least a tenth of the CPU of its own load.
 *
 * Native operations (native-writes.ts) and steps (transactions/run.ts) are formats that logs contain and
 * clients send, so every version must apply them. A shortcut never decides an error.
 */
import type { CommandView } from '../../command.ts';
import { CARRIES_RIGHTS, COMMAND, type Command, ONE_KEY } from '../../commands/row.ts';
import type { StoreState } from '../../engine/state.ts';
import { beginWords, continueWords, runWords } from '../../engine/transactions/words.ts';
import type { ResultLane } from '../../results.ts';
import { OPERATION } from '../../types.ts';
import { claimKey, releaseKey } from './held-key.ts';
import { runOnOneKey } from './lone.ts';
import { tryTimedSet } from './timed-set.ts';

/** A fenced store may still admit commands with these flags, so only the general way judges them. */
const SPECIAL = COMMAND.CATALOG | COMMAND.RESTORES;
/** Commands with these flags may do more than read or change their one key. */
const WIDE = COMMAND.SPANS_KEYS | COMMAND.MOVES | CARRIES_RIGHTS | COMMAND.PUBLISHES;

/** Starts the COMMANDS or READ_COMMANDS that `view` describes. Unless it pauses, its result is pushed. */
export function runRequest(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const { list, draft } = state.scratch.transaction;
  const command = list.readLone(bytes, view.valueAt, view.valueAt + view.valueBytes);
  const mayWrite = view.operation === OPERATION.COMMANDS && !state.fence.refusesWrites;
  const refused = mayWrite ? SPECIAL : SPECIAL | COMMAND.WRITES;
  const isPlain = command !== null && (command.flags & refused) === 0;
  if (!isPlain || command.level > state.settings!.featureLevel || state.fence.isRestoring) {
    releaseKey(state);
    runWords(state, bytes, view, lane);
    return;
  }
  const isShort = isOnOneKey(command) && state.notifier === null;
  if (draft.held !== null) {
    if (isShort && claimKey(draft.held, list)) draft.held = null;
    else releaseKey(state);
  }
  if (command.run === null && tryTimedSet(state, command, view, lane)) return;
  state.budget.spent += view.valueBytes;
  beginWords(state, view);
  if (isShort) runOnOneKey(state, lane);
  else continueWords(state, lane);
}

const isOnOneKey = ({ run, keys, flags }: Command): boolean =>
  run !== null && keys === ONE_KEY && (flags & WIDE) === 0;
