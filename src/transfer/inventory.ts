/** Finds out whether a running cluster has a holding that a tool cannot carry, or may not read. */

import { setTimeout as sleep } from 'node:timers/promises';
import { countFieldOf } from '../core/features/gap.ts';
import type { Holding } from '../core/features/holding.ts';
import type { Server, Talk } from '../core/features/talk.ts';
import type { ClusterConnection } from './connection.ts';
import { infoIn } from './redis/survey.ts';
import { converse, serverOf } from './talk.ts';

/** A pop is usually confirmed within milliseconds, so only a count that stays above 0 is believed. */
const LOOKS = 10;
const LOOK_EVERY_MS = 20;

/** Whether the cluster has any items of the holding. Null: this user cannot find out at this node. */
export async function hasAny(cluster: ClusterConnection, holding: Holding) {
  for (let look = 1; ; look++) {
    const [reply] = await cluster.send([['INFO', 'persistence']]);
    const count = infoIn(reply!).get(countFieldOf(holding));
    if (count === undefined) return await converse(listsAny(serverOf(cluster), holding));
    if (count === '0' || look === LOOKS) return count !== '0';
    await sleep(LOOK_EVERY_MS);
  }
}

/** For a node that lacks some groups, or has an earlier version. It may need an admin. */
function* listsAny(server: Server, { comparison }: Holding): Talk<boolean | null> {
  if (comparison === null) return null;
  if (comparison.form === 'listed') {
    const items = yield* comparison.list(server);
    return items && items.size > 0;
  }
  if ((yield* server.ask(comparison.probe)).kind === '-') return null;
  return (yield* comparison.page(server, new Uint8Array())).stamps.size > 0;
}
