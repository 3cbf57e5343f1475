/** Gives the switch-over machine what it needs for a source that cannot be sealed, and for a wait. */

import { EXIT } from '../../base/exit.ts';
import { ETCD_SOURCE } from '../../core/switch-over/marks.ts';
import { followsCluster, isFollowing, type Statuses } from '../../core/switch-over/status.ts';
import type { Progress } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import { noteEviction } from '../safety/eviction.ts';
import { demandFitToOpen } from '../safety/second-check.ts';
import { SOME_SOURCE } from '../switch-over/advice.ts';
import { drive } from '../switch-over/drive.ts';
import { failureOf } from '../switch-over/messages.ts';
import type { Fence } from './fence.ts';
import type { Followed } from './origin.ts';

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
  /** This check runs once the counts agree, and throws to keep the cluster closed. */
  readonly checkValues: () => Promise<void>;
}

/** Opens the cluster, and changes nothing in the source. Without an origin it does not wait. */
export async function cutOver(
  fence: Fence,
  origin: Followed | null,
  progress: Progress,
  { timeoutMs, checkValues }: CutOverOptions,
): Promise<void> {
  if (origin === null) await noteEviction(fence, progress);
  const check = async (): Promise<void> => {
    const sides = { origin: origin!, fence };
    await demandFitToOpen({ ...sides, catchUp: () => catchUp(sides, timeoutMs, 'no cut-over') });
    await checkValues();
  };
  await drive(
    { kind: 'cut-over-unsealed', isForced: origin === null },
    { target: fence, tips: () => origin!.tips(), check, progress, timeoutMs },
    { source: origin ?? SOME_SOURCE, target: fence },
  );
}

/** Waits until a cluster that follows has all that the source has now. `waitFailure` starts the message. */
export function catchUp(
  { origin, fence }: Sides,
  timeoutMs: number,
  waitFailure: string,
): Promise<Statuses> {
  const means = { target: fence, tips: () => origin.tips(), timeoutMs };
  return drive({ kind: 'catch-up' }, means, { source: origin, target: fence, waitFailure });
}
