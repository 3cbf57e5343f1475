/** The subscriptions that keyspace notifications can reach. Without one, the stores make none. */

import { ACCESS, NO_RIGHTS, type Rights, splitPattern } from '../../core/access/rights.ts';
import { mayRead } from '../../core/apply/table.ts';
import type { Published } from '../../core/engine/messages.ts';
import { TOPIC } from '../../core/protocol/resp/pubsub.ts';
import type { Topic } from './topics.ts';

const STARTS = ['__keyspace@', '__keyevent@'];

export function mayGetNotifications({ kind, name }: Topic): boolean {
  if (kind !== TOPIC.PATTERN) return STARTS.some((start) => name.startsWith(start));
  const { start: fixed } = splitPattern(name);
  return STARTS.some((start) => start.startsWith(fixed) || fixed.startsWith(start));
}

/** A notification names a key, so it needs the right to read that. */
export function maySee(rights: Rights, { about, isAnnouncement }: Published): boolean {
  if (rights === NO_RIGHTS) return isAnnouncement === true;
  if (about === null || rights.isAll) return true;
  const { database, key } = about;
  return mayRead(rights) && rights.allowsKey(ACCESS.READ, database, key, 0, key.length);
}
