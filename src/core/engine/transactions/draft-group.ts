/** A running request's changes to its group as a whole. They are part of its draft. */

import type { Span } from '../../commands/collection.ts';
import type { WholeGroup } from '../../commands/whole-group.ts';
import { changeSettings, type SettingChange } from '../../settings.ts';
import type { Settings } from '../../types.ts';
import type { Draft } from './draft.ts';

export class DraftGroup implements WholeGroup {
  readonly #draft: Draft;

  constructor(draft: Draft) {
    this.#draft = draft;
  }

  get id(): number {
    return this.#draft.store.config.group;
  }

  get settings(): Settings {
    return this.#draft.settings ?? this.#draft.store.settings!;
  }

  owns({ source, at, bytes }: Span): boolean {
    const { ring } = this.#draft.store.scratch.transaction.call;
    return ring.ownerOf(source, at, at + bytes) === this.id;
  }

  flushAll(): void {
    this.#draft.flushAll();
  }

  undoOnError(): void {
    this.#draft.store.scratch.transaction.progress.isStrict = true;
  }

  useStandbyLimit(): void {
    this.#draft.copiesCluster = true;
  }

  takeRevision(): void {
    this.#draft.isChanged = true;
  }

  changeSettings(changes: readonly SettingChange[]): void {
    const draft = this.#draft;
    draft.settings = changeSettings(this.settings, changes);
    draft.isChanged = true;
  }

  raiseRevision(floor: number): void {
    this.#draft.revision = Math.max(this.#draft.revision, floor + 1);
  }
}
