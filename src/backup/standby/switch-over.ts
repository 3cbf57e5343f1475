/** Gives the switch-over machine (core/switch-over/step.ts) what it needs between two clusters. */

import { latin1Bytes } from '../../core/commands/arguments.ts';
import { etcdScanOf, restartLeases } from '../../core/features/etcd/public.ts';
import { SEARCH_DECLARATIONS } from '../../core/features/search/holding.ts';
import { awaitBuilds, declarationText, stalledText } from '../../core/features/search/public.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { spanOf, type Tip } from '../../core/switch-over/marks.ts';
import { floorOf } from '../../core/switch-over/promote.ts';
import {
  followsOnly,
  hasWholeCopy,
  isEnded,
  isFollowing,
  isOfPromotion,
  marksOf,
  type Statuses,
} from '../../core/switch-over/status.ts';
import { DATABASES } from '../../core/types.ts';
import { leasedText, type Progress } from '../../terminal/progress.ts';
import { printable } from '../../terminal/quoting.ts';
import { timeText } from '../../terminal/time.ts';
import type { Account } from '../../transfer/account.ts';
import { argumentsOf } from '../../transfer/batcher.ts';
import type { ClusterConnection } from '../../transfer/connection.ts';
import { demandWhole } from '../../transfer/failure.ts';
import { Comparison } from '../../transfer/follow/compare.ts';
import { demandEqual } from '../../transfer/follow/contents.ts';
import { catchUp } from '../../transfer/follow/cut-over.ts';
import type { Fence } from '../../transfer/follow/fence.ts';
import { demand, keysOf } from '../../transfer/follow/scan.ts';
import { CommandSink } from '../../transfer/follow/sink.ts';
import { PATHS } from '../../transfer/paths.ts';
import { replyAt } from '../../transfer/redis/survey.ts';
import { demandRoom, noteLimits } from '../../transfer/safety/room.ts';
import { demandFitToOpen, demandNotEmptied } from '../../transfer/safety/second-check.ts';
import { goBackText, type Named } from '../../transfer/switch-over/advice.ts';
import { drive } from '../../transfer/switch-over/drive.ts';
import { converse, serverOf } from '../../transfer/talk.ts';
import { wordsToBlock } from '../contents.ts';
import { demandComplete } from '../incomplete.ts';
import { writerOf } from './holdings.ts';
import type { Lookout } from './lookout.ts';
import { isPartial } from './mirror.ts';
import { missAll, storedObstacles } from './obstacles.ts';
import type { ClusterOrigin } from './origin.ts';
import { demandSafeSettings, noteSettings } from './settings.ts';
import { announceUsers } from './users.ts';

export interface Pair {
  readonly origin: ClusterOrigin;
  /** The source's fence. */
  readonly old: Fence;
  /** The target's fence. */
  readonly fence: Fence;
}

