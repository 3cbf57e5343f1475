/**
 * Runs a script's commands on the request's draft.
 *
 * A script cannot pause. While it runs, the store's budget counts only its commands, and its limit
 * is the script's own. So a step that would pause has used the script's fuel up, on every replica.
 *
 * A script earns fuel for each stored key that it finds first. So one that goes through much data
 * gets further than one that runs away.
 */
import { copyBytes } from '../../../base/copy.ts';
import { denialOf } from '../../access/check.ts';
import { ALL_RIGHTS, type Rights } from '../../access/rights.ts';
import { Arena } from '../../arena.ts';
import { WORK } from '../../budget.ts';
import { Arguments } from '../../commands/arguments.ts';
import { failureText } from '../../commands/failures.ts';
import { COMMAND, hasFlag, someKey } from '../../commands/row.ts';
import { hasLongKey } from '../../commands/table.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { ABORT_SCRIPT, type ScriptHost } from '../../script-engine.ts';
import { TX_BYTES_MAX, TX_RESULT_BYTES_MAX, TX_WORK_BYTES_MAX } from '../../transaction.ts';
import { VALUE_BYTES_MAX } from '../../types.ts';
import type { KeyOwners, StoreState } from '../state.ts';
import { RUN } from '../transactions/progress.ts';
import { beginSteps, runSteps } from '../transactions/run.ts';
import { type Callable, findCallable, UNKNOWN } from './callable.ts';

const NONE = new Uint8Array(0);
/** So many keys earn one more budget. */
export const KEYS_PER_BUDGET = 2_000;

export class Host implements ScriptHost {
  rights: Rights = ALL_RIGHTS;
  isReadOnly = false;
  /** Whether the script's first write command was one that removes data. Null: it has had none. */
  beganByFreeing: boolean | null = null;
  /** After ABORT_SCRIPT: the RUN value that says why. */
  stop: number = RUN.DONE;
  /** The fuel that the running script has earned, and the most that it may earn. */
  earned = 0;
  earnedMax = 0;
  readonly #state: StoreState;
  /** The draft refers to the words of earlier commands, so all are kept until the request ends. */
  readonly #words = new Arena();
  readonly #args = new Arguments();
  #wordBytes = 0;
  #ring: KeyOwners | null = null;

  constructor(state: StoreState) {
    this.#state = state;
  }

  /** Call it when the request ends. */
  release(): void {
    this.#words.rewind();
    this.#args.begin(NONE);
    this.#wordBytes = 0;
  }

  call(words: Arguments, out: RespWriter): number | typeof ABORT_SCRIPT {
    const { budget, scratch } = this.#state;
    const { draft } = scratch.transaction;
    const { foundKeys } = draft;
    const before = budget.spent;
    budget.spent += WORK.KEY + WORK.STEP * words.count;
    const command = findCallable(words, this.#state.settings!.featureLevel);
    const fault = typeof command === 'string' ? command : this.#faultOf(command, words);
    this.stop = RUN.DONE;
    if (fault === null) this.stop = this.#run(command as Callable, words, out);
    else out.error(fault);
    if (this.stop !== RUN.DONE) return ABORT_SCRIPT;
    return Math.ceil((budget.spent - before) / WORK.FUEL) - this.#earn(draft.foundKeys - foundKeys);
  }

  #earn(keys: number): number {
    const { budget, settings } = this.#state;
    const perKey = Math.floor(settings!.scriptBudget / KEYS_PER_BUDGET);
    const fuel = Math.min(keys * perKey, this.earnedMax - this.earned);
    this.earned += fuel;
    budget.limit += WORK.FUEL * fuel;
    return fuel;
  }

  mayCall(words: Arguments): boolean | null {
    const command = findCallable(words, this.#state.settings!.featureLevel);
    if (typeof command === 'string') return command === UNKNOWN ? null : false;
    return this.#denial(command, words) === null;
  }

  log(level: number, line: string): void {
    const { config, scratch } = this.#state;
    config.scripts.log(level, line, !scratch.transaction.progress.isRead);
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
    if (hasLongKey(command, words)) return failureText('KEY_TOO_LARGE');
    for (let word = 1; word < words.count; word++) {
      if (words.bytes[word]! > VALUE_BYTES_MAX) return failureText('VALUE_TOO_LARGE');
    }
    if (this.#state.settings!.groupCount === 1 || this.#staysInGroup(command, words)) return null;
    return 'ERR Script attempted to access a non local key in a cluster node';
  }

  #staysInGroup(command: Callable, words: Arguments): boolean {
    const { settings, config } = this.#state;
    this.#ring ??= config.scripts.ringOf(settings!.groupCount);
    const ring = this.#ring;
    const isForeign = ({ source, at, bytes }: Arguments, word: number): boolean =>
      ring.ownerOf(source, at[word]!, at[word]! + bytes[word]!) !== config.group;
    return !hasFlag(command, COMMAND.SPANS_KEYS) && !someKey(command, words, isForeign);
  }

  #run(command: Callable, words: Arguments, out: RespWriter): number {
    const context = this.#state.scratch.transaction;
    const { call, draft, rows, budget } = context;
    if (!this.#keep(words)) return RUN.TOO_LARGE;
    if (hasFlag(command, COMMAND.WRITES)) this.beganByFreeing ??= hasFlag(command, COMMAND.FREES);
    const { pendingBytes } = out.arena;
    call.args = this.#args;
    call.readKeys?.add(command, this.#args);
    draft.notifier?.beginCommand(command.events, this.#args);
    if (command.run !== null) {
      const job = call.start(command.run, out);
      if (job !== null && job.next().done !== true) {
        return call.isTooLarge ? RUN.TOO_LARGE : RUN.OUT_OF_FUEL;
      }
    } else {
      const reply = beginSteps(context, command.translate!);
      const run = call.payload.used > TX_BYTES_MAX ? RUN.TOO_LARGE : runSteps(context);
      if (run !== RUN.DONE) return run === RUN.PAUSED ? RUN.OUT_OF_FUEL : run;
      call.rows.beginRows(rows.bytes, rows.used);
      reply(out, call.rows);
    }
    draft.endCommand();
    const replyBytes = out.arena.pendingBytes - pendingBytes;
    budget.spent += replyBytes;
    if (budget.isSpent) return RUN.OUT_OF_FUEL;
    const isTooLarge = replyBytes > TX_RESULT_BYTES_MAX || draft.workBytes > TX_WORK_BYTES_MAX;
    return isTooLarge ? RUN.TOO_LARGE : RUN.DONE;
  }

  /** Copies the words out of Lua's memory. False: the request's scripts have sent too much. */
  #keep({ source, at, bytes, count }: Arguments): boolean {
    let size = 0;
    for (let word = 0; word < count; word++) size += bytes[word]!;
    this.#wordBytes += size;
    if (this.#wordBytes > TX_BYTES_MAX) return false;
    this.#state.budget.spent += size;
    const arena = this.#words;
    let to = arena.reserve(size);
    arena.start = arena.used;
    const args = this.#args;
    args.begin(arena.bytes, count);
    for (let word = 0; word < count; word++) {
      copyBytes(arena.bytes, to, source, at[word]!, bytes[word]!);
      args.push(to, bytes[word]!);
      to += bytes[word]!;
    }
    return true;
  }
}
