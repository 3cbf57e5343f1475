/** Gives a standby the search indexes and aliases of one group of the source, and no others. */

import { EXIT } from '../../base/exit.ts';
import { SINCE } from '../../core/capabilities.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { commandsOfCatalog } from '../../core/features/search/definitions/catalog.ts';
import { searchOf } from '../../core/features/search/index/search-indexes.ts';
import { ringOf } from '../../core/router/ring.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { TransferFailure } from '../../transfer/failure.ts';
import { groupFor } from '../../transfer/follow/search-commands.ts';
import {
  bytesOfWords,
  commandsBetween,
  type Declaration,
  declarationsAt,
  groupOfIndex,
  sendingTo,
} from '../../transfer/search-indexes.ts';
import type { Write } from './keys.ts';
import type { MirroredPart, Mirroring, Step } from './mirror.ts';

export class MirroredSearchIndexes implements MirroredPart {
  readonly #state: StoreState;
  readonly #shared: Mirroring;
  /** What the target has once it has got all writes so far. */
  #held: readonly Declaration[] = [];
  /** The source's catalog that `#held` was made from, or null. */
  #catalog: object | null = null;

  constructor(state: StoreState, shared: Mirroring) {
    this.#state = state;
    this.#shared = shared;
  }

  /** Without the log, only the target can tell what it has. */
  async prepare({ kind }: Step): Promise<void> {
    if (kind === 'round') return;
    this.#catalog = null;
    this.#held = kind === 'catch-up' ? await this.#readTarget() : [];
  }

  *writes(): Generator<Write> {
    const { catalog } = searchOf(this.#state);
    if (catalog === this.#catalog) return;
    const before = this.#held;
    [this.#catalog, this.#held] = [catalog, commandsOfCatalog(catalog)];
    yield* this.#writesFrom(before);
  }

  /** A flush of database 0 drops all indexes, also those that the same round has declared. */
  writesAfterFlush(): Iterable<Write> {
    return this.#writesFrom([]);
  }

  #writesFrom(before: readonly Declaration[]): Write[] {
    const { ring } = this.#shared.sink.fence;
    return commandsBetween(before, this.#held).map((words) => [
      groupFor(ring, words),
      0,
      bytesOfWords(words),
    ]);
  }

  async #readTarget(): Promise<Declaration[]> {
    const { settings, config } = this.#state;
    if (settings!.featureLevel < SINCE.search) return [];
    const all = await declarationsAt(sendingTo(this.#shared.connection));
    if (all === null) {
      const message = `${this.#shared.sink.fence.name} refused to list its search indexes. The user needs +ft._definitions.`;
      throw new TransferFailure(EXIT.NOT_AUTHORISED, message);
    }
    const ring = ringOf(settings!);
    return all.filter(([, name]) => (groupOfIndex(ring, name!) ?? CATALOG_GROUP) === config.group);
  }
}
