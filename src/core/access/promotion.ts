/**
 * The users that a promotion sets, from feature level 6 on. Apply runs this code (ADR 0076).
 *
 * The source's user replaces the standby's user of the same name. But the standby's operators may not
 * know the passwords of a site that is gone, so an admin keeps its own beside those of the source.
 */
import { RIGHT } from './categories.ts';
import { classesAfter } from './command-rules.ts';
import { nameIn, readLine, writeLine } from './record.ts';
import { type Account, accountOf, PASSWORDS_MAX, rulesOf } from './rules.ts';

const isAdmin = (account: Account | null): account is Account =>
  account?.isEnabled === true &&
  account.passwords.length > 0 &&
  (classesAfter(account) & RIGHT.ADMIN) !== 0;

/** The `awaiting` lines, each with the newest passwords of its `own` namesake that have room. */
export function promotedLines({ own, awaiting }: Record<'own' | 'awaiting', readonly string[]>) {
  const ownByName = new Map(own.map((line) => [nameIn(line), line]));
  return awaiting.map((line) => {
    const namesake = ownByName.get(nameIn(line));
    if (namesake === undefined) return line;
    // Each is parsed once, however often an importer has repeated its name.
    ownByName.delete(nameIn(line));
    const user = readLine(line);
    const [before, after] = [accountOf(readLine(namesake).rules), accountOf(user.rules)];
    if (!isAdmin(before) || !isAdmin(after)) return line;
    const kept = before.passwords.filter((hash) => !after.passwords.includes(hash));
    const passwords = [...kept, ...after.passwords].slice(-PASSWORDS_MAX);
    return writeLine({ ...user, rules: rulesOf({ ...after, passwords }) });
  });
}
