/** Replays a stream of Redis commands into a cluster. */

import type { Mark } from '../../core/switch-over/marks.ts';
import type { Change } from '../replayed/stream-words.ts';
import { route } from './routing.ts';
import type { CommandSink } from './sink.ts';
import { hasRenaming, withoutModuleKeys } from './skipped-keys.ts';
import { type OnSkipped, type Unit, UnitReader } from './units.ts';

/** Sees the units of a chunk before they are written. It may replace them, or throw. */
export type Filter = (units: Iterable<Unit>) => Iterable<Unit> | Promise<Iterable<Unit>>;

export const isFlush = ({ command }: Change): boolean =>
  command.name === 'flushall' || command.name === 'flushdb';

export class CommandStream {
  readonly #sink: CommandSink | null;
  readonly #reader: UnitReader;
  readonly #filter: Filter;
  readonly #skipsModuleData: boolean;

  /** Without a sink, the commands are only checked. With `onSkipped`, the data of modules is left out. */
  constructor(
    sink: CommandSink | null,
    start: Mark,
    filter: Filter = (units) => units,
    onSkipped: OnSkipped | null = null,
  ) {
    this.#skipsModuleData = onSkipped !== null;
    this.#sink = sink;
    this.#reader = new UnitReader(start, onSkipped);
    this.#filter = filter;
    sink?.reach(start);
  }

  /** The end of the last whole command or transaction. */
  get mark(): Mark {
    return this.#reader.mark;
  }

  /**
   * The chunk may end anywhere, and must not change. Throws StreamFault or TransferFailure.
   * `beforeFlush` runs before a unit with FLUSHALL or FLUSHDB is written, and may throw to prevent that.
   */
  async feed(chunk: Uint8Array, beforeFlush?: (unit: Unit) => Promise<void>): Promise<void> {
    const sink = this.#sink;
    for (const unit of await this.#filter(this.#reader.units(chunk))) {
      if (sink === null) continue;
      if (beforeFlush !== undefined && unit.changes.some(isFlush)) await beforeFlush(unit);
      const mayLackKey = this.#skipsModuleData && hasRenaming(unit);
      const routing = route(sink, mayLackKey ? await withoutModuleKeys(sink, unit) : unit);
      if (routing !== null) await routing;
    }
    sink?.flush();
  }
}
