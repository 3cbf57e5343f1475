/** What a command that runs from its words gets: the draft as its key space, and a place for steps. */

import type { Arguments } from '../../commands/arguments.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { Rows } from '../../commands/rows.ts';
import { Payload } from '../../commands/steps.ts';
import { RespWriter } from '../../commands/writer.ts';
import { TX_WORK_BYTES_MAX } from '../../transaction.ts';
import { CATALOG, DATABASES } from '../../types.ts';
import { NO_DEADLINE } from '../record.ts';
import type { ScriptCall } from '../scripts/callable.ts';
import type { ScriptRunner } from '../scripts/runner.ts';
import type { Draft, DraftKey } from './draft.ts';
import { DraftMessages } from './draft-messages.ts';
import { beginEdit, copyValue, lengthOf, readRange, writeAt } from './draft-values.ts';

const NONE = new Uint8Array(0);

export class StoreCall implements ScriptCall, KeySpace {
  /** The words of the running command, which may be a script's. */
  args: Arguments;
  isInScript = false;
  /** Set while a script runs. */
  clockMs = 0;
  /** The first request sets it. */
  runner: ScriptRunner | null = null;
  readonly payload = new Payload();
  readonly rows = new Rows();
  readonly out = new RespWriter();
  readonly messages = new DraftMessages();
  readonly databases = DATABASES;
  targetDatabase = 0;
  needsRows = false;
  /** Counts reads, to seed their randomness. It is not replicated. */
  reads = 0;
  #random = 0;
  readonly #draft: Draft;

  constructor(args: Arguments, draft: Draft) {
    this.args = args;
    this.#draft = draft;
  }

  get database(): number {
    return this.#draft.database;
  }

  get scripts(): ScriptRunner {
    return this.runner!;
  }

  select(database: number): void {
    this.#draft.database = database;
  }

  begin(seed: number): void {
    this.#random = seed | 0;
  }

  /** Frees what a large request has left. */
  end(): void {
    this.payload.clear();
    this.scripts.end();
    this.messages.clear();
    this.out.arena.rewind();
    this.rows.beginRows(NONE, 0);
  }

  /** A Weyl sequence through an integer mixer, as in SplitMix. */
  random(): number {
    this.#random = (this.#random + 0x9e37_79b9) | 0;
    const mixed = Math.imul(this.#random ^ (this.#random >>> 16), 0x85eb_ca6b);
    return Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35) >>> 0;
  }

  string(args: Arguments, word: number): StringKey {
    const draft = this.#draft;
    const key = draft.find(args.source, args.at[word]!, args.bytes[word]!, draft.database);
    draft.countLookup(key);
    return key;
  }

  catalog(name: Uint8Array): StringKey {
    return this.#draft.find(name, 0, name.length, CATALOG);
  }

  get revision(): number {
    return this.#draft.revision;
  }

  length(key: StringKey): number {
    return lengthOf(key as DraftKey);
  }

  bytes(key: StringKey): Uint8Array {
    // Once, so that asking again costs nothing.
    if (key.exists && (key as DraftKey).edits !== null) copyValue(this.#draft, key as DraftKey);
    return this.range(key, 0, this.length(key));
  }

  range(key: StringKey, from: number, to: number): Uint8Array {
    return readRange(key as DraftKey, from, to);
  }

  edit(key: StringKey, length: number): void {
    beginEdit(this.#draft, key as DraftKey, length, 0);
  }

  write(key: StringKey, offset: number, bytes: Uint8Array): void {
    writeAt(key as DraftKey, offset, bytes);
  }

  replace(key: StringKey, value: Uint8Array): void {
    this.#draft.setValue(key as DraftKey, value, 0, value.length);
    (key as DraftKey).deadline = NO_DEADLINE;
  }

  remove(key: StringKey): void {
    if (key.exists) this.#draft.remove(key as DraftKey);
  }

  publish(args: Arguments, isShard: boolean): void {
    this.#draft.isChanged = true;
    this.messages.add(args, isShard);
  }

  charge(bytes: number): boolean {
    const draft = this.#draft;
    draft.workBytes += bytes;
    if (draft.workBytes > TX_WORK_BYTES_MAX) return false;
    draft.budget.spent += bytes;
    return !this.isInScript || !draft.budget.isSpent;
  }
}
