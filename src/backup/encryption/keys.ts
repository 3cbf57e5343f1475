/**
 * The keys of `--encrypt-to` and `--identity`. Only this file calls age's library (ADR 0035).
 *
 * In age's terms, a *recipient* is a public key and an *identity* is a private one. No message quotes
 * a line of a key file or an error of the library, because either may contain a private key.
 */
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import type { Decrypter, Encrypter } from 'age-encryption';
import { CommandError } from '../../client/access.ts';
import { savedTextOf } from '../../client/saved-text.ts';
import { BackupError, damaged } from '../failure.ts';

/** Files and messages name a public key by its first characters. */
const LABEL_LENGTH = 20;
const KEY_FILE_BYTES_MAX = 1024 * 1024;
const PRIVATE_KEY = /AGE-SECRET-KEY-/i;
/** It excludes plugins and hardware keys, for which the library cannot decrypt. */
const PUBLIC_KEY = /^age1(pq1)?[02-9a-z]+$/;

export interface KeyFlags {
  /** Each is a public key, or a file of public keys. */
  readonly encryptTo?: readonly string[];
  /** Each is a file of private keys. */
  readonly identity?: readonly string[];
}

/** A command has neither field unless it got the flag. */
export interface Keys {
  readonly recipients?: Recipients;
  readonly identities?: Identities;
}

type Bytes = AsyncIterable<Uint8Array>;

export async function keysOf({ encryptTo, identity }: KeyFlags): Promise<Keys> {
  return {
    ...(encryptTo && { recipients: await Recipients.read(encryptTo) }),
    ...(identity && { identities: await Identities.read(identity) }),
  };
}

const badKey = (detail: string): BackupError => new BackupError('BAD_BACKUP_KEY', detail);

const labelsOf = (publicKeys: readonly string[]): string[] =>
  [...new Set(publicKeys.map((key) => key.slice(0, LABEL_LENGTH)))].sort();

export const labelsText = (labels: readonly string[]): string =>
  labels.map((label) => `${label}…`).join(', ');

/** A plain file has no labels. */
export const areSameKeys = (left: readonly string[] = [], right: readonly string[] = []): boolean =>
  left.join() === right.join();

/** Reads a file in age's format: one key on each line, and comments after `#`. */
async function keysIn(flag: string, file: string): Promise<{ key: string; where: string }[]> {
  if (PRIVATE_KEY.test(file)) {
    const wanted = flag === '--identity' ? 'the name of a file' : 'a public key';
    throw badKey(`${flag} takes ${wanted}, but got a private key`);
  }
  const bytes = await buffer(createReadStream(file, { end: KEY_FILE_BYTES_MAX })).catch((error) => {
    throw badKey(`${flag} cannot read the file "${file}": ${error.code}`);
  });
  const { text, fault } = savedTextOf(bytes);
  if (fault !== null) throw badKey(`${flag} cannot decode ${file}: ${fault}`);
  const keys = text
    .split(/\r\n?|\n/)
    .map((line, at) => ({ key: line.trim(), where: `line ${at + 1} of ${file}` }))
    .filter(({ key }) => key !== '' && !key.startsWith('#'));
  if (keys.length === 0) throw badKey(`${flag} finds no key in ${file}`);
  return keys;
}

/** One classic key would undo the protection of the others, so age refuses a file with both kinds. */
const isPostQuantum = (key: string): boolean => key.startsWith('age1pq1');

export class Recipients {
  readonly labels: readonly string[];
  readonly #encrypter: Encrypter;

  private constructor(encrypter: Encrypter, labels: readonly string[]) {
    this.#encrypter = encrypter;
    this.labels = labels;
  }

