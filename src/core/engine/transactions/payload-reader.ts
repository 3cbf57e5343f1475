/** Reads and validates the payload of COMMANDS and READ_COMMANDS (commands/payload.ts). */

import { getU32BE, getU64BE } from '../../../base/bytes.ts';
import { RIGHTS_BYTES_MAX, RightsDecoder } from '../../access/encoding.ts';
import { ALL_RIGHTS } from '../../access/rights.ts';
import { FEATURE_LEVEL_MAX, SINCE } from '../../capabilities.ts';
import { Arguments, COMMAND_WORDS_MAX } from '../../commands/arguments.ts';
import { hasLongKey, takesStoredLongKeys } from '../../commands/long-keys.ts';
import type { FindCommand } from '../../commands/lookup.ts';
import {
  ASKS,
  ASKS_AT,
  COMMAND_BYTES,
  CONDITION_BYTES,
  CONDITION_KIND,
  LIST_HEAD_BYTES,
} from '../../commands/payload.ts';
import { STAGED_WORD, UPLOAD } from '../../commands/pieces.ts';
import { COMMAND, type Command } from '../../commands/row.ts';
import { DATABASES, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../types.ts';

const NONE = new Uint8Array(0);

export type ListFault = 'MALFORMED' | 'KEY_TOO_LARGE' | 'VALUE_TOO_LARGE' | 'UNKNOWN_COMMAND';

/** Goes through a payload's conditions, then its commands. Reused; holds no copy. */
export class ListReader {
  bytes: Uint8Array = new Uint8Array(0);
  conditions = 0;
  commands = 0;
  rightsBytes = 0;
  /** After `validate`: what the caller's scripts may do. */
  rights = ALL_RIGHTS;
  /** Of the current condition or command. */
  database = 0;
  /** The current condition. */
  kind = 0;
  revision = 0;
  keyAt = 0;
  keyBytes = 0;
  /** The current command. */
  readonly args = new Arguments();
  isResp3 = false;
  /** After `validate`: the COMMAND bits of all commands. */
  flags = 0;
  /** After `validate`: the highest feature level that a command or the rights need. */
  level = 0;
  /** After `validate`: the keys that its scripts read are wanted. */
  asksForReadKeys = false;
  /** After `validate`: its reads do not count as uses of their keys. */
  isNoTouch = false;
  /** After `validate`: its only command names a key above the limit, which must exist. */
  hasLongKey = false;
  /** After `validate`: it has a condition that only a node may send, SUBSCRIBERS or STAGED. */
  hasNodeCondition = false;
  #at = 0;
  #end = 0;
  /** The last command that was validated, and the one that `args` holds after `restart`. */
  #validated: Command | null = null;
  #only: Command | null = null;
  readonly #decoder = new RightsDecoder();
  readonly #find: FindCommand;

  constructor(find: FindCommand) {
    this.#find = find;
  }

  /** The payload has at least LIST_HEAD_BYTES. */
  begin(bytes: Uint8Array, at: number, end: number): void {
    this.bytes = bytes;
    this.conditions = Math.min(getU32BE(bytes, at), end - at);
    this.commands = Math.min(getU32BE(bytes, at + 4), end - at);
    this.rightsBytes = Math.min(getU32BE(bytes, at + 8), end - at);
    this.#at = at + LIST_HEAD_BYTES + this.rightsBytes;
    this.#end = end;
    this.#only = null;
  }

  /** Another reader, which stands at the same place. */
  fork(): ListReader {
    const fork = new ListReader(this.#find);
    fork.bytes = this.bytes;
    fork.commands = this.commands;
    fork.#at = this.#at;
    fork.#end = this.#end;
    return fork;
  }

  get bytesLeft(): number {
    return this.#end - this.#at;
  }

  /** Drops the references to the payload. */
  end(): void {
    this.bytes = NONE;
    this.args.begin(NONE);
  }

  /** False: the payload holds no valid one. */
  nextCondition(): boolean {
    const { bytes } = this;
    const at = this.#at;
    const spare = this.#end - at - CONDITION_BYTES;
    if (spare < 0 || !this.#readHead(at, 0) || getU32BE(bytes, at + 4) >= 0x20_0000) return false;
    this.kind = bytes[at + 1]!;
    this.revision = getU64BE(bytes, at + 4);
    this.keyAt = at + CONDITION_BYTES;
    this.keyBytes = Math.min(getU32BE(bytes, at + 12), spare + 1);
    this.#at = this.keyAt + this.keyBytes;
    const isOther = this.kind <= CONDITION_KIND.STAGED && this.revision === 0;
    return this.keyBytes <= spare && (isOther || this.kind === CONDITION_KIND.REVISION);
  }

  /** The number of words of the next command. */
  get nextWords(): number {
    return Math.min(getU32BE(this.bytes, this.#at + 4), this.#end - this.#at);
  }

  /**
   * Reads the next command into `args`. False: the payload holds no valid one. By default that goes
   * for one that has a bit of ASKS too, so that only `validate` judges it.
   */
  nextCommand(asksMax = 0): boolean {
    const { bytes, args } = this;
    const end = this.#end;
    let at = this.#at;
    if (end - at < COMMAND_BYTES || !this.#readHead(at, asksMax)) return false;
    this.asksForReadKeys ||= (bytes[at + ASKS_AT]! & ASKS.READ_KEYS) !== 0;
    this.isNoTouch ||= (bytes[at + ASKS_AT]! & ASKS.NO_TOUCH) !== 0;
    const protocol = bytes[at + 1]!;
    this.isResp3 = protocol === 3;
    const words = this.nextWords;
    if (words > COMMAND_WORDS_MAX) return false;
    args.begin(bytes, words);
    for (at += COMMAND_BYTES; args.count < words;) {
      const length = end - at < 4 ? -1 : getU32BE(bytes, at) | 0;
      if (length < 0 || length > end - at - 4) return false;
      args.push(at + 4, length);
      at += 4 + length;
    }
    this.#at = at;
    return words > 0 && (protocol === 2 || protocol === 3);
  }

  /** Moves past the conditions of a valid payload, to the first command. */
  skipConditions(): void {
    for (let left = this.conditions; left > 0; left--) this.nextCondition();
  }

  /**
   * Like `validate` and `restart` in one pass, for a short payload with one command and nothing else.
   * Returns its row, whatever its level. Null: the payload is of another kind, or invalid.
   */
  readLone(bytes: Uint8Array, from: number, end: number): Command | null {
    const head = from + LIST_HEAD_BYTES;
    // Such a payload holds no key or value that is too long.
    if (end - head < COMMAND_BYTES || end - from > KEY_BYTES_MAX) return null;
    const others = getU32BE(bytes, from) | getU32BE(bytes, from + 8);
    if (others !== 0 || getU32BE(bytes, from + 4) !== 1) return null;
    const protocol = bytes[head + 1]!;
    const isPlain = (bytes[head + ASKS_AT]! | bytes[head + 3]!) === 0 && bytes[head]! < DATABASES;
    if (!isPlain || (protocol !== 2 && protocol !== 3)) return null;
    const words = getU32BE(bytes, head + 4) | 0;
    if (words < 1 || words > (end - head) >>> 2) return null;
    const { args } = this;
    args.begin(bytes, words);
    const { at: starts, bytes: lengths } = args;
    let at = head + COMMAND_BYTES;
    for (let word = 0; word < words; word++) {
      const length = end - at < 4 ? -1 : getU32BE(bytes, at) | 0;
      if (length < 0 || length > end - at - 4) return null;
      starts[word] = at + 4;
      lengths[word] = length;
      at += 4 + length;
    }
    args.count = words;
    this.#only = at === end ? this.#find(args) : null;
    this.conditions = 0;
    this.commands = 1;
    this.rights = ALL_RIGHTS;
    this.isNoTouch = false;
    this.asksForReadKeys = false;
    this.hasLongKey = false;
    this.database = bytes[head]!;
    this.isResp3 = protocol === 3;
    return this.#only;
  }

  /** Starts again after `validate`. A lone command is not parsed twice. */
  restart(at: number, end: number): void {
    const only = this.conditions === 0 && this.commands === 1 ? this.#validated : null;
    this.begin(this.bytes, at, end);
    this.#only = only;
  }

  /** The row of the next command of a valid payload. */
  next(): Command {
    if (this.#only !== null) return this.#only;
    this.nextCommand(ASKS.ANY);
    return this.#find(this.args)!;
  }

  /**
   * Returns the first fault, or null. A command above `levelMax` is unknown. After UNKNOWN_COMMAND,
   * `args` has the words.
   */
  validate(
    bytes: Uint8Array,
    at: number,
    end: number,
    levelMax = FEATURE_LEVEL_MAX,
  ): ListFault | null {
    if (end - at <= LIST_HEAD_BYTES) return 'MALFORMED';
    this.begin(bytes, at, end);
    if (this.#at >= end || this.rightsBytes > RIGHTS_BYTES_MAX) return 'MALFORMED';
    const decoded = this.#decoder.decode(bytes, at + LIST_HEAD_BYTES, this.rightsBytes);
    if (decoded === null || decoded.level > levelMax) return 'MALFORMED';
    this.rights = decoded.rights;
    this.flags = 0;
    this.hasNodeCondition = false;
    this.level = decoded.level;
    this.isNoTouch = false;
    this.asksForReadKeys = false;
    this.hasLongKey = false;
    for (let left = this.conditions; left > 0; left--) {
      if (!this.nextCondition()) return 'MALFORMED';
      if (this.kind === CONDITION_KIND.SUBSCRIBERS) {
        if (levelMax < SINCE.fullerScripts) return 'MALFORMED';
        this.level = Math.max(this.level, SINCE.fullerScripts);
        this.hasNodeCondition = true;
      }
      if (this.kind === CONDITION_KIND.STAGED) {
        const words = (this.keyBytes - UPLOAD.BYTES) / STAGED_WORD.BYTES;
        if (levelMax < SINCE.largeValues || words < 1 || words % 1 !== 0) return 'MALFORMED';
        this.level = Math.max(this.level, SINCE.largeValues);
        this.hasNodeCondition = true;
      } else if (this.keyBytes > KEY_BYTES_MAX) return 'KEY_TOO_LARGE';
    }
    const { args } = this;
    for (let left = this.commands; left > 0; left--) {
      if (!this.nextCommand(levelMax < SINCE.clientControl ? ASKS.READ_KEYS : ASKS.ANY))
        return 'MALFORMED';
      const command = this.#find(args);
      if (command === null || command.level > levelMax) return 'UNKNOWN_COMMAND';
      const released = levelMax < SINCE.redis8 ? command.beforeRedis8 : null;
      if (hasLongKey(released !== null && 'keys' in released ? released : command, args)) {
        if (this.commands > 1 || !takesStoredLongKeys(command, args, levelMax))
          return 'KEY_TOO_LARGE';
        this.hasLongKey = true;
        this.level = Math.max(this.level, SINCE.storedLongKeys);
      }
      for (let word = 1; end - at > VALUE_BYTES_MAX && word < args.count; word++) {
        if (args.bytes[word]! > VALUE_BYTES_MAX) return 'VALUE_TOO_LARGE';
      }
      this.flags |= command.flags;
      this.level = Math.max(this.level, command.level);
      this.#validated = command;
    }
    if (this.asksForReadKeys) {
      if (levelMax < SINCE.moreInScripts || (this.flags & COMMAND.SCRIPT) === 0) return 'MALFORMED';
      this.level = Math.max(this.level, SINCE.moreInScripts);
    }
    if (this.isNoTouch) this.level = Math.max(this.level, SINCE.clientControl);
    return this.#at === end ? null : 'MALFORMED';
  }

  #readHead(at: number, asksMax: number): boolean {
    this.database = this.bytes[at]!;
    const isPadded = this.bytes[at + ASKS_AT]! <= asksMax && this.bytes[at + 3] === 0;
    return this.database < DATABASES && isPadded;
  }
}
