/**
 * The forms of a row that the node accepts as well-formed. A row's syntax does not say everything,
 * such as that one option needs another. A malformed command is cheap, so it would pass any trial.
 */
import { BLOOM_CALLS } from '../../../sim/workloads/draws/calls/bloom.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import type { Command } from '../../../src/core/commands/row.ts';
import { type Form, fixed, formsOf, type Slot, textOf } from './forms.ts';
import { onIndex } from './search-index.ts';

/**
 * Replacements in the text of a form (`textOf`). `name=word` gives a placeholder another word, and
 * an ellipsis marks what repeats.
 */
const CORRECTIONS: readonly (readonly [RegExp, string])[] = [
  [/^(INCREX key) ENX/, '$1 EX 1000000 ENX'],
  [/^(BITOP NOT destkey key)…/, '$1'],
  [/^(BITOP (DIFF1?|ANDOR) destkey)/, '$1 key'],
  [/^(BITFIELD.*) (normal|string)…/, '$1 i64…'],
  [/^(ZADD key INCR) .*/, '$1 score member'],
  [/^(ZRANGE.*) 0 -1 BYLEX/, '$1 - + BYLEX'],
  [/^(ZRANGE(STORE)? .* 0 -1) LIMIT/, '$1 BYSCORE LIMIT'],
  [/^(ZRANGE.*) 0 -1 BYSCORE/, '$1 -inf +inf BYSCORE'],
  [/WEIGHTS…/, 'WEIGHTS'],
  [/^(X.*) threshold LIMIT/, '$1 ~ threshold LIMIT'],
  [/^JSON.STRAPPEND .*json$/, '$&="1"'],
  [/^(FT.CREATE .*(prefix|word))…/, '$1'],
  [/(?<=^FT.AGGREGATE .*)…/g, ''],
  [/^(FT.AGGREGATE .*REDUCE) reducer count( argument)?/, '$1 SUM 1 argument'],
  [/^FT.AGGREGATE .*PARAMS count/, '$&=2'],
  [/^FT.AGGREGATE .* scorer/, '$&=TFIDF'],
  [/^(FT.SEARCH .* count (field|name)).*/, '$1'],
  [/^(FT.(?:SEARCH|HYBRID) .* PARAMS) .*/, '$1 2 name value'],
  [/^FT.SEARCH .* scorer$/, '$&=TFIDF'],
  [/^FT.SEARCH .* unit$/, '$&=km'],
  [/^XCFGSET key$/, '$& IDMP-MAXSIZE 1'],
  [/^((EVAL|FCALL).*) 0 key…/, '$1 numkeys=1 key…'],
  [/^(FUNCTION LOAD.*) \S+$/, '$1 library'],
  [/^(ACL SETUSER default) rule…/, '$1 rule=on…'],
  [/^ACL CAT category/, '$&=read'],
  [/ MGET$/, '$& key'],
  [/^(ETCDAUTH ADDUSER) default/, '$1 heavy'],
  [/^MEMBER FORGET id store/, `$&=${'1'.repeat(32)}`],
  [/^AUDIT NOTE kind/, '$&=users'],
  [/^REDELIVER \S+ tickets$/, `$&=${'1'.repeat(16)}`],
  [/^(EVICTION GET) .*/, '$1 maxmemory'],
  [/^(SETTINGS GET) .*/, '$1 cluster-name'],
  // These take only a few settings.
  [/^(EVICTION SET) .*/, '$1 maxmemory 0'],
  [/^(SETTINGS SET) .*/, '$1 cluster-name value'],
  [/^(CLIENT .*TYPE) (i64|string)/, '$1 normal'],
  [/^CLIENT .*FLAGS flags/, '$&=P'],
  [/^CLIENT TRACKING .*prefix…/, '$& BCAST'],
  [/^CROSSSLOT START \S+/, '$&=1'],
];

const LIBRARY = "#!lua name=heavy\nredis.register_function('1', function() return 1 end)";

/** With these errors the node refuses a well-formed command, because of its state. */
const REFUSALS = [
  /^(BUSYKEY|BUSYGROUP|NOLEASE|NOINDEX|NOTBUSY) /,
  /LFU maxmemory policy|Idle time is not tracked|cluster support disabled|No samples available/,
  /index out of range|smaller than the target stream top item|No such message in stream/,
  /wrong type of path value|does not exist or not an? /,
  /^Duplicate field|^ERR Cursor not found/,
  /scores can't be converted into double/,
  /not found$|does not exist$|(already|item) exists$|filter is full$|No such client|no such group|is not a member/,
  /cannot be removed|has the address|is named twice|duplicate parameter|overlaps with/,
  /only a leader|only an importer|has one group|adopts no libraries|^ERR RESTORING /,
  // A form has no way to spell the bytes of a held pop.
  /held pop is not valid$/,
  /without MULTI|without any password|in tracking mode|needs RESP3/,
];

/** The first stands for CLUSTER's unknown subcommands. Only redis-py gets an answer to the second. */
const ALWAYS_UNKNOWN = ['cluster', 'sentinel|masters'];

/** Whether a short command's error shows a mistake in its words. Any error that is not listed does. */
export function isMalformed({ name, group }: Command<unknown>, error: string): boolean {
  // The keys of these commands hold strings.
  if (group === 'lease' && error.startsWith('WRONGTYPE')) return false;
  return !ALWAYS_UNKNOWN.includes(name) && !REFUSALS.some((refusal) => refusal.test(error));
}

function corrected(form: Form): Form {
  const before = textOf(form);
  const after = CORRECTIONS.reduce((text, [from, to]) => text.replace(from, to), before);
  if (after === before) return form;
  const unused = [...form];
  return after.split(' ').map((text) => {
    const [, name, word, ellipsis] = /^(.[^=…]*)(?:=([^…]+))?(…)?$/.exec(text)!;
    const isNamed = (slot: Slot): boolean => slot.name === name;
    const at = unused.findIndex(isNamed);
    const slot = at >= 0 ? unused.splice(at, 1)[0]! : (form.find(isNamed) ?? fixed(name!));
    return { ...slot, word: word ?? slot.word, repeats: ellipsis !== undefined };
  });
}

/** A member gets the address of the node itself, so no command adds one or makes the node dial. */
function completed(form: Form, own: Address): Form {
  return form.map((slot) => {
    if (slot.name === 'library' && form[1]!.word === 'LOAD') return { ...slot, word: LIBRARY };
    if (slot.name === 'chunk') return { ...slot, word: BLOOM_CALLS.choices['bloom-chunk']![1]! };
    const isMember = slot.name === 'address' && form[0]!.word === 'MEMBER';
    return isMember ? { ...slot, kind: 'fixed', word: addressText(own) } : slot;
  });
}

export const correctedFormsOf = (row: Command<unknown>): Form[] =>
  formsOf(row).map((form) => (row.group === 'search' ? onIndex(corrected(form)) : corrected(form)));

export function validFormsOf(row: Command<unknown>, own: Address): Form[] {
  const forms = correctedFormsOf(row).map((form) => completed(form, own));
  return [...new Map(forms.map((form) => [textOf(form), form])).values()];
}
