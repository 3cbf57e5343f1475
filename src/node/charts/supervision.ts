/**
 * The lifecycle of a helper. A helper holds an operating system resource and may fail while the
 * node runs: a listener, the gossip socket, the HTTP endpoint, the disk or a thread.
 *
 *   starting → running → backing-off → restarting → running …
 *
 * 1. Nothing is retried at boot. The error goes to the caller that started the node.
 * 2. A failed helper is reopened on the same address. The restart policy
 *    (../lifecycle/supervision.ts) decides when and how often. The chart has no clock and no
 *    counter.
 * 3. The disk's policy allows no restart, because its content is unknown after a failed sync.
 * 4. Down and stopped are final. The node's driver decides what happens to the node.
 */
import { setup } from 'xstate';
import { ChartActor } from './actor.ts';

export type HelperState =
  'starting' | 'running' | 'backing-off' | 'restarting' | 'down' | 'stopped';

export type HelperEvent = 'opened' | 'failed' | 'due' | 'give-up' | 'stop';

export type HelperLifecycle = ChartActor<HelperState, HelperEvent>;

const stops = { target: 'stopped', description: 'the node no longer needs it' };

export const supervisionChart = setup({
  types: { events: {} as { type: HelperEvent } },
}).createMachine({
  id: 'helper',
  initial: 'starting',
  states: {
    starting: {
      description: 'opens its resource for the first time',
      on: {
        opened: { target: 'running', description: 'the resource is open' },
        'give-up': { target: 'down', description: 'opening fails, so the node does not boot' },
        stop: stops,
      },
    },
    running: {
      description: 'works normally',
      on: {
        failed: { target: 'backing-off', description: 'it reports an error or is found closed' },
        'give-up': { target: 'down', description: 'it fails with no restarts left' },
        stop: stops,
      },
    },
    'backing-off': {
      description: 'has freed its resource and waits for the next attempt',
      on: {
        due: { target: 'restarting', description: 'the backoff has ended' },
        stop: stops,
      },
    },
    restarting: {
      description: 'reopens its resource on the same address',
      on: {
        opened: { target: 'running', description: 'the resource is open' },
        failed: { target: 'backing-off', description: 'opening fails, so the backoff grows' },
        'give-up': { target: 'down', description: 'the last attempt fails' },
        stop: stops,
      },
    },
    down: { type: 'final', description: 'abandoned; the log and `/readyz?verbose` report it' },
    stopped: { type: 'final', description: 'stopped on request' },
  } satisfies Record<HelperState, { readonly type?: 'final'; readonly [key: string]: unknown }>,
});

export function newHelperLifecycle(): HelperLifecycle {
  return new ChartActor<HelperState, HelperEvent>(supervisionChart);
}

export const hasHelperEnded = (state: HelperState): boolean =>
  state === 'down' || state === 'stopped';
