/**
 * Test helpers: a store with small regions, builders for entries and reads, and a dump of the
 * replicated state.
 */

import { concatBytes, toHex } from '../../../base/bytes.ts';
import { asciiBytes } from '../../../base/text.ts';
import type {
  ClusterId,
  GroupId,
  LogIndex,
  Millis,
  NodeId,
  StoreId,
  Term,
} from '../../../base/units.ts';
import { encodeCommand } from '../../command.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import {
  clearStoreOut,
  newStoreOut,
  type ReadBatch,
  type StoreEvent,
  type StoreOut,
  type StoreState,
  timesAt,
} from '../../engine/state.ts';
import { TableIterator } from '../../engine/table/iterator.ts';
import { newRecordView, readRecord } from '../../engine/table/record.ts';
import { ENTRY_KIND, type EntryKind, encodeEntry } from '../../entry.ts';
import { encodeConfiguration } from '../../members.ts';
import { DEFAULT_SETTINGS, encodeFormation, encodeTail } from '../../settings.ts';
import { EXPIRY, TX } from '../../transaction.ts';
import {
  decodePage,
  decodeRows,
  encodeTransaction,
  type TxCommand,
} from '../../transaction-objects.ts';
import { type Configuration, OPERATION, type Settings, type SnapshotMeta } from '../../types.ts';
import type { StoreConfig } from '../init.ts';
import { store } from '../step.ts';

export const GROUP = 3;
export const CONFIGURATION: Configuration = {
  voters: [{ id: 1 as NodeId, store: '00112233445566778899aabbccddeeff' as StoreId }],
  outgoing: [],
  learners: [],
};

export const SETTINGS: Settings = {
  ...DEFAULT_SETTINGS,
  clusterId: 'c0c1c2c3c4c5c6c7c8c9cacbcccdcecf' as ClusterId,
  tableSeed: '0123456789abcdef',
};

function noScripts(): never {
  throw new Error('a test of scripts must pass `scripts`');
}

const NO_ENGINE = {
  compile: noScripts,
  load: noScripts,
  run: noScripts,
  fuelUsed: 0,
  localFuel: 0,
};

export const CONFIG: StoreConfig = {
  group: GROUP,
  allocate: (bytes) => new Uint8Array(bytes),
  keyLookup: null,
  regionBytes: 64 * 1024,
  expiredPerEntryMax: 4,
  preimageBytesMax: 1024 * 1024,
  stemmers() {
    throw new Error('This store has no stemmers.');
  },
  scripts: { engine: NO_ENGINE, ringOf: noScripts, ran() {}, log() {} },
};

export type Command = Parameters<typeof encodeCommand>[0];

export interface Row {
  readonly status: number;
  readonly revision: number;
  readonly value: string;
}

/** A replica with its outbox. Rows come back as values, text as Latin-1. */
export class Replica {
  readonly state: StoreState;
  readonly out: StoreOut = newStoreOut();

  constructor(config: Partial<StoreConfig> = {}) {
    this.state = store.init({ ...CONFIG, ...config });
  }

  /** A replica that has applied a formation with these settings. */
  static formed(settings: Partial<Settings> = {}, config: Partial<StoreConfig> = {}): Replica {
    const replica = new Replica(config);
    replica.apply(formationEntry({ ...SETTINGS, ...settings }, replica.state.config.group));
    return replica;
  }

  step(event: StoreEvent): StoreOut {
    clearStoreOut(this.out);
    store.step(this.state, event, 0 as Millis, this.out);
    return this.out;
  }

  apply(entry: Uint8Array, reads: ReadBatch | null = null): Row[] {
    this.step({ kind: 'apply', entry, reads });
    return rowsOf(this.out.writes);
  }

  /** The same, with a pause wherever the store can make one. */
  applyInSlices(entry: Uint8Array): Row[] {
    const { state, out } = this;
    state.budget.limit = state.budget.spent + 1;
    this.step({ kind: 'apply', entry, reads: null });
    while (state.paused !== null) {
      state.budget.limit = state.budget.spent + 1;
      store.step(state, { kind: 'resume' }, 0 as Millis, out);
    }
    state.budget.limit = Number.POSITIVE_INFINITY;
    return rowsOf(out.writes);
  }

