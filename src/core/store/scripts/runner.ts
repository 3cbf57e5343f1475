/**
 * Runs and loads the scripts of one request. See ADR 0030.
 *
 * A script that exceeds a limit sets `stop`. The request then ends without a commit, so neither the
 * script nor the commands before it have changed anything.
 */
import { copyBytes, equalRanges } from '../../../base/copy.ts';
import { WORK } from '../../budget.ts';
import { type Arguments, latin1 } from '../../commands/arguments.ts';
import { NO_SCRIPT, type ScriptForm, type Scripts, SHA_BYTES } from '../../commands/scripts.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { FUEL_MAX, SCRIPT_OUTCOME, type Script, type ScriptRun } from '../../script-engine.ts';
import { SCRIPT_FLAG, scriptFlags } from '../../shebang.ts';
import { logicalBytes, type StoreState } from '../state.ts';
import type { TxContext } from '../transactions/context.ts';
import type { DraftKey } from '../transactions/draft.ts';
import { RUN } from '../transactions/progress.ts';
import { Host } from './host.ts';
import { Library, sourceOf } from './library.ts';
import { Names } from './names.ts';

/** All scripts of a request together may use this many budgets. */
export const BUDGETS_PER_REQUEST = 8;
/** The work of hashing one byte with SHA-1. */
const SHA_WORK = 5;

/** Hashing and compiling cannot pause. */
const SOURCE_BYTES_MAX = 1024 * 1024;

const TOO_LARGE = 'ERR The script is larger than 1 MiB. Pass its data as arguments.';
const NO_ROOM = 'OOM The loaded scripts have no room for this one. Use SCRIPT FLUSH or free data.';
const NOTHING: Script = { sha: '', source: new Uint8Array(0) };

export class ScriptRunner implements Scripts {
  /** A RUN value. */
  stop: number = RUN.DONE;
  readonly library: Library;
  readonly #state: StoreState;
  readonly #context: TxContext;
  readonly #host: Host;
  readonly #run: ScriptRun;
  readonly #names = new Names();
  #fuelUsed = 0;
  /** The next request probably names the same script. */
  #lastSha = '\0'.repeat(SHA_BYTES);
  readonly #lastKey = new Uint8Array(SHA_BYTES);

