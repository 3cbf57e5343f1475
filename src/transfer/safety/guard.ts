/**
 * The guard before every step that deletes a target's data (ADR 0073). The step says why the data
 * will not be missed, and the guard checks that claim against what the target holds now.
 */
import { EXIT } from '../../base/exit.ts';
import type { GroupStatus } from '../../core/switch-over/status.ts';
import { countText } from '../../terminal/progress.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { type Counts, countsOf, etcdCountOf, totalOf } from './counts.ts';

export type Replacement =
  /** A new snapshot of the source takes the data's place. `histories` has one for each master. */
  | {
      readonly kind: 'snapshot';
      readonly source: string;
      readonly keys: number;
      /** The keys of etcd's API that the snapshot brings. Without this field, the target's stay. */
      readonly etcdKeys?: number;
      readonly histories: readonly string[];
    }
  /** A plain import from the former source overwrites so many keys that were written after the cut-over. */
  | { readonly kind: 'import'; readonly source: string; readonly newerKeys: number }
  /** The source has run FLUSHDB in `databases`, or FLUSHALL if that is null. It may have been a mistake. */
  | {
      readonly kind: 'flush';
      readonly source: string;
      readonly databases: readonly number[] | null;
    }
  /** This importer has written the data from files that it still has. */
  | { readonly kind: 'own-attempt'; readonly importer: string }
  /** A file has what only the target has, apart from `unsavedKeys`. */
  | { readonly kind: 'saved'; readonly file: string; readonly unsavedKeys: number }
  /** The operator has given up the data with --force. */
  | { readonly kind: 'forced' };

export interface Held {
  readonly name: string;
  readonly keys: number;
  /** The keys of each database. Without this field, a FLUSHDB counts as deleting all keys. */
  readonly counts?: Counts;
  /** The keys of etcd's API without a lease, if the step replaces them. */
  readonly etcdKeys?: number;
  readonly statuses: readonly Pick<GroupStatus, 'attempt' | 'marks'>[];
}

/** Throws TransferFailure if the target may have the only copy of its data. */
export async function guardDeletion(target: Fence, replacement: Replacement): Promise<void> {
  const [counts, statuses] = await Promise.all([countsOf(target), target.statuses()]);
  const etcdKeys = 'etcdKeys' in replacement ? await etcdCountOf(target) : 0;
  const held = { name: target.name, keys: totalOf(counts), counts, etcdKeys, statuses };
  const refusal = whyNotDelete(held, replacement);
  if (refusal !== null) throw new TransferFailure(EXIT.ERROR, refusal);
}

/** Returns why the target's data must stay, or null if the step may delete it. */
export function whyNotDelete(held: Held, by: Replacement): string | null {
  const { name, keys, etcdKeys = 0, statuses } = held;
  // The counts may leave out etcd's keys, which a saved file must have too.
  if (keys + etcdKeys === 0 && by.kind !== 'saved') return null;
  const marks = statuses.flatMap((status) => [...status.marks.values()]);
  const followed = new Set(marks.map(({ history }) => history));
  switch (by.kind) {
    case 'snapshot': {
      // A master that continues its history has removed its keys on purpose. The other masters may
      // lack up to half of their share of the keys.
      const ended = [...followed].filter((history) => !by.histories.includes(history)).length;
      const share = followed.size === 0 ? 1 : ended / followed.size;
      // Each API counts by itself, so that a refilled cache cannot hide the loss of etcd's keys.
      const loss = [
        { before: keys, after: by.keys, place: '' },
        { before: etcdKeys, after: by.etcdKeys ?? etcdKeys, place: " in etcd's API" },
      ].find(({ before, after }) => 2 * (before - after) > share * before);
      if (share === 0 || loss === undefined) return null;
      const cause = `${by.source} may have lost data: it has ${countText(loss.after, 'key')}${loss.place}, and ${name} has ${loss.before}.`;
      const keeping = '--cut-over --force (a standby: --promote --force)';
      return `${cause} Keep those with ${keeping}, or replace them with --follow --force.`;
    }
    case 'flush': {
      const kept = [...(held.counts ?? [])].filter(([db]) => by.databases?.includes(db) === false);
      const flushed = keys - totalOf(new Map(kept));
      // A program may empty a small database, such as its cache.
      if (2 * flushed <= keys) return null;
      return (
        `${by.source} has run ${by.databases === null ? 'FLUSHALL' : 'FLUSHDB'}, so ${name} may have the only copy of ${countText(flushed, 'key')}. ` +
        'Keep those with --cut-over --force, or follow the flush with --follow --force.'
      );
    }
    case 'import':
      if (by.newerKeys === 0) return null;
      return (
        `${name} was cut over from ${by.source}, and an import would overwrite newer values in ${countText(by.newerKeys, 'key')}. ` +
        'Name the wanted keys with --match, or add --force.'
      );
    case 'own-attempt':
      if (statuses.every(({ attempt }) => attempt.startsWith(`${by.importer}_`))) return null;
      return `${name} has ${countText(keys, 'key')} of another import. Use a new cluster.`;
    case 'saved':
      if (by.unsavedKeys === 0) return null;
      return `${by.file} lacks ${countText(by.unsavedKeys, 'key')} that only ${name} has, so nothing was deleted. Keep that file, and repeat the command with a new one in --save.`;
    case 'forced':
      return null;
  }
}