export async function cutOverFrom(
  pair: Pair & { readonly acceptsSettings?: boolean },
  account: Account,
  timeoutMs: number,
): Promise<void> {
  const { origin, old, fence } = pair;
  const connection = fence.connect();
  const comparison = new Comparison({ origin, fence, connection }, account, timeoutMs);
  const compare = (writersRun: boolean) =>
    demandEqual(comparison, account, { writersRun }).finally(() => connection.close());
  let stalled: readonly string[] = [];
  const told = new Set<string>();
  const demandNoGaps = async (): Promise<void> => {
    const obstacles = storedObstacles(await fence.statuses()).filter((it) => !told.has(it.text));
    for (const { text } of obstacles) told.add(text);
    missAll(obstacles, PATHS.switchOver, account);
    demandWhole(account, 'There was no switch-over.');
  };
  const check = async (): Promise<void> => {
    await accountForIndexes(pair, stalled, account);
    await demandNoGaps();
    if (!account.allows('keys'))
      await demandFitToOpen(
        { ...pair, catchUp: () => catchUp(pair, timeoutMs, 'no cut-over') },
        old,
      );
    await demandRoom(fence, old, account.progress);
    await demandSafeSettings(pair, account.progress);
    if (comparison.undecided > 0) await compare(false);
    await announceUsers(fence, 'cut-over', account.progress);
  };
  // An importer waits for such a source, so the target would only seem to lag.
  const tips = async (): Promise<Tip[]> => {
    const latest = await origin.tips();
    for (const state of origin.source.incomplete) demandComplete(state);
    return latest;
  };
  const means = {
    source: old,
    target: fence,
    tips,
    historyAt: origin.historyAt,
    progress: account.progress,
    timeoutMs,
  };
  const wording = { source: origin, target: fence };
  const [source, target] = [await old.statuses(), await fence.statuses()];
  const isStandby = target.every((it) => isFollowing(it) && !isOfPromotion(it));
  // In any other state the machine refuses, or finishes an earlier cut-over.
  if (isStandby && followsOnly(target, origin.source.cluster) && !source.some(isFollowing)) {
    await drive({ kind: 'catch-up' }, means, wording);
    await demandNoGaps();
    // A build may take long, so the source still takes writes meanwhile.
    stalled = await fence.awaitIndexes(account.progress);
    // This comes before the seal, so the pause covers only the keys that have changed too fast for it.
    await compare(true);
  }
  const seen = await drive(
    { kind: 'cut-over', cluster: origin.source.cluster },
    { ...means, check },
    wording,
  );
  // One open group is enough to skip the check of the copy.
  if (seen.some(isEnded)) await demandNotEmptied(pair);
}

/** `stalled` names the target's indexes that wait for quota. That is no gap if they wait in the source too. */
async function accountForIndexes(
  { old, fence }: Pair,
  stalled: readonly string[],
  account: Account,
) {
  const part = SEARCH_DECLARATIONS;
  for (const it of await old.searchIndexes()) account.expect(part, declarationText(it, printable));
  for (const it of await fence.searchIndexes()) account.bring(part, declarationText(it, printable));
  const inSource = await converse(awaitBuilds(stalled, old.ask, null));
  for (const name of stalled.filter((it) => !inSource.includes(it)))
    account.miss({ part, text: stalledText(name, printable) });
}

export async function reopen({ origin, old, fence }: Pair, progress: Progress): Promise<void> {
  const [order, sides] = [
    { kind: 'reopen', cluster: origin.source.cluster } as const,
    { source: old, target: fence },
  ];
  await drive(order, { ...sides, progress }, sides);
}

/** Lets the source take writes again without asking the target, which only appears in messages. */
export async function reopenForced(
  source: Fence,
  target: Named,
  progress: Progress,
): Promise<void> {
  await drive({ kind: 'reopen-forced' }, { source, progress }, { source, target });
}

/**
 * Seals the old site, calls `save`, and makes the old site a standby without a copy. It does not call
 * `save` if an earlier run has saved.
 */
export async function goBack(
  { active, old }: { readonly active: Fence; readonly old: Fence },
  save: () => Promise<void>,
  progress: Progress,
): Promise<void> {
  const sides = { source: active, target: old };
  await drive({ kind: 'go-back' }, { ...sides, save, progress }, sides);
}

export interface Promotion {
  readonly lookout: Lookout;
  readonly fence: Fence;
  readonly connection: ClusterConnection;
  /** Whether to promote even if the source answers, or the copy is incomplete. */
  readonly isForced: boolean;
}