  /** Applies an entry of these commands at log time `stamp`. */
  run(commands: readonly Command[], stamp = this.state.logTime): Row[] {
    return this.apply(
      commandsEntry(this.state.appliedIndex + 1, stamp, commands, this.state.config.group),
    );
  }

  /** Applies an entry of one command. */
  one(command: Command, stamp = this.state.logTime): Row {
    return this.run([command], stamp)[0]!;
  }

  read(commands: readonly Command[], stampNow = 0): Row[] {
    this.step({ kind: 'read', batch: readBatch(commands), times: timesAt(stampNow) });
    return rowsOf(this.out.reads);
  }

  get(key: string): Row {
    return this.read([{ operation: OPERATION.GET, key: bytesOf(key) }])[0]!;
  }

  /** Applies one transaction and returns its commands' rows. */
  transact(commands: readonly TxCommand[], stamp = this.state.logTime): Row[] {
    return rowsIn(this.one(transaction(commands), stamp));
  }

  /** The row of a READ with one command. */
  query(command: TxCommand, stampNow = 0): Row {
    const value = encodeTransaction([command]);
    return rowsIn(this.read([{ operation: OPERATION.READ, value }], stampNow)[0]!)[0]!;
  }

  ttl(key: string, stampNow = 0): string {
    return this.query(onKey(TX.TTL, key), stampNow).value;
  }

  scan(cursor: bigint, count: number, pattern = '*', prefix = ''): Page {
    const filter = { value: bytesOf(pattern), expected: bytesOf(prefix) };
    return pageIn(this.query({ operation: TX.SCAN, number: cursor, second: count, ...filter }));
  }

  meta(): SnapshotMeta {
    const { appliedIndex, appliedTerm, configuration } = this.state;
    const group = this.state.config.group as GroupId;
    return { group, index: appliedIndex, term: appliedTerm, configuration: configuration! };
  }

  /** A whole snapshot of the present state, in slices of `bytesMax`. */
  snapshot(bytesMax = 4096): Uint8Array {
    this.step({ kind: 'snapshot-begin', meta: this.meta() });
    return this.restOfSnapshot(bytesMax);
  }

  restOfSnapshot(bytesMax = 4096): Uint8Array {
    const parts: Uint8Array[] = [];
    do parts.push(this.step({ kind: 'snapshot-slice', bytesMax }).snapshot!);
    while (!this.out.snapshotDone);
    return concatBytes(parts);
  }

  /** Loads a snapshot in pieces of `piece` bytes. */
  load(bytes: Uint8Array, piece = bytes.length, rebuild = false): StoreOut {
    this.step({ kind: 'load-begin', rebuild });
    for (let at = 0; at < bytes.length; at += piece) {
      this.step({ kind: 'load', bytes: bytes.slice(at, at + piece) });
    }
    return this.step({ kind: 'load-end' });
  }

  /** A fresh replica restored from this one's snapshot. */
  restored(config: Partial<StoreConfig> = {}): Replica {
    const replica = new Replica(config);
    replica.load(this.snapshot());
    return replica;
  }
}

export const bytesOf = latin1Bytes;
export const textOf = latin1;

export function rowsOf(lane: StoreOut['writes']): Row[] {
  return Array.from({ length: lane.count }, (_, row) => ({
    status: lane.status[row]!,
    revision: lane.revision[row]!,
    value: textOf(lane.value(row)),
  }));
}

export function entryOf(
  kind: EntryKind,
  index: number,
  stamp: number,
  body: Uint8Array,
  group = GROUP,
): Uint8Array {
  const head = { kind, group: group as GroupId, term: 1 as Term, index: index as LogIndex };
  return encodeEntry({ ...head, stamp, count: 0 }, body);
}

export function formationEntry(settings: Settings, group = GROUP): Uint8Array {
  const body = encodeFormation({ settings, configuration: CONFIGURATION });
  return entryOf(ENTRY_KIND.FORMATION, 1, 0, body, group);
}

export function configurationEntry(index: number, stamp: number, next: Configuration): Uint8Array {
  return entryOf(ENTRY_KIND.CONFIGURATION, index, stamp, encodeConfiguration(next));
}

