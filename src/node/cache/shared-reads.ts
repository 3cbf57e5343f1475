/**
 * Each replica tells the others which keys were read on it. So the leader knows of reads at followers,
 * and the next leader knows as much as the last. A lost message only makes a key look colder.
 *
 * A message is a list of u32 ids (core/features/eviction/use-counts.ts).
 */

import { getU32, putU32 } from '../../base/bytes.ts';
import { clearList } from '../../base/lists.ts';
import { evictionOf, UNSHARED_READS_MAX } from '../../core/features/eviction/public.ts';
import { allMembers, sameMember } from '../../core/members.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Group } from '../group.ts';
import type { CacheView } from './view.ts';

const READS = 1;
const ID_BYTES = 4;

export function shareReads(node: CacheView, group: Group, ids: number[]): void {
  const members = allMembers(currentConfiguration(group.raft));
  const others = members.filter((member) => !sameMember(member, node.self!));
  if (others.length > 0) {
    const body = new Uint8Array(ID_BYTES * ids.length);
    for (let at = 0; at < ids.length; at++) putU32(body, ID_BYTES * at, ids[at]! >>> 0);
    const head = { channel: CHANNEL.USES, type: READS, group: group.id };
    for (const member of others) node.peers!.send(member, head, [body]);
  }
  clearList(ids);
}

export function receiveReads(node: CacheView, { store }: Group, view: PeerFrameView): void {
  const { type, bytes, bodyAt, bodyBytes } = view;
  if (type !== READS || bodyBytes % ID_BYTES !== 0 || bodyBytes > ID_BYTES * UNSHARED_READS_MAX) {
    node.counters.badFrames++;
  } else if (evictionOf(store) !== null) {
    const { counts } = evictionOf(store)!;
    for (let at = bodyAt; at < bodyAt + bodyBytes; at += ID_BYTES) {
      counts.note(getU32(bytes, at) | 0);
    }
  }
}
