/** A caller's rights as they travel in an entry: its rules as text. */
import { latin1, latin1Bytes } from '../commands/arguments.ts';
import { ALL_RIGHTS, type Rights } from './rights.ts';
import { accountOf, GRANTS_MAX, RULE_BYTES_MAX, rightsOf, rulesOfRights } from './rules.ts';

export const RIGHTS_BYTES_MAX = (2 * GRANTS_MAX + 1) * (RULE_BYTES_MAX + 1);

const KEPT_MAX = 64;

/** It is empty for a caller who may do everything. */
export const encodeRights = (rights: Rights): Uint8Array =>
  latin1Bytes(rights.isAll ? '' : rulesOfRights(rights).join(' '));

/** Remembers recent results, since most entries come from a few users. */
export class RightsDecoder {
  readonly #kept = new Map<string, Rights>();
  #lastText = '';
  #last = ALL_RIGHTS;

  /** Null: the bytes are not valid. */
  decode(bytes: Uint8Array, at: number, length: number): Rights | null {
    if (length === 0) return ALL_RIGHTS;
    if (this.#isLast(bytes, at, length)) return this.#last;
    const text = latin1(bytes.subarray(at, at + length));
    const rights = this.#kept.get(text) ?? parse(text);
    if (rights === null) return null;
    if (this.#kept.size === KEPT_MAX) this.#kept.clear();
    this.#kept.set(text, rights);
    this.#lastText = text;
    this.#last = rights;
    return rights;
  }

  #isLast(bytes: Uint8Array, at: number, length: number): boolean {
    const text = this.#lastText;
    if (text.length !== length) return false;
    for (let n = 0; n < length; n++) if (bytes[at + n] !== text.charCodeAt(n)) return false;
    return true;
  }
}

function parse(text: string): Rights | null {
  const account = accountOf(text.split(' '));
  return account === null ? null : rightsOf(account);
}
