/**
 * While a tool fills a cluster, the cluster evicts nothing and may exceed its limits. So the tool asks it
 * for those limits (node/admin/room.ts), and tells whether it will evict keys or refuse new data once it is open.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT } from '../../base/exit.ts';
import { sumOf } from '../../base/lists.ts';
import { byShare, type RoomLimit, shareOf } from '../../core/capacity.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { type Progress, sizeText } from '../../terminal/progress.ts';
import { shellWord } from '../../terminal/quoting.ts';
import type { ClusterConnection } from '../connection.ts';
import { TransferFailure } from '../failure.ts';
import type { Fence } from '../follow/fence.ts';
import { type Info, infoIn } from '../redis/survey.ts';
import { adviceAt, type Named } from '../switch-over/advice.ts';

const MIB = 1024 * 1024;
/** The advised limit leaves room for the first writes. */
const HEADROOM = 1.25;
/** The records of a copy, such as its position, may take this share of its limit. */
export const OWN_RECORDS_SHARE = 1 / 16;
/** An eviction counts as over once it has freed nothing for so many looks. */
const STILL_LOOKS = 20;
const LOOK_EVERY_MS = 100;

/** Null: the cluster does not tell its limits, and may evict. */
export type Room = readonly RoomLimit[] | null;

export const ASK_FOR_ROOM = ['INFO', 'default', 'room'];

export const roomIn = (info: Info): Room =>
  JSON.parse(info.get('apex_room') ?? 'null') ??
  (info.get('maxmemory_policy') === 'noeviction' ? [] : null);

export const roomAt = async (cluster: ClusterConnection): Promise<Room> =>
  roomIn(infoIn((await cluster.send([ASK_FOR_ROOM]))[0]!));

export const roomBehind = async (cluster: Fence): Promise<Room> =>
  roomIn(infoIn(await cluster.info(ASK_FOR_ROOM)));

/** The part of some bytes that counts against each limit. All of them count against one that is missing. */
export type Shares = Partial<Record<RoomLimit['name'], number>>;

/** Adds `bytes[id]` to each group. */
export const withAdded = (room: Room, bytes: readonly number[], shares: Shares = {}): Room =>
  room?.map((it) => {
    const added = sumOf(it.groups, (group) => bytes[group] ?? 0) * (shares[it.name] ?? 1);
    return { ...it, usedBytes: it.usedBytes + added };
  }) ?? null;

const isExceeded = (limit: RoomLimit): boolean => limit.usedBytes > limit.limitBytes;

/** The quota and `maxmemory` count the same bytes. */
const measureOf = ({ name }: RoomLimit): string => (name === 'maxmemory' ? 'quota' : name);

/**
 * Whether the target is only as full as its source, and has as much room. A cache is usually at its limit,
 * so its standby is there as well, or above it by its own records.
 */
function isAsFull(here: RoomLimit, source: Room): boolean {
  const [there] = source?.filter((it) => measureOf(it) === measureOf(here)).sort(byShare) ?? [];
  if (there === undefined || there.totalBytes > here.totalBytes) return false;
  if (here.evicts && !there.evicts) return false;
  // A search index that waits for room in the source is built further in a standby, up to a second quota.
  const isRefusingAlike =
    !here.evicts && shareOf(there) >= 1 && here.limitBytes === there.limitBytes;
  return shareOf(here) <= shareOf(there) + (isRefusingAlike ? 1 : OWN_RECORDS_SHARE);
}

function causeText(name: string, limit: RoomLimit): string {
  const effect = `${name} ${limit.evicts ? 'evicts keys' : 'refuses new data'} as soon as it is open`;
  const group = limit.isHome ? 'its home group counts' : 'its fullest group counts';
  const isOfGroup =
    measureOf(limit) === 'quota' && limit.groups.length === 1 && limit.groups[0] !== 0;
  const subject = isOfGroup ? group : `its ${limit.name === 'cache' ? 'cached ' : ''}keys count`;
  return `${effect}: ${subject} ${sizeText(limit.usedBytes)}, and its ${limit.name} allows ${sizeText(limit.limitBytes)}`;
}

