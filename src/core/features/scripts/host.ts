/**
 * Runs a script's commands on the request's draft.
 *
 * While a script runs, the store's budget counts only its commands, and its limit is the script's own
 * (fuel.ts). So a command stops at the same place on every replica. The script then pauses with it,
 * or has used its fuel up.
 *
 * A script's effects (effects.ts) have every command that may write, even if it has changed nothing. They
 * have another command only if it leaves something behind: it selects a database, draws a random number,
 * or makes a key count as used for eviction.
 */

import { copyBytes } from '../../../base/copy.ts';
import { denialOf } from '../../access/check.ts';
import { ALL_RIGHTS, type Rights } from '../../access/rights.ts';
import { Arena } from '../../arena.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { Arguments } from '../../commands/arguments.ts';
import { failureText } from '../../commands/failures.ts';
import { hasLongKey, takesStoredLongKeys } from '../../commands/long-keys.ts';
import { longWordError, tooLongText } from '../../commands/long-words.ts';
import type { Reply } from '../../commands/replies.ts';
import { COMMAND, hasFlag, someKey } from '../../commands/row.ts';
import {
  ABORT_SCRIPT,
  type Cost,
  PAUSE_SCRIPT,
  type RunningScript,
  type ScriptHost,
} from '../../commands/script-engine.ts';
import { RespWriter } from '../../commands/writer.ts';
import type { StoreState } from '../../engine/state.ts';
import { namesMissingLongKey } from '../../engine/transactions/long-keys.ts';
import { RUN } from '../../engine/transactions/progress.ts';
import { beginSteps, runSteps } from '../../engine/transactions/run.ts';
import { TX_BYTES_MAX, TX_HEAD_BYTES, TX_WORK_BYTES_MAX } from '../../transaction.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import { evictionOf } from '../eviction/public.ts';
import { heldPopsOf } from '../redelivery/public.ts';
import { indexNameIn } from '../search/public.ts';
import { type Callable, callableAmong, type FindCallable, UNKNOWN } from './callable.ts';
import type { EffectsReader, EffectsWriter } from './effects.ts';
import { Fuel } from './fuel.ts';
import type { ScriptServices } from './services.ts';

const NOT_LOCAL = 'ERR Script attempted to access a non local key in a cluster node';
const NONE = new Uint8Array(0);
/** These two bound the memory of a long script: the words and steps of its commands, and its draft. */
export const SENT_BYTES_MAX = TX_WORK_BYTES_MAX;
export const DRAFT_KEYS_MAX = 1 << 20;
/** After so many bytes of a long script's steps, they count from the start towards TX_BYTES_MAX. */
const STEPS_RUN_BYTES = 256 * 1024;

export class Host implements ScriptHost {
  rights: Rights = ALL_RIGHTS;
  isReadOnly = false;
  /** Whether the script's first write command was one that removes data. Null: it has had none. */
  beganByFreeing: boolean | null = null;
  /** After ABORT_SCRIPT: the RUN value that says why. */
  stop: number = RUN.DONE;
  readonly fuel = new Fuel();
  /** After PAUSE_SCRIPT: the fuel that the script has used, with the command that it stands in. */
  usedAtPause = 0;
  /** Null: the script's effects are not recorded. */
  effects: EffectsWriter | null = null;
  readonly #state: StoreState;
  readonly #services: ScriptServices;
  readonly #find: FindCallable;
  /** The draft refers to the words of earlier commands, so all are kept until the request ends. */
  readonly #words = new Arena();
  readonly #args = new Arguments();
  /** Takes the replies of replayed commands, which nobody reads. */
  readonly #unread = new RespWriter();
  #sentBytes = 0;
  /** The bytes of the words above 8 MiB, of the running command and of all. They have a limit of their own. */
  #longBytes = 0;
  #allLongBytes = 0;
  /** The running command: the rest of it, or the reply of its steps. */
  #job: Job | null = null;
  #reply: Reply | null = null;
  #out: RespWriter | null = null;
  /** The running command names a key above the limit, which must exist. */
  #hasLongKey = false;
  /** The bytes of `#out`, the budget's count and the found keys when it began. */
  #outBefore = 0;
  #spentBefore = 0;
  #keysBefore = 0;
  /** The request's stashed cells that have raised the fuel, or that were stashed before the running command. */
  #stashedBefore = 0;
  /** The script while it is paused. */
  readonly #paused = { fuel: 0, canPause: () => true };

