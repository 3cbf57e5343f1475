/** A caller's rights as they travel in an entry: its rules as text. */

import { SINCE } from '../capabilities.ts';
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import { COMMAND_RULE_BYTES_MAX, COMMAND_RULES_MAX } from './command-rules.ts';
import { ALL_RIGHTS, type Rights } from './rights.ts';
import { accountOf, GRANTS_MAX, RULE_BYTES_MAX, rightsOf, rulesOfRights } from './rules.ts';

const GRANTS_BYTES_MAX = (2 * GRANTS_MAX + 1) * (RULE_BYTES_MAX + 1);
export const RIGHTS_BYTES_MAX = GRANTS_BYTES_MAX + COMMAND_RULES_MAX * (COMMAND_RULE_BYTES_MAX + 1);

const KEPT_MAX = 64;

/** It is empty for a caller who may do everything. */
export const encodeRights = (rights: Rights): Uint8Array =>
  latin1Bytes(rights.isAll ? '' : rulesOfRights(rights).join(' '));

export interface Decoded {
  readonly rights: Rights;
  /** The lowest feature level that can read them. */
  readonly level: number;
}

const EVERY_RIGHT: Decoded = { rights: ALL_RIGHTS, level: 0 };

/** Remembers recent results, since most entries come from a few users. */
export class RightsDecoder {
  readonly #kept = new Map<string, Decoded>();
  #lastText = '';
  #last = EVERY_RIGHT;

  /** Null: the bytes are not valid. */
  decode(bytes: Uint8Array, at: number, length: number): Decoded | null {
    if (length === 0) return EVERY_RIGHT;
    if (this.#isLast(bytes, at, length)) return this.#last;
    const text = latin1(bytes.subarray(at, at + length));
    const decoded = this.#kept.get(text) ?? parse(text);
    if (decoded === null) return null;
    if (this.#kept.size === KEPT_MAX) this.#kept.clear();
    this.#kept.set(text, decoded);
    this.#lastText = text;
    this.#last = decoded;
    return decoded;
  }

  #isLast(bytes: Uint8Array, at: number, length: number): boolean {
    const text = this.#lastText;
    if (text.length !== length) return false;
    for (let n = 0; n < length; n++) if (bytes[at + n] !== text.charCodeAt(n)) return false;
    return true;
  }
}

function parse(text: string): Decoded | null {
  const rules = text.split(' ');
  for (const level of [SINCE.users, SINCE.commandRights, SINCE.json]) {
    const fits = level >= SINCE.commandRights || text.length <= GRANTS_BYTES_MAX;
    const account = fits ? accountOf(rules, level) : null;
    if (account !== null) return { rights: rightsOf(account), level };
  }
  return null;
}
