/** The access port's work on passwords, with a hash that costs nothing and hides nothing. */
import type { PasswordAnswer, PasswordJob } from '../../src/core/access/events.ts';
import { HASH_START } from '../../src/core/access/rules.ts';
import type { AccessPort } from '../../src/ports/access.ts';

export function hashOf(password: string): string {
  const hex = Array.from(password, (character) => character.charCodeAt(0).toString(16)).join('');
  return `${HASH_START}${'s'.repeat(22)}$${hex.slice(-43).padStart(43, '0')}`;
}

/** Tokens without cryptography. */
export const TOKENS: Pick<AccessPort, 'signToken' | 'isTokenSigned'> = {
  signToken: (secret, text) => `${secret}${text}`,
  isTokenSigned: (secret, text, signature) => signature === `${secret}${text}`,
};

export function answerTo({ isLogin, hashes, secrets }: PasswordJob): PasswordAnswer {
  const own = secrets.map(({ text }) => hashOf(text));
  return isLogin ? own.filter((hash) => hashes.includes(hash)) : own;
}
