/** Gives the switch-over machine what it needs for a source that cannot be sealed, and for a wait. */

import { EXIT } from '../../base/exit.ts';
import { ETCD_SOURCE, type Mark } from '../../core/switch-over/marks.ts';
import {
  followsCluster,
  isEnded,
  isFollowing,
  marksOf,
  type Statuses,
} from '../../core/switch-over/status.ts';
import type { Account } from '../account.ts';
import { TransferFailure } from '../failure.ts';
import { demandRoom, noteLimits } from '../safety/room.ts';
import { demandFitToOpen, demandNotEmptied } from '../safety/second-check.ts';
import { SOME_SOURCE } from '../switch-over/advice.ts';
import { drive } from '../switch-over/drive.ts';
import { failureOf } from '../switch-over/messages.ts';
import { type Contents, demandSameContents, untilCompared } from './contents.ts';
import type { Fence } from './fence.ts';
import type { Followed, Unsealed } from './origin.ts';

interface Sides {
  readonly origin: Followed;
  readonly fence: Fence;
}

/** A copy of Redis must not replace a standby, or the copy of an etcd. */
export async function demandNoStandby({ origin, fence }: Sides): Promise<void> {
  const following = (await fence.statuses()).filter(isFollowing);
  if (following.some(({ marks }) => marks.has(ETCD_SOURCE))) {
    const cause = `${fence.name} follows an etcd, not ${origin.name}.`;
    throw new TransferFailure(EXIT.ERROR, `${cause} Use its etcd:// URL, or a new cluster.`);
  }
  if (!followsCluster(following)) return;
  throw failureOf({ reason: 'follows-cluster' }, { source: origin, target: fence });
}

export interface CutOverOptions {
  readonly timeoutMs: number;
  /** It runs if the importer has not compared the keys, or if they are few. */
  readonly contents: Contents;
  /** This step comes after all checks, and may throw to keep the cluster closed. */
  readonly lastStep?: () => Promise<void>;
  /** Whether a mark is of this kind of source. A forced cut-over can tell no more than that. */
  readonly isOwnKind: (mark: Mark) => boolean;
}

/** Opens the cluster, and changes nothing in the source. Without an origin it does not wait. */
export async function cutOver(
  fence: Fence,
  origin: Unsealed | null,
  account: Account,
  { timeoutMs, contents, lastStep, isOwnKind }: CutOverOptions,
): Promise<void> {
  if (origin === null) await noteLimits(fence, account.progress);
  const check = async (): Promise<void> => {
    const sides = { origin: origin!, fence };
    // A repair may still change the counts.
    const found = await untilCompared(sides, account.progress, timeoutMs);
    await demandFitToOpen({ ...sides, catchUp: () => catchUp(sides, timeoutMs, 'no cut-over') });
    await demandRoom(fence, null, account.progress);
    await demandSameContents(sides, found, contents, account);
    await lastStep?.();
  };
  const wording = { source: origin ?? SOME_SOURCE, target: fence };
  const seen = await drive(
    { kind: 'cut-over-unsealed', isForced: origin === null },
    { target: fence, tips: () => origin!.tips(), check, progress: account.progress, timeoutMs },
    wording,
  );
  if (seen.every(isFollowing)) return;
  // An earlier run has opened the cluster, so this one has checked nothing yet.
  if (seen.every(isEnded) && !marksOf(seen).every(isOwnKind))
    throw failureOf({ reason: 'not-copied' }, wording);
  if (origin === null) return;
  await demandNotEmptied({ origin, fence });
  if (await origin.mayHaveWritten(seen[0]!.marks))
    throw failureOf({ reason: 'source-went-on' }, wording);
}

/** Waits until a cluster that follows has all that the source has now. `waitFailure` starts the message. */
export function catchUp(
  { origin, fence }: Sides,
  timeoutMs: number,
  waitFailure: string,
): Promise<Statuses> {
  const means = {
    target: fence,
    tips: () => origin.tips(),
    historyAt: origin.historyAt,
    timeoutMs,
  };
  return drive({ kind: 'catch-up' }, means, { source: origin, target: fence, waitFailure });
}
