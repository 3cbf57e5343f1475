/** Replays a stream of Redis commands into a cluster. */
import type { Mark } from '../../core/switch-over/marks.ts';
import { route } from './routing.ts';
import type { CommandSink } from './sink.ts';
import { hasRenaming, withoutModuleKeys } from './skipped-keys.ts';
import { type OnSkipped, type Unit, UnitReader } from './units.ts';

/** Sees the units of a chunk before they are written. It may replace them, or throw. */
export type Filter = (units: Iterable<Unit>) => Iterable<Unit> | Promise<Iterable<Unit>>;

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

  /** The chunk may end anywhere, and must not change. Throws StreamFault or TransferFailure. */
  async feed(chunk: Uint8Array): Promise<void> {
    const sink = this.#sink;
    for (const unit of await this.#filter(this.#reader.units(chunk))) {
      if (sink === null) continue;
      const mayLackKey = this.#skipsModuleData && hasRenaming(unit);
      const routing = route(sink, mayLackKey ? await withoutModuleKeys(sink, unit) : unit);
      if (routing !== null) await routing;
    }
    sink?.flush();
  }
}
