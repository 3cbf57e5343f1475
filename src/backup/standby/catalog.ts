/** What comes along beside the keys: scripts, libraries, indexes and users. */
import { exactSizeText } from '../../base/quantities.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import type { Words } from '../../core/commands/replayed/effects.ts';
import { librariesRevision } from '../../core/store/scripts/stored-libraries.ts';
import type { StoreState } from '../../core/store/state.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { type LoadedScript, librariesOf, unusualSettingsOf, usersOf } from '../contents.ts';
import { isOpen } from '../restore/users.ts';
import type { Write } from './keys.ts';
import { assignmentText } from './settings.ts';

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

/** What does not come along, or only later. `state` is group 0's. */
export function exceptionsOf(state: StoreState): string[] {
  const { etcd } = state;
  const behind = unusualSettingsOf(state).filter(([{ standby, isFixed }]) => !standby && !isFixed);
  const texts = [
    `quota ${exactSizeText(state.settings!.quotaBytes)}`,
    ...behind.map(assignmentText),
  ];
  const notes = [
    `these settings stay behind: ${texts.join(', ')}. Compare \`kv config\` on both sides`,
  ];
  if (usersOf(state).length > 0) notes.push('users take effect with the cut-over or a promotion');
  if (etcd?.isUsed === true) {
    notes.push("etcd's history stays behind, and its leases come only with a cut-over");
  }
  return notes;
}
