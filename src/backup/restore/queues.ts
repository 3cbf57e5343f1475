/**
 * Finds the queues that producers have written to since the moment of a restore of some keys (ADR 0073).
 *
 * Two generations of a queue cannot be merged key by key: after a flush, BullMQ numbers its jobs from
 * 1 again. So the old generation goes into another database, where a worker drains it.
 */
import { latin1 } from '../../core/commands/arguments.ts';
import { DATABASES } from '../../core/types.ts';
import { countText } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { QUEUE_TYPES } from '../../transfer/parts.ts';
import type { Item } from '../contents.ts';
import { BackupError, expecting } from '../failure.ts';
import type { Target } from './target.ts';

const NAME_BYTES_SHOWN = 100;
/** The key of a numbered job, or the counter of those numbers. The group is the queue's prefix. */
const JOB_KEY = /^(.*:)(?:id|\d+)$/s;

export const typeOf = ({ value }: Item): string =>
  value instanceof Uint8Array ? 'string' : value.type.name;

export const isQueue = (item: Item): boolean => QUEUE_TYPES.includes(typeOf(item));

/** Whether a conflict at this key can mean that a queue has new jobs. */
export const mayHoldJobs = (item: Item): boolean => isQueue(item) || JOB_KEY.test(latin1(item.key));

/** Names a key, or a prefix, of one database. */
const nameOf = (database: number, key: string): string => `${database} ${key}`;

/** The keys that may be queues, and have other contents in the cluster than in the backup. */
export class ChangedQueues {
  count = 0;
  #example = '';
  /** Those in the backup, which --db selects. */
  readonly #databases = new Set<number>();
  /** The backup's queues, by their names in the cluster. */
  readonly #old = new Set<string>();
  /** The prefixes in the cluster under which the keys of jobs differ, each with its database in the backup. */
  readonly #renumbered = new Map<string, number>();
  /** The cluster's databases that have such a prefix. */
  readonly #searched = new Set<number>();

  /** `item` is a key of the backup's database `from`, with the name that it gets in the cluster. */
  note(item: Item, from: number, isConflict: boolean): void {
    const key = latin1(item.key);
    if (isQueue(item)) {
      this.#old.add(nameOf(item.database, key));
      if (isConflict) this.#add(item.key, from);
    } else if (isConflict) {
      this.#renumbered.set(nameOf(item.database, JOB_KEY.exec(key)![1]!), from);
      this.#searched.add(item.database);
    }
  }

  /**
   * A queue that was empty at the moment has no key in the backup. Its new jobs are still at risk if
   * the backup has jobs with the same numbers. Call this after `note`, with the cluster's pattern.
   */
  async findNew(target: Target, pattern: Uint8Array): Promise<void> {
    for (const database of this.#searched) {
      for (const type of QUEUE_TYPES) {
        for await (const key of target.keysOfType(database, pattern, type)) {
          const name = nameOf(database, latin1(key));
          const from = this.#renumbered.get(name.slice(0, name.lastIndexOf(':') + 1));
          if (from !== undefined && !this.#old.has(name)) this.#add(key, from);
        }
      }
    }
  }

  #add(key: Uint8Array, from: number): void {
    this.count++;
    this.#example ||= printable(key.subarray(0, NAME_BYTES_SHOWN));
    this.#databases.add(from);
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
