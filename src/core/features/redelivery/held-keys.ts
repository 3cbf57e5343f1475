/**
 * Chooses the pops that the store holds (ADR 0033).
 *
 * 1. The setting `redeliver-prefixes` names keys whose pops are all held. A `*` at the end of a prefix is ignored.
 * 2. From feature level 8 on, these are held too: every blocking pop, the LPOP with which some workers
 *    take a job, and a script on a scheduler's sorted set or on a key of rule 1. `PROGRAMS` has those names.
 * 3. From that level on, the setting's value `off` means that nothing is held.
 *
 * Apply does not know rule 2. It holds what has a ticket, so the rule can change without a feature level.
 */

import { equalRanges } from '../../../base/copy.ts';
import { asciiBytes, encodeUtf8 } from '../../../base/text.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { COMMAND, type Command, someKey } from '../../commands/row.ts';
import { PROGRAMS } from '../../programs.ts';

const [COLON, ONE] = [0x3a, 0x31];
const QUEUE_INFIX = asciiBytes(PROGRAMS.popsWithoutBlocking.keyInfix);
const SCHEDULER_KEYS = PROGRAMS.schedulesByScript.keys.map(asciiBytes);

export type PopCommand = Pick<Command, 'name' | 'group' | 'flags' | 'keys' | 'popEnd'>;

export const isRedeliveryOff = (setting: readonly string[], level: number): boolean =>
  level >= SINCE.defaultRedelivery && setting.length === 1 && setting[0] === 'off';

export class HeldKeys {
  /** Some pops are held. */
  isOn = false;
  /** The pops of job queues are held without a setting (rule 2). */
  hasDefaults = false;
  #setting: readonly string[] = [];
  #level = 0;
  #prefixes: readonly Uint8Array[] = [];

  /** Takes the setting's value and the feature level. That costs nothing if they are the same as before. */
  follow(setting: readonly string[], level: number): void {
    if (setting === this.#setting && level === this.#level) return;
    this.#setting = setting;
    this.#level = level;
    const isOff = isRedeliveryOff(setting, level);
    this.#prefixes = isOff ? [] : setting.map((text) => encodeUtf8(text.replace(/\*$/, '')));
    this.hasDefaults = level >= SINCE.defaultRedelivery && !isOff;
    this.isOn = this.hasDefaults || this.#prefixes.length > 0;
  }

  /** Whether the key starts with one of the setting's prefixes. */
  covers(source: Uint8Array, at: number, bytes: number): boolean {
    for (const prefix of this.#prefixes) {
      if (bytes >= prefix.length && equalRanges(source, at, prefix, 0, prefix.length)) return true;
    }
    return false;
  }

  /** Whether a pop, or a script that may write, gets a ticket if it is sent alone. */
  holds(command: PopCommand, args: Arguments): boolean {
    const { source, at, bytes, count } = args;
    if (command.popEnd === null) {
      const hasOneKey = count > 3 && bytes[2] === 1 && source[at[2]!] === ONE;
      if (!hasOneKey || !this.hasDefaults) return false;
      const last = source[at[3]! + bytes[3]! - 1];
      for (const name of SCHEDULER_KEYS) {
        if (last === name[name.length - 1] && isNamed(args, name)) return true;
      }
      return this.coversAny(command, args);
    }
    if (this.hasDefaults && (command.flags & COMMAND.BLOCKS) !== 0) return true;
    if (this.hasDefaults && count === 2 && command.name === 'lpop' && isJobQueue(args)) return true;
    return this.coversAny(command, args);
  }

  /** Whether a key of a pop, or the only key of a script, starts with one of the setting's prefixes. */
  coversAny(command: PopCommand, args: Arguments): boolean {
    if (this.#prefixes.length === 0) return false;
    return command.popEnd === null
      ? this.#coversWord(args, 3)
      : someKey(command, args, this.#coversWord);
  }

  readonly #coversWord = ({ source, at, bytes }: Arguments, word: number): boolean =>
    this.covers(source, at[word]!, bytes[word]!);
}

/** Whether a script's key is this name, with or without a namespace. */
function isNamed({ source, at, bytes }: Arguments, name: Uint8Array): boolean {
  const before = bytes[3]! - name.length;
  if (before < 0 || (before > 0 && source[at[3]! + before - 1] !== COLON)) return false;
  return equalRanges(source, at[3]! + before, name, 0, name.length);
}

function isJobQueue({ source, at, bytes }: Arguments): boolean {
  const { length, 0: first } = QUEUE_INFIX;
  for (let from = at[1]!; from + length <= at[1]! + bytes[1]!; from++) {
    if (source[from] === first && equalRanges(source, from, QUEUE_INFIX, 0, length)) return true;
  }
  return false;
}
