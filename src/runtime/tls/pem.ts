/** Reads certificates and keys in the forms that other tools and editors write. */

import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { attempt } from '../../base/attempt.ts';
import { savedTextOf } from '../../client/saved-text.ts';

const FILE_BYTES_MAX = 4 * 1024 * 1024;
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----(.*?)(-----END \1-----|(?=-----BEGIN )|$)/gs;
const CERTIFICATE_LABEL = /^(X509 |TRUSTED )?CERTIFICATE$/;
const KEY_LABEL = /PRIVATE KEY$/;
const DER_SEQUENCE = 0x30;
const BINARY_HINT = 'If it is PKCS#12, convert it with `openssl pkcs12 -nodes -in FILE`';
const READ_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'this user may not read it',
};

export interface TlsFile {
  readonly path: string;
  readonly bytes: Buffer;
}

/** The message names the file and the cause, and never quotes the content. */
export class BadFile extends Error {
  constructor({ path }: { readonly path: string }, cause: string) {
    super(`${path}: ${cause}`);
  }
}

interface Block {
  readonly label: string;
  readonly body: string;
}

export async function readTlsFile(path: string): Promise<TlsFile> {
  try {
    const status = await stat(path);
    if (!status.isFile()) throw new Error('it is not a regular file');
    if (status.size > FILE_BYTES_MAX) throw new Error('it is larger than 4 MiB');
    return { path, bytes: await readFile(path) };
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    throw new BadFile({ path }, READ_ERRORS[code] ?? message);
  }
}

/** At least one, in the file's order. */
export function certificatesIn(file: TlsFile): X509Certificate[] {
  const blocks = blocksIn(file);
  const wanted = blocks.filter(({ label }) => CERTIFICATE_LABEL.test(label));
  if (wanted.length === 0) {
    const binary = attempt(() => new X509Certificate(file.bytes));
    if (binary === null) throw missing(file, 'certificate', blocks);
    return [binary];
  }
  return wanted.map((block, at) => {
    const certificate = attempt(() => new X509Certificate(pemOf(block)));
    if (certificate === null) throw new BadFile(file, `certificate ${at + 1} is damaged`);
    return certificate;
  });
}

export function keyIn(file: TlsFile): KeyObject {
  const blocks = blocksIn(file);
  const [block, another] = blocks.filter(({ label }) => KEY_LABEL.test(label));
  if (block === undefined) return binaryKey(file, blocks);
  if (another !== undefined) throw new BadFile(file, 'it has more than one private key');
  if (`${block.label} ${block.body}`.match(/^ENCRYPTED |Proc-Type:/)) throw encrypted(file);
  const key = attempt(() => createPrivateKey(pemOf(block)));
  if (key !== null) return key;
  const isSsh = block.label.startsWith('OPENSSH');
  throw new BadFile(
    file,
    isSsh ? 'it is a key for SSH, not for TLS' : 'the private key is damaged',
  );
}

function binaryKey(file: TlsFile, blocks: readonly Block[]): KeyObject {
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key: file.bytes, format: 'der', type });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_MISSING_PASSPHRASE') throw encrypted(file);
    }
  }
  throw missing(file, 'private key', blocks);
}

const encrypted = (file: TlsFile): BadFile =>
  new BadFile(file, 'the private key is encrypted. Decrypt it with `openssl pkey -in FILE`');

function missing(file: TlsFile, what: string, blocks: readonly Block[]): BadFile {
  if (file.bytes.length === 0) return new BadFile(file, 'the file is empty');
  const { fault } = savedTextOf(file.bytes);
  if (fault !== null) return new BadFile(file, fault);
  const labels = [...new Set(blocks.map(({ label }) => label))].join(' and ');
  if (labels !== '') return new BadFile(file, `it has no ${what}, only ${labels}`);
  const hint = file.bytes[0] === DER_SEQUENCE ? `. ${BINARY_HINT}` : '';
  return new BadFile(file, `it has no ${what} in PEM or DER format${hint}`);
}

function blocksIn(file: TlsFile): Block[] {
  return [...savedTextOf(file.bytes).text.matchAll(BLOCK)].map(([, label = '', body = '', end]) => {
    if (end === '') throw new BadFile(file, `it is cut off: BEGIN ${label} has no END line`);
    return { label, body };
  });
}

/** A block that was pasted from YAML or JSON has indentation, or `\n` for its line ends. */
export function pemOf({ label, body }: Block): string {
  const lines = body.replace(/\s|\\[rn]/g, '').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

export const keyPem = (key: KeyObject): string =>
  key.export({ type: 'pkcs8', format: 'pem' }).toString();
