/** Loads one state of an etcd into an empty cluster: its keys with their numbers, its leases and its revision. */

import { EXIT } from '../../base/exit.ts';
import type { EtcdLease, KeyValue } from '../../core/features/etcd/public.ts';
import type { Mark } from '../../core/switch-over/marks.ts';
import { countText, type Progress } from '../../terminal/progress.ts';
import type { Account } from '../account.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { fill } from '../follow/fill.ts';
import type { CommandSink } from '../follow/sink.ts';
import { EtcdWriter, heldTotal } from './target.ts';

const IMPORTER = 'etcd';

export interface EtcdState {
  readonly revision: number;
  /** The number of keys. The cluster must count as many afterwards. */
  readonly keyCount: number;
  /** The keys that exist, in any order. Their bytes are copied before the next one is asked for. */
  readonly keys: Iterable<KeyValue> | AsyncIterable<KeyValue>;
  /** Each lease's time runs from the end of the load. */
  readonly leases: Iterable<EtcdLease>;
}

export type Loaded = Pick<EtcdState, 'revision' | 'keyCount'>;

/** Throws TransferFailure. `obstacleOf` tells beforehand whether a key would make it fail. */
export async function loadEtcdState(
  fence: Fence,
  state: EtcdState,
  account: Account,
): Promise<void> {
  await loadWith(fence, account.progress, async (writer) => {
    let [keys, leases] = [0, 0];
    for await (const key of state.keys) {
      await writer.put(key);
      account.progress.show("writing etcd's keys", ++keys, state.keyCount);
    }
    for (const lease of state.leases) {
      await writer.grant(lease);
      leases++;
    }
    await writer.drain();
    const missing = (await heldTotal(fence, 'LEASES')).total - leases;
    if (missing > 0) {
      const text = `keys name ${countText(missing, 'lease')} that the source lacks, so they expire now`;
      account.miss({ part: 'leased keys', text, count: null });
    }
    return state;
  });
}

/**
 * Closes the cluster, lets `write` fill it, counts its keys, and opens it. The mark of a live source is
 * stored, so that a later cut-over can tell what was copied.
 */
export async function loadWith(
  fence: Fence,
  progress: Progress,
  write: (writer: EtcdWriter) => Promise<Loaded & { readonly mark?: Mark }>,
): Promise<void> {
  const writeAndCount = async (sink: CommandSink): Promise<void> => {
    const writer = new EtcdWriter(fence, sink.attempt);
    const { revision, keyCount, mark } = await write(writer);
    await writer.drain(revision);
    const held = await heldTotal(fence, 'KEYS');
    if (held.total !== keyCount) {
      const cause = `the source has ${countText(keyCount, 'key')}, and ${fence.name} counts ${held.total}.`;
      throw new TransferFailure(EXIT.ERROR, `${cause} Import it again.`);
    }
    if (held.revision > revision) progress.say(higherRevisionText(fence, held.revision));
    if (mark !== undefined) sink.reach(mark);
    await sink.drain();
  };
  const clear = async (sink: CommandSink): Promise<void> => {
    await sink.forgetMarks();
    await new EtcdWriter(fence, sink.attempt).clear();
  };
  await fill(fence, { importer: IMPORTER, clear, write: writeAndCount }, progress);
}

export const higherRevisionText = ({ name }: Fence, revision: number): string =>
  `note: ${name} was used before and keeps its higher revision ${revision}, so watchers must list again`;
