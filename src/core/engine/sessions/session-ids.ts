/**
 * The id of a session whose command names none: 1 … 2^53 - 1, from a hash that is the same on every
 * replica. It is no secret, so from level 5 on a node draws the id (node/spreading/group-sessions.ts).
 *
 * A client can outlive its cluster or, with `unsafe` durability, the entry that opened its session.
 * Its id must then match no other session, or its writes would be mistaken for retries. Each
 * cluster has its own table seed. After entries are lost, term, log time and revision do not all
 * repeat.
 */
import { putU64 } from '../../../base/bytes.ts';
import { SINCE } from '../../capabilities.ts';
import type { StoreState } from '../state.ts';
import { tableHash } from '../table/key-hash.ts';

const HIGH_BITS = 0x1f_ffff;
const TWO_32 = 0x1_0000_0000;

/** The id for a session opened at the current revision. */
export function newSessionId(state: StoreState): number {
  const { settings, sessions, revision } = state;
  if (settings!.featureLevel < SINCE.sessionIds) return revision;
  let id = hashId(state);
  while (id === 0 || sessions.find(id) !== null) id = (id % Number.MAX_SAFE_INTEGER) + 1;
  return id;
}

function hashId({ config, settings, appliedTerm, logTime, revision }: StoreState): number {
  const bytes = new Uint8Array(32);
  putU64(bytes, 0, config.group);
  putU64(bytes, 8, appliedTerm);
  putU64(bytes, 16, logTime);
  putU64(bytes, 24, revision);
  const hash = tableHash(settings!);
  hash.hash(bytes, 0, bytes.length);
  return (hash.high & HIGH_BITS) * TWO_32 + hash.low;
}
