/**
 * Runs and loads the scripts of one request. See ADR 0029.
 *
 * A script that exceeds a limit sets `progress.stop`. The request then ends without a commit, so neither the
 * script nor the commands before it have changed anything.
 *
 * A long script runs in slices (ADR 0029). Its own fuel says where a slice ends, and the turn's budget
 * only whether the next one follows at once.
 *
 * A pipeline can put many runs of one endless script into an entry, and each would take seconds. So once
 * a long script has exceeded a limit, it may not be long again in that entry or batch of reads.
 */

import { assert } from '../../../base/assert.ts';
import { copyBytes, equalRanges } from '../../../base/copy.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1 } from '../../commands/arguments.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import {
  ABORT_SCRIPT,
  type LibraryFunction,
  newScriptRun,
  type PAUSE_SCRIPT,
  type PausedScript,
  SCRIPT_OUTCOME,
  type Script,
  type ScriptOutcome,
  type ScriptRun,
} from '../../commands/script-engine.ts';
import { SCRIPT_FLAG, scriptFlags } from '../../commands/shebang.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { tableOf } from '../../engine/databases.ts';
import { renewHooks } from '../../engine/hooks.ts';
import { countedBytes, spareBytes } from '../../engine/quota/margins.ts';
import { type StoreState, shortenTurn } from '../../engine/state.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import type { TxContext } from '../../engine/transactions/context.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import { RUN } from '../../engine/transactions/progress.ts';
import { CATALOG, SCRIPTS } from '../../types.ts';
import { type EntryEffects, WAY } from './entry-effects.ts';
import {
  type FunctionCall,
  NO_SCRIPT,
  type ScriptForm,
  SHA_BYTES,
  SHA_WORK,
  SOURCE_BYTES_MAX,
} from './forms.ts';
import { Host } from './host.ts';
import { Library, sourceOf } from './library.ts';
import { Names } from './names.ts';
import { type ScriptServices, scriptingOf } from './services.ts';

/** So much fuel of loading libraries counts as one byte of a request's work. That allows a few seconds. */
const LOAD_FUEL_PER_BYTE = 8;

/** Lua has room for two values at their limit, and for the buffer through which each arrives. */
const LONG_COPIES = 3;

const TOO_LARGE = 'ERR The script is larger than 1 MiB. Pass its data as arguments.';
const NO_ROOM = 'OOM The loaded scripts have no room for this one. Use SCRIPT FLUSH or free data.';
const NOTHING: Script = { sha: '', source: new Uint8Array(0) };

export class ScriptRunner {
  readonly library: Library;
  readonly #state: StoreState;
  readonly #context: TxContext;
  readonly #services: ScriptServices;
  readonly #host: Host;
  /** The long scripts that have exceeded a limit in this entry or batch of reads. */
  readonly #runaways = new Set<string>();
  /** The source of the batch's last EVALSHA, and the place of the value that it is a view of. */
  readonly #lastSource = { view: NOTHING.source, value: NOTHING.source, valueAt: 0, valueBytes: 0 };
  readonly #run: ScriptRun;
  /** Every EVAL and EVALSHA reuses this object. */
  readonly #script = { ...NOTHING };
  readonly #names = new Names();
  /** By the request's scripts that have ended. */
  #fuelUsed = 0;
  #paused: PausedScript | null = null;
  /** The next request probably names the same script. */
  #lastSha = '\0'.repeat(SHA_BYTES);
  readonly #lastKey = new Uint8Array(SHA_BYTES);

  constructor(state: StoreState, services: ScriptServices) {
    this.#services = services;
    this.#state = state;
    this.#context = state.scratch.transaction;
    this.library = new Library(state);
    this.#host = new Host(state, services);
    const { args } = this.#context.list;
    this.#run = newScriptRun({ script: NOTHING, args, firstKey: 3 });
  }

  get isPaused(): boolean {
    return this.#paused !== null;
  }

