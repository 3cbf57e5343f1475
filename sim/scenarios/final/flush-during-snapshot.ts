/**
 * A flush runs while the nodes take snapshots. A node that restarts from such a snapshot reaches
 * the same state as the others. The recorded clients have finished reading by then.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { flushAll } from '../../workloads/entries/raw-commands.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

/** Enough for a snapshot of several slices. */
const KEYS = 20;
const APPLY_MS = 500;

export function flushDuringSnapshot(scenario: Scenario, stream: Stream): void {
  const { nodes } = scenario.world;
  const group = stream.pick(scenario.groups);
  const puts = (count: number): Uint8Array[] =>
    Array.from({ length: count }, (_, at) =>
      encodeCommand({
        operation: OPERATION.PUT,
        database: at % 3,
        key: asciiBytes(`flushed${at}`),
        value: new Uint8Array(stream.between(1, 2_000)).fill(65 + stream.below(26)),
      }),
    );
  scenario.proposeAtLeader(puts(KEYS), group);
  scenario.pass(APPLY_MS);
  for (const node of nodes) scenario.snapshot(node, group);
  scenario.pass(stream.between(0, 3));
  scenario.proposeAtLeader([flushAll(), ...puts(2)], group);
  scenario.pass(APPLY_MS);
  const node = stream.pick(nodes);
  if (scenario.cluster.node(node) !== null) scenario.powerCycle([node]);
}
