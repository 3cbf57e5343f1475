/** Finds out what answers at a source's addresses, before a promotion. */

import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError, isDenial } from '../../client/access.ts';
import { Unserved } from '../../client/failover.ts';
import { RespCaller } from '../../client/resp-caller.ts';
import { entryOf, marksToCheck, verdictOnMark } from '../../core/switch-over/history.ts';
import type { Sighting } from '../../core/switch-over/state.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { type Named, namesOf } from '../../transfer/switch-over/advice.ts';
import { Source } from '../source.ts';
import type { ClusterAccess } from './origin.ts';
import { throwOfSource } from './source-flags.ts';

const SILENCE_MS_MAX = 5000;
/** The importer reports every second. */
const REPORTS_WITHIN_MS = 3000;
const POLL_MS = 100;

export interface Lookout extends Named {
  look(): Promise<Sighting>;
}

/** Either kind of port may be closed to this machine while clients still reach the source. */
export const lookoutFor = (from: ClusterAccess, standby: Fence): Lookout => ({
  ...namesOf(from),
  async look() {
    const sightings = await Promise.all(
      [atHttpPorts(from, standby), ...atClientPorts(from)].map((asking) =>
        asking.catch(throwOfSource).catch(sightingOf),
      ),
    );
    return sightings.find(({ kind }) => kind !== 'nothing') ?? { kind: 'nothing' };
  },
});

/** The URL may be mistyped, or only this machine may be cut off. The standby's importer then knows better. */
export const withImporter = (lookout: Lookout, standby: Fence): Lookout => ({
  ...lookout,
  async look() {
    const seen = await lookout.look();
    const isAbsent =
      seen.kind === 'nothing' || (seen.kind === 'cluster' && !seen.serves.includes(true));
    return isAbsent && (await isStillFed(standby)) ? { kind: 'importer' } : seen;
  },
});

/** A report may be from just before the source was lost, so only a look after this call counts. */
async function isStillFed(standby: Fence): Promise<boolean> {
  const endAt = performance.now() + REPORTS_WITHIN_MS;
  const first = await standby.report();
  for (let it = first; it?.isSourceUp === true; it = await standby.report()) {
    if (it.currentAt > first!.now) return true;
    if (it.now - it.reportedAt > REPORTS_WITHIN_MS || performance.now() > endAt) break;
    await sleep(POLL_MS);
  }
  return false;
}

function sightingOf(error: unknown): Sighting {
  if (!(error instanceof CommandError)) throw error;
  return isDenial(error.code) ? { kind: 'denial', detail: error.message } : { kind: 'nothing' };
}

async function atHttpPorts(from: ClusterAccess, standby: Fence): Promise<Sighting> {
  // A node that is starting would otherwise look like one whose HTTP port is closed.
  const patienceMs = Math.min(from.timeoutMs, SILENCE_MS_MAX);
  const source = await Source.open(from.http, from.access, 'backup', patienceMs);
  const asking = Array.from({ length: source.groups }, (_, group) =>
    source.position(group).then(
      () => true,
      (error) => (sightingOf(error).kind === 'nothing' ? false : Promise.reject(error)),
    ),
  );
  const serves = await Promise.all(asking);
  // The obstacle only chooses the advice. A source that has just answered must not count as lost.
  const obstacle = serves.includes(false)
    ? undefined
    : await obstacleAt(source, standby).catch(() => undefined);
  return { kind: 'cluster', cluster: source.cluster, serves, obstacle };
}

/** Call it after each group has told its position, which also tells whether it is complete. */
async function obstacleAt(source: Source, standby: Fence) {
  if (source.incomplete.some(Boolean)) return 'source-incomplete';
  const marks = marksToCheck(await standby.statuses());
  for (const mark of marks.filter(({ history }) => history === source.cluster)) {
    const entry = { group: Number(mark.source), index: entryOf(mark) };
    if (verdictOnMark(mark, await source.historyAt(entry)) === 'other') return 'source-diverged';
  }
  return undefined;
}

/** An error reply counts as an answer. A proxy that only accepts the connection does not. */
function atClientPorts({ nodes, access, timeoutMs }: ClusterAccess): Promise<Sighting>[] {
  return nodes.map(async (node): Promise<Sighting> => {
    const caller = new RespCaller([node], access, Math.min(timeoutMs, SILENCE_MS_MAX));
    try {
      await caller.call([['PING']], { isRepeatable: true });
    } catch (error) {
      if (!(error instanceof Unserved && error.wasRefused) || isDenial(error.code)) throw error;
    } finally {
      caller.close();
    }
    return { kind: 'client-port' };
  });
}
