/**
 * Which users a restore sets (ADR 0035). They are the latest that the place has, whatever the restored
 * moment, because earlier ones would undo the removal of a user or the change of a stolen password.
 */

import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { accountIn, isAdmin, linesInForce } from '../../core/access/in-force.ts';
import { promotedLines } from '../../core/access/promotion.ts';
import { linesOf, nameIn, readLine } from '../../core/access/record.ts';
import type { Revocation } from '../../core/access/revoked-keys.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import type { Progress } from '../../terminal/progress.ts';
import { CLOSED, type Exposure, exposureOf } from '../../transfer/safety/exposure.ts';
import { asRecorded } from '../../transfer/safety/open-copy.ts';
import { awaitingUsersOf, revocationsOf, usersOf } from '../contents.ts';
import { BackupError } from '../failure.ts';
import { replicaAt } from '../replica.ts';
import { planLatest } from '../timeline.ts';
import type { Job } from './target.ts';

const SKIPPED = 'an entry that is left out changes them';

interface LatestUsers {
  readonly lines: readonly string[];
  readonly revocations: readonly Revocation[];
}

/** The users at the archive's end cannot be read. `cause` says why. */
interface UnknownUsers {
  readonly cause: string;
  /** A replay has failed, so nothing shows that they have changed at all. */
  readonly isDamage?: true;
}

/**
 * Returns the users at the archive's end, or null if the plan reaches that end in group 0. With
 * `passesStops`, an entry that `--before-entry` names is only skipped.
 */
async function latestUsers(
  { plan, account }: Job,
  passesStops: boolean,
): Promise<LatestUsers | UnknownUsers | null> {
  const recovered = plan.groups[0]!.bases[0]!;
  if (recovered.manifest.hasOldUsers) {
    return { cause: `${recovered.path} has left out entries that change them` };
  }
  const { omissions = null } = plan.archive;
  const isStopped = passesStops && omissions?.stopsIn(CATALOG_GROUP) === true;
  const archive = isStopped
    ? { ...plan.archive, omissions: omissions.withoutStops() }
    : plan.archive;
  try {
    const latest = planLatest(archive).groups[0]!;
    if (!isStopped && latest.time <= plan.groups[0]!.time) return null;
    const { state } = await replicaAt(archive, latest, account.progress);
    if (archive.omissions?.hasSkippedAccess) return { cause: SKIPPED };
    return { lines: restoredUsersOf(state), revocations: revocationsOf(state) };
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    return { cause: error.detail, isDamage: true };
  }
}

/**
 * Returns the users and the revocations that a restore takes. `state` is group 0 at the restored moment.
 * A key that was stolen after that moment is still stolen, so `takesOld` does not concern revocations.
 */
export async function accessToRestore(
  job: Job,
  state: StoreState,
  takesOld: boolean,
): Promise<LatestUsers> {
  const { plan, account } = job;
  const earlier = { lines: restoredUsersOf(state), revocations: revocationsOf(state) };
  const later = await latestUsers(job, !takesOld);
  const latest = later ?? (plan.archive.omissions?.hasSkippedAccess ? { cause: SKIPPED } : null);
  if (latest === null) return earlier;
  if ('cause' in latest) {
    const text = `later changes of users are unknown: ${latest.cause}`;
    // Damage is a reason to go to an earlier moment, and need not stop a cluster that had no users.
    const mayHaveUsers = earlier.lines.length > 0 || !('isDamage' in latest);
    if (mayHaveUsers && !takesOld) throw new BackupError('RESTORE_OLD_USERS', text);
    account.progress.say(`note: ${text}`);
    return earlier;
  }
  sayLaterChanges(account.progress, { earlier: earlier.lines, latest: latest.lines }, takesOld);
  return takesOld ? { ...latest, lines: earlier.lines } : latest;
}

/** What the backup's cluster last showed without a login. If that is unknown, the plan's moment tells. */
export async function latestExposure(job: Job): Promise<Exposure> {
  const latest = await latestUsers(job, true);
  if (latest !== null && 'lines' in latest) return exposureOf(latest.lines);
  if (latest !== null && !latest.isDamage) return CLOSED;
  const { state } = await replicaAt(job.plan.archive, job.plan.groups[0]!, job.account.progress);
  return exposureOf(restoredUsersOf(state));
}

/** The cluster keeps its own revocations, and refuses one of a certificate that its nodes use. */
export async function addRevocations(
  { target, account }: Pick<Job, 'target' | 'account'>,
  all: readonly Revocation[],
) {
  for (const [at, { digest, label }] of all.entries()) {
    account.progress.show('revoking certificates', at, all.length, String);
    const [reply] = (await target.ask(0, [['CERTIFICATE', 'REVOKE', digest, label]]))!;
    if (reply instanceof ApexError)
      account.miss({
        part: 'users',
        text: `the key ${digest} is not revoked: ${reply.detail}`,
      });
  }
}

