import { createHash } from 'node:crypto';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { HASH_START, isHash } from '../../core/access/rules.ts';
import { LOCAL_ADMIN } from '../../core/access/users.ts';
import { SYSTEM_CLOCK } from '../clock.ts';
import { digestOf } from './hashes.ts';
import { FAILURE_DELAY_MS, Passwords } from './passwords.ts';

const HERE = '127.0.0.1:5000';
const secret = (text: string) => ({ text, isDigest: false });
const cheapHash = (digest: Buffer, salt: string) =>
  `${HASH_START}${salt}$${digest.toString('hex')}`;
const hashOf = (password: string) => cheapHash(digestOf(secret(password)), 'salt');

/** Its scrypt only counts, and its delays only add up. */
function start() {
  const counts = { derived: 0, delayedMs: 0 };
  const after = (ms: number, ring: () => void) => {
    counts.delayedMs += ms;
    ring();
    return () => {};
  };
  const passwords = new Passwords({
    clock: { now: () => 1, after },
    localSecret: 'local',
    async derive(digest, salt) {
      await turn();
      counts.derived++;
      return cheapHash(digest, salt);
    },
  });
  const logIn = (password: string, address = HERE, user = 'app') => {
    const hashes = [hashOf(`${user}-old`), hashOf(`${user}-new`)];
    return passwords.check({ isLogin: true, user, hashes, secrets: [secret(password)] }, address);
  };
  return { counts, logIn };
}

test('1,000 logins with the right password need one scrypt, and no delay', async () => {
  const { counts, logIn } = start();
  const answers = await Promise.all(Array.from({ length: 1000 }, () => logIn('app-new')));
  expect(new Set(answers.flat())).toEqual(new Set([hashOf('app-new')]));
  expect(await logIn('app-new')).toEqual([hashOf('app-new')]);
  expect(counts).toEqual({ derived: 1, delayedMs: 0 });
});

test('a flood of guesses holds back neither another address, another user nor a program', async () => {
  const { counts, logIn } = start();
  const guess = (from: number) => Array.from({ length: 500 }, (_, n) => logIn(`guess ${from + n}`));
  const early = guess(0);
  const valid = [
    ...[logIn('app-new'), logIn('app-new')],
    logIn('other-old', HERE, 'other'),
    logIn('app-old', '[::1]:5000'),
  ];
  const late = guess(500);
  expect((await Promise.all(valid)).map((answer) => answer!.length)).toEqual([1, 1, 1, 1]);
  expect(counts.derived).toBeLessThan(10);
  expect((await Promise.all([...early, ...late])).flat()).toEqual([]);
  // Once both passwords are known, a guess needs no scrypt.
  expect(counts.derived).toBeLessThan(10);
});

test('after a failure, that address waits for every answer about that user', async () => {
  const { counts, logIn } = start();
  expect(await logIn('wrong')).toEqual([]);
  expect(counts.delayedMs).toBe(FAILURE_DELAY_MS);
  expect(await logIn('app-old')).toHaveLength(1);
  expect(counts.delayedMs).toBe(2 * FAILURE_DELAY_MS);
  await logIn('app-old', '10.0.0.9:1');
  await logIn('other-old', HERE, 'other');
  expect(counts.delayedMs).toBe(2 * FAILURE_DELAY_MS);
});

test('one address cannot fill the queue', async () => {
  const { logIn } = start();
  const flood = Array.from({ length: 3000 }, (_, n) => logIn(`guess ${n}`));
  expect(await logIn('app-old', '10.0.0.9:1')).toHaveLength(1);
  expect(await flood[100]).toBeNull();
});

test("the local secret works only from the node's machine", async () => {
  const { logIn } = start();
  const from = ['127.0.0.1:1', '::ffff:127.0.0.1:1', '[::1]:1', '::1:1', '192.0.2.201:1'];
  const answers = await Promise.all(from.map((address) => logIn('local', address, LOCAL_ADMIN)));
  expect(answers.map((answer) => answer!.length)).toEqual([1, 1, 1, 1, 0]);
  expect(await logIn('other', HERE, LOCAL_ADMIN)).toEqual([]);
});

test("scrypt's hash of Redis' SHA-256 lets the password in at another node", async () => {
  const open = () => new Passwords({ clock: SYSTEM_CLOCK, localSecret: null });
  const text = createHash('sha256').update('p\xe4ss', 'latin1').digest('hex');
  const job = { user: 'app', isLogin: false, hashes: [], secrets: [{ text, isDigest: true }] };
  const hashes = (await open().check(job, HERE))!;
  expect(hashes.map(isHash)).toEqual([true]);
  const login = { ...job, isLogin: true, hashes, secrets: [secret('p\xe4ss')] };
  expect(await open().check(login, HERE)).toEqual(hashes);
});
