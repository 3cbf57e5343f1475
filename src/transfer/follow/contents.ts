/**
 * How a cut-over learns that both sides have the same contents (ADR 0073).
 *
 * The importer compares in the background, and stores the state of that with group 0's position. It
 * notes each change before it sends it. So a state with no key left covers all that the group has.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/exit.ts';
import type { SourcePart } from '../../core/features/gap.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import type { ComparisonState } from '../../core/switch-over/marks.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { demandWhole, isRefused, TransferFailure } from '../failure.ts';
import { totalOf } from '../safety/counts.ts';
import { failureOf } from '../switch-over/messages.ts';
import type { Fence } from './fence.ts';
import type { Followed } from './origin.ts';

/** A state names at most so many of the keys that differ. */
export const LINES_MAX = 10;
const NO_CUT_OVER = 'There was no cut-over.';
const POLL_MS = 20;
/** An importer reports every second. */
const SILENCE_MS_MAX = 5000;
/** Comparing so little takes a part of a second, and also finds what the source has never replicated. */
const SMALL = { KEYS: 5000, BYTES: 16 * 1024 * 1024 };

interface Sides {
  readonly origin: Followed;
  readonly fence: Fence;
}

/** A comparison that prints each key that differs. */
export interface Contents {
  readonly differing: number;
  /** Without it, all differing keys belong to the part `keys`. */
  readonly differingParts?: ReadonlyMap<SourcePart, number>;
  readonly undecided: number;
  runOnContents(): Promise<void>;
}

export const leftText = ({ left }: ComparisonState): string =>
  `${countText(left, 'key')} to compare`;

/**
 * Waits until the importer has compared every key. Returns null if it does not run or does not compare.
 * The wait may outlast `timeoutMs` as long as the importer gets on.
 */
export async function untilCompared(
  { origin, fence }: Sides,
  progress: Progress,
  timeoutMs: number,
): Promise<ComparisonState | null> {
  let [writes, done, endAt] = ['', -1, 0];
  for (; ; await sleep(POLL_MS)) {
    const state = await fence.comparison();
    if (state === null || state.left === 0) return state;
    const [report, tips] = await Promise.all([fence.report(), origin.tips()]);
    if (report !== null && report.now - report.reportedAt > SILENCE_MS_MAX) return null;
    const latest = JSON.stringify(tips.map((it) => it.writes));
    writes ||= latest;
    if (latest !== writes)
      throw failureOf({ reason: 'source-writes' }, { source: origin, target: fence });
    if (state.done !== done) [done, endAt] = [state.done, performance.now() + timeoutMs];
    if (performance.now() > endAt) {
      const remedy = 'Repeat the cut-over, with a longer --timeout if some keys are very large.';
      const message = `no cut-over: the importer still has ${leftText(state)}. ${remedy}`;
      throw new TransferFailure(EXIT.UNAVAILABLE, message);
    }
    progress.show(`waiting for the importer, which has ${leftText(state)}`, 0, 0);
  }
}

async function isSmall({ origin, fence }: Sides): Promise<boolean> {
  if (totalOf(await origin.counts()) > SMALL.KEYS) return false;
  return Number(/^used_memory:(\d+)/m.exec(textOf(await fence.info()) ?? '')?.[1]) <= SMALL.BYTES;
}

/** Throws if a key differs or was not compared, unless a flag accepts that. `found` is the importer's result. */
export async function demandSameContents(
  sides: Sides,
  found: ComparisonState | null,
  own: Contents,
  account: Account,
): Promise<void> {
  if (found !== null && (found.differing > 0 || !(await isSmall(sides)))) {
    for (const line of found.lines) account.progress.say(line);
    account.miss({ part: 'keys', text: null, count: found.differing });
    return demandWhole(account, NO_CUT_OVER);
  }
  if (found === null)
    account.progress.say('note: no importer has compared the keys, so that happens now');
  await demandEqual(own, account, {
    effect: `${NO_CUT_OVER} A new start of the importer repairs keys.`,
  });
}

/** Runs the comparison, and throws for its gaps. While `writersRun`, a key that keeps changing is none yet. */
export async function demandEqual(
  contents: Contents,
  account: Account,
  { effect = NO_CUT_OVER, writersRun = false } = {},
): Promise<void> {
  const miss = (text: string | null, count: number | null): void =>
    account.miss({ part: 'keys', text, count });
  await contents.runOnContents().catch((error) => {
    if (!isRefused(error)) throw error;
    miss(`the keys were not compared: ${error.message}`, null);
  });
  const { differing, undecided } = contents;
  for (const [part, count] of contents.differingParts ?? [['keys', differing] as const])
    account.miss({ part, text: null, count });
  if (!writersRun)
    miss(`${countText(undecided, 'key')} kept changing, and could not be compared`, undecided);
  demandWhole(account, differing > 0 ? effect : NO_CUT_OVER);
}
