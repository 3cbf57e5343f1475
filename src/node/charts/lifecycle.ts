/**
 * A node's lifecycle, from boot to stop. Only `advance` in state.ts sends it events and changes the
 * node's phase.
 *
 * 1. Only a serving node has leadership to transfer. A node that is stopped during boot withdraws:
 *    it closes its connections and abandons the boot.
 * 2. A stop has two stages, each with a deadline (stopping.ts). `overdue` means that it has passed.
 * 3. The phase stays 'serving' in both stages, so that open requests can be answered. Machines,
 *    peers and clients see no difference.
 * 4. A node with a damaged log only repairs it. It neither votes nor serves clients
 *    (docs/internals/architecture.md#repair).
 * 5. Stopped and failed are final. A restart creates a new node.
 */
import { setup } from 'xstate';

/** The top-level states of the chart. */
export type Phase =
  | 'identifying'
  | 'recovering'
  | 'repairing'
  | 'loading'
  | 'serving'
  | 'withdrawing'
  | 'stopped'
  | 'failed';

import { ChartActor } from './actor.ts';

export type LifecycleState =
  Exclude<Phase, 'serving'> | 'serving.open' | 'serving.transferring' | 'serving.closing';

export type LifecycleEvent =
  | 'identified'
  | 'recovered'
  | 'damaged'
  | 'repaired'
  | 'discarded'
  | 'loaded'
  | 'stop'
  | 'transferred'
  | 'closed'
  | 'overdue'
  | 'fail';

export type Lifecycle = ChartActor<LifecycleState, LifecycleEvent>;

const fails = { target: '#lifecycle.failed', description: 'the disk or its data is unusable' };
const withdraws = { target: 'withdrawing', description: 'a stop is requested' };

export const lifecycleChart = setup({
  types: { events: {} as { type: LifecycleEvent } },
}).createMachine({
  id: 'lifecycle',
  initial: 'identifying',
  states: {
    identifying: {
      description: 'reads the identity of the data directory',
      on: {
        identified: { target: 'recovering', description: 'the store id is known' },
        stop: withdraws,
        fail: fails,
      },
    },
    recovering: {
      description: 'reads the log',
      on: {
        recovered: { target: 'loading', description: 'the log is intact, apart from a torn tail' },
        damaged: { target: 'repairing', description: 'synced data is unreadable or lost' },
        stop: withdraws,
        fail: fails,
      },
    },
    repairing: {
      description: 'fetches lost entries from peers',
      on: {
        repaired: { target: 'loading', description: 'the log is repaired' },
        discarded: {
          target: 'identifying',
          description: 'every leader approves: an empty store replaces this one',
        },
        stop: withdraws,
        fail: fails,
      },
    },
    loading: {
      description: 'loads the snapshots',
      on: {
        loaded: { target: 'serving', description: 'each group has its state' },
        stop: withdraws,
        fail: fails,
      },
    },
    serving: {
      description: 'answers peers and clients',
      initial: 'open',
      on: { fail: fails },
      states: {
        open: {
          on: {
            stop: { target: 'transferring', description: 'a stop is requested' },
          },
        },
        transferring: {
          description: 'transfers leadership to other voters',
          on: {
            transferred: { target: 'closing', description: 'the node leads no group' },
            overdue: { target: 'closing', description: 'no voter takes over in time' },
          },
        },
        closing: {
          description: 'answers open requests and closes connections',
          on: {
            closed: { target: '#lifecycle.stopped', description: 'the last connection has closed' },
            overdue: {
              target: '#lifecycle.stopped',
              description: 'a connection stays open too long',
            },
          },
        },
      },
    },
    withdrawing: {
      description: 'abandons the boot and closes connections',
      on: {
        closed: { target: 'stopped', description: 'the last connection has closed' },
        overdue: { target: 'stopped', description: 'a connection stays open too long' },
        fail: fails,
      },
    },
    stopped: { type: 'final', description: 'stopped on request' },
    failed: { type: 'final', description: 'stopped with an error code and a detail' },
  } satisfies Record<Phase, { readonly type?: 'final'; readonly [key: string]: unknown }>,
});

export function newLifecycle(): Lifecycle {
  return new ChartActor<LifecycleState, LifecycleEvent>(lifecycleChart);
}

/** The top-level state, which the rest of the node branches on. */
export function phaseOf(state: LifecycleState): Phase {
  switch (state) {
    case 'serving.open':
    case 'serving.transferring':
    case 'serving.closing':
      return 'serving';
    default:
      return state;
  }
}
