/**
 * What a restore of some keys says about queues that producers have created again (ADR 0073).
 *
 * Two generations of a queue cannot be merged key by key: after a flush, BullMQ numbers its jobs from
 * 1 again. So the old generation goes into another database, where a worker drains it.
 */
import { DATABASES } from '../../core/types.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import type { Item } from '../contents.ts';
import { BackupError, expecting } from '../failure.ts';
import type { Target } from './target.ts';

const QUEUE_TYPES: readonly string[] = ['list', 'zset', 'stream'];
const NAME_BYTES_SHOWN = 100;

export const mayBeQueue = ({ value }: Item): boolean =>
  !(value instanceof Uint8Array) && QUEUE_TYPES.includes(value.type.name);

/** The keys that may be queues, and have other contents in the cluster than in the backup. */
export class ChangedQueues {
  count = 0;
  #example = '';
  /** Those in the backup, which --db selects. */
  readonly #databases = new Set<number>();

  add({ database, key }: Item): void {
    this.count++;
    this.#example ||= printable(key.subarray(0, NAME_BYTES_SHOWN));
    this.#databases.add(database);
  }

  /** Returns the lines of the warning. `used` are the databases that the restore has keys for. */
  async warning(target: Target, used: ReadonlySet<number>, overwrites: boolean) {
    const spare = await emptyDatabases(target, used);
    const moves = [...this.#databases].map(
      (from) => `--db ${from} --to-db ${spare.pop() ?? 'EMPTY'}`,
    );
    const keys = countText(
      this.count,
      'key that may be a queue has',
      'keys that may be queues have',
    );
    const loss = overwrites ? '--overwrite deletes the new jobs' : 'The old jobs do not come back';
    return [
      `warning: ${keys} new contents, such as ${this.#example}. ${loss} there.`,
      `To keep the old and the new jobs, restore with ${moves.join(', and with ')}. ` +
        'Then run a worker on that database until its queues are empty.',
    ];
  }
}

async function emptyDatabases(target: Target, used: ReadonlySet<number>): Promise<number[]> {
  const empty: number[] = [];
  for (let database = 1; database < DATABASES; database++) {
    if (used.has(database)) continue;
    const replies = await target.ask(database, [['DBSIZE']]).catch(expecting('FORBIDDEN'));
    if (!(replies instanceof BackupError) && replies?.[0] === 0n) empty.push(database);
  }
  return empty;
}
