/** What a tool checks before it reports success. No check relies on what the copy has read (ADR 0073). */
import { EXIT } from '../../base/exit.ts';
import { ETCD } from '../../core/types.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import type { Followed } from '../follow/origin.ts';
import {
  type Counters,
  countsOf,
  findMismatch,
  type Mismatch,
  type Shortfall,
  totalOf,
} from './counts.ts';

export interface Checked {
  readonly origin: Pick<Followed, 'name' | 'counts' | 'heldCounts' | 'tips'>;
  readonly fence: Fence;
  /** Waits until the target has the changes that the source has had so far. */
  readonly catchUp: () => Promise<unknown>;
}

const countersOf = ({ origin, fence, catchUp }: Checked): Counters => ({
  source: () => origin.counts(),
  target: () => catchUp().then(() => (origin.heldCounts ?? countsOf)(fence)),
  writes: async () => (await origin.tips()).map(({ writes }) => writes).join(),
});

function mismatchText({ origin, fence }: Checked, { database, sourceKeys, targetKeys }: Mismatch) {
  const place = database === ETCD ? '' : ` in database ${database}`;
  return `${origin.name} counts ${countText(sourceKeys, 'key')}${place}, and ${fence.name} counts ${targetKeys}`;
}

/**
 * Throws if the two sides count different numbers of keys. Clients may write meanwhile. If that
 * leaves the result open, a note says so.
 */
export async function demandSameCounts(sides: Checked, progress: Progress): Promise<void> {
  const mismatch = await findMismatch(countersOf(sides));
  if (mismatch === null) return;
  const text = mismatchText(sides, mismatch);
  if (mismatch.isCertain) throw new TransferFailure(EXIT.ERROR, `${text}. ${AFTER_MISMATCH}`);
  progress.say(`note: ${text}, while clients write. The cut-over counts again`);
}

const AFTER_MISMATCH = 'Look for the keys with --compare, or copy into a new cluster.';

/** The last step before a cut-over opens the target. `sealed` is the source, if that is a cluster. */
export async function demandFitToOpen(sides: Checked, sealed: Fence | null = null): Promise<void> {
  const refusal = (text: string) => new TransferFailure(EXIT.ERROR, `no cut-over: ${text}`);
  const ofClusters = sealed && { source: () => countsOf(sealed) };
  const mismatch = await findMismatch({ ...countersOf(sides), ...ofClusters });
  if (mismatch !== null) {
    const remedy = mismatch.isCertain ? AFTER_MISMATCH : 'Keys were still changing, so try again.';
    throw refusal(`${mismatchText(sides, mismatch)}. ${remedy}`);
  }
}

/**
 * The check of a cut-over that finds the target open. Its clients may have changed any key, so only a
 * target without keys is known to have lost the copy.
 */
export async function demandNotEmptied({ origin, fence }: Omit<Checked, 'catchUp'>): Promise<void> {
  if (totalOf(await (origin.heldCounts ?? countsOf)(fence)) > 0) return;
  const keys = totalOf(await origin.counts());
  if (keys === 0) return;
  const cause = `${fence.name} was cut over earlier, but has none of the ${countText(keys, 'key')} of ${origin.name} now.`;
  throw new TransferFailure(EXIT.ERROR, `${cause} To copy them again, start with --follow.`);
}

/** Throws unless the target has exactly `keys` keys. Call it when the target has stored only a snapshot. */
export async function demandKeys(target: Fence, keys: number): Promise<void> {
  const held = totalOf(await countsOf(target));
  if (held === keys) return;
  const cause = `the snapshot has ${countText(keys, 'key')}, and ${target.name} counts ${held}.`;
  throw new TransferFailure(EXIT.ERROR, `${cause} Start again.`);
}

/** Reports what a scan has missed at `place` as a gap. */
export function reportShortfall(found: Shortfall | null, place: string, account: Account): void {
  if (found === null) return;
  const cause = `${place} counts ${countText(found.keys, 'key')} more than were read`;
  const text = `${cause}; stop the writers, and repeat the command`;
  account.miss({ part: 'keys', text, count: found.isCertain ? found.keys : null });
}
