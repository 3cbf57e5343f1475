/**
 * WATCH records each key's revision, and EXEC makes them the conditions of its transaction.
 *
 * The store reports a missing key as absent since its present revision,
 * and sees by itself whether the key came and went (engine/transactions/absence.ts).
 */

import { type Arguments, latin1Bytes } from '../../../commands/arguments.ts';
import { CONDITION_KIND } from '../../../commands/payload.ts';
import { error, OK, refusal } from '../../../commands/replies.ts';
import { CONDITION, NO_SUCH_REVISION, TX, TX_COMMAND_BYTES } from '../../../transaction.ts';
import type { Answer } from '../local.ts';
import { COMMAND_BYTES_MAX } from '../parser.ts';
import type { Call, Watch } from '../state.ts';

const nameOf = (database: number, key: string): string => String.fromCharCode(database) + key;

const SHORT_KEY_BYTES = 64;

/** The same for a word. It builds a short name in one step, because WATCH may have many keys. */
function nameOfWord(database: number, args: Arguments, word: number): string {
  const length = args.bytes[word]!;
  if (length > SHORT_KEY_BYTES) return nameOf(database, args.text(word));
  const codes = new Array<number>(1 + length);
  codes[0] = database;
  for (let n = 0; n < length; n++) codes[1 + n] = args.source[args.at[word]! + n]!;
  return Reflect.apply(String.fromCharCode, null, codes);
}

const keyOf = (name: string): Uint8Array => latin1Bytes(name.slice(1));

export const watch: Answer = (call, state) => {
  if (state.queue !== null) return error('ERR WATCH inside MULTI is not allowed');
  state.watch ??= { revisions: new Map(), bytes: 0, isBroken: false };
  const watched = state.watch;
  const { args, payload } = call;
  if (watched.bytes + args.spanBytes + args.count * TX_COMMAND_BYTES > COMMAND_BYTES_MAX) {
    watched.isBroken = true;
    return refusal('TRANSACTION_TOO_LARGE');
  }
  const keys: string[] = [];
  for (let word = 1; word < args.count; word++) {
    const key = nameOfWord(state.database, args, word);
    if (watched.revisions.has(key)) continue;
    keys.push(key);
    watched.bytes += key.length + TX_COMMAND_BYTES;
    payload.add(TX.CHECK, args, word).condition(CONDITION.REVISION).second(NO_SUCH_REVISION);
  }
  call.blocks = keys.length > 0;
  return (out, rows) => {
    for (const key of keys) {
      rows.next();
      watched.revisions.set(key, rows.revision);
    }
    OK(out, rows);
  };
};

export const unwatch: Answer = (_, state) => {
  state.watch = null;
  return OK;
};

export function addConditions({ list }: Call, { revisions }: Watch): void {
  const kind = CONDITION_KIND.REVISION;
  for (const [name, revision] of revisions)
    list.addCondition({ database: name.charCodeAt(0), kind, revision, key: keyOf(name) });
}