export async function promote(promotion: Promotion, account: Account): Promise<void> {
  const { lookout, fence, connection, isForced } = promotion;
  let evicts = false;
  const check = async (): Promise<void> => {
    evicts = await noteLimits(fence, account.progress);
    await noteSettings(fence, account.progress);
    await announceUsers(fence, 'promotion', account.progress);
  };
  const endLeases = async (statuses: Statuses, floor: number): Promise<void> => {
    const sink = new CommandSink(fence, statuses);
    const leases = await withdrawLeases(sink, connection, statuses);
    if (leases > 0) account.progress.say(leasedText(leases));
    // etcd's first keys arrive before the position that tells of them.
    const hasEtcd =
      marksOf(statuses).some(({ facts }) => (facts?.etcdRevision ?? 0) > 0) ||
      (await fence.demand(etcdScanOf('', 1))).items.length > 1;
    if (hasEtcd)
      await converse(restartLeases({ ...writerOf(sink), reader: serverOf(connection) }, floor));
  };
  const means = {
    target: fence,
    look: () => lookout.look(),
    check,
    endLeases,
    progress: account.progress,
  };
  const wording = { source: lookout, target: fence };
  const statuses = await drive({ kind: 'promote', isForced }, means, wording);
  // A cut-over had opened the cluster.
  if (!statuses.some((status) => isFollowing(status) || isOfPromotion(status))) return;
  for (const line of lossesOf(statuses)) account.progress.say(line);
  const advice = `If ${lookout.name} returns, keep clients away from it and run ${goBackText(wording)}`;
  account.progress.say(`promoted: ${fence.name} takes writes. ${advice}`);
  // A promotion happens in an emergency, so its gaps change only its exit status.
  missAll(storedObstacles(statuses), PATHS.promotion, account);
  if (evicts) account.miss({ part: 'keys', text: null, count: null });
  if (!hasWholeCopy(statuses) || marksOf(statuses).some(isPartial))
    account.miss({ part: 'keys', text: null, count: null, isAccepted: isForced });
  demandWhole(account, `${fence.name} takes writes all the same.`);
}

/**
 * Takes our own leases from their holders, because the source may have granted them to others since (ADR
 * 0035). Their keys go, and each stays taken for the time that it had left at the standby's last write. Returns their number.
 */
async function withdrawLeases(sink: CommandSink, cluster: ClusterConnection, statuses: Statuses) {
  const { time: now } = statuses[0]!;
  const times = marksOf(statuses).flatMap(({ facts }) => facts?.time ?? []);
  const since = times.length === 0 ? now : Math.min(now, Math.max(...times));
  sink.raiseRevision(floorOf(statuses));
  let leases = 0;
  for (cluster.database = 0; cluster.database < DATABASES; cluster.database++) {
    for await (const keys of keysOf(cluster, 'leases')) {
      const questions = keys.flatMap((key) => [
        ['PEXPIRETIME', key],
        ['LEASE', 'INFO', key],
      ]);
      const replies = keys.length === 0 ? [] : await demand(cluster, questions);
      for (const [at, key] of keys.entries()) {
        const leftMs = Number(textOf(replies[2 * at]!)) - since;
        const value = latin1Bytes(textOf(replyAt(replies[2 * at + 1]!, 'value')!)!);
        sink.beginUnit(null);
        for (const words of [['DEL', key], wordsToBlock(key, leftMs, value)])
          sink.add(
            sink.fence.ring.ownerOf(key, 0, key.length),
            argumentsOf(words),
            cluster.database,
          );
        sink.endUnit();
      }
      leases += keys.length;
      await sink.room();
    }
  }
  cluster.database = 0;
  await sink.drain();
  return leases;
}

/** Describes which writes may be missing, in one line for each group of the source. */
function lossesOf(statuses: Statuses): string[] {
  const sources = new Set(statuses.flatMap(({ marks }) => [...marks.keys()]));
  if (sources.size === 0) return ['any key may be missing'];
  return [...sources].map((source) => {
    const span = spanOf(statuses, source);
    if (span?.lowest.facts === undefined) return `group ${source}: any key may be missing`;
    const { lowest, highest } = span;
    const isEven = lowest.offset === highest.offset && !isPartial(lowest);
    const part = isEven ? '' : `, and a part of those up to ${Math.ceil(highest.offset)}`;
    const held = isPartial(lowest) ? 'the earlier entries' : `the entries up to ${lowest.offset}`;
    const since = `writes after ${timeText((lowest.facts!.whole ?? lowest.facts!).time)}`;
    return `group ${source}: the standby has ${held}${part}; ${since} may be missing`;
  });
}