  /** Throws BAD_BACKUP_KEY. */
  static async read(words: readonly string[]): Promise<Recipients> {
    const encrypter = new (await import('age-encryption')).Encrypter();
    const publicKeys: string[] = [];
    for (const word of words) {
      const isKey = /^(age1\w*$|ssh-\S+ )/.test(word);
      const keys = isKey ? [{ key: word, where: word }] : await keysIn('--encrypt-to', word);
      for (const { key, where } of keys) {
        if (PRIVATE_KEY.test(key)) throw badKey(`${where} is a private key, not a public one`);
        const invalid = badKey(`${where} is not a public key from age-keygen`);
        if (!PUBLIC_KEY.test(key)) throw invalid;
        if (publicKeys.some((other) => isPostQuantum(other) !== isPostQuantum(key)))
          throw badKey(`${where} and an earlier key must both be post-quantum, or neither`);
        try {
          encrypter.addRecipient(key);
          // The library refuses some keys only when it uses them.
          await encrypter.encrypt('');
        } catch {
          throw invalid;
        }
        publicKeys.push(key);
      }
    }
    return new Recipients(encrypter, labelsOf(publicKeys));
  }

  encrypt(bytes: Uint8Array): Promise<Uint8Array> {
    return this.#encrypter.encrypt(bytes);
  }

  async *encryptStream(bytes: Bytes): AsyncGenerator<Uint8Array> {
    yield* await this.#encrypter.encrypt(ReadableStream.from(bytes));
  }
}

export class Identities {
  /** The labels of their public keys. */
  readonly labels: readonly string[];
  readonly #decrypter: Decrypter;

  private constructor(decrypter: Decrypter, labels: readonly string[]) {
    this.#decrypter = decrypter;
    this.labels = labels;
  }

  /** Throws BAD_BACKUP_KEY. */
  static async read(files: readonly string[]): Promise<Identities> {
    const age = await import('age-encryption');
    const decrypter = new age.Decrypter();
    const publicKeys: string[] = [];
    for (const file of files) {
      for (const { key, where } of await keysIn('--identity', file)) {
        if (/^(age-encryption\.org|-+BEGIN AGE)/.test(key)) {
          throw badKey(`${file} is itself encrypted; use --identity <(age --decrypt ${file})`);
        }
        try {
          decrypter.addIdentity(key);
          publicKeys.push(await age.identityToRecipient(key));
        } catch {
          throw badKey(`${where} is not a private key from age-keygen`);
        }
      }
    }
    return new Identities(decrypter, labelsOf(publicKeys));
  }

  /** Null: the bytes are damaged, or are for other keys. */
  decrypt(bytes: Uint8Array): Promise<Uint8Array | null> {
    return this.#decrypter.decrypt(bytes).catch(() => null);
  }

  /** It yields only authenticated bytes. Throws BACKUP_ENCRYPTED, BACKUP_DAMAGED, or what `bytes` throws. */
  async *decryptStream(bytes: Bytes, path: string): AsyncGenerator<Uint8Array, void> {
    try {
      yield* await this.#decrypter.decrypt(ReadableStream.from(bytes));
    } catch (error) {
      if (error instanceof CommandError) throw error;
      if (/no identity matched/.test(`${error}`)) throw keyNeeded(path, [], this);
      throw damaged(path, 'is cut off or damaged, so it cannot be decrypted');
    }
  }
}

/** `labels` is empty if the file's keys are unknown. */
export function keyNeeded(path: string, labels: readonly string[], given?: Identities) {
  const to = labels.length > 0 ? ` to ${labelsText(labels)}` : given ? ' to another key' : '';
  const cause = given ? `has only the key of ${labelsText(given.labels)}` : 'is missing';
  return new BackupError('BACKUP_ENCRYPTED', `${path} is encrypted${to}, and --identity ${cause}`);
}

/** Says why a file with these recipients cannot be read. Null: it is plain, or a given key fits. */
export function keyFaultOf(path: string, labels?: readonly string[], given?: Identities) {
  if (labels === undefined || labels.some((label) => given?.labels.includes(label))) return null;
  return keyNeeded(path, labels, given);
}
