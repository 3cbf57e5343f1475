/** What each revision has changed in the reference store, for judging watchers. */
import { endOf, type Place, type StoredKey } from './key-space.ts';
import type { ReferenceStore } from './store.ts';

export interface Noted extends Place {
  readonly old: StoredKey | null;
  readonly stored: StoredKey | null;
  /** The old value's time was up. */
  readonly wasExpired: boolean;
}

interface Revision {
  readonly keys: Map<string, Noted>;
  /** By database, if it has changed: its keys afterwards. */
  readonly sizes: number[];
}

export class Journal {
  #store: ReferenceStore | null = null;
  readonly #revisions = new Map<number, Revision>();

  /** The last committed revision. */
  get revision(): number {
    return this.#store?.revision ?? 0;
  }

  /** The reference changes keys first, and may undo that. Then it takes the revision. */
  follow(store: ReferenceStore): void {
    this.#store = store;
    store.keys.onSet = (place, before, stored, isExpiry) => {
      const noted: Revision = this.#revisions.get(store.revision + 1) ?? {
        keys: new Map(),
        sizes: [],
      };
      this.#revisions.set(store.revision + 1, noted);
      const name = `${place.database} ${place.key}`;
      const { old } = noted.keys.get(name) ?? { old: before };
      const wasExpired = old !== null && (isExpiry || endOf(old) < store.expiryTime);
      if (old === stored) noted.keys.delete(name);
      else noted.keys.set(name, { ...place, old, stored, wasExpired });
      noted.sizes[place.database] = store.keys.databases[place.database]!.size;
    };
  }

  allChangesOf(revision: number): Iterable<Noted> {
    return this.#revisions.get(revision)?.keys.values() ?? [];
  }

  changesOf(revision: number, database: number): Noted[] {
    return [...this.allChangesOf(revision)].filter((noted) => noted.database === database);
  }

  /** Whether an older key of the database has outlived a revision that changed the database. */
  hasSurvivor(revision: number, database: number): boolean {
    const changes = this.changesOf(revision, database);
    const written = changes.filter(({ stored }) => stored !== null);
    return changes.length > 0 && this.#revisions.get(revision)!.sizes[database]! > written.length;
  }
}