export function commandsEntry(
  index: number,
  stamp: number,
  commands: readonly Command[],
  group = GROUP,
): Uint8Array {
  const body = concatBytes(commands.map(encodeCommand));
  const head = { kind: ENTRY_KIND.COMMANDS, group: group as GroupId, term: 1 as Term, stamp };
  return encodeEntry({ ...head, index: index as LogIndex, count: commands.length }, body);
}

export function readBatch(
  commands: readonly Command[],
  ordinals: readonly number[] = commands.map(() => 0),
): ReadBatch {
  const bytes = concatBytes(commands.map(encodeCommand));
  const count = commands.length;
  return { bytes, used: bytes.length, count, ordinals: Uint32Array.from(ordinals) };
}

export const put = (key: string, value: string, more: Partial<Command> = {}): Command => ({
  operation: OPERATION.PUT,
  key: bytesOf(key),
  value: bytesOf(value),
  ...more,
});

export const keyed = (operation: number, key: string, more: Partial<Command> = {}): Command => ({
  operation,
  key: bytesOf(key),
  ...more,
});

export const transaction = (
  commands: readonly TxCommand[],
  conditions: readonly TxCommand[] = [],
): Command => ({
  operation: OPERATION.TRANSACTION,
  value: encodeTransaction(commands, conditions),
});

/** A transaction's command on one key. */
export function onKey(
  operation: number,
  key: string,
  value = '',
  more: Partial<TxCommand> = {},
): TxCommand {
  return { operation, key: bytesOf(key), value: bytesOf(value), ...more };
}

/** A SET with a deadline. */
export const putUntil = (key: string, value: string, deadline: number): Command =>
  transaction([onKey(TX.SET, key, value, { expiry: EXPIRY.AT, number: deadline })]);

export const FLUSH: Command = transaction([{ operation: TX.FLUSH }]);

export const rowsIn = (result: Row): Row[] =>
  decodeRows(bytesOf(result.value)).map((row) => ({ ...row, value: textOf(row.value) }));

export interface Page {
  readonly next: bigint;
  readonly keys: string[];
}

export function pageIn(row: Row): Page {
  const { cursor, keys } = decodePage(bytesOf(row.value));
  return { next: cursor, keys: keys.map(textOf) };
}

/** Everything replicas must agree on, as lines, in the order of iteration. */
export function dump(state: StoreState): string[] {
  const lines = [
    `index ${state.appliedIndex} term ${state.appliedTerm} time ${state.logTime}`,
    `revision ${state.revision} chain ${state.chainHigh} ${state.chainLow}`,
    `keys ${state.table.keys} logical ${state.table.logicalBytes}`,
    `settings ${JSON.stringify(state.settings && { ...state.settings, named: undefined })}${state.settings === null ? '' : toHex(encodeTail(state.settings))} ${JSON.stringify(state.configuration)}`,
  ];
  const record = newRecordView();
  const iterator = new TableIterator(state.table);
  for (iterator.seek(0, 0); iterator.address !== 0; iterator.next()) {
    readRecord(state.slab.bytesAt(iterator.address), state.slab.offsetAt(iterator.address), record);
    const { bytes, keyAt, keyBytes, valueAt, valueBytes, revision, deadline } = record;
    const key = toHex(bytes.subarray(keyAt, keyAt + keyBytes));
    const value = toHex(bytes.subarray(valueAt, valueAt + valueBytes));
    lines.push(`record ${key} = ${value} @${revision} until ${deadline}`);
  }
  lines.push(`sessions used ${state.sessions.useCount} bytes ${state.sessions.resultBytes}`);
  for (const { id, floor, lastUse, lastUsedTime, results } of state.sessions.all()) {
    const kept = results.sequences(floor).map((sequence) => {
      const value = results.valueOf(sequence);
      const text = value === null ? 'dropped' : toHex(value);
      return `${sequence}:${results.statusOf(sequence)}@${results.revisionOf(sequence)}=${text}`;
    });
    lines.push(
      `session ${id} floor ${floor} use ${lastUse} at ${lastUsedTime} [${kept.join(' ')}]`,
    );
  }
  return lines;
}

export const digits = (value: number | bigint): Uint8Array => asciiBytes(`${value}`);