  constructor(state: StoreState, services: ScriptServices) {
    this.#services = services;
    this.#find = callableAmong(state.config.commands);
    this.#state = state;
  }

  /** Call it when the request ends. */
  release(): void {
    this.#words.rewind();
    this.#args.begin(NONE);
    this.#sentBytes = 0;
    this.#longBytes = 0;
    this.#allLongBytes = 0;
    this.#job = null;
    this.#reply = null;
    this.#out = null;
  }

  call(words: Arguments, out: RespWriter, script: RunningScript): Cost {
    const { budget, scratch } = this.#state;
    const { fuel } = this;
    this.#keysBefore = scratch.transaction.draft.foundKeys;
    this.#stashedBefore = this.#state.pages.stashedCells;
    this.#spentBefore = budget.spent;
    budget.limit = fuel.mayBeLong
      ? budget.spent + WORK.FUEL * (fuel.sliceEnd - fuel.granted + script.fuel)
      : WORK.FUEL * fuel.earned;
    budget.spent += WORK.KEY + WORK.STEP * words.count;
    const command = this.#find(words, this.#state.settings!.featureLevel);
    const fault = typeof command === 'string' ? command : this.#faultOf(command, words);
    let run: number = RUN.DONE;
    if (fault !== null) out.error(fault);
    else if (this.effects === null) run = this.#begin(command as Callable, words, out);
    else run = this.#beginRecorded(command as Callable, words, out);
    return this.#costOf(run, script);
  }

