/** What comes along beside the keys: scripts, libraries, indexes, users, and etcd's keys. */
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Words } from '../../core/commands/replayed/effects.ts';
import type { Word } from '../../core/protocol/resp/client.ts';
import { librariesRevision } from '../../core/store/scripts/stored-libraries.ts';
import type { StoreState } from '../../core/store/state.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import {
  etcdItemsOf,
  type LoadedScript,
  librariesOf,
  notificationsOf,
  usersOf,
} from '../contents.ts';
import { isOpen } from '../restore/users.ts';
import { CLOCK_ERROR_MS, REVISIONS_PER_MS } from '../restore/whole.ts';
import type { Write } from './keys.ts';

const ETCD_BATCH_BYTES = 256 * 1024;
/** More revisions than a group uses while clocks may differ. */
export const REVISION_MARGIN = REVISIONS_PER_MS * CLOCK_ERROR_MS;

export const loadOf = ({ source, place }: LoadedScript): Words => [
  'SCRIPT',
  place === 0 ? 'LOAD' : 'KEEP',
  source,
];

export const toAll = (groups: readonly number[], words: Words, database = 0): Write[] =>
  groups.map((group) => [group, database, words]);

export interface CatalogSides {
  /** The target's groups. */
  readonly groups: readonly number[];
  /** It lets anonymous clients in. If not, the source's users will not change that. */
  readonly isTargetOpen: boolean;
}

/** One group's catalog, as the target has it. Each method returns what has changed since its last call. */
export class MirroredCatalog {
  readonly #state: StoreState;
  readonly #sides: CatalogSides;
  #libraries = 0;
  #users = '';
  /** Each is its database, a space and its prefix. */
  #indexes: string[] = [];

  constructor(state: StoreState, sides: CatalogSides) {
    this.#state = state;
    this.#sides = sides;
  }

  /** Group 0 has the users and orders the libraries. Only groups with keys have the indexes. */
  update(): Write[] {
    const { config, settings } = this.#state;
    return [
      ...(config.group === CATALOG_GROUP ? [...this.#ofLibraries(), ...this.#ofUsers()] : []),
      ...(config.group === settings!.groupCount - 1 ? this.#ofIndexes() : []),
    ];
  }

  #ofLibraries(): Write[] {
    const revision = librariesRevision(this.#state);
    if (revision === this.#libraries) return [];
    this.#libraries = revision;
    const loads = librariesOf(this.#state).map((source) => ['FUNCTION', 'LOAD', 'REPLACE', source]);
    return [['FUNCTION', 'FLUSH'], ...loads].flatMap((words) => toAll(this.#sides.groups, words));
  }

  #ofUsers(): Write[] {
    const before = this.#users;
    const lines = usersOf(this.#state).filter((line) => this.#sides.isTargetOpen || !isOpen(line));
    this.#users = lines.join('\n');
    return this.#users === before ? [] : [[CATALOG_GROUP, 0, ['FOLLOW', 'USERS', this.#users]]];
  }

  #ofIndexes(): Write[] {
    const { groups } = this.#sides;
    const withKeys = groups.length === 1 ? groups : groups.slice(1);
    const before = this.#indexes;
    this.#indexes = this.#state.indexes.declared.map((it) => `${it.database} ${latin1(it.prefix)}`);
    const change = (verb: string, all: string[], others: string[]): Write[] =>
      all
        .filter((it) => !others.includes(it))
        .flatMap((index) => {
          const prefix = index.slice(index.indexOf(' ') + 1);
          return toAll(withKeys, ['INDEX', verb, prefix], Number.parseInt(index, 10));
        });
    return [...change('REMOVE', before, this.#indexes), ...change('ADD', this.#indexes, before)];
  }
}

/** Removes the target's keys of etcd, and raises their revision. */
export function beginEtcd({ fence, attempt }: CommandSink, floor: number): Promise<unknown> {
  return fence.demand(['BACKUP', 'ETCDBEGIN', '0', attempt, `${floor}`]);
}

/** They change outside transactions, so they cannot be stored with a position. They come in one go. */
export async function copyEtcd(state: StoreState, sink: CommandSink): Promise<void> {
  if (state.etcd === null) return;
  // Leases still end in a sealed group, and that takes revisions.
  await beginEtcd(sink, state.etcd.revision + REVISION_MARGIN);
  let [words, batchBytes]: [Word[], number] = [[], 0];
  const send = async (): Promise<void> => {
    await sink.fence.demand(['BACKUP', 'ETCDFILL', '0', sink.attempt, ...words]);
    [words, batchBytes] = [[], 0];
  };
  for (const { key, value, create, mod, count, bytes, isLeased } of etcdItemsOf(state)) {
    if (isLeased) continue;
    words.push(key, value, ...[create, mod, count].map((it) => latin1Bytes(`${it}`)));
    batchBytes += bytes;
    if (batchBytes >= ETCD_BATCH_BYTES) await send();
  }
  if (words.length > 0) await send();
}

/** What does not come along, or only later. `state` is group 0's. */
export function exceptionsOf(state: StoreState): string[] {
  const { etcd } = state;
  const notifications = notificationsOf(state);
  const notes = ['settings stay behind; compare `kv config` on both sides, above all the quota'];
  if (notifications !== '') {
    notes.push(`so does CONFIG SET notify-keyspace-events ${notifications}`);
  }
  if (usersOf(state).length > 0) notes.push('users take effect with the cut-over or a promotion');
  if (etcd !== null) {
    notes.push(
      `etcd's keys come only with a cut-over, and not with a promotion; there are ${etcd.keys}`,
      `etcd's history stays behind, and so do its leases with their keys; there are ${etcd.leases}`,
    );
  }
  return notes;
}
