/** Refuses a copy of a cluster whose state is not complete (ADR 0035). core/features/follow/completeness.ts judges that. */
import { setTimeout as sleep } from 'node:timers/promises';
import { codeOf } from '../../client/refusals.ts';
import {
  type FollowRecord,
  INCOMPLETE,
  type Incompleteness,
  incompletenessOfMove,
} from '../../core/features/follow/public.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { fieldsIn } from '../../core/switch-over/status.ts';
import type { ClusterConnection } from '../connection.ts';

export const ALLOW_FLAG = '--allow-incomplete';

/** A follower hears within a heartbeat that a restore or an import has ended. */
const LOOKS = 4;
const LOOK_EVERY_MS = 100;

const ADVICE: Readonly<Record<Incompleteness, string>> = {
  awaiting: 'Restore it first',
  restoring: 'Wait for `kv restore`, or run it again',
  copying: 'Let that finish, or use its source',
  emptied: 'Use the active cluster, or let this one follow it first',
};

/** A later version may name a state that this one does not know. */
export const stateText = (state: string): string =>
  INCOMPLETE[state as Incompleteness] ?? `incomplete (${state.replace(/[^\w -]/g, '?')})`;

/** Clients have written nothing to a cluster that a restore has closed, so no flag is needed to save it. */
const isWorthSaving = (state: Incompleteness): boolean =>
  state !== 'awaiting' && state !== 'restoring';

/**
 * Returns why no copy may be taken, or null. `isAllowed` is undefined for a command without the flag.
 */
export function whyNotCopy(state: Incompleteness | null, isAllowed?: boolean): string | null {
  if (state === null || (isAllowed === true && isWorthSaving(state))) return null;
  const flag = isAllowed === false && isWorthSaving(state) ? `${ALLOW_FLAG} takes what it has` : '';
  const cause = `the cluster is ${stateText(state)}, so a copy of it would lack keys`;
  return [cause, ADVICE[state], flag].filter(Boolean).join('. ');
}

/** Asks in Redis' protocol. Null: the keys of the databases are complete, or this user cannot find out. */
export async function incompletenessAt(cluster: ClusterConnection): Promise<Incompleteness | null> {
  for (let look = 1; ; look++) {
    const [info] = await cluster.send([['INFO', 'persistence']]);
    const told = /^apex_incomplete:(\w+)/m.exec(textOf(info!) ?? '')?.[1];
    if (told === undefined) return await askGroups(cluster);
    if (told === 'no') return null;
    if (look === LOOKS) return told as Incompleteness;
    await sleep(LOOK_EVERY_MS);
  }
}

/** For a node that lacks some groups, or has an earlier version. It needs an admin. */
async function askGroups(cluster: ClusterConnection): Promise<Incompleteness | null> {
  for (let group = 0, groups = 1; group < groups; group++) {
    const [reply] = await cluster.send([['FOLLOW', 'STATUS', `${group}`]]);
    if (reply!.kind === '-') return codeOf(reply!) === 'RESTORING' ? 'restoring' : null;
    const fields = fieldsIn(reply!.items.map((it) => textOf(it)!));
    const record = { api: 'all', ...Object.fromEntries(fields) } as FollowRecord;
    const state = incompletenessOfMove(record, 'redis');
    if (state !== null) return state;
    groups = Number(fields.get('groups'));
  }
  return null;
}