  /** Between two steps of the store. */
  check(): void {
    const { fuel, usedAtPause } = this.#host;
    assert(!this.#context.call.isInScript, 'internal', 'a slice of a script has not ended');
    if (this.#paused === null) return;
    assert(this.#state.paused !== null, 'internal', 'a script has outlived its request');
    assert(
      this.#state.settings!.featureLevel >= SINCE.longScripts,
      'internal',
      'a script pauses at level 4',
    );
    assert(usedAtPause <= fuel.most, 'internal', 'a script goes on without fuel');
  }

  readonly batchBegins = (): void => {
    if (this.#runaways.size > 0) this.#runaways.clear();
  };

  readonly batchStopped = (): void => {
    this.#lastSource.view = NOTHING.source;
    this.#lastSource.value = NOTHING.source;
  };

  readonly requestEnded = (): void => {
    this.#script.source = NOTHING.source;
    if (this.#run.script === NOTHING) return;
    this.#fuelUsed = 0;
    this.#run.script = NOTHING;
    this.#run.table = null;
    // A damaged value ends a request in the middle of its script.
    this.#paused?.drop();
    this.#paused = null;
    this.#host.effects = null;
    this.#host.release();
  };

  /** The words are valid, and `keys` of them are KEYS. A script that has paused returns its job. */
  run(
    args: Arguments,
    keys: number,
    { isBySha, isReadOnly }: ScriptForm,
    out: RespWriter,
  ): Job | undefined {
    const { budget } = this.#state;
    const before = budget.spent;
    const source = isBySha ? null : args.view(1);
    if (source !== null && source.length > SOURCE_BYTES_MAX) {
      out.error(TOO_LARGE);
      return;
    }
    const record = source === null ? this.#named(args, 1) : this.#recordOf(source);
    const script = this.#script;
    script.sha = this.#shaOf(record);
    script.source = source ?? this.#sourceIn(record);
    const fault = record.exists ? null : source === null ? NO_SCRIPT : this.#compile(script);
    if (fault !== null) out.error(fault);
    else {
      // A request that is undone leaves its revision to the next, so its own records do not count.
      const isCommitted = isBySha && !record.isChanged;
      this.#run.table = isCommitted ? tableOf(this.#state, SCRIPTS) : null;
      this.#run.revision = record.revision;
      this.#run.libraryName = '';
      if (!isReadOnly && record.exists) this.library.refresh(record);
      else if (!isReadOnly) this.library.add(record, script.source, false, this.#spareBytes());
      this.#run.script = script;
      this.#run.functionName = null;
      this.#run.keys = keys;
      this.#run.seed = record.hashLow;
      this.#start(scriptFlags(script.source) as number, isReadOnly, out);
    }
    // A missing script would look cheap.
    if (fault === NO_SCRIPT) return;
    const hasPaused = this.#paused !== null;
    this.#services.ran(args, budget.spent - before, !this.#context.progress.isRead, hasPaused);
    return hasPaused ? this.#rest(budget.spent - before) : undefined;
  }

  /** Like `run`, for a function of a library. */
  call(args: Arguments, keys: number, call: FunctionCall, out: RespWriter): Job | undefined {
    const { budget } = this.#state;
    const before = budget.spent;
    this.#run.script = call.script;
    const record = call.record as DraftKey;
    this.#run.table = record.isChanged ? null : tableOf(this.#state, CATALOG);
    this.#run.revision = record.revision;
    this.#run.libraryName = call.library;
    this.#run.functionName = call.name;
    this.#run.guardsCounters = this.#state.settings!.featureLevel >= SINCE.libraryCounters;
    this.#run.keys = keys;
    this.#run.seed = this.#context.call.hashOf(args.span(1));
    this.#start(call.flags, call.isReadOnly, out);
    const hasPaused = this.#paused !== null;
    this.#services.ran(args, budget.spent - before, !this.#context.progress.isRead, hasPaused);
    return hasPaused ? this.#rest(budget.spent - before) : undefined;
  }

  /** Runs a library's code, and returns what it registers, or an error. It stores nothing. */
  loadLibrary(library: Script): readonly LibraryFunction[] | string {
    const { budget } = this.#state;
    const { engine } = this.#services;
    const loaded = engine.load(library);
    this.#context.call.charge(Math.ceil(engine.fuelUsed / LOAD_FUEL_PER_BYTE));
    budget.spent += WORK.FUEL * engine.localFuel;
    if (typeof loaded === 'string') return loaded;
    for (const [level, line] of loaded.lines) this.#host.log(level, line);
    return loaded.functions;
  }

  /** Libraries lie in the catalog, but the quota judges their bytes like those of keys. */
  countLibraries(addedBytes: number): void {
    this.#context.draft.addedBytes += addedBytes;
  }

  /** A pinned script stays until SCRIPT FLUSH. Writes its SHA-1 or an error. */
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

  /** Applies the script's flags, and runs it. So far its seed is a hash of its name. */
  #start(flags: number, isReadOnly: boolean, out: RespWriter): void {
    const host = this.#host;
    const { call, list } = this.#context;
    // The hash depends on the table seed, and the offset tells the scripts of an entry apart.
    const place = Math.imul(this.#state.appliedIndex, 0x9e37_79b1) + list.args.at[0]!;
    this.#run.seed ^= call.random() ^ Math.imul(place, 0x85eb_ca6b);
    host.isReadOnly = isReadOnly || (flags & SCRIPT_FLAG.NO_WRITES) !== 0;
    host.beganByFreeing = null;
    host.rights = this.#context.list.rights;
    const { observer } = this.#services;
    if ((flags & SCRIPT_FLAG.NO_CLUSTER) !== 0 && observer?.isOn) observer.noteNoCluster();
    if ((flags & SCRIPT_FLAG.NO_CLUSTER) !== 0 && !call.isHome) {
      out.error("ERR Can not run script on cluster, 'no-cluster' flag is set.");
    } else if (isReadOnly && flags !== 0 && (flags & SCRIPT_FLAG.NO_WRITES) === 0) {
      out.error('ERR Can not execute a script with write flag using *_ro command.');
    } else this.#execute(out);
    if ((flags & SCRIPT_FLAG.ALLOW_OOM) !== 0) this.#context.draft.hasMargin = true;
  }

  /** Runs the script's first slice, which is all of most scripts. */
  #execute(out: RespWriter): void {
    const { budget, settings } = this.#state;
    const { call, draft, progress } = this.#context;
    const runaways = this.#runaways;
    const { spent, limit } = budget;
    const { fuel } = this.#host;
    const hasRunAway = runaways.size > 0 && runaways.has(this.#name);
    const isAtLongLevel = settings!.featureLevel >= SINCE.longScripts;
    const mayWalk = settings!.featureLevel >= SINCE.fullerScripts;
    fuel.begin(settings!.scriptBudget, this.#fuelUsed, isAtLongLevel && !hasRunAway, mayWalk);
    this.#run.fuel = fuel.granted;
    this.#run.isVersion74 = settings!.featureLevel >= SINCE.redis8;
    const hasLongValues = settings!.featureLevel >= SINCE.largeValues;
    this.#run.longBytesMax = hasLongValues ? LONG_COPIES * this.#state.valueBytesMax : 0;
    budget.spent = 0;
    call.isInScript = true;
    // Also after it has run away, so that its commands give the same replies.
    draft.isInLongScript = isAtLongLevel;
    const effects = progress.isRead ? undefined : this.#services.effects;
    if (effects !== undefined) effects.counts.all++;
    const way = effects?.isOn === true ? effects.beginScript(this.#state) : WAY.RUN;
    if (way === WAY.RUN) this.#endSlice(this.#services.engine.run(this.#run, this.#host, out), 0);
    else if (way === WAY.REPLAY) this.#replay(effects!, out);
    else this.#record(effects!, out);
    budget.spent += spent;
    budget.limit = limit;
    if (this.#state.slab.cold.scriptWaitWork > 0) this.#countWaits();
  }

  #countWaits(): void {
    const { cold } = this.#state.slab;
    shortenTurn(this.#state, cold.scriptWaitWork);
    cold.scriptWaitWork = 0;
  }

  #record(effects: EntryEffects, out: RespWriter): void {
    const { mark } = out;
    const usedBefore = this.#fuelUsed;
    this.#host.effects = effects.writer;
    this.#endSlice(this.#services.engine.run(this.#run, this.#host, out), 0);
    this.#host.effects = null;
    effects.endScript(this.#state, this.#fuelUsed - usedBefore, out, mark);
  }

  /** Counts the work of the run that was recorded, because a restart would repeat that run. */
  #replay(effects: EntryEffects, out: RespWriter): void {
    const { call, draft, list } = this.#context;
    const { reader } = effects;
    const host = this.#host;
    const hasEnded = host.replay(reader);
    call.isInScript = false;
    call.args = list.args;
    draft.isInLongScript = false;
    this.#state.budget.spent = WORK.FUEL * reader.fuel;
    if (host.beganByFreeing === true) draft.hasMargin = true;
    if (hasEnded) {
      reader.writeReply(out);
      return;
    }
    host.stop = RUN.TOO_LARGE;
    this.#abort();
    effects.noteMismatch();
  }

  /** The other slices of a script that has paused after `firstWork`. */
  *#rest(firstWork: number): Job {
    const { budget } = this.#state;
    const { call, list, progress } = this.#context;
    const runaways = this.#runaways;
    const host = this.#host;
    for (let work = firstWork; this.#paused !== null;) {
      if (budget.isSpent) yield;
      const { spent, limit } = budget;
      const { usedAtPause } = host;
      budget.spent = 0;
      call.isInScript = true;
      const cost = host.resume();
      if (typeof cost === 'number') this.#endSlice(this.#paused.resume(cost), usedAtPause);
      else this.#endSliceInCommand(cost);
      work += budget.spent;
      budget.spent += spent;
      budget.limit = limit;
      this.#countWaits();
      this.#services.ran(list.args, work, !progress.isRead, true);
    }
    if (this.#context.progress.stop !== RUN.DONE) runaways.add(this.#name);
  }

  /** Leaves the slice's work in the budget's count. `usedBefore`: the fuel of the earlier slices. */
  #endSlice(outcome: ScriptOutcome | PausedScript, usedBefore: number): void {
    const { budget } = this.#state;
    const { call, draft, list } = this.#context;
    const { engine } = this.#services;
    const host = this.#host;
    call.isInScript = false;
    call.args = list.args;
    this.#paused = typeof outcome === 'number' ? null : outcome;
    const used =
      this.#paused === null
        ? engine.fuelUsed + host.fuel.granted - this.#run.fuel
        : host.usedAtPause;
    budget.spent = Math.max(budget.spent, WORK.FUEL * (used - usedBefore + engine.localFuel));
    if (this.#paused !== null) return;
    this.#fuelUsed += used;
    draft.isInLongScript = false;
    if (host.beganByFreeing === true) draft.hasMargin = true;
    if (outcome === SCRIPT_OUTCOME.OUT_OF_FUEL) this.#context.progress.stop = RUN.OUT_OF_FUEL;
    else if (outcome === SCRIPT_OUTCOME.OUT_OF_MEMORY)
      this.#context.progress.stop = RUN.OUT_OF_MEMORY;
    else if (outcome === SCRIPT_OUTCOME.COUNTED) this.#context.progress.stop = RUN.COUNTED;
    else if (outcome === SCRIPT_OUTCOME.ABORTED) this.#abort();
  }

  /** No Lua has run in this slice. */
  #endSliceInCommand(cost: typeof ABORT_SCRIPT | typeof PAUSE_SCRIPT): void {
    const { call, list } = this.#context;
    call.isInScript = false;
    call.args = list.args;
    if (cost === ABORT_SCRIPT) this.#abort();
  }

  /** The host has stopped the script, perhaps in the middle of a command. */
  #abort(): void {
    this.#context.progress.stop = this.#host.stop;
    this.#paused?.drop();
    this.#paused = null;
    this.#context.progress.isInStep = false;
    this.#context.listing = null;
    this.#context.draft.isInLongScript = false;
  }

  /** Reads are not replicated, so they must not affect the scripts of their entry. */
  get #name(): string {
    return `${this.#run.functionName ?? this.#run.script.sha} ${this.#context.progress.isRead}`;
  }

  #compile(script: Script): string | null {
    const { budget, settings } = this.#state;
    // The engine accepts the shebangs of the highest level.
    const flags = scriptFlags(script.source, settings!.featureLevel);
    if (typeof flags === 'string') return flags;
    const fault = this.#services.engine.compile(script);
    budget.spent += WORK.FUEL * this.#services.engine.localFuel;
    return fault;
  }

  #spareBytes(): number {
    const { draft, progress } = this.#context;
    if (progress.mustNotGrow) return 0;
    const { limitBytes, settings } = this.#state;
    if (settings!.featureLevel >= SINCE.restoreBeyondMaxmemory)
      return spareBytes(this.#state, draft, false);
    // Below that level, `maxmemory` also limits the scripts that a restore or an importer loads.
    return limitBytes - countedBytes(this.#state, limitBytes) - draft.addedBytes;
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

  /** A view is an allocation, so a pipeline that repeats one script reuses it. */
  #sourceIn(record: DraftKey): Uint8Array {
    if (!record.exists) return NOTHING.source;
    const last = this.#lastSource;
    const { value, valueAt, valueBytes } = record;
    if (value !== last.value || valueAt !== last.valueAt || valueBytes !== last.valueBytes) {
      last.view = sourceOf(record);
      last.value = value;
      last.valueAt = valueAt;
      last.valueBytes = valueBytes;
    }
    return last.view;
  }

  #shaOf({ key, keyAt }: DraftKey): string {
    const last = this.#lastKey;
    if (equalRanges(key, keyAt, last, 0, SHA_BYTES)) return this.#lastSha;
    copyBytes(last, 0, key, keyAt, SHA_BYTES);
    this.#lastSha = latin1(last);
    return this.#lastSha;
  }
}

const isUpper = (byte: number): boolean => byte >= 0x41 && byte <= 0x5a;

const lowerCopy = (bytes: Uint8Array): Uint8Array =>
  Uint8Array.from(bytes, (byte) => (isUpper(byte) ? byte | 0x20 : byte));

/** The group's scripts, as the running command sees them. Changes belong to the request's draft. */
export function scriptsOf(keys: KeySpace): ScriptRunner {
  const state = storeOf(keys);
  const scripting = scriptingOf(state);
  if (scripting.runner !== null) return scripting.runner;
  scripting.runner = new ScriptRunner(state, scripting.services!);
  renewHooks(state);
  return scripting.runner;
}
