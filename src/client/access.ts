/**
 * How a tool reaches a cluster: with or without TLS, and as which user.
 *
 * It is plain data, so it can be sent to a worker. Files are read for each new connection.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import type { AccessOptions } from '../../clients/js/apex_kv.mjs';
import { attempt } from '../base/attempt.ts';
import { type ErrorCode, errorRow, type Failure, isErrorCode } from '../base/errors.ts';
import { EXIT } from '../base/exit.ts';
import type { Address } from './address.ts';
import type { Endpoint } from './endpoints.ts';
import { SAVE_AS_UTF_8, type SavedText, savedTextOf } from './saved-text.ts';
import { reasonOf } from './socket-error.ts';
import { expectingHost } from './trust.ts';

export interface TlsFiles {
  /** Null: the system's authorities. */
  readonly caFile: string | null;
  readonly certFile: string | null;
  /** Null: the key is in the certificate's file. */
  readonly keyFile: string | null;
  /** Null: the host that is dialled. */
  readonly serverName: string | null;
}

export type Login =
  | { readonly user: string; readonly password: string }
  | { readonly user: string; readonly passwordFile: string };

export interface Access {
  readonly tls: TlsFiles | null;
  readonly login: Login | null;
}

export const ANONYMOUS: Access = { tls: null, login: null };

/** Ends a command. The program prints it with its remedy, and exits with the code's status. */
export class CommandError extends Error implements Failure {
  readonly code: ErrorCode;
  readonly detail: string;

  constructor(code: ErrorCode, detail: string) {
    super(`${code} ${detail}`);
    this.code = code;
    this.detail = detail;
  }
}

export class AccessError extends CommandError {}

/** For `catch`: returns the failure of a CommandError, and throws anything else again. */
export function asFailure(error: unknown): Failure {
  if (!(error instanceof CommandError)) throw error;
  return { code: error.code, detail: error.detail };
}

/** Whether TLS has failed, or TLS, a login or a right is missing. */
export const isDenial = (code: unknown): code is ErrorCode =>
  typeof code === 'string' && isErrorCode(code) && errorRow(code).exit === EXIT.NOT_AUTHORISED;

export interface Password {
  readonly text: string;
  /** Why no other program would send this password. It is accepted only where it is already in use. */
  readonly fault: string | null;
  /** What the password contains, although its writer has probably not meant that. */
  readonly warning: string | null;
}

