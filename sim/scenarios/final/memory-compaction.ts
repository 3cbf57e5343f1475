/**
 * Covers what the random workload misses, whose few keys never fill a second slab page:
 *
 * 1. Many values of one size are written, and most are deleted. The store compacts the rest.
 * 2. Keys have the maximum length, one byte less, and no bytes.
 * 3. Each node then takes a snapshot on request, even if earlier snapshots failed.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import type { NodeId } from '../../../src/base/units.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { DEFAULT_SETTINGS, encodeChanges } from '../../../src/core/settings.ts';
import { KEY_BYTES_MAX, OPERATION } from '../../../src/core/types.ts';
import { putUntil } from '../../workloads/entries/raw-commands.ts';
import type { Stream } from '../../world/streams.ts';
import type { Scenario } from '../scenario.ts';

const KEYS = Array.from({ length: 32 }, (_, n) => asciiBytes(`thin${n}`));
/** With this size, KEYS fill two slab pages. */
const VALUE_BYTES = 4_200;
/** Each size takes a page and leaves it nearly empty. */
const ODD_SIZES = [100, 500, 900, 1_300, 2_700];
const KEEP_ONE_IN = 5;
const KEY_SIZES = [KEY_BYTES_MAX, KEY_BYTES_MAX - 1, 0];
/** Beyond the end of the run. */
const TTL_MS = 3_600_000;
const APPLY_MS_MAX = 300;
const POLL_MS = 2;
const DONE = { ms: 20_000, stepUs: 20_000 };

export function memoryCompaction(scenario: Scenario, stream: Stream): void {
  const { nodes } = scenario.world;
  const id = stream.pick(scenario.groups);
  const leader = scenario.leader(id);
  if (leader === null) return;
  const isApplied = (): boolean => {
    const group = scenario.replica(leader, id);
    return group === null || group.store.appliedIndex === lastIndex(group.raft.log);
  };
  // One at a time, because the leader may accept few uncommitted bytes.
  for (const command of drawCommands(stream, scenario.state(leader).wall)) {
    scenario.propose(leader, command, id);
    scenario.pass(POLL_MS);
    scenario.wait(isApplied, { ms: APPLY_MS_MAX - POLL_MS, stepUs: POLL_MS * 1_000 });
  }
  const isCompact = (): boolean =>
    !scenario.replicas().some(({ store }) => store.slab.isFragmented());
  scenario.until(isCompact, DONE, 'a sparse slab is not compacted');
  const applied = nodes.map((node) => scenario.replica(node, id)?.store.appliedIndex ?? 0);
  for (const node of nodes) scenario.snapshot(node, id);
  const late = (): NodeId[] =>
    nodes.filter((node, at) => scenario.snapshotIndex(node, id) < applied[at]!);
  const areSaved = scenario.wait(() => late().length === 0, DONE);
  scenario.check(areSaved, `node ${late()[0]} takes no snapshot when asked to`);
}

function drawCommands(stream: Stream, wall: number): Uint8Array[] {
  // The run may have lowered the quota.
  const quota = encodeChanges([{ name: 'quotaBytes', value: DEFAULT_SETTINGS.quotaBytes }]);
  const drawDeadline = () => (stream.permille(500) ? wall + TTL_MS + stream.below(9) : null);
  const deleted = KEYS.filter((_, n) => n % KEEP_ONE_IN > 0);
  return [
    encodeCommand({ operation: OPERATION.SETTINGS, value: quota }),
    ...KEYS.map((key) => put(key, VALUE_BYTES, drawDeadline())),
    ...ODD_SIZES.map((size) => put(asciiBytes(`odd${size}`), size)),
    ...deleted.map((key) => encodeCommand({ operation: OPERATION.DELETE, key })),
    ...KEY_SIZES.map((size) => put(new Uint8Array(size).fill(76), 5)),
    put(asciiBytes('thin'), VALUE_BYTES),
  ];
}

function put(key: Uint8Array, valueBytes: number, deadline: number | null = null): Uint8Array {
  const value = new Uint8Array(valueBytes).fill(66);
  if (deadline !== null) return putUntil(key, value, deadline);
  return encodeCommand({ operation: OPERATION.PUT, key, value });
}
