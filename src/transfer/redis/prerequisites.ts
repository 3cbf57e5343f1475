/** What a move asks of a live Redis before it changes the cluster. */

import type { Progress } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { demandWhole } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { groupFor } from '../follow/search-commands.ts';
import { sendingTo } from '../search-indexes.ts';
import { aheadMs, clockByTime } from './clocks.ts';
import { indexesOfRedis, reportIndexGaps } from './index-definitions.ts';
import type { RedisOrigin } from './origin.ts';
import { psyncRefusalOf } from './replica-link.ts';

/** Checks PSYNC and the two sides' clocks, before the cluster is closed to writers. */
export async function checkSource(
  origin: RedisOrigin,
  fence: Fence,
  progress: Progress,
): Promise<void> {
  const address = await origin.entry();
  const refusal = await origin.using(address, psyncRefusalOf);
  if (refusal !== null) throw refusal;
  const redis = await origin.using(address, (source) => clockByTime((it) => source.send(it)));
  const sentAt = performance.now();
  const { time } = await fence.status(0);
  const cluster = { lowMs: time - performance.now(), highMs: time - sentAt };
  const ms = redis === null ? 0 : aheadMs({ cluster, redis });
  if (ms === 0) return;
  const effect = `after the cut-over, keys expire that much ${ms > 0 ? 'earlier' : 'later'}`;
  progress.say(
    `note: the two sides' clocks differ by ${Math.round(Math.abs(ms) / 1000)} s; ${effect}`,
  );
}

/**
 * Throws if Redis has or may have masters or search indexes that the cluster would lack. The start of a
 * move and its cut-over both ask this. `effect` is a sentence on what a refusal means.
 */
export async function demandMovable(
  origin: RedisOrigin,
  fence: Fence,
  account: Account,
  effect: string,
): Promise<void> {
  const [master] = await origin.settledMasters();
  const indexes = await origin.using(master!.address, (redis) => indexesOfRedis(sendingTo(redis)));
  for (const words of indexes.declarations) groupFor(fence.ring, words);
  reportIndexGaps(indexes, account);
  demandWhole(account, effect);
}
