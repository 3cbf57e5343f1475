/**
 * program-order: a connection's requests take effect in their order, also across keys, and in the database
 * that it has selected. All its keys are in one group.
 *
 * 1. Each write ends its string with a numbered *stamp*. In the committed log the stamps must first appear
 *    in their order, and each in the database of its request.
 * 2. Some keys are only ever set. Once a reader has seen a stamp, its later reads of those keys must not
 *    show a value that the writer had replaced before that stamp.
 */
import { violate } from './online/violate.ts';
import type { Journal } from './reference/journal.ts';
import { showWords } from './reference/show.ts';

interface Write {
  readonly database: number;
  readonly words: readonly string[];
  /** Null until it is in the log. */
  key: string | null;
}

/** The number of the last stamp in the text, or 0. */
export function stampIn(text: string | null): number {
  const at = text?.endsWith('~') === true ? text.lastIndexOf('#') : -1;
  return at < 0 ? 0 : Number(text!.slice(at + 1, -1));
}

export class ConnectionOrder {
  readonly #journal: Journal;
  readonly #prefix: string;
  /** A write's stamp is its position plus 1. */
  readonly #writes: Write[] = [];
  #revision: number;
  #newest = 0;

  /** All keys of the writer start with `prefix`. */
  constructor(journal: Journal, prefix: string) {
    this.#journal = journal;
    this.#prefix = prefix;
    this.#revision = journal.revision;
  }

  /** Returns the words of the next write, which `wordsFor` builds around its stamp. */
  stamp(database: number, wordsFor: (stamp: string) => string[]): string[] {
    const words = wordsFor(`#${this.#writes.length + 1}~`);
    this.#writes.push({ database, words, key: null });
    return words;
  }

  /** Checks rule 1 for the revisions that were committed since the last call. */
  followLog(): void {
    while (this.#revision < this.#journal.revision) {
      const before = this.#newest;
      for (const { database, key, stored } of this.#journal.allChangesOf(++this.#revision)) {
        if (!key.startsWith(this.#prefix) || typeof stored?.value !== 'string') continue;
        const stamp = stampIn(stored.value);
        const write = this.#writes[stamp - 1];
        if (write === undefined || write.key !== null) continue;
        write.key = key;
        this.#newest = Math.max(this.#newest, stamp);
        if (database !== write.database) fail(`${this.#show(stamp)} ran in database ${database}`);
        if (stamp < before)
          fail(`${this.#show(before)} took effect before the earlier ${this.#show(stamp)}`);
      }
    }
  }

  /** Checks rule 2 for a read that shows the stamp `found`, after an earlier one has shown `seen`. */
  checkRead(database: number, key: string, { found, seen }: Record<'found' | 'seen', number>) {
    this.followLog();
    for (let stamp = found + 1; stamp <= seen; stamp++) {
      const write = this.#writes[stamp - 1]!;
      if (write.key !== key || write.database !== database) continue;
      const earlier = `an earlier read of its connection saw ${this.#show(seen)}`;
      fail(`GET ${key} misses ${this.#show(stamp)}, although ${earlier}`);
    }
  }

  #show(stamp: number): string {
    const { words, database } = this.#writes[stamp - 1]!;
    return `write ${stamp} (${showWords(words)}, sent in database ${database})`;
  }
}

const fail = (what: string): never => violate('program-order', `on one Redis connection, ${what}`);