  /**
   * Runs the commands of a script's effects. They have passed all checks and limits where they were
   * recorded. False: one of them has not ended here, so the effects are wrong.
   */
  replay(effects: EffectsReader): boolean {
    const { budget, settings } = this.#state;
    const out = this.#unread;
    budget.limit = Number.POSITIVE_INFINITY;
    this.#hasLongKey = false;
    while (effects.nextCommand(this.#args)) {
      const command = this.#find(this.#args, settings!.featureLevel);
      out.isResp3 = effects.isResp3;
      if (typeof command === 'string' || this.#begin(command, null, out) !== RUN.DONE) return false;
      out.arena.rewind();
    }
    return true;
  }

  pass(script: RunningScript): Cost {
    this.#keysBefore = this.#state.scratch.transaction.draft.foundKeys;
    this.#stashedBefore = this.#state.pages.stashedCells;
    this.#spentBefore = this.#state.budget.spent;
    return this.#costOf(RUN.DONE, script);
  }

  /** Begins the next slice of a paused script, with the budget's count at 0. Answers as `call` does. */
  resume(): Cost {
    const { budget, scratch } = this.#state;
    this.fuel.beginSlice(this.usedAtPause);
    budget.limit = WORK.FUEL * (this.fuel.sliceEnd - this.usedAtPause);
    scratch.transaction.call.args = this.#args;
    const isInCommand = this.#job !== null || this.#reply !== null;
    return this.#costOf(isInCommand ? this.#proceed() : RUN.DONE, this.#paused);
  }

  /** `run` says how far the command has come. */
  #costOf(run: number, script: RunningScript): Cost {
    const { budget, scratch, pages } = this.#state;
    const { fuel } = this;
    if (pages.stashedCells > this.#stashedBefore && fuel.mayBeLong) {
      fuel.noteRemoved(pages.stashedCells - this.#stashedBefore);
      this.#stashedBefore = pages.stashedCells;
    }
    const cost = Math.ceil((budget.spent - this.#spentBefore) / WORK.FUEL);
    const used = fuel.granted - script.fuel + cost;
    const isDue = run === RUN.PAUSED || (run === RUN.DONE && used >= fuel.sliceEnd);
    if (fuel.mayBeLong && isDue && used <= fuel.most) {
      if (scratch.transaction.call.isTooLarge) return this.#costOf(RUN.TOO_LARGE, script);
      if (script.canPause()) return this.#pause(used, script);
      // The command may use what it could at level 4.
      const limit = this.#spentBefore + WORK.FUEL * fuel.earned;
      if (run === RUN.PAUSED && budget.limit < limit) {
        budget.limit = limit;
        return this.#costOf(this.#proceed(), script);
      }
    }
    this.stop = run === RUN.PAUSED ? RUN.OUT_OF_FUEL : run;
    if (run !== RUN.DONE) return ABORT_SCRIPT;
    return cost - fuel.grant(used, scratch.transaction.draft.foundKeys - this.#keysBefore);
  }

  #pause(used: number, script: RunningScript): Cost {
    this.usedAtPause = used;
    this.#paused.fuel = script.fuel;
    this.#spentBefore -= this.#state.budget.spent;
    return PAUSE_SCRIPT;
  }

  mayCall(words: Arguments): boolean | null {
    const command = this.#find(words, this.#state.settings!.featureLevel);
    if (typeof command === 'string') return command === UNKNOWN ? null : false;
    return this.#denial(command, words) === null;
  }

  log(level: number, line: string): void {
    this.#services.log(level, line, !this.#state.scratch.transaction.progress.isRead);
  }

  #denial(command: Callable, words: Arguments) {
    return denialOf(this.rights, command, words, this.#state.scratch.transaction.draft.database);
  }

  #faultOf(command: Callable, words: Arguments): string | null {
    const denial = this.#denial(command, words);
    if (denial !== null) {
      const what =
        denial === 'command'
          ? `run the '${command.name}' command`
          : `access a ${denial === 'channel' ? denial : 'key'}`;
      return `ERR ACL failure in script: No permissions to ${what}`;
    }
    if (this.isReadOnly && hasFlag(command, COMMAND.WRITES)) {
      return 'ERR Write commands are not allowed from read-only scripts.';
    }
    let longest = 0;
    for (let word = 1; word < words.count; word++) {
      if (words.bytes[word]! > longest) longest = words.bytes[word]!;
    }
    // Lua's strings do not lie in a row. Level 4 goes by their span all the same, and misses some keys.
    const level = this.#state.settings!.featureLevel;
    this.#hasLongKey = hasLongKey(
      command,
      words,
      level >= SINCE.keyLimitEverywhere ? longest : words.spanBytes,
    );
    if (this.#hasLongKey && !takesStoredLongKeys(command, words, level)) {
      return failureText('KEY_TOO_LARGE');
    }
    const { valueBytesMax } = this.#state;
    if (longest > valueBytesMax) {
      const hasSetting = level >= SINCE.largeValues;
      return hasSetting ? tooLongText('a value', valueBytesMax) : failureText('VALUE_TOO_LARGE');
    }
    const longWord = longest > VALUE_BYTES_MAX ? longWordError(command, words) : null;
    if (longWord !== null) return longWord;
    const { observer } = this.#services;
    if (observer?.isOn) observer.noteScriptCommand(command, words);
    if (this.#state.settings!.groupCount === 1 || this.#staysInGroup(command, words)) return null;
    const { spreadPrefixes } = this.#state.settings!.named;
    if (spreadPrefixes === '') return NOT_LOCAL;
    return `${NOT_LOCAL}. The keys that start with ${spreadPrefixes} are spread over other groups than the rest`;
  }

  #staysInGroup(command: Callable, words: Arguments): boolean {
    const { config, scratch } = this.#state;
    const { call } = scratch.transaction;
    if (command.split === 'by-index') {
      const group = call.ring.groupOfPrefix(indexNameIn(command, words));
      return group === null ? call.isHome : group === config.group;
    }
    if (hasFlag(command, COMMAND.SPANS_KEYS)) {
      const prefixes = call.isHome ? command.keyPrefixes?.(words) : undefined;
      return prefixes?.every((prefix) => call.holdsPrefix(prefix)) === true;
    }
    const { ring } = call;
    const isForeign = ({ source, at, bytes }: Arguments, word: number): boolean =>
      ring.ownerOf(source, at[word]!, at[word]! + bytes[word]!) !== config.group;
    return !someKey(command, words, isForeign);
  }

  #beginRecorded(command: Callable, words: Arguments, out: RespWriter): number {
    const { scratch, hooks } = this.#state;
    const { call, draft } = scratch.transaction;
    const { draws } = call;
    const { database, hits } = draft;
    const effects = this.effects!;
    const run = this.#begin(command, words, out);
    if (run !== RUN.DONE || this.#hasLongKey) effects.cancel();
    const isUse =
      draft.isUsing &&
      draft.hits !== hits &&
      hooks.uses !== null &&
      evictionOf(this.#state) !== null;
    const leavesTrace = isUse || call.draws !== draws || draft.database !== database;
    if (!leavesTrace || hasFlag(command, COMMAND.WRITES)) return run;
    const { source, at, spanBytes } = this.#args;
    const to = effects.addCommand(words, spanBytes, out.isResp3);
    if (to >= 0) copyBytes(effects.bytes, to, source, at[0]!, spanBytes);
    return run;
  }

  /** Without `words`, the command's words are in `#args` already. */
  #begin(command: Callable, words: Arguments | null, out: RespWriter): number {
    const context = this.#state.scratch.transaction;
    const { call, draft } = context;
    if (words !== null && !this.#keep(command, words, out)) return RUN.TOO_LARGE;
    if (this.#hasLongKey && namesMissingLongKey(draft, command, this.#args)) {
      out.error(failureText('KEY_TOO_LARGE'));
      return RUN.DONE;
    }
    if ((command.flags & COMMAND.WRITES) !== 0) {
      this.beganByFreeing ??= hasFlag(command, COMMAND.FREES);
      if (context.progress.ticketAt > 0)
        heldPopsOf(this.#state).noteScriptWrite(command, this.#args);
    }
    this.#out = out;
    this.#outBefore = out.arena.used - out.arena.start;
    call.args = this.#args;
    draft.isUsing = context.list.isNoTouch ? command.touches : command.isUse;
    call.readKeys?.add(command, this.#args);
    draft.notifier?.beginCommand(command.events, this.#args);
    if (command.run !== null) this.#job = call.start(command.run, out);
    else {
      const { payload } = call;
      const { mayBeLong } = this.fuel;
      if (mayBeLong && payload.used > STEPS_RUN_BYTES) payload.used = TX_HEAD_BYTES;
      const { used } = payload;
      call.isPaged = (command.flags & COMMAND.PAGED) !== 0;
      this.#reply = beginSteps(context, command.translate!);
      if (mayBeLong) this.#sentBytes += Math.max(0, payload.used - used - this.#longBytes);
      if (payload.used > TX_BYTES_MAX + this.#allLongBytes) return RUN.TOO_LARGE;
    }
    return this.#proceed();
  }

  /** Runs the command to its end, or to the budget's limit. */
  #proceed(): number {
    const context = this.#state.scratch.transaction;
    const { call, draft, rows, budget } = context;
    const out = this.#out!;
    if (this.#job !== null && this.#job.next().done !== true) {
      return call.isTooLarge ? RUN.TOO_LARGE : RUN.PAUSED;
    }
    this.#job = null;
    if (this.#reply !== null) {
      const run = runSteps(context);
      if (run !== RUN.DONE) return run;
      call.rows.beginRows(rows.bytes, rows.used);
      this.#reply(out, call.rows);
      this.#reply = null;
    }
    draft.endCommand();
    const replyBytes = out.arena.used - out.arena.start - this.#outBefore;
    budget.spent += replyBytes;
    if (!this.fuel.mayBeLong && budget.isSpent) return RUN.OUT_OF_FUEL;
    const isTooLarge = replyBytes > call.out.bytesMax || draft.workBytes > draft.workBytesMax;
    const hasTooManyKeys = this.fuel.mayBeLong && draft.keyCount > DRAFT_KEYS_MAX;
    return isTooLarge || hasTooManyKeys ? RUN.TOO_LARGE : RUN.DONE;
  }

  /**
   * Copies the words out of Lua's memory. Those of a recorded write go straight into the effects.
   * False: the request's scripts have sent too much.
   */
  #keep(command: Callable, words: Arguments, out: RespWriter): boolean {
    const { source, at, bytes, count } = words;
    let size = 0;
    let longBytes = 0;
    for (let word = 0; word < count; word++) {
      size += bytes[word]!;
      if (bytes[word]! > VALUE_BYTES_MAX) longBytes += bytes[word]!;
    }
    this.#sentBytes += size - longBytes;
    this.#longBytes = longBytes;
    this.#allLongBytes += longBytes;
    if (this.#allLongBytes > this.#state.settings!.named.requestMemoryBytes) return false;
    const sentBytesMax = this.fuel.mayBeLong ? SENT_BYTES_MAX : TX_BYTES_MAX;
    if (size - longBytes > TX_BYTES_MAX || this.#sentBytes > sentBytesMax) return false;
    this.#state.budget.spent += size;
    const { effects } = this;
    const arena = this.#words;
    const isRecorded = effects !== null && hasFlag(command, COMMAND.WRITES);
    const recordedAt = isRecorded ? effects.addCommand(words, size, out.isResp3) : -1;
    let to = recordedAt < 0 ? arena.reserve(size) : recordedAt;
    arena.start = arena.used;
    const target = recordedAt < 0 ? arena.bytes : effects!.bytes;
    const args = this.#args;
    args.begin(target, count);
    for (let word = 0; word < count; word++) {
      copyBytes(target, to, source, at[word]!, bytes[word]!);
      args.push(to, bytes[word]!);
      to += bytes[word]!;
    }
    return true;
  }
}
