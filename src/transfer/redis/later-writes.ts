/**
 * Tells whether clients have written to a Redis since a cut-over. Its offset alone cannot: that also grows
 * with each PING to a replica, and with each key that expires. So this reads the replication backlog.
 */

import type { Mark, Marks } from '../../core/switch-over/marks.ts';
import { StreamFault, UnitReader } from '../follow/units.ts';
import type { Change } from '../replayed/stream-words.ts';
import type { Master, RedisOrigin } from './origin.ts';
import { ReplicaLink } from './replica-link.ts';
import { infoIn } from './survey.ts';

/** Redis sends these commands when a key or a field expires. A client's removal looks the same. */
const OF_EXPIRY = ['del', 'unlink', 'hdel'];

const isOfClient = ({ command }: Change): boolean => !OF_EXPIRY.includes(command.name);

export async function mayHaveWritten(origin: RedisOrigin, since: Marks): Promise<boolean> {
  for (const master of await origin.masters()) {
    const mark = since.get(master.source);
    if (mark === undefined || (await mayHaveWrittenAt(origin, master, mark))) return true;
  }
  return false;
}

async function mayHaveWrittenAt(origin: RedisOrigin, { address }: Master, mark: Mark) {
  const [reply] = await origin.using(address, (source) => source.ask([['INFO', 'replication']]));
  const info = infoIn(reply!);
  const end = Number(info.get('master_repl_offset'));
  if (end === mark.offset) return false;
  // Asking for bytes that have left the backlog would make Redis fork for a snapshot.
  if (Number(info.get('repl_backlog_first_byte_offset')) > mark.offset + 1) return true;
  const link = await ReplicaLink.open(origin, address, mark);
  try {
    return link.isFull || (await hasWrite(link, mark, end));
  } catch (error) {
    if (error instanceof StreamFault) return true;
    throw error;
  } finally {
    link.close();
  }
}

async function hasWrite(link: ReplicaLink, start: Mark, end: number): Promise<boolean> {
  const reader = new UnitReader(start);
  for await (const chunk of link.commands()) {
    for (const { changes } of reader.units(chunk)) if (changes.some(isOfClient)) return true;
    if (reader.mark.offset >= end) break;
  }
  return false;
}
