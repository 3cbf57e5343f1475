/** Warns while a node's password does not yet protect the whole cluster. */
import { NEVER } from '../../base/units.ts';
import type { NodeFacts } from '../../runtime/node-facts.ts';

const NOT_STORED =
  'SETTING_IGNORED: this node was given a password and requires it, but the cluster has not stored ' +
  'it, so other nodes may admit everyone. Check that the cluster takes writes';

/** A cluster that takes writes stores the password well within this time. */
const SEEDING_MS = 5000;

export function passwordWarning({ userWatch, now }: NodeFacts<'now' | 'userWatch'>): string | null {
  if (!userWatch.isCaughtUp) return null;
  const isLate = now - (userWatch.foundAt ?? now) > SEEDING_MS && userWatch.seedAt !== NEVER;
  return isLate ? NOT_STORED : null;
}
