/** Replays a stream of Redis commands into a cluster. */
import type { Mark } from '../../core/switch-over/marks.ts';
import { route } from './routing.ts';
import type { CommandSink } from './sink.ts';
import { type Unit, UnitReader } from './units.ts';

/** Sees the units of a chunk before they are written. It may replace them, or throw. */
export type Filter = (units: Iterable<Unit>) => Iterable<Unit> | Promise<Iterable<Unit>>;

export class CommandStream {
  readonly #sink: CommandSink | null;
  readonly #reader: UnitReader;
  readonly #filter: Filter;

  /** Without a sink, the commands are only checked. */
  constructor(sink: CommandSink | null, start: Mark, filter: Filter = (units) => units) {
    this.#sink = sink;
    this.#reader = new UnitReader(start);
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
      const routing = sink === null ? null : route(sink, unit);
      if (routing !== null) await routing;
    }
    sink?.flush();
  }
}
