/** The target of a standby, as the holdings of the features see it (core/features/holding.ts). */

import type { ExitStatus } from '../../base/exit.ts';
import { HOLDINGS } from '../../core/apply/features.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { followRecordOf } from '../../core/features/follow/public.ts';
import type { Standby } from '../../core/features/holding.ts';
import type { Words } from '../../core/features/talk.ts';
import { ringOf } from '../../core/router/ring.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Account } from '../../transfer/account.ts';
import { Batcher, refusalIn } from '../../transfer/batcher.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import { TransferFailure } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { failureOf } from '../../transfer/follow/group-writer.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import { converse, requesting, serverOf, voiceOf } from '../../transfer/talk.ts';

/** Batches are large, so that the changes of one round usually arrive together. */
const LIMITS = { commands: 50_000, words: 50_000, bytes: 4 * 1024 * 1024 };

async function writeJoined(fence: Fence, head: Words, rows: Iterable<Words>): Promise<void> {
  const batcher = new Batcher({
    joinsWords: true,
    limits: LIMITS,
    head: () => [head],
    async send(payload) {
      const refusal = refusalIn(payload, await fence.call(payload));
      if (refusal !== null) throw failureOf(refusal);
    },
  });
  // The head is sent even without a row.
  batcher.write([], 0, true);
  for (const row of rows) {
    batcher.write(row, 0, true);
    if (batcher.isFull) await batcher.room();
  }
  await batcher.drain();
}

export const writerOf = ({
  fence,
  attempt,
}: Pick<CommandSink, 'fence' | 'attempt'>): Pick<Standby, 'attempt' | 'writeJoined'> => ({
  attempt,
  writeJoined: (head, rows) => requesting(() => writeJoined(fence, head, rows)),
});

function fail(exit: ExitStatus, message: string): never {
  throw new TransferFailure(exit, message);
}

/** `sources` are the replicas of all groups of the source. */
export function standbyOf(
  sink: CommandSink,
  connection: ClusterConnection,
  sources: readonly StoreState[],
  account: Account,
): Standby {
  const { fence } = sink;
  return {
    ...voiceOf(account),
    ...writerOf(sink),
    name: fence.name,
    ring: fence.ring,
    groups: fence.groups,
    sources,
    sourceRing: ringOf(sources[0]!.settings!),
    reader: serverOf(connection),
    ask: fence.ask,
    sealOf(state) {
      const { phase, attempt } = followRecordOf(state);
      return phase === 'sealed' ? attempt : '';
    },
    fail,
  };
}

/** Throws if the target cannot hold the holdings of this group of the source. */
export function demandHoldingsFit(state: StoreState, { ring }: Fence, account: Account): void {
  for (const { standby } of HOLDINGS)
    standby.demandFit?.(state, { ...voiceOf(account), ring, fail });
}

/** Removes the holdings that a reset leaves in the target. Only group 0 has such. */
export async function clearHoldings(sink: CommandSink, target: ClusterConnection): Promise<void> {
  if ((await sink.fence.status(CATALOG_GROUP)).isEmpty) return;
  for (const { standby } of HOLDINGS) {
    if (standby.clear)
      await converse(standby.clear({ ...writerOf(sink), reader: serverOf(target) }));
  }
}
