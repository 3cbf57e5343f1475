/** Passwords without scrypt or a random salt, so that a login takes no time and a run repeats. */
import type { PasswordAnswer, PasswordJob } from '../core/access/events.ts';
import { HASH_START } from '../core/access/rules.ts';
import { digestOf } from '../runtime/access/hashes.ts';

const SALT = 'A'.repeat(22);

export const hashOf = (digest: Buffer): string =>
  `${HASH_START}${SALT}$${digest.toString('base64').replaceAll('=', '')}`;

export function answerTo({ isLogin, hashes, secrets }: PasswordJob): PasswordAnswer {
  const own = secrets.map((secret) => hashOf(digestOf(secret)));
  return isLogin ? own.filter((hash) => hashes.includes(hash)) : own;
}