/** What gives each limit the room that `needOf` names. The quota comes first, because it bounds `maxmemory`. */
function raiseText(room: readonly RoomLimit[], needOf: (limit: RoomLimit) => number): string {
  const short = room.filter((it) => needOf(it) > it.limitBytes);
  const commands = (['quota', 'maxmemory', 'cache'] as const).flatMap((name) => {
    const scaleOf = (it: RoomLimit) => (name === 'quota' ? 1 : it.totalBytes / it.limitBytes);
    const needs = short.filter((it) => it.name === name).map((it) => needOf(it) * scaleOf(it));
    const bytes = Math.min(Math.max(...needs), name === 'quota' ? QUOTA_BYTES_MAX : Infinity);
    const setting = name === 'cache' ? 'cache-size' : name;
    if (needs.length === 0) return [];
    return `\`kv config set ${shellWord(setting)} ${Math.ceil(bytes / MIB)}MiB\``;
  });
  const scarce = short.find((it) => ['memory', 'disk'].includes(it.name) && isExceeded(it));
  if (scarce !== undefined) return `Give its nodes more ${scarce.name}`;
  if (short.some((it) => it.name === 'quota' && it.usedBytes > QUOTA_BYTES_MAX))
    return 'No group can hold more, so spread the keys over more groups';
  return `Run ${commands.join(' and ')} there`;
}

/** Returns what the target will do for lack of room, with advice, or null. Only the limits for which `counts` holds are a lack. */
export function lackOf(target: Named, room: Room, counts = (_: RoomLimit) => true): string | null {
  if (room === null)
    return `${target.name} may evict keys, and does not tell its room. Upgrade its nodes, or give the user +info`;
  const [worst] = room.filter((it) => isExceeded(it) && counts(it)).sort(byShare);
  if (worst === undefined) return null;
  const advice = raiseText(room, ({ usedBytes }) => HEADROOM * usedBytes);
  return adviceAt(target, `${causeText(target.name, worst)}. ${advice}`);
}

/** Returns why a cut-over would refuse the target, or null. `source` is the room of a source cluster. */
export function lackOfRoom(target: Named, room: Room, source: Room = null): string | null {
  // These limits do not concern etcd's keys, and a move from etcd has brought no others.
  const isOfRedis = (it: RoomLimit) => measureOf(it) === (it.evicts ? 'cache' : 'quota');
  return lackOf(
    target,
    room,
    (it) => !(target.api === 'etcd' && isOfRedis(it)) && !isAsFull(it, source),
  );
}

/** Returns a note if the keys that stay together, such as those of queues, could grow further in the source. */
export function smallerHomeText(target: Named, room: Room, source: Room): string | null {
  const homeOf = (all: Room) => all?.filter(({ isHome }) => isHome) ?? [];
  const [before, now] = [source, room].map((all) =>
    Math.min(...homeOf(all).map((it) => it.limitBytes)),
  );
  if (homeOf(room)[0]?.groups[0] === 0 || before === Infinity || now! >= before!) return null;
  const cause = `the keys that ${target.name} does not spread, such as queues, may take ${sizeText(now!)} there, and ${sizeText(before!)} in the source`;
  const advice = raiseText(homeOf(room), ({ evicts }) => (evicts ? HEADROOM : 1) * before!);
  return adviceAt(target, `note: ${cause}. ${advice} to keep that room`);
}

/** Throws if the target lacks room. A note tells of one that refuses new data because its source does. */
export async function demandRoom(target: Fence, source: Fence | null, progress: Progress) {
  const room = await roomBehind(target);
  if (lackOf(target, room) === null) return;
  const lack = lackOfRoom(target, room, source && (await roomBehind(source)));
  if (lack !== null) throw new TransferFailure(EXIT.ERROR, `no cut-over: ${lack}, and try again.`);
  const refusal = lackOf(target, room, ({ evicts }) => !evicts);
  if (refusal !== null) progress.say(`note: ${refusal}`);
}

/**
 * Only prints the warning, for a step that opens the cluster in an emergency and must not stop. Returns
 * whether the cluster will evict more than a copy of a full cache does.
 */
export async function noteLimits(target: Fence, progress: Progress): Promise<boolean> {
  const room = await roomBehind(target).catch(({ message }) => {
    progress.say(`note: could not check whether the keys fit into ${target.name}: ${message}`);
    return [];
  });
  const warning = lackOf(target, room);
  if (warning !== null) progress.say(`note: ${warning}`);
  return room?.some((it) => it.evicts && shareOf(it) > 1 + OWN_RECORDS_SHARE) === true;
}

/** An open cluster evicts some time after the writes. Only then does it show which keys it keeps. */
export async function untilEvicted(cluster: ClusterConnection): Promise<void> {
  for (let [least, looks] = [Infinity, 0]; looks < STILL_LOOKS; await sleep(LOOK_EVERY_MS)) {
    const exceeded = (await roomAt(cluster))?.filter((it) => it.evicts && isExceeded(it)) ?? [];
    if (exceeded.length === 0) return;
    const bytes = sumOf(exceeded, ({ usedBytes }) => usedBytes);
    [least, looks] = bytes < least ? [bytes, 0] : [least, looks + 1];
  }
}
