/**
 * A member of another cluster that has this cluster's addresses, from a copied list or reassigned
 * hosts. It pings, requests tables and gossips suspicions about members that do not answer.
 *
 * All members must ignore it. Otherwise the oracle finds an incarnation that no member reached.
 */
import { type ClusterId, nodeId } from '../../src/base/units.ts';
import type { Scheduler } from '../world/scheduler.ts';
import type { Stream } from '../world/streams.ts';
import { eventKind } from '../world/trace.ts';
import { SwimMember } from './member.ts';
import type { SwimNetwork } from './network.ts';
import type { SwimKnobs } from './plan.ts';

const FOREIGN_EVENT = eventKind('swim-stranger');
const OTHER_CLUSTER = '0ddc0ffee0ddc0ffee0ddc0ffee0ddc0' as ClusterId;
/** Higher than every id in this cluster. */
const FOREIGN_ID = nodeId(60_000);
const FOREIGN_ADDRESS = '10.9.9.9:7946';
const DELAY_US = 300;

export interface ForeignMemberOptions {
  readonly members: readonly SwimMember[];
  readonly knobs: SwimKnobs;
  readonly scheduler: Scheduler;
  readonly network: SwimNetwork;
  /** A stream that only this member uses. */
  readonly stream: Stream;
}

/** Starts the foreign member and returns a function that stops it. */
export function startForeignMember({
  members,
  knobs,
  scheduler,
  network,
  stream,
}: ForeignMemberOptions) {
  const foreign = new SwimMember({
    id: FOREIGN_ID,
    clusterId: OTHER_CLUSTER,
    knobs,
    worldSize: members.length,
    uptimeMs: 0,
    scheduler,
    stream,
    observe: (_, __, { datagrams }) => {
      for (const { address, bytes } of datagrams) {
        scheduler.after(DELAY_US, FOREIGN_EVENT, 0, () => network.deliver(address, bytes));
      }
    },
  });
  foreign.address = FOREIGN_ADDRESS;
  foreign.start(members.map(({ id, address }) => ({ id, address })));
  return () => foreign.stop();
}
