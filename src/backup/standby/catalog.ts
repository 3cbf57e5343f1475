/** What comes along beside the keys: scripts, libraries, indexes, users, and etcd's keys. */
import { latin1, latin1Bytes } from '../../core/commands/arguments.ts';
import type { Words } from '../../core/commands/replayed/effects.ts';
import type { Word } from '../../core/protocol/resp/client.ts';
import { librariesRevision } from '../../core/store/scripts/stored-libraries.ts';
import type { StoreState } from '../../core/store/state.ts';
import { countText } from '../../terminal/progress.ts';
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

/** Group 0's catalog, as the target has it. */
export class MirroredCatalog {
  readonly #state: StoreState;
  readonly #groups: readonly number[];
  readonly #isTargetOpen: boolean;
  #libraries = 0;
  #users = '';
  /** Each is its database, a space and its prefix. */
  #indexes: string[] = [];

  /** `isTargetOpen`: it lets anonymous clients in. If not, the source's users will not change that. */
  constructor(state: StoreState, groups: readonly number[], isTargetOpen: boolean) {
    this.#state = state;
    this.#groups = groups;
    this.#isTargetOpen = isTargetOpen;
  }

  /** What has changed since the last call. */
  update(): Write[] {
    const [state, groups] = [this.#state, this.#groups];
    const writes: Write[] = [];
    if (librariesRevision(state) !== this.#libraries) {
      const loads = librariesOf(state).map((source) => ['FUNCTION', 'LOAD', 'REPLACE', source]);
      for (const words of [['FUNCTION', 'FLUSH'], ...loads]) writes.push(...toAll(groups, words));
    }
    const users = usersOf(state)
      .filter((line) => this.#isTargetOpen || !isOpen(line))
      .join('\n');
    if (users !== this.#users) writes.push([0, 0, ['FOLLOW', 'USERS', users]]);
    const indexes = state.indexes.declared.map((it) => `${it.database} ${latin1(it.prefix)}`);
    const change = (verb: string, all: string[], others: string[]): void => {
      for (const index of all.filter((it) => !others.includes(it))) {
        const prefix = index.slice(index.indexOf(' ') + 1);
        writes.push(...toAll(groups, ['INDEX', verb, prefix], Number.parseInt(index, 10)));
      }
    };
    change('REMOVE', this.#indexes, indexes);
    change('ADD', indexes, this.#indexes);
    [this.#libraries, this.#users, this.#indexes] = [librariesRevision(state), users, indexes];
    return writes;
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
      `etcd's ${countText(etcd.keys, 'key')} come only with a cut-over, so a promotion has none`,
      `etcd's history stays behind, and so do its ${countText(etcd.leases, 'lease')} with their keys`,
    );
  }
  return notes;
}