  constructor(state: StoreState) {
    this.#state = state;
    this.#context = state.scratch.transaction;
    this.library = new Library(this.#context.draft);
    this.#host = new Host(state);
    const { args } = this.#context.list;
    this.#run = { script: NOTHING, args, firstKey: 3, keys: 0, fuel: 0, seed: 0 };
  }

  /** Call it when a request ends. */
  end(): void {
    if (this.#run.script === NOTHING) return;
    this.stop = RUN.DONE;
    this.#fuelUsed = 0;
    this.#run.script = NOTHING;
    this.#host.release();
  }

  run(args: Arguments, keys: number, { isBySha, isReadOnly }: ScriptForm, out: RespWriter): void {
    const { budget, config } = this.#state;
    const before = budget.spent;
    const source = isBySha ? null : args.view(1);
    if (source !== null && source.length > SOURCE_BYTES_MAX) {
      out.error(TOO_LARGE);
      return;
    }
    const record = source === null ? this.#named(args, 1) : this.#recordOf(source);
    const script = { sha: this.#shaOf(record), source: source ?? sourceIn(record) };
    const fault = record.exists ? null : source === null ? NO_SCRIPT : this.#compile(script);
    if (fault !== null) out.error(fault);
    else {
      if (!isReadOnly && record.exists) this.library.refresh(record);
      else if (!isReadOnly) this.library.add(record, script.source, false, this.#spareBytes());
      this.#run.script = script;
      this.#run.keys = keys;
      // The hash depends on the table seed, and the offset tells the scripts of an entry apart.
      const place = Math.imul(this.#state.appliedIndex, 0x9e37_79b1) + args.at[0]!;
      this.#run.seed = this.#context.call.random() ^ record.hashLow ^ Math.imul(place, 0x85eb_ca6b);
      this.#start(isReadOnly, out);
    }
    // A missing script would look cheap.
    if (fault === NO_SCRIPT) return;
    config.scripts.ran(args, budget.spent - before, !this.#context.progress.isRead);
  }

  load(source: Uint8Array, out: RespWriter, isPinned: boolean): void {
    if (source.length > SOURCE_BYTES_MAX) {
      out.error(TOO_LARGE);
      return;
    }
    const record = this.#recordOf(source);
    const sha = this.#shaOf(record);
    let fault = record.exists ? null : this.#compile({ sha, source });
    if (record.exists) {
      if (isPinned) this.library.pin(record);
    } else if (fault === null && !this.library.add(record, source, isPinned, this.#spareBytes())) {
      fault = NO_ROOM;
    }
    if (fault === null) out.string(sha);
    else out.error(fault);
  }

  has(args: Arguments, word: number): boolean {
    return args.bytes[word] === SHA_BYTES && this.#named(args, word).exists;
  }

  flush(): void {
    this.library.flush();
  }

  /** Applies the script's flags, and runs it. */
  #start(isReadOnly: boolean, out: RespWriter): void {
    const { groupCount } = this.#state.settings!;
    const host = this.#host;
    const flags = scriptFlags(this.#run.script.source) as number;
    host.isReadOnly = isReadOnly || (flags & SCRIPT_FLAG.NO_WRITES) !== 0;
    host.beganByFreeing = null;
    host.rights = this.#context.list.rights;
    if (groupCount > 1 && (flags & SCRIPT_FLAG.NO_CLUSTER) !== 0) {
      out.error("ERR Can not run script on cluster, 'no-cluster' flag is set.");
    } else if (isReadOnly && flags !== 0 && (flags & SCRIPT_FLAG.NO_WRITES) === 0) {
      out.error('ERR Can not execute a script with write flag using *_ro command.');
    } else this.#execute(out);
    if ((flags & SCRIPT_FLAG.ALLOW_OOM) !== 0 || host.beganByFreeing === true) {
      this.#context.draft.hasMargin = true;
    }
  }

  #execute(out: RespWriter): void {
    const { budget, config, settings } = this.#state;
    const { call, list, progress } = this.#context;
    const { engine } = config.scripts;
    const { scriptBudget } = settings!;
    const { spent, limit } = budget;
    const run = this.#run;
    const host = this.#host;
    const left = Math.min(BUDGETS_PER_REQUEST * scriptBudget - this.#fuelUsed, FUEL_MAX);
    run.fuel = Math.min(scriptBudget, left);
    host.earned = 0;
    host.earnedMax = left - run.fuel;
    budget.spent = 0;
    budget.limit = WORK.FUEL * run.fuel;
    call.isInScript = true;
    const outcome = engine.run(run, host, out);
    const fuelUsed = engine.fuelUsed + host.earned;
    call.isInScript = false;
    call.args = list.args;
    budget.spent = spent + Math.max(budget.spent, WORK.FUEL * (fuelUsed + engine.localFuel));
    budget.limit = limit;
    this.#fuelUsed += fuelUsed;
    if (outcome === SCRIPT_OUTCOME.OUT_OF_FUEL) this.stop = RUN.OUT_OF_FUEL;
    else if (outcome === SCRIPT_OUTCOME.OUT_OF_MEMORY) this.stop = RUN.OUT_OF_MEMORY;
    else if (outcome === SCRIPT_OUTCOME.ABORTED) {
      this.stop = host.stop;
      progress.isInStep = false;
      this.#context.listing = null;
    }
  }

  #compile(script: Script): string | null {
    const { budget, config, settings } = this.#state;
    // The engine accepts the shebangs of the highest level.
    const flags = scriptFlags(script.source, settings!.featureLevel);
    if (typeof flags === 'string') return flags;
    const fault = config.scripts.engine.compile(script);
    budget.spent += WORK.FUEL * config.scripts.engine.localFuel;
    return fault;
  }

  #spareBytes(): number {
    const { draft, progress } = this.#context;
    if (progress.mustNotGrow) return 0;
    return this.#state.settings!.quotaBytes - logicalBytes(this.#state) - draft.addedBytes;
  }

  #recordOf(source: Uint8Array): DraftKey {
    this.#state.budget.spent += SHA_WORK * source.length;
    return this.library.find(this.#names.of(source), 0);
  }

  /** The word has SHA_BYTES, in any case. */
  #named(args: Arguments, word: number): DraftKey {
    const { source } = args;
    const at = args.at[word]!;
    const isLast = equalRanges(source, at, this.#lastKey, 0, SHA_BYTES);
    for (let n = at; !isLast && n < at + SHA_BYTES; n++) {
      if (isUpper(source[n]!)) return this.library.find(lowerCopy(args.view(word)), 0);
    }
    return this.library.find(source, at);
  }

  #shaOf({ key, keyAt }: DraftKey): string {
    const last = this.#lastKey;
    if (equalRanges(key, keyAt, last, 0, SHA_BYTES)) return this.#lastSha;
    copyBytes(last, 0, key, keyAt, SHA_BYTES);
    this.#lastSha = latin1(last);
    return this.#lastSha;
  }
}

const sourceIn = (record: DraftKey): Uint8Array =>
  record.exists ? sourceOf(record) : NOTHING.source;

const isUpper = (byte: number): boolean => byte >= 0x41 && byte <= 0x5a;

const lowerCopy = (bytes: Uint8Array): Uint8Array =>
  Uint8Array.from(bytes, (byte) => (isUpper(byte) ? byte | 0x20 : byte));
