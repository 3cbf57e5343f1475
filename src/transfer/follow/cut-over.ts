/** Opens a cluster to writers, once it has all that its source has. It changes nothing in the source. */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/exit.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence, GroupStatus } from './fence.ts';
import { bytesBehind, type Origin, type Tip } from './origin.ts';

/** The source must have had no write for so long. */
const QUIET_MS = 500;
const POLL_MS = 50;

const writesOf = (tips: readonly Tip[]): string =>
  JSON.stringify(tips.map(({ source, history, writes }) => [source, history, writes]));

/** For the steps of a move from Redis. Only the marks of a cluster have facts. */
export function demandNoStandby(statuses: readonly GroupStatus[]): void {
  const marks = statuses.flatMap(({ marks }) => [...marks.values()]);
  if (marks.every(({ facts }) => facts === undefined)) return;
  throw new TransferFailure(
    EXIT.ERROR,
    'the cluster follows another cluster. Use its apex:// URL.',
  );
}

/** Without an origin it does not wait. Returns whether the source has stayed quiet until the end. */
export async function cutOver(
  fence: Fence,
  origin: Origin | null,
  progress: Progress,
  timeoutMs: number,
): Promise<boolean> {
  const statuses = await fence.statuses();
  if (statuses.every(({ phase }) => phase === 'none')) {
    throw new TransferFailure(EXIT.ERROR, 'the cluster follows nothing. Start with --follow.');
  }
  demandNoStandby(statuses);
  // An earlier cut-over has decided already, even if it has opened only some groups.
  const hasBegun = statuses.some(({ phase }) => phase === 'ended');
  const isWhole = statuses.every(({ attempt }) => attempt === statuses[0]!.attempt);
  if (origin === null || (hasBegun && isWhole)) {
    await fence.end(statuses);
    return true;
  }
  const { seen, tips } = await untilNothingIsLeft(fence, origin, progress, timeoutMs);
  await fence.end(seen);
  const after = await origin.tips().catch(() => tips);
  return writesOf(after) === writesOf(tips);
}

async function untilNothingIsLeft(
  fence: Fence,
  origin: Origin,
  progress: Progress,
  timeoutMs: number,
): Promise<{ seen: GroupStatus[]; tips: Tip[] }> {
  const endAt = performance.now() + Math.max(timeoutMs, 2 * QUIET_MS);
  let tips = await origin.tips();
  let [quietSince, hasSeenWrites] = [performance.now(), false];
  for (;;) {
    await sleep(POLL_MS);
    const seen = await fence.statuses();
    const askedAt = performance.now();
    const latest = await origin.tips();
    if (writesOf(latest) !== writesOf(tips)) {
      [tips, quietSince, hasSeenWrites] = [latest, performance.now(), true];
    }
    const isQuiet = askedAt - quietSince >= QUIET_MS;
    const behind = bytesBehind(seen, tips);
    if (isQuiet && behind === 0) return { seen, tips };
    const reason =
      !isQuiet && hasSeenWrites
        ? `${origin.name} still takes writes. Stop them`
        : lagText(behind, origin);
    if (askedAt > endAt) throw new TransferFailure(EXIT.UNAVAILABLE, `no cut-over: ${reason}.`);
    progress.show(`waiting: ${reason}`, 0, 0);
  }
}

/** Waits until a cluster that follows has all that the source has now. `failure` starts the message. */
export async function catchUp(
  { origin, fence }: { readonly origin: Origin; readonly fence: Fence },
  timeoutMs: number,
  failure: string,
): Promise<GroupStatus[]> {
  let tips = await origin.tips();
  for (const endAt = performance.now() + timeoutMs; ; await sleep(POLL_MS / 2)) {
    const statuses = await fence.statuses();
    const behind = bytesBehind(statuses, tips);
    if (behind === 0 || statuses.some(({ phase }) => phase !== 'following')) return statuses;
    if (performance.now() > endAt) {
      throw new TransferFailure(EXIT.UNAVAILABLE, `${failure}: ${lagText(behind, origin)}.`);
    }
    if (behind === null) tips = await origin.tips();
  }
}

function lagText(behind: number | null, { distanceText = sizeText }: Origin): string {
  const state =
    behind === null ? 'has no whole copy of it yet' : `is ${distanceText(behind)} behind`;
  return `the cluster ${state}. Check that --follow runs`;
}
