/**
 * How a follower receives and installs a leader's snapshot, and the checker for it.
 *
 *   idle → arriving → landed → loading → idle
 *
 * 1. A file is `landed` once it is complete, synced and read back. That takes more than one turn.
 *    Only such a file is loaded.
 * 2. A transfer never moves backwards. Data that arrives after `landed` starts a new transfer.
 * 3. A transfer or a load may be abandoned at any time. A partly loaded state is cleared.
 *
 * No node runs this chart. The snapshot machine and the group hold the state, and the simulator
 * checks it after each turn.
 */
import { setup } from 'xstate';
import { assert } from '../../../src/base/assert.ts';
import type { IncomingSnapshot } from '../../../src/core/snapshots/work.ts';
import type { Group } from '../../../src/node/group.ts';
import { arrowsOf } from './arrows.ts';

export type TransferState = 'idle' | 'arriving' | 'landed' | 'loading';

export interface TransferEvent {
  readonly type: 'begin' | 'land' | 'load' | 'drop' | 'end';
}

const drops = 'the sender is silent, another leader sends, or the snapshot is outdated';

export const transferChart = setup({ types: { events: {} as TransferEvent } }).createMachine({
  id: 'transfer',
  initial: 'idle',
  states: {
    idle: {
      description: 'no snapshot is being received',
      on: { begin: { target: 'arriving', description: 'the first chunk of a file arrives' } },
    },
    arriving: {
      description: 'chunks are written, or the whole file is synced and read back',
      on: {
        land: { target: 'landed', description: 'the file is verified and renamed' },
        begin: { target: 'arriving', description: 'a newer leader sends another file' },
        drop: { target: 'idle', description: drops },
      },
    },
    landed: {
      description: 'the file waits for the group to accept it',
      on: {
        load: { target: 'loading', description: 'the snapshot is ahead of the local log' },
        begin: { target: 'arriving', description: 'a newer leader sends another file' },
        drop: { target: 'idle', description: drops },
      },
    },
    loading: {
      description: 'the state is rebuilt from the file',
      on: { end: { target: 'idle', description: 'it is installed, or discarded as invalid' } },
    },
  } satisfies Record<TransferState, object>,
});

/** The state of a group's incoming snapshot between two turns. */
export interface TransferAt {
  readonly state: TransferState;
  /** Identifies the transfer. */
  readonly receiving: IncomingSnapshot | null;
}

export function transferAt({ files, install }: Pick<Group, 'files' | 'install'>): TransferAt {
  const { incoming } = install;
  const { receiving } = files;
  if (incoming !== null) return { state: 'loading', receiving };
  return { state: receiving?.phase ?? 'idle', receiving };
}

/** Throws if one turn cannot lead from `before` to `after`. */
export function checkTransferStep(before: TransferAt, after: TransferAt): void {
  const { state, receiving } = after;
  if (before.state === state && before.receiving === receiving) return;
  const isVerified = state !== 'loading' || receiving === null || receiving.phase === 'landed';
  assert(isVerified, 'state-machine-safety', 'an unverified snapshot is loaded');
  if (receiving === null) return;
  if (receiving === before.receiving) {
    const way = `${before.state} → ${state}`;
    assert(ONWARD.has(way), 'state-machine-safety', `illegal snapshot transition: ${way}`);
    return;
  }
  // The previous transfer has ended and a new one has started.
  assert(state === 'arriving', 'state-machine-safety', `a snapshot is ${state} that never arrived`);
}

/** The state changes that one transfer can make in a turn without ending. */
const ONWARD: ReadonlySet<string> = onward();

function onward(): ReadonlySet<string> {
  const arrows = arrowsOf(transferChart).filter(
    ({ event }) => event === 'land' || event === 'load',
  );
  const ways = arrows.map(({ source, target }) => `${source} → ${target}`);
  for (const first of arrows) {
    for (const { source, target } of arrows) {
      if (first.target === source) ways.push(`${first.source} → ${target}`);
    }
  }
  return new Set(ways);
}
