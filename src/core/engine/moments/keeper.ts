/**
 * The moments of one store. It tells them of each change, and bounds what they keep.
 *
 * Together they may keep as much as a snapshot may. Beyond that the newest reader that can begin again loses
 * its moment, and if there is none, the reader whose moment keeps the most.
 */
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { type Span, TYPE } from '../../commands/collection.ts';
import { type Events, renewHooks } from '../hooks.ts';
import type { StoreState } from '../state.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../table/record.ts';
import type { Table } from '../table/table.ts';

/** A store has at most so many. A further long reply is built in one piece, as inside MULTI. */
const MOMENTS_MAX = 1024;

/** Why a moment has ended before its read: its copies have reached their bound, or its data is gone. */
export type Loss = 'outdated' | 'lost';

export interface MomentReader {
  /** It begins again by itself, so it is the first to lose its moment. */
  readonly canRestart: boolean;
  /** False: it reads no tree, so its moment keeps no pages. */
  readonly readsPages: boolean;
  /** Whether it may still read this key. A name has one character for each byte, and `type` is a TYPE. */
  covers(database: number, name: string, type: number): boolean;
  /** The keys of this database that it must still read after a flush. */
  namesIn(database: number): Iterable<string>;
  lose(loss: Loss): void;
}

/** What the keeper uses of a moment. moment.ts describes the members. */
interface KeptMoment {
  readonly reader: MomentReader;
  readonly keptBytes: number;
  readonly files: ReadonlySet<number>;
  keepPage(address: number): void;
  keepKey(database: number, name: string, address: number): void;
}

/** Finds a record where it is now. Its database is null if only the moment has it. */
export type StubAhead = () => { readonly record: Span; readonly database: number | null };

/** What the store's owner uses of a streamed read. streamed-read.ts describes the members. */
export interface AdoptedRead extends Pick<MomentReader, 'lose'> {
  readonly state: 'open' | 'done' | Loss;
  readonly store: StoreState;
  readonly awaitsRepair: boolean;
  next(work: number): Uint8Array;
  stubsAhead(): StubAhead[];
}

export class MomentKeeper {
  /** The oldest first. */
  all: readonly KeptMoment[] = [];
  /** The store's owner takes over a read, and returns the handle for its result. Null: no reply is streamed. */
  adopt: ((read: AdoptedRead) => Uint8Array) | null = null;
  readonly #state: () => StoreState;

  constructor(state: () => StoreState) {
    this.#state = state;
  }

  get isFull(): boolean {
    return this.all.length >= MOMENTS_MAX;
  }

  /** The hooks that the moments need, while there are any. */
  get hooks(): Partial<Events> {
    if (this.all.length === 0) return {};
    return {
      pageChanging: (_, address) => this.#keepPage(address),
      recordChanging: (_, table) => this.#keepKey(table),
      tableFlushing: ({ table }) => this.#keepFlushed(table),
      loaded: () => {
        for (const moment of this.all) this.#lose(moment, 'lost');
      },
    };
  }

  add(moment: KeptMoment): void {
    this.#set([...this.all, moment]);
  }

  remove(moment: KeptMoment): void {
    this.#set(this.all.filter((other) => other !== moment));
  }

  /** Whether a moment may still read the value file with this number. */
  needFile(number: number): boolean {
    return this.all.some(({ files }) => files.has(number));
  }

  #set(all: readonly KeptMoment[]): void {
    const hadAny = this.all.length > 0;
    this.all = all;
    if (hadAny !== all.length > 0) renewHooks(this.#state());
  }

  #lose(moment: KeptMoment, loss: Loss): void {
    this.remove(moment);
    moment.reader.lose(loss);
  }

  #keepPage(address: number): void {
    for (const moment of this.all) if (moment.reader.readsPages) moment.keepPage(address);
    this.#bound();
  }

  #keepKey({ database, slab, address }: Table): void {
    const record = newRecordView();
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
    const { bytes, keyAt, keyBytes } = record;
    const name = latin1(bytes.subarray(keyAt, keyAt + keyBytes));
    const type = record.isTyped ? bytes[record.valueAt]! : TYPE.STRING;
    for (const moment of this.all) {
      if (!moment.reader.covers(database, name, type) || !this.all.includes(moment)) continue;
      moment.keepKey(database, name, address);
      this.#bound();
    }
  }

  #keepFlushed(table: Table): void {
    for (const moment of this.all) {
      for (const name of moment.reader.namesIn(table.database)) {
        if (!this.all.includes(moment)) break;
        if (!table.locate(latin1Bytes(name), 0, name.length)) continue;
        moment.keepKey(table.database, name, table.address);
        this.#bound();
      }
    }
  }

  #bound(): void {
    let bytes = 0;
    for (const { keptBytes } of this.all) bytes += keptBytes;
    while (bytes > this.#state().config.preimageBytesMax) {
      const moment =
        this.all.findLast(({ reader }) => reader.canRestart) ??
        this.all.reduce((most, other) => (other.keptBytes > most.keptBytes ? other : most));
      bytes -= moment.keptBytes;
      this.#lose(moment, 'outdated');
    }
  }
}
