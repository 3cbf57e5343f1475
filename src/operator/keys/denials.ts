/** Says which right a request for keys lacks. The wire protocol refuses it with only a code. */
import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { RIGHT } from '../../core/access/categories.ts';
import { ACCESS } from '../../core/access/rights.ts';
import { printable } from '../../terminal/quoting.ts';
import { type Answer, refusal } from '../http/answer.ts';
import type { Caller } from '../http/callers.ts';
import { bytesParameter, keyIn } from '../http/key-text.ts';
import { type Exchange, READING } from '../http/route.ts';

const NAME_BYTES_SHOWN = 200;

/** Throws `error` again, unless it is the denial of a request that names a key. */
export function explainDenial(
  error: unknown,
  exchange: Exchange & { caller: Caller },
  db: number,
): Answer {
  const { request, search, caller } = exchange;
  const source = keyIn(exchange);
  if (!(error instanceof ApexError && error.code === 'FORBIDDEN') || source === null) throw error;
  const { name, rights } = caller.user;
  const lacks = (access: number, key: Uint8Array) =>
    !rights.allowsKey(access, db, key, 0, key.length);
  const denial = (text: string, key: Uint8Array): Answer => {
    const shown = printable(key.subarray(0, NAME_BYTES_SHOWN));
    return refusal(403, 'FORBIDDEN', `the user ${name} ${text} the key ${shown} in database ${db}`);
  };
  const isChange = !READING.includes(request.method!);
  const written = isChange ? [bytesParameter(search, 'to') ?? [], source].flat() : [];
  const unwritable = written.find((key) => lacks(ACCESS.WRITE, key));
  if (unwritable !== undefined) return denial('may not write', unwritable);
  if (isChange && !rights.has(RIGHT.WRITE)) return denial('lacks the right write for', source);
  if (lacks(ACCESS.READ, source)) return denial('may not read', source);
  return denial('lacks a command, which ACL LOG names, for', source);
}
