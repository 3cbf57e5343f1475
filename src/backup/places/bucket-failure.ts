/** Turns the errors of the S3 library into ours, with the server's own words. */
import { BackupError } from '../failure.ts';
import { ForeignAnswer } from './bucket-answers.ts';

const QUOTE_CHARACTERS_MAX = 400;

const ADVICE = new Map([
  ['NoSuchBucket', 'Create the bucket first'],
  ['InvalidAccessKeyId', 'Check AWS_ACCESS_KEY_ID'],
  ['SignatureDoesNotMatch', 'Check AWS_SECRET_ACCESS_KEY'],
  ['AccessDenied', 'The key needs the rights to list, get, put and delete objects'],
  ['AuthorizationHeaderMalformed', "Give the bucket's region with --s3-region"],
  ['PermanentRedirect', "Give the endpoint and the region of the bucket's location"],
]);

/** OpenSSL's codes for a certificate of an unknown authority. */
const UNKNOWN_AUTHORITY = /SELF_SIGNED_CERT|^UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/;

interface LibraryError extends NodeJS.ErrnoException {
  readonly $metadata?: { readonly httpStatusCode?: number };
  /** An answer that the library could not parse, such as a proxy's page. */
  readonly $responseBodyText?: string;
}

/** 0: no server has answered. */
export const statusOf = (error: unknown): number =>
  (error as LibraryError).$metadata?.httpStatusCode ?? 0;

export const nameOf = (error: unknown): string => (error as LibraryError).name;

export function causeOf(error: unknown): string {
  const { name, message, code, $responseBodyText: page } = error as LibraryError;
  const status = statusOf(error);
  if (status === 0) return oneLine(message || code || name);
  const words = oneLine(page?.replace(/<[^<>]*>/g, ' ') ?? message);
  // The library's words for an answer without a code or a message.
  const isNamed = page === undefined && !/^(Unknown|\d+)$/.test(name);
  const quote = words === '' || words === 'UnknownError' ? '' : ` "${words}"`;
  return `${isNamed ? `${name} (HTTP ${status})` : `HTTP ${status}`}${quote}`;
}

function oneLine(text: string): string {
  const line = text.replace(/\s+/g, ' ').trim();
  return line.length > QUOTE_CHARACTERS_MAX ? `${line.slice(0, QUOTE_CHARACTERS_MAX)}…` : line;
}

/** `action` is what was tried, such as `read s3://bucket/file`. */
export function failureOf(action: string, error: unknown): BackupError {
  if (error instanceof BackupError) return error;
  const { name, code = '' } = error as LibraryError;
  const detail = `cannot ${action}: ${causeOf(error)}`;
  if (name === 'InvalidObjectState') return new BackupError('BACKUP_COLD', detail);
  if (ADVICE.has(name)) return new BackupError('BAD_PLACE', `${detail}. ${ADVICE.get(name)}`);
  if (error instanceof ForeignAnswer) {
    const advice = 'Check the endpoint, and any proxy before it';
    return new BackupError('PLACE_FAILED', `${detail} is no whole answer of S3. ${advice}`);
  }
  const advice = UNKNOWN_AUTHORITY.test(code) ? '. Name a private authority with --s3-ca' : '';
  return new BackupError('PLACE_FAILED', `${detail}${advice}`);
}
