/**
 * Which users a restore sets. It names those that return or change, because it may undo the removal
 * of a user or the change of a stolen password.
 */

import { ApexError } from '../../../clients/js/apex_kv.mjs';
import { isEtcdRule } from '../../core/access/etcd-rules.ts';
import { promotedLines } from '../../core/access/promotion.ts';
import { DEFAULT_USER, linesOf, nameIn, readLine } from '../../core/access/record.ts';
import type { Revocation } from '../../core/access/revoked-keys.ts';
import type { StoreState } from '../../core/store/state.ts';
import { awaitingUsersOf, revocationsOf, usersOf } from '../contents.ts';
import { BackupError } from '../failure.ts';
import { shortId } from '../manifest.ts';
import { replicaAt } from '../replica.ts';
import { planLatest } from '../timeline.ts';
import type { Job } from './target.ts';

export interface LatestUsers {
  readonly lines: readonly string[];
  readonly revocations: readonly Revocation[];
}

/**
 * The users at the archive's end, if the restore goes to an earlier moment. Otherwise null, and also
 * for a restore into the archived cluster itself, whose own users are more recent.
 */
export async function latestUsers(
  { plan, progress }: Job,
  cluster: string,
): Promise<LatestUsers | null> {
  if (shortId(cluster) === plan.archive.id) return null;
  try {
    const latest = planLatest(plan.archive).groups[0]!;
    if (latest.time <= plan.groups[0]!.time) return null;
    const { state } = await replicaAt(plan.archive, latest, progress);
    return { lines: linesOf(restoredUsersOf(state).join('\n')), revocations: revocationsOf(state) };
  } catch (error) {
    // Damage is a reason to go to an earlier moment, and must not prevent it.
    if (!(error instanceof BackupError)) throw error;
    progress.say(`note: later changes of users are unknown: ${error.detail}`);
    return null;
  }
}

/** The cluster keeps its own revocations, and refuses one of a certificate that its nodes use. */
export async function addRevocations(
  { target, progress }: Pick<Job, 'target' | 'progress'>,
  all: readonly Revocation[],
) {
  for (const [at, { digest, label }] of all.entries()) {
    progress.show('revoking certificates', at, all.length, String);
    const [reply] = (await target.ask(0, [['CERTIFICATE', 'REVOKE', digest, label]]))!;
    if (reply instanceof ApexError)
      progress.say(`note: the key ${digest} is not revoked: ${reply.detail}`);
  }
}

/** A backup of a standby also has the users that a promotion would set. */
export function restoredUsersOf(state: StoreState): string[] {
  const own = usersOf(state);
  const all = [...own, ...promotedLines({ own, awaiting: awaitingUsersOf(state) })];
  return [...new Map(all.map((line) => [nameIn(line), line])).values()];
}

/** Turns a line of ACL LIST into one of the catalog's record. */
export const asRecorded = (line: string): string => line.replace(/^user (\S+)/, '$1 0');

/** Whether this line lets anonymous clients in. */
const isOpen = (line: string): boolean => /^default \d+ on nopass /.test(line);

/** Whether this line lets anonymous clients into etcd's API. */
const isOpenForEtcd = (line: string): boolean =>
  /^default .* %etcd-auth=open /.test(line) || (isOpen(line) && !line.includes(' %etcd-auth=on '));

/** Whether this line would let anonymous clients into an API that the `own` lines keep closed. */
export const wouldOpen = (own: readonly string[], line: string): boolean =>
  [isOpen, isOpenForEtcd].some((opens) => opens(line) && !own.some(opens));

/** Whether these lines have etcd's rules, which a cluster without the capability `etcdUsers` refuses. */
export const haveEtcdRules = (lines: readonly string[]): boolean =>
  lines.some((line) => readLine(line).rules.some(isEtcdRule));

/** Of the backup's lines, those to set. A restore never lets anonymous clients into a closed cluster. */
export async function chooseUsers(
  { target, progress }: Job,
  lines: readonly string[],
  latest: readonly string[] | null,
): Promise<string[]> {
  const [listed] = (await target.write(0, [['ACL', 'LIST']])) as Buffer[][];
  const own = listed!.map((line) => asRecorded(line.toString('latin1')));
  const staysClosed = lines.some((line) => wouldOpen(own, line));
  if (staysClosed)
    progress.say('note: the user default stays as it is, so a login is still needed');
  const chosen = lines.filter((line) => !staysClosed || nameIn(line) !== DEFAULT_USER);
  const name = (which: string, users: readonly string[]): void => {
    if (users.length > 0) progress.say(`note: users ${which}: ${users.join(', ')}`);
  };
  name('that the cluster lacks, and gets from the backup', absentFrom(own, chosen));
  name('of the cluster that the backup changes', changedFrom(own, chosen));
  if (latest === null) return chosen;
  name('that were removed after that time, and return', absentFrom(latest, chosen));
  name('that were changed after that time, and go back', changedFrom(latest, chosen));
  name('that were added after that time, and are left out', absentFrom([...own, ...lines], latest));
  return chosen;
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
