/**
 * The CERTIFICATE commands, on the catalog's record of revoked certificates (ADR 0027). The node that
 * receives REVOKE has checked that the members can do without the key. FORCE affects only that check.
 */
import {
  isKeyDigest,
  isLabel,
  LABEL_BYTES_MAX,
  REVOKED_MAX,
  REVOKED_RECORD,
  type Revocation,
  readRevocations,
  writeRevocations,
} from '../../access/revoked-keys.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { audited } from '../../commands/audit.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { COMMAND, commands, FREES, NO_KEY, READS, type Run, SLOW } from '../../commands/row.ts';

/** Work for each byte of the record. */
const TEXT_WORK = 16;
/** A word that is cut to this length is still too long to be accepted. */
const WORD_BYTES_MAX = 128;

const BAD_DIGEST = 'ERR a key digest has 64 hexadecimal digits in lower case';
const BAD_LABEL = `ERR a label has 1 to ${LABEL_BYTES_MAX} printable ASCII characters and no space`;
const FULL = `ERR ${REVOKED_MAX} certificates are revoked already; unrevoke some that have expired`;

const wordAt = (args: Arguments, word: number): string =>
  latin1(args.view(word).subarray(0, WORD_BYTES_MAX));

function read(keys: KeySpace): Revocation[] {
  const bytes = keys.bytes(keys.catalog(REVOKED_RECORD));
  keys.charge(TEXT_WORK * bytes.length);
  return readRevocations(latin1(bytes));
}

function write(keys: KeySpace, all: readonly Revocation[]): void {
  keys.replace(keys.catalog(REVOKED_RECORD), latin1Bytes(writeRevocations(all)));
}

const revoke: Run = (args, keys, out) => {
  const isForced = args.count === 5 && /^force$/i.test(wordAt(args, 4));
  if (args.count > 4 && !isForced) return out.error('ERR syntax error');
  const [digest, label] = [wordAt(args, 2), wordAt(args, 3)];
  if (!isKeyDigest(digest)) return out.error(BAD_DIGEST);
  if (!isLabel(label)) return out.error(BAD_LABEL);
  const all = read(keys);
  if (all.some((it) => it.digest === digest)) return out.integer(0);
  if (all.length >= REVOKED_MAX) return out.error(FULL);
  write(keys, [...all, { digest, label }]);
  out.integer(1);
};

const unrevoke: Run = (args, keys, out) => {
  const digest = wordAt(args, 2);
  if (!isKeyDigest(digest)) return out.error(BAD_DIGEST);
  const all = read(keys);
  const kept = all.filter((it) => it.digest !== digest);
  if (kept.length < all.length) write(keys, kept);
  out.integer(all.length - kept.length);
};

const list: Run = (_, keys, out) => {
  const all = read(keys);
  out.array(all.length);
  for (const { digest, label } of all) {
    out.array(2);
    out.string(digest);
    out.string(label);
  }
};

const ADMIN = COMMAND.ADMIN | COMMAND.CATALOG | SLOW;
const CHANGE = { record: 'revoked', audit: audited('users') } as const;

// biome-ignore format: a table
export const CERTIFICATE_COMMANDS = commands('server', SINCE.revocations, [
  ['CERTIFICATE|REVOKE key-digest label [FORCE]', -4, ADMIN | FREES, NO_KEY, revoke,
    'Makes all nodes refuse the certificates that have this public key', CHANGE],
  ['CERTIFICATE|UNREVOKE key-digest', 3, ADMIN | FREES, NO_KEY, unrevoke, 'Takes a revocation back', CHANGE],
  ['CERTIFICATE|REVOKED', 2, ADMIN | READS, NO_KEY, list, 'Returns the key digest and the label of each revoked certificate'],
]);
