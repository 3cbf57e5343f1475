/** Fills one empty API of a cluster in one go. That API refuses other writers and holds expiry until the end. */
import { EXIT } from '../../base/exit.ts';
import { isFollowing, ownerOf, type Statuses } from '../../core/switch-over/status.ts';
import type { Progress } from '../../terminal/progress.ts';
import { isPassing, TransferFailure } from '../failure.ts';
import type { Fence } from './fence.ts';
import { CommandSink } from './sink.ts';

export interface Filling {
  /** All imports of one kind have this name, so each may replace an interrupted one. */
  readonly importer: string;
  /** Removes whatever an import of this kind has written. */
  clear(sink: CommandSink): Promise<void>;
  /** Writes the data and checks it. */
  write(sink: CommandSink): Promise<void>;
}

/** After a failure the API is empty and open again, if it can be reached. */
export async function fill(fence: Fence, filling: Filling, progress: Progress): Promise<void> {
  const { importer } = filling;
  if ((await fence.statuses()).some((it) => isFollowing(it) && ownerOf(it) !== importer)) {
    throw new TransferFailure(EXIT.ERROR, 'the cluster follows a source. Use a new cluster.');
  }
  const sink = await CommandSink.begin(fence, importer);
  try {
    await filling.clear(sink);
    await filling.write(sink);
  } catch (error) {
    const isUndone = !isPassing(error) && (await undo(sink, filling).catch(() => false));
    progress.say(
      isUndone
        ? `the cluster is empty again in ${fence.api === 'etcd' ? "etcd's" : "Redis'"} API`
        : 'the cluster may refuse writes until an import ends; repeat it',
    );
    throw error;
  }
  await fence.end(await ownStatuses(sink));
}

/** Throws if another importer has taken over. */
async function ownStatuses({ fence, attempt }: CommandSink): Promise<Statuses> {
  const statuses = await fence.statuses();
  if (statuses.every((it) => isFollowing(it) && it.attempt === attempt)) return statuses;
  throw new TransferFailure(EXIT.ERROR, 'another import has taken over.');
}

/** A new attempt also shuts out the writes that are still under way. */
async function undo(failed: CommandSink, filling: Filling): Promise<true> {
  await ownStatuses(failed);
  const sink = await CommandSink.begin(failed.fence, filling.importer);
  await filling.clear(sink);
  await sink.fence.end(await ownStatuses(sink));
  return true;
}
