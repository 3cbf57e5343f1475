/** Replays one entry in a tool, and names the entry if apply fails on it (ADR 0035). */
import { getHeapStatistics } from 'node:v8';
import { describeEntry, type EntryRequest, requestsOf } from '../../core/apply/entry-summary.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { entryCount, entryIndex, entryStamp } from '../../core/entry.ts';
import { sizeText } from '../../terminal/progress.ts';
import { timeText } from '../../terminal/time.ts';
import { BackupError } from '../failure.ts';
import { ValueNeeded } from '../replica-values.ts';
import { entryNameText } from './names.ts';
import { isWrite, type Omissions, withoutRequests } from './omissions.ts';
import { markEntry } from './watchdog.ts';

/** V8's limit includes the young generation, so a small heap ends far below it. */
const HEAP_SHARE_TO_WARN = 1 / 4;

/** Gives `apply` the entry without what is left out. False: the replay ends here. */
export function replayEntry(
  state: StoreState,
  entry: Uint8Array,
  omissions: Omissions | null,
  apply: (entry: Uint8Array) => boolean,
): boolean {
  const [group, index] = [state.config.group, entryIndex(entry)];
  if (omissions?.stopsBefore(group, index)) return false;
  const skipped = omissions?.skippedIn(entry) ?? [];
  // A ceiling must not refuse a write because a skipped request has left more data in the store.
  if (skipped.length > 0) state.ceilings.areIgnored = true;
  const edited = skipped.length === 0 ? entry : withoutRequests(entry, skipped, state.settings!);
  markEntry(group, index);
  state.scratch.command.keyAt = 0;
  try {
    return apply(edited);
  } catch (error) {
    if (error instanceof BackupError && !(error instanceof ValueNeeded)) throw error;
    const running = runningIn(state, edited);
    const isSkipped = skipped.some(({ ordinal }) => ordinal === running?.ordinal);
    const suspect = isSkipped ? null : running;
    const maySkip = suspect !== null || (running !== null && [...requestsOf(edited)].some(isWrite));
    const stop = `--before-entry ${group}:${index}`;
    const advice = maySkip
      ? `Leave it out with ${skipFlag(state, entry, suspect)}, or stop there with ${stop}`
      : `No request of it is the cause, so stop there with ${stop}`;
    const what = entryText(state, entry, suspect);
    if (error instanceof ValueNeeded)
      throw new BackupError(error.code, `${what} needs ${error.detail}. ${advice}`);
    throw new BackupError('REPLAY_FAILED', `${what} fails with ${error}. ${advice}`);
  }
}

/** For an entry that has paused: a line that names it, if the heap is getting full. */
export function heapWarning(state: StoreState, entry: Uint8Array): string | null {
  const { used_heap_size: used, heap_size_limit: limit } = getHeapStatistics();
  if (used < HEAP_SHARE_TO_WARN * limit) return null;
  const running = runningIn(state, entry);
  return (
    `note: the heap has reached ${sizeText(used)} in ${entryText(state, entry, running)}. If memory ` +
    `runs out here, set NODE_OPTIONS=--max-old-space-size=MIB, or use ${skipFlag(state, entry, running)}`
  );
}

/** The request that apply has begun last. Null: it is still removing what has expired. */
function runningIn({ scratch }: StoreState, entry: Uint8Array): EntryRequest | null {
  return requestsOf(entry).find(({ keyAt }) => keyAt === scratch.command.keyAt) ?? null;
}

function entryText(state: StoreState, entry: Uint8Array, request: EntryRequest | null): string {
  const time = timeText(entryStamp(entry) - state.clockOffset);
  const commands = describeEntry(entry, request?.ordinal ?? null);
  const part = request === null ? '' : `request ${request.ordinal + 1} of ${entryCount(entry)}: `;
  return `entry ${entryIndex(entry)} of group ${state.config.group} (${time}, ${part}${commands})`;
}

function skipFlag({ config }: StoreState, entry: Uint8Array, suspect: EntryRequest | null): string {
  const isWhole = suspect === null || (entryCount(entry) === 1 && isWrite(suspect));
  const request = isWhole ? null : suspect.ordinal + 1;
  return `--skip-entry ${entryNameText({ group: config.group, index: entryIndex(entry), request })}`;
}
