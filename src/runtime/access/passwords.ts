/**
 * Checks and hashes passwords, off the event loop.
 *
 * 1. Once a hash has matched, the process keeps an HMAC of its password. From then on the right
 *    password and every wrong one are told apart without scrypt.
 * 2. A failed login is answered late. So are all logins of that user from that address for a
 *    while, or a guesser would not wait for the answer. None is refused, so nobody is locked out.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { remember } from '../../base/lists.ts';
import type { PasswordAnswer, PasswordJob, Secret } from '../../core/access/events.ts';
import { LOCAL_ADMIN } from '../../core/access/users.ts';
import type { Clock } from '../clock.ts';
import { hostOf, isThisMachine } from './client-address.ts';
import { FairQueue } from './fair-queue.ts';
import { deriveHash, digestOf, newSalt, saltOf } from './hashes.ts';

/** Longer than scrypt takes, so the time does not show whether a user exists. */
export const FAILURE_DELAY_MS = 500;
const SUSPECT_MS = 10_000;
const REMEMBERED_MAX = 8192;

export type Check = Omit<PasswordJob, 'connection' | 'created'>;

export interface PasswordOptions {
  readonly clock: Clock;
  /** The password of LOCAL_ADMIN. Null: there is none. */
  readonly localSecret: string | null;
  /** Tests replace scrypt. */
  readonly derive?: typeof deriveHash | undefined;
}

export class Passwords {
  readonly #options: PasswordOptions;
  readonly #key = randomBytes(32);
  readonly #queue = new FairQueue<string>();
  /** By hash, the HMAC of the password that has matched it (rule 1). */
  readonly #tags = new Map<string, Buffer>();
  /** By host and user, the time until which their logins are answered late (rule 2). */
  readonly #suspects = new Map<string, number>();

  constructor(options: PasswordOptions) {
    this.#options = options;
  }

  close(): void {
    this.#queue.clear();
  }

  check(job: Check, address: string): Promise<PasswordAnswer> {
    const host = hostOf(address);
    return job.isLogin ? this.#logIn(job, host) : this.#hashAll(job, host);
  }

  async #logIn(job: Check, host: string): Promise<PasswordAnswer> {
    const { clock } = this.#options;
    const began = clock.now();
    const caller = `${host} ${job.user}`;
    const match =
      job.user === LOCAL_ADMIN
        ? this.#matchLocal(job.secrets[0]!, host)
        : await this.#match(job, job.secrets[0]!, host);
    if (match === null) return null;
    if (match === '') remember(this.#suspects, [caller, clock.now() + SUSPECT_MS], REMEMBERED_MAX);
    if (clock.now() < (this.#suspects.get(caller) ?? 0)) {
      const leftMs = Math.max(0, began + FAILURE_DELAY_MS - clock.now());
      await new Promise<void>((resolve) => clock.after(leftMs, resolve));
    }
    return match === '' ? [] : [match];
  }

  #matchLocal(secret: Secret, host: string): string {
    const { localSecret: text } = this.#options;
    if (text === null) return '';
    const isRight = timingSafeEqual(digestOf(secret), digestOf({ text, isDigest: false }));
    return isRight && isThisMachine(host) ? LOCAL_ADMIN : '';
  }

  /** The hash that matches. Empty: none does. Null: the queue is full. */
  async #match({ user, hashes }: Check, secret: Secret, host: string): Promise<string | null> {
    const digest = digestOf(secret);
    const tag = this.#tagOf(digest);
    const findKnown = (): string | undefined =>
      hashes.find((hash) => this.#tags.has(hash) && timingSafeEqual(this.#tags.get(hash)!, tag));
    const salts = new Set(hashes.map(saltOf));
    for (const salt of salts) {
      const isOpen = (): boolean =>
        findKnown() === undefined &&
        hashes.some((hash) => saltOf(hash) === salt && !this.#tags.has(hash));
      if (!isOpen()) continue;
      const run = async (): Promise<string> => {
        // An earlier task may have settled it.
        const hash = isOpen() ? await this.#derive(digest, salt) : '';
        if (hashes.includes(hash)) remember(this.#tags, [hash, tag], REMEMBERED_MAX);
        return hash;
      };
      const id = `${hashes} ${salt} ${tag.toString('hex')}`;
      if ((await this.#queue.add({ host, user, id, run })) === null) return null;
    }
    return findKnown() ?? '';
  }

  /** A user's passwords share their salt, so a login needs one scrypt for both. */
  async #hashAll(job: Check, host: string): Promise<PasswordAnswer> {
    const salt = job.hashes.length > 0 ? saltOf(job.hashes[0]!) : newSalt();
    const others = { ...job, hashes: job.hashes.filter((hash) => saltOf(hash) !== salt) };
    const answer: string[] = [];
    for (const secret of job.secrets) {
      const digest = digestOf(secret);
      const tag = this.#tagOf(digest);
      const run = (): Promise<string> => this.#derive(digest, salt);
      const task = { host, user: '', id: `${salt} ${tag.toString('hex')}`, run };
      const known = await this.#match(others, secret, host);
      const hash = known === '' ? await this.#queue.add(task) : known;
      if (hash === null) return null;
      remember(this.#tags, [hash, tag], REMEMBERED_MAX);
      answer.push(hash);
    }
    return answer;
  }

  #derive(digest: Buffer, salt: string): Promise<string> {
    return (this.#options.derive ?? deriveHash)(digest, salt);
  }

  #tagOf(digest: Buffer): Buffer {
    return createHmac('sha256', this.#key).update(digest).digest();
  }
}
