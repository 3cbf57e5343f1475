/**
 * Initial values that a real cluster reaches only after years.
 *
 * 1. Host uptime is either minutes, or so long that milliseconds overflow 31 or 32 bits in the run.
 * 2. Members may have large incarnations from many refutations. A restarted process still begins at
 *    the first incarnation and must catch up.
 * 3. Addresses are short, or so long that a datagram holds only one or two records. Only small
 *    worlds use long ones: in large worlds gossip would miss its time bound.
 * 4. Ping sequence numbers are about to wrap.
 *
 * These values use their own random stream.
 */
import { ADDRESS_BYTES_MAX } from '../../src/core/swim/message.ts';
import { FIRST_INCARNATION } from '../../src/core/swim/state.ts';
import type { Stream } from '../world/streams.ts';

export interface Age {
  /** Added to what a host's clock shows when a process starts. */
  readonly uptimeMs: number;
  readonly firstIncarnations: readonly number[];
  /** The last ping sequence number used by each member's first process. */
  readonly firstSequences: readonly number[];
  /** The length of the shortest address. 0 selects numeric addresses. */
  readonly addressBytes: number;
}

/** A brand-new cluster. */
export const NEW_CLUSTER: Age = {
  uptimeMs: 0,
  firstIncarnations: [],
  firstSequences: [],
  addressBytes: 0,
};

/** Clocks start up to 1000 s above it. */
const UPTIMES_MS = [0, 2 ** 31 - 500_000, 2 ** 32 - 500_000];
const INCARNATION_BITS = [8, 15, 16, 31, 32];
/** Pings left until sequence numbers wrap, during the chaos phase or the calm phase. */
const SEQUENCES_LEFT_MAX = 400;
const LONG_NAMED_MAX = 12;
const ADDRESS_BYTES_MIN = 24;
/** Addresses grow with ids. */
const NEWCOMERS_MAX = 6;

export function drawAge(stream: Stream, members: number): Age {
  const uptimeMs = UPTIMES_MS[stream.weighted([60, 20, 20])]!;
  const isOld = stream.permille(400);
  const firstIncarnations = Array.from({ length: members }, () => {
    const drawn = 2 ** stream.pick(INCARNATION_BITS) - stream.between(1, 8);
    return isOld ? drawn : FIRST_INCARNATION;
  });
  const isNamed = stream.permille(400) && members <= LONG_NAMED_MAX;
  const longest = ADDRESS_BYTES_MAX - members - NEWCOMERS_MAX;
  const drawnBytes = stream.permille(500) ? longest : stream.between(ADDRESS_BYTES_MIN, longest);
  const firstSequences = Array.from({ length: members }, () => {
    return 2 ** 32 - stream.between(1, SEQUENCES_LEFT_MAX);
  });
  const addressBytes = isNamed ? drawnBytes : 0;
  return { uptimeMs, firstIncarnations, firstSequences, addressBytes };
}

/** The address of member `id`. `move` counts the address changes of all members. */
export function addressOf({ addressBytes }: Age, id: number, move: number): string {
  if (addressBytes === 0) return `10.0.${move}.${id}:7946`;
  const host = `n${id}.m${move}.`;
  return `${host.padEnd(addressBytes + id - ':7946'.length, 'x')}:7946`;
}
