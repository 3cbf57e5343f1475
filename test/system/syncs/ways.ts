/** The ways in which a node syncs its log, and how a test leads a lone node into each. */

import { type Cluster, until } from '../harness/cluster.ts';
import { ask } from '../harness/redis-server.ts';
import { demand, Skipped } from '../harness/verdict.ts';

export interface Way {
  readonly name: string;
  readonly flags: readonly string[];
  /** The field of INFO that counts it. */
  readonly counter: string;
}

// biome-ignore format: a table
export const WAYS: readonly Way[] = [
  { name: 'thread', flags: ['--disk', 'native', '--aio', 'off', '--sync-in-turn', 'off'], counter: 'apex_syncs_by_thread' },
  { name: 'aio', flags: ['--disk', 'native', '--sync-in-turn', 'off'], counter: 'apex_syncs_by_aio' },
  { name: 'turn', flags: ['--disk', 'native'], counter: 'apex_syncs_in_turn' },
  { name: 'plain-turn', flags: ['--disk', 'node'], counter: 'apex_syncs_in_turn' },
];

const REACHED_WITHIN_MS = 60_000;
const SYNCS_MIN = 100;

/** Waits until many of the syncs between two looks have taken the way. Something must be writing. */
export async function untilTaken(cluster: Cluster, { name, counter }: Way): Promise<void> {
  let before = Number.POSITIVE_INFINITY;
  let first: number | null = null;
  await until(`syncs take the way "${name}"`, REACHED_WITHIN_MS, async () => {
    const info = await ask(cluster.address(1), 'INFO', 'persistence');
    const refusal = /^apex_aio:(unavailable.*)/m.exec(info)?.[1];
    if (name === 'aio' && refusal !== undefined) throw new Skipped(`AIO is ${refusal}`);
    const count = Number(new RegExp(`^${counter}:(\\d+)`, 'm').exec(info)?.[1]);
    demand(Number.isInteger(count), `INFO has no ${counter}:\n${info}`);
    first ??= count;
    const isTaken = count > before && count >= first + SYNCS_MIN;
    before = count;
    return isTaken;
  });
}
