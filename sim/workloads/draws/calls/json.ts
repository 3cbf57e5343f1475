import { latin1 } from '../../../../src/core/commands/arguments.ts';
import { JSON_TYPE } from '../../../../src/core/features/json/document.ts';
import { TEXT_ID } from '../../../../src/core/features/json/rdb.ts';
import { bytesOf } from '../../../check/reference/commands.ts';
import { payloadOf } from '../../../check/reference/payloads.ts';
import type { TypeCalls } from './index.ts';

const DOCUMENT = '{"n":1,"s":"x","t":true,"l":[1,2.50,"x"],"o":{"n":2.0,"l":[],"t":false}}';
/** A document with the first leaves its key's record, and one with the second has a large record. */
const LONG_STRINGS = [4_100, 17_000].map((bytes) => `"${'e'.repeat(bytes)}"`);

const payloadOfText = (text: string): string =>
  latin1(payloadOf({ type: JSON_TYPE, id: TEXT_ID, strings: [bytesOf(text)] }));

/** What RESTORE gets for a JSON key. */
export const JSON_PAYLOADS: readonly string[] = [DOCUMENT, '[ 1e1 ]', '[1,'].map(payloadOfText);

/** It is not among TYPE_CALLS, because tests also draw those at feature levels without JSON. */
export const JSON_CALLS: TypeCalls = {
  letter: 'j',
  templates: [
    'JSON.SET key:j $ json-document',
    'JSON.SET key:j . json-document json-condition',
    'JSON.SET key:j json-path json-value json-condition',
    'JSON.SET key:j $.s json-long',
    'JSON.MSET key:j $ json-document key:j json-path json-value',
    'JSON.MERGE key:j json-path json-patch',
    'JSON.GET key:j json-reading json-reading',
    'JSON.MGET key:j key:j json-path',
    'JSON.DEL key:j json-path',
    'JSON.FORGET key:j json-path',
    'JSON.CLEAR key:j json-path',
    'JSON.TYPE key:j json-path',
    'JSON.RESP key:j json-path',
    'JSON.DEBUG MEMORY key:j json-path',
    'JSON.NUMINCRBY key:j json-path number',
    'JSON.NUMMULTBY key:j json-path number',
    'JSON.NUMPOWBY key:j json-path index',
    'JSON.TOGGLE key:j json-path',
    'JSON.STRAPPEND key:j json-path json-value',
    'JSON.STRLEN key:j json-path',
    'JSON.OBJKEYS key:j json-path',
    'JSON.OBJLEN key:j json-path',
    'JSON.ARRAPPEND key:j json-path json-value json-value',
    'JSON.ARRINSERT key:j json-path index json-value',
    'JSON.ARRINDEX key:j json-path json-value index',
    'JSON.ARRLEN key:j json-path',
    'JSON.ARRPOP key:j json-path index',
    'JSON.ARRTRIM key:j json-path index index',
    'RENAME key:j key:j',
    'COPY key:j key:j copying copying',
    'MOVE key:j database',
    'PEXPIRE key:j ms',
    'DUMP key:j',
    'RESTORE key:j lasting json-payload REPLACE',
    'OBJECT ENCODING key:j',
    'TYPE key:j',
  ],
  choices: {
    'json-document': [DOCUMENT, DOCUMENT, DOCUMENT, '{"n":0,"l":[[]],"n":7}', '[1,[2]]', '{"n":'],
    'json-value': ['1', '"x"', '"\\u00e9"', 'null', '[1]', '{"n":3}', '1e2', '?'],
    'json-long': LONG_STRINGS,
    'json-patch': ['{"n":null,"m":{"x":null}}', '{"o":{"s":"y"}}', 'json-value'],
    'json-condition': ['', '', 'NX', 'XX', '?'],
    'json-path': ['$', '.', '$.*', '$..n', '$..l', '.l', 'o.n', '$.s', '$..t', 'json-rare-path'],
    'json-rare-path': ['$.l[-1]', '$.l[:2]', '$.new', '$.l[?(@>1)]', '$[?(@=~"^x")]', '.no', '$['],
    'json-reading': ['', '', 'json-path', 'json-path', 'INDENT _ NEWLINE /'],
  },
};
