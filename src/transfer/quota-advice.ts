/**
 * What `kv import --check` says about the cluster's quota.
 *
 * 1. It advises a command only for a cluster whose quota it has read, and only to raise that quota.
 * 2. Without a cluster it names a lower bound, and only one above the default.
 */
import { exactSizeText } from '../base/quantities.ts';
import { type Access, AccessError } from '../client/access.ts';
import { type Address, addressText } from '../client/address.ts';
import { DATA_GROUPS_MAX } from '../core/placement/record.ts';
import { keyRing, type Ring } from '../core/router/ring.ts';
import { DEFAULT_SETTINGS, QUOTA_BYTES_MAX } from '../core/settings.ts';
import { withTarget } from '../terminal/advice.ts';
import { sizeText } from '../terminal/progress.ts';
import { shellWord } from '../terminal/quoting.ts';
import { exceedsDefaultQuota } from './carried-settings.ts';
import { ClusterConnection } from './connection.ts';
import { TransferFailure } from './failure.ts';
import { fieldOf, type Info, infoIn } from './redis/survey.ts';
import { ASK_FOR_ROOM, type Room, roomIn, type Shares, withAdded } from './safety/room.ts';

const MIB = 1024 * 1024;

export interface TargetQuota {
  /** The cluster's addresses. */
  readonly name: string;
  /** The quota of one group, in bytes. */
  readonly quota: number;
  /** The number of groups that hold Redis' keys. */
  readonly groups: number;
  readonly usedBytes: number;
  /** Where the cluster puts keys, what its INFO says, and whether it follows a source. */
  readonly state?: { readonly ring: Ring; readonly info: Info; readonly isFollowing: boolean };
}

/** The cluster's quota, a sentence on why it is unknown, or null if the user has named no cluster. */
export type KnownQuota = TargetQuota | string | null;

/** A check needs no cluster, so one that cannot be asked does not end it. */
export async function quotaAt(
  to: readonly Address[],
  timeoutMs: number,
  access: Access,
): Promise<TargetQuota | string> {
  const name = to.map(addressText).join();
  const connection = new ClusterConnection(to, timeoutMs, access);
  try {
    await connection.open('--to');
    const [setting, reply, status] = await connection.send([
      ['CONFIG', 'GET', 'quota'],
      ASK_FOR_ROOM,
      ['FOLLOW', 'STATUS', '0'],
    ]);
    const [quota, info] = [Number(fieldOf(setting!, 'quota')), infoIn(reply!)];
    const groups = Number(info.get('apex_quota')) / quota;
    if (!Number.isInteger(groups)) return `the quota of ${name}: only an admin may read it`;
    const field = (key: string): string => fieldOf(status!, key) ?? '';
    const rules = { tagPatterns: field('tagPatterns'), spreadPrefixes: field('spreadPrefixes') };
    const ring = keyRing(groups > 1 ? groups + 1 : 1, rules);
    const state = { ring, info, isFollowing: field('phase') === 'following' };
    return { name, quota, groups, usedBytes: Number(info.get('used_memory')), state };
  } catch (error) {
    if (!(error instanceof TransferFailure || error instanceof AccessError)) throw error;
    return `the quota of ${name}: ${error.message}`;
  } finally {
    connection.close();
  }
}

export interface Need {
  /** What the new keys need. */
  readonly keyBytes: number;
  /** The source's own limit. It also covers the keys that the cluster holds already. */
  readonly limitBytes: number;
  /** etcd's keys lie in one group. With several groups, they have that one to themselves. */
  readonly isOneGroup: boolean;
}

export interface QuotaAdvice {
  readonly text: string;
  /** The quota of the groups that hold the keys, once the advice has been followed. */
  readonly totalBytes: number;
}

export function adviseQuota(need: Need, known: KnownQuota): QuotaAdvice {
  if (known === null || typeof known === 'string') return forNewCluster(need);
  const { name, quota } = known;
  const groups = need.isOneGroup ? 1 : known.groups;
  const usedBytes = need.isOneGroup && known.groups > 1 ? 0 : known.usedBytes;
  const totalBytes = Math.max(need.limitBytes, need.keyBytes + usedBytes);
  const has = `${name} has a quota of ${exactSizeText(quota)}${groups > 1 ? ` in each of ${groups} groups` : ''}`;
  if (totalBytes <= quota * groups)
    return { text: `${has}, which is enough`, totalBytes: quota * groups };
  const wanted = inMib(totalBytes / groups) * MIB;
  const holds = usedBytes < MIB ? '' : ` and holds ${sizeText(usedBytes)}`;
  const remedy =
    wanted > QUOTA_BYTES_MAX
      ? tooLargeText(need, totalBytes)
      : withTarget(
          `raise it with \`kv config set quota ${exactSizeText(wanted)} --nodes ${shellWord(name)}\``,
        );
  return { text: `${has}${holds}; ${remedy}`, totalBytes: wanted * groups };
}

/** What the cluster holds already. The headroom of the new keys covers less than 1 MiB. */
export const heldBytesOf = (known: KnownQuota): number =>
  known === null || typeof known === 'string' || known.usedBytes < MIB ? 0 : known.usedBytes;

/** The room of a cluster that has got `bytes` in its groups, unless it follows and so has them already. */
export function roomAfter(known: KnownQuota, bytes: readonly number[], shares: Shares): Room {
  const state = typeof known === 'string' ? undefined : known?.state;
  return state ? withAdded(roomIn(state.info), state.isFollowing ? [] : bytes, shares) : [];
}

function forNewCluster(need: Need): QuotaAdvice {
  const totalBytes = Math.max(need.limitBytes, need.keyBytes);
  if (!exceedsDefaultQuota(totalBytes)) {
    const { quotaBytes } = DEFAULT_SETTINGS;
    const text = `the default quota of ${exactSizeText(quotaBytes)} is enough`;
    // Several groups divide the default quota among them.
    const mayNotFit = need.isOneGroup && totalBytes > quotaBytes / DATA_GROUPS_MAX;
    const limit = ` with one group. With --groups, give each ${inMib(totalBytes)} MiB or more`;
    return { text: mayNotFit ? text + limit : text, totalBytes: quotaBytes };
  }
  if (totalBytes > QUOTA_BYTES_MAX) return { text: tooLargeText(need, totalBytes), totalBytes };
  const whom = need.isOneGroup ? 'the cluster a quota of' : 'all groups together';
  return { text: `give ${whom} ${inMib(totalBytes)} MiB or more`, totalBytes };
}

function tooLargeText({ isOneGroup }: Need, totalBytes: number): string {
  const most = `a group holds at most ${exactSizeText(QUOTA_BYTES_MAX)}`;
  return isOneGroup
    ? `${most}, so give the cluster that quota, and check that it is enough`
    : `${most}, so form a cluster with enough --groups, and give all groups together ${inMib(totalBytes)} MiB or more`;
}

const inMib = (bytes: number): number => Math.ceil(bytes / MIB);