/** Throws AccessError. A byte-order mark and final line ends are not a part of the password. */
export function readPassword(login: Login): Password {
  if ('password' in login) {
    const stray = strayIn(login.password.replace(/[\r\n]+$/, ''));
    const cause = /[\r\n]$/.test(login.password) ? 'ends in a line break' : stray;
    const warning = cause && `the password ${cause}, and that is a part of it`;
    return { text: login.password, fault: null, warning };
  }
  const file = login.passwordFile;
  const saved = read(file, 'BAD_FLAG');
  const text = saved.text.replace(/[\r\n]+$/, '');
  if (text === '') throw new AccessError('BAD_FLAG', `the password file ${file} is empty`);
  const isUndecoded = text.includes('\ufffd') || text.includes('\0');
  const cause =
    saved.fault ?? (isUndecoded ? `the file is neither UTF-8 nor UTF-16. ${SAVE_AS_UTF_8}` : null);
  const stray = strayIn(text);
  const fault = cause
    ? `the password in ${file} cannot be decoded: ${cause}`
    : stray && `the password in ${file} ${stray}. Leave only the password in the file`;
  const isQuoted = /^(["']).*\1$/.test(text);
  const warning = isQuoted ? `the password in ${file} is in quotes, which are a part of it` : null;
  return { text, fault, warning };
}

/** What an editor or a paste leaves in a password unseen. Other programs would send the password without it. */
const STRAY_TEXTS = [
  [/[\r\n]\s*$/, 'is followed by a line of spaces'],
  [/^\s*[\r\n]/, 'comes after a blank line'],
  [/[\r\n]/, 'has several lines'],
  [/\s$/, 'ends in spaces'],
  [/^\s/, 'begins with spaces'],
  [/[\p{Cc}\p{Cf}]/u, 'has an invisible character'],
] as const;

const strayIn = (text: string): string | null =>
  STRAY_TEXTS.find(([pattern]) => pattern.test(text))?.[1] ?? null;

/** Throws AccessError. */
export const passwordOf = (login: Login): string => readPassword(login).text;

/** The same for the JavaScript library. */
export function clientOptionsOf({ tls, login }: Access): AccessOptions {
  const files = tls && {
    caFile: tls.caFile ?? '',
    certFile: tls.certFile ?? '',
    keyFile: tls.keyFile ?? tls.certFile ?? '',
    serverName: tls.serverName ?? '',
  };
  return { environment: false, tls: files ?? false, ...login };
}

/** The value of HTTP's Authorization header. */
export const basicOf = (login: Login): string =>
  `Basic ${Buffer.from(`${login.user}:${passwordOf(login)}`).toString('base64')}`;

/** For `tls.connect` and `https.request`. Throws AccessError. */
export function tlsOptionsOf(tls: TlsFiles, address: Address | Endpoint): ConnectionOptions {
  return { ...pemsOf(tls), ...expectingHost(tls.serverName ?? hostNameOf(address)) };
}

/** An endpoint is one IP address of a name, and the certificate has the name. */
function hostNameOf(address: Address | Endpoint): string {
  return 'name' in address ? address.name.replace(/^\[|\]?:\d+$/g, '') : address.host;
}

/** Throws AccessError. */
export function pemsOf({ caFile, certFile, keyFile }: TlsFiles) {
  const ca = caFile === null ? {} : { ca: certificatesIn(caFile).text };
  if (certFile === null) return ca;
  const { text: cert, first } = certificatesIn(certFile);
  if (first.validToDate.getTime() < Date.now()) {
    throw bad(certFile, `expired on ${first.validToDate.toISOString()}`);
  }
  const file = keyFile ?? certFile;
  const key = pemIn(file);
  if (key.includes('ENCRYPTED')) throw bad(file, 'has an encrypted key; use `openssl pkey` on it');
  const parsed = attempt(() => createPrivateKey(key));
  if (parsed === null) throw bad(file, 'has no private key in PEM format');
  if (!first.checkPrivateKey(parsed)) throw bad(file, `is not the key of ${certFile}`);
  return { ...ca, cert, key };
}

/** OpenSSL would skip an authority in another format in silence. */
function certificatesIn(file: string): { text: string; first: X509Certificate } {
  const text = pemIn(file);
  const first = attempt(() => new X509Certificate(text));
  if (first === null) throw bad(file, 'has no certificate in PEM format');
  return { text, first };
}

function pemIn(file: string): string {
  const { text, fault } = read(file, 'BAD_CERTIFICATE');
  if (fault === null) return text;
  throw bad(file, `cannot be decoded: ${fault}`);
}

function read(file: string, code: ErrorCode): SavedText {
  try {
    return savedTextOf(readFileSync(file));
  } catch (error) {
    throw new AccessError(code, `cannot read ${file}: ${(error as NodeJS.ErrnoException).code}`);
  }
}

const bad = (file: string, cause: string): AccessError =>
  new AccessError('BAD_CERTIFICATE', `${file} ${cause}`);

const TLS_CODE = /^(ERR_(SSL|TLS)_|EPROTO$|UNABLE_TO_|INVALID_(CA|PURPOSE)$)|CERT/;

/** Why the handshake failed. Null: the error is not about TLS. */
export function tlsFailureOf(error: NodeJS.ErrnoException): string | null {
  const { code = '', message } = error;
  if (/wrong version number|packet length too long|before secure TLS/.test(message)) {
    return 'it ended the handshake; does the node run with --tls?';
  }
  if (!TLS_CODE.test(code)) return null;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `${message}; give one with --tls-server-name`;
  const isUnknown = /^UNABLE_TO_|SELF_SIGNED|SIGNATURE_FAILURE/.test(code);
  if (isUnknown) return `its certificate is from another authority; give that with --tls-ca`;
  return /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? reasonOf(error);
}
