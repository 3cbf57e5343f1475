/**
 * Entries that create, alter and drop search indexes and write their keys, proposed directly at a leader.
 *
 * The indexes cover all keys with the tag `{a}`. So they also follow the hashes of combined-features.ts
 * and call-client.ts, through expiring fields, leases, scripts, RESTORE and eviction.
 *
 * The entries get no replies. The reference store checks their results, and what the indexes count
 * towards the quota after each entry. At the end of a run each store compares its indexes with its keys.
 */
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { ringOf } from '../../../src/core/router/ring.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { bytesOf } from '../../check/reference/commands.ts';
import type { Cluster } from '../../run/cluster.ts';
import { recur } from '../../run/recur.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { CREATIONS, drawTemplate, drawWords, SEARCH_TAG } from '../draws/random-searches.ts';
import { proposeDrawn } from './leader-proposals.ts';

const SEARCH_EVENT = eventKind('search');
const MEAN_MS = 200;
const REQUESTS_MAX = 40;

function encodeList(stream: Stream, templates: readonly string[]): Uint8Array {
  const commands = templates.map((template) => ({ words: drawWords(stream, template) }));
  return encodeCommand({ operation: OPERATION.COMMANDS, value: encodeCommandList(commands) });
}

/** `haste` multiplies the rate and the number of the entries. */
export function startSearchIndexes(cluster: Cluster, isOver: () => boolean, haste = 1): void {
  const { settings } = cluster.config.node;
  const { scheduler, streams } = cluster.world;
  const stream = streams.stream('search');
  const group = ringOf(settings).groupOfPrefix(bytesOf(SEARCH_TAG));
  if (group === null) return;
  let requests = 0;
  recur({ scheduler, kind: SEARCH_EVENT, stream, meanMs: MEAN_MS / haste }, () => {
    if (isOver() || requests === REQUESTS_MAX * haste) return 'over';
    const drawn = Array.from({ length: stream.pick([1, 1, 2, 5]) }, () => drawTemplate(stream));
    const templates = requests % 20 === 3 ? [...CREATIONS, ...drawn] : drawn;
    if (proposeDrawn(cluster, group, () => [encodeList(stream, templates)])) requests++;
    return 'again';
  });
}