/** A backup of a standby also has the users that a promotion would set. */
export function restoredUsersOf(state: StoreState): string[] {
  const own = usersOf(state);
  const all = [...own, ...promotedLines({ own, awaiting: awaitingUsersOf(state) })];
  const lines = [...new Map(all.map((line) => [nameIn(line), line])).values()];
  return [...linesInForce(lines)];
}

/** Whether this line lets anonymous clients in. */
const isOpen = (line: string): boolean => /^default \d+ on nopass /.test(line);

/** Whether this line lets anonymous clients into etcd's API. */
const isOpenForEtcd = (line: string): boolean =>
  /^default .* %etcd-auth=open /.test(line) || (isOpen(line) && !line.includes(' %etcd-auth=on '));

/** Whether this line would let anonymous clients into an API that the `own` lines keep closed. */
export const wouldOpen = (own: readonly string[], line: string): boolean =>
  [isOpen, isOpenForEtcd].some((opens) => opens(line) && !own.some(opens));

/**
 * Of another cluster's lines, those to set. They never let anonymous clients into a closed cluster, and
 * never take its last admin.
 */
export function usersToSet(own: readonly string[], lines: readonly string[]): string[] {
  const closed = lines.filter((line) => !wouldOpen(own, line));
  const names = new Set(closed.map(nameIn));
  const isOfAdmin = (line: string): boolean => isAdmin(accountIn(line));
  if (closed.some(isOfAdmin) || own.some((it) => !names.has(nameIn(it)) && isOfAdmin(it)))
    return closed;
  // An admin without a login is not worth keeping, because it would leave the copy open.
  const admins = own.filter((it) => isOfAdmin(it) && !isOpen(it)).map(nameIn);
  return closed.filter((line) => !admins.includes(nameIn(line)));
}

/** Of the backup's lines, those to set. It names the users that come or change. */
export async function chooseUsers(
  { target, account }: Job,
  lines: readonly string[],
): Promise<string[]> {
  const [listed] = (await target.write(0, [['ACL', 'LIST']])) as Buffer[][];
  const own = listed!.map((line) => asRecorded(line.toString('latin1')));
  if (lines.some((line) => wouldOpen(own, line)))
    account.progress.say('note: the user default stays as it is, so a login is still needed');
  const chosen = usersToSet(own, lines);
  sayUsers(
    account.progress,
    'that the cluster lacks, and gets from the backup',
    absentFrom(own, chosen),
  );
  sayUsers(account.progress, 'of the cluster that the backup changes', changedFrom(own, chosen));
  return chosen;
}

export function sayUsers(progress: Progress, which: string, users: readonly string[]): void {
  if (users.length > 0) progress.say(`note: users ${which}: ${users.join(', ')}`);
}

/** Names the differences between the users of the restored moment and the latest ones. */
function sayLaterChanges(
  progress: Progress,
  { earlier, latest }: Record<'earlier' | 'latest', readonly string[]>,
  takesOld: boolean,
): void {
  const [old, now] = [linesOf(earlier.join('\n')), linesOf(latest.join('\n'))];
  const say = (what: string, effects: readonly [string, string], users: readonly string[]) =>
    sayUsers(
      progress,
      `that were ${what} after that time, and ${effects[Number(takesOld)]}`,
      users,
    );
  say('removed', ['stay removed', 'return'], absentFrom(now, old));
  say('changed', ['stay so', 'go back'], takesOld ? changedFrom(now, old) : changedFrom(old, now));
  say('added', ['stay', 'are left out'], absentFrom(old, now));
}

export function absentFrom(others: readonly string[], lines: readonly string[]): string[] {
  const names = new Set(others.map(nameIn));
  return lines.map(nameIn).filter((name) => !names.has(name));
}

/** Such as `ann (enabled, password, rights)`. */
export function changedFrom(others: readonly string[], lines: readonly string[]): string[] {
  const byName = new Map(others.map((line) => [nameIn(line), partsOf(line)]));
  return lines.flatMap((line) => {
    const before = byName.get(nameIn(line));
    if (before === undefined) return [];
    const after = partsOf(line);
    const changes = [
      ...(after.state === before.state ? [] : [after.state === 'on' ? 'enabled' : 'disabled']),
      ...(after.password === before.password ? [] : ['password']),
      ...(after.rights === before.rights ? [] : ['rights']),
    ];
    return changes.length === 0 ? [] : [`${nameIn(line)} (${changes.join(', ')})`];
  });
}

function partsOf(line: string) {
  const [state, ...rules] = readLine(line).rules;
  const isPassword = (rule: string): boolean => rule === 'nopass' || rule.startsWith('#');
  const rights = rules.filter((rule) => !isPassword(rule)).join(' ');
  return { state, password: rules.filter(isPassword).join(' '), rights };
}
