/**
 * No change of users removes the last admin. From the capability `securedEntrances` on, apply checks
 * this, so two requests that each leave one admin cannot both succeed.
 *
 * An admin without a password can log in only with a certificate. Apply cannot know whether one exists,
 * so it counts such an admin, unless the change itself takes the password. The node that receives the
 * change does not count it for a client without TLS (protocol/logins.ts).
 */
import { accountIn, isAdmin, linesInForce } from './in-force.ts';
import { nameIn } from './record.ts';
import type { Account } from './rules.ts';

/** Apply replies with this text, so it is replicated behaviour. */
export const LAST_ADMIN =
  'this change would leave no admin who can log in; first add one with kv user add NAME --admin';

export const ONLY_CERTIFICATES =
  'this change would leave only admins without a password; give one a password, or connect with TLS if it has a certificate';

export type LinesChange = Readonly<Record<'before' | 'after', readonly string[]>>;

const takesPassword = ({ isOpen, passwords }: Account): boolean => isOpen || passwords.length > 0;

const hasAdmin = (lines: readonly string[], counts = takesPassword): boolean =>
  linesInForce(lines).some((line) => {
    const account = accountIn(line);
    return counts(account) && isAdmin(account);
  });

const anyone = (): boolean => true;

export function removesLastAdmin({ before, after }: LinesChange): boolean {
  if (hasAdmin(after)) return false;
  const hadPassword = new Set(before.filter((line) => takesPassword(accountIn(line))).map(nameIn));
  const hasCertificateAdmin = linesInForce(after).some(
    (line) => !hadPassword.has(nameIn(line)) && isAdmin(accountIn(line)),
  );
  return !hasCertificateAdmin && hasAdmin(before, anyone);
}

/** Whether apply would accept the change, although admins would then need a certificate. */
export const leavesOnlyCertificates = (change: LinesChange): boolean =>
  !hasAdmin(change.after) && hasAdmin(change.before) && !removesLastAdmin(change);
