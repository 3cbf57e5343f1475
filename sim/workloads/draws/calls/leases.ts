import type { Answer } from '../../../check/reference/answer.ts';
import type { DrawnCall } from '../random-calls.ts';
import type { TypeCalls } from './index.ts';

export const LEASE_CALLS: TypeCalls = {
  letter: 'e',
  templates: [
    'LEASE GRANT key:e lease-ms granting granting',
    'LEASE GRANT key:e lease-ms granting',
    'LEASE RENEW key:e some-token lease-ms',
    'LEASE REVOKE key:e some-token',
    'LEASE GUARD key:e some-token',
    'LEASE ATTACH key:e token attached',
    'LEASE ATTACH key:e token attached',
    'LEASE INFO key:e',
    'LEASE KEYS key:e key',
    'SET key value',
    'DEL key:e',
    'RENAME key:e key:e',
  ],
  choices: {
    'some-token': ['token', 'token', '1'],
    'lease-ms': ['20', '400', '1400', '3000', '3000', 'ms'],
    granting: ['', 'OWNER member', 'Owner me', 'OWNER me', 'VALUE value', 'VALUE value', 'VALUE'],
    attached: ['1 key', '1 key', '2 key key', '2 key key:s', '3 key key:z key:l', '2 ?'],
  },
};

export const tokenName = (database: number, key: string): string => `token ${database} ${key}`;

/** Puts the last token that the client got for the key in place of the word `token`. */
export const withToken = (known: ReadonlyMap<string, number>, database: number, words: string[]) =>
  words.map((word, at) =>
    word === 'token' ? `${known.get(tokenName(database, words[at - 1]!)) ?? 1}` : word,
  );

/** A new token is the revision of its request. */
export function noteTokens(known: Map<string, number>, { commands }: DrawnCall, answer: Answer) {
  if (answer.revision === 0 || !answer.value!.includes(`:${answer.revision}\r\n`)) return;
  for (const { database, words } of commands) {
    const at = words.indexOf('GRANT');
    if (at >= 0) known.set(tokenName(database, words[at + 1]!), answer.revision);
  }
}
