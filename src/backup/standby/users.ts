/**
 * The users of a standby (ADR 0076).
 *
 * 1. The source's users wait in a record until the standby opens. They are then all set.
 * 2. Opening removes nobody. So a user that the source removes is removed from the standby at once.
 * 3. A site that goes back loses the users that the active site lacks.
 * 4. Neither rule 2 nor rule 3 removes the tool's own login, which might be the last admin.
 * 5. A certificate that the source revokes is revoked at the standby at once, and stays so.
 * 6. A user of the standby becomes equal to its namesake in the source at once, unless it is the tool's login.
 *    Otherwise an old password or right would go on reading the copy. Whether a client needs a login
 *    at all is left to the guard of open copies.
 */

import { promotedLines } from '../../core/access/promotion.ts';
import { DEFAULT_USER, nameIn } from '../../core/access/record.ts';
import type { Revocation } from '../../core/access/revoked-keys.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { shellWord } from '../../terminal/quoting.ts';
import { Overtaken, unlessRefused } from '../../transfer/failure.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import type { CommandSink } from '../../transfer/follow/sink.ts';
import { asRecorded, wordsToSetUser } from '../../transfer/safety/open-copy.ts';
import { adviceAt } from '../../transfer/switch-over/advice.ts';
import { absentFrom, changedFrom, sayUsers, wouldOpen } from '../restore/users.ts';

export const usersIn = async (fence: Fence): Promise<string[]> =>
  (await fence.demand(['ACL', 'LIST'])).items.map((it) => asRecorded(textOf(it)!));

/** Returns the users that wait for the cut-over, or null if the standby refuses to tell them. */
export async function awaitingIn(fence: Fence): Promise<string[] | null> {
  const reply = await fence.demand(['FOLLOW', 'AWAITING', `${CATALOG_GROUP}`]).catch(unlessRefused);
  return reply && (textOf(reply)!.match(/[^\n]+/g) ?? []);
}

/** Rules 2 and 6, at the start and for each change of the source's users. */
export async function followUsers(
  sink: CommandSink,
  { before, after }: Record<'before' | 'after', readonly string[]>,
  progress: Progress,
) {
  const { fence } = sink;
  await removeUsers(sink, absentFrom(after, before), progress);
  if (after.length === 0) return;
  const own = await usersIn(fence);
  const login = textOf(await fence.demand(['ACL', 'WHOAMI']));
  for (const line of after.filter((it) => hasOtherIn(own, it))) {
    const name = nameIn(line);
    if (name === login && hasOtherIn(before, line))
      progress.say(
        `note: the source has changed the user ${name}, the importer's login at ${fence.name}. Change it there too`,
      );
    const closes = own.some((it) => nameIn(it) === name && wouldOpen([line], it));
    if (name === login || closes || wouldOpen(own, line)) continue;
    if (!(await sink.isIntact())) throw new Overtaken();
    const reply = await fence.demand(wordsToSetUser(line)).catch(unlessRefused);
    progress.say(
      reply === null
        ? `note: the user ${name} differs from the source's, and ${fence.name} refused to change it`
        : `changed the user ${name} at ${fence.name} to be as its source's`,
    );
  }
}

const isSameUser = (left: string, right: string): boolean =>
  left.replace(/ \d+/, '') === right.replace(/ \d+/, '');

const hasOtherIn = (lines: readonly string[], line: string): boolean =>
  lines.some((it) => nameIn(it) === nameIn(line) && !isSameUser(it, line));

export async function removeUsers(sink: CommandSink, names: readonly string[], progress: Progress) {
  const { fence } = sink;
  for (const name of names.filter((it) => it !== DEFAULT_USER)) {
    const isLogin = name === textOf(await fence.demand(['ACL', 'WHOAMI']));
    const reply = isLogin ? null : await sink.changeCatalog('DELUSER', name);
    if (reply === null) {
      const cause = isLogin ? 'this command uses that login' : 'the removal was refused';
      progress.say(
        `note: the source lacks the user ${name}, who stays at ${fence.name} because ${cause}`,
      );
    } else if (textOf(reply) === '1') {
      progress.say(`removed the user ${name} from ${fence.name}, because its source lacks it`);
    }
  }
}

/** Rule 5. A refusal must not stop the copy of the keys. */
export async function sendRevocation(
  fence: Fence,
  { digest, label }: Revocation,
  progress: Progress,
) {
  const reply = await fence.demand(['CERTIFICATE', 'REVOKE', digest, label]).catch(unlessRefused);
  if (reply === null) {
    const command = adviceAt(fence, `kv tls revoke ${shellWord(digest)}`);
    progress.say(`note: ${fence.name} refused a revocation; run: ${command}`);
  } else if (textOf(reply) === '1') {
    progress.say(`revoked the key ${digest} at ${fence.name}, as its source has done`);
  }
}

/**
 * Removes the users that the active site lacks (rule 3). The others are stored as the source's, so
 * that rule 2 covers the time until the first copy.
 */
export async function removeOldUsers(active: Fence, old: CommandSink, progress: Progress) {
  const own = await usersIn(old.fence);
  const absent = absentFrom(await usersIn(active), own);
  await removeUsers(old, absent, progress);
  const shared = own.filter((line) => ![DEFAULT_USER, ...absent].includes(nameIn(line)));
  old.write(CATALOG_GROUP, ['FOLLOW', 'USERS', shared.join('\n')], 0);
  await old.drain();
}

/** Says what opening the standby will do to its own users. Afterwards the login may no longer work. */
export async function announceUsers(
  fence: Fence,
  step: 'cut-over' | 'promotion',
  progress: Progress,
) {
  const [own, awaiting] = [await usersIn(fence).catch(unlessRefused), await awaitingIn(fence)];
  if (own === null || awaiting === null)
    return progress.say("note: the source's users replace those of the same name");
  const name = (which: string, users: readonly string[]): void =>
    sayUsers(progress, `of ${fence.name} ${which}`, users);
  const others = absentFrom(awaiting, own).filter((it) => it !== DEFAULT_USER);
  const lines = step === 'promotion' ? promotedLines({ own, awaiting }) : awaiting;
  const keeping = lines.filter((line, at) => line !== awaiting[at]);
  const replaced = lines.filter((line) => !keeping.includes(line));
  name("that the source's users replace", changedFrom(own, replaced));
  name("that keep their password, and get the source's too, with its rights", keeping.map(nameIn));
  name('that the source lacks, and that can still log in', others);
}
