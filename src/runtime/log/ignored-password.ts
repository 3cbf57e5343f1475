/** Warns if a node was given a password, and clients can still use the cluster without one. */
import { DEFAULT_USER, linesOf, readLine } from '../../core/access/record.ts';
import type { NodeState } from '../../node/state.ts';

const OVERRULED =
  "SETTING_IGNORED: this node was given a password, but the cluster's own users apply, and default " +
  'needs none. Use CONFIG SET requirepass';

const NOT_SHARED =
  'SETTING_IGNORED: this node was given a password, but the leader has not stored one, so other ' +
  'nodes may admit everyone. Give it to every node';

/** A leader that has the password stores it well within this time. */
const SEEDING_MS = 5000;

const turnsDefaultOn = (record: string): boolean =>
  linesOf(record)
    .map(readLine)
    .some(({ name, rules }) => name === DEFAULT_USER && rules[0] === 'on');

export function passwordWarning({ config, connections, userWatch, now }: NodeState): string | null {
  if (config.firstUsers === '') return null;
  const { users, accessControl } = connections.logins;
  if (accessControl.isSeeding) {
    const isLate = userWatch.isCaughtUp && now - (userWatch.foundAt ?? now) > SEEDING_MS;
    return isLate ? NOT_SHARED : null;
  }
  if (users.anonymous === null) return null;
  // With only a password for admin, an operator may give anonymous clients some rights on purpose.
  return users.anonymous.rights.isAll || turnsDefaultOn(config.firstUsers) ? OVERRULED : null;
}
