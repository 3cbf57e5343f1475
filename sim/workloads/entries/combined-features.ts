/**
 * Rounds of entries that combine features on a few keys, proposed directly at a leader.
 *
 * 1. A round loads a library, grants a lease, and gives many fields of two hashes one near deadline.
 * 2. Lists of commands follow within milliseconds, while expired fields are still stored. They run
 *    the commands of calls/combined.ts directly, in scripts and in functions.
 * 3. The keys are those of call-client.ts, and cache-clients.ts lets the leader evict the hashes.
 *
 * The entries get no replies. The comparison with the reference store checks them.
 */
import type { GroupId } from '../../../src/base/units.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { OPERATION } from '../../../src/core/types.ts';
import { Lease } from '../../check/reference/lease.ts';
import { LIBRARIES } from '../../check/reference/scripts/known-libraries.ts';
import type { Cluster } from '../../run/cluster.ts';
import { recur } from '../../run/recur.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { COMBINED_CALLS, EXPIRING_TOGETHER } from '../draws/calls/combined.ts';
import { tokenName } from '../draws/calls/leases.ts';
import {
  type CallSetting,
  type DrawnCall,
  drawCall,
  encodeCall,
  expand,
} from '../draws/random-calls.ts';
import { drawLibraryChange, NO_SCRIPTS, scriptMixOf } from '../draws/random-scripts.ts';
import { drawDataGroup, proposeDrawn } from './leader-proposals.ts';

const COMBINED_EVENT = eventKind('combined');
/** The mean interval between rounds. */
const ROUND_MS = 400;
const ROUNDS_MAX = 6;
const CALLS_PER_ROUND = 4;
const CALL_MS = 2;
const PREFIX = '{a}';
const OPENING = [
  'LEASE GRANT key:e lease-ms OWNER me',
  ...['h0', 'h1'].flatMap((name) =>
    ['HSET key:h KEPT 1', EXPIRING_TOGETHER].map((it) => it.replace('key:h', PREFIX + name)),
  ),
];
/** Each list ends with one of these, so that functions run between any two changes of a library. */
const FUNCTION_CALLS = [
  'FCALL count 1 key',
  'FCALL count 1 key',
  'FCALL move 2 key key value',
  'FCALL noWrites 0 HINCRBY key:h serial 1',
  'FCALL allowOom 1 key HSETNX key:h serial 2',
  'FCALL call 1 key RESTORE key:h 0 timed-payload REPLACE',
];
const MAIN_VERSIONS = LIBRARIES.filter(({ name }) => name === 'main');

/** `haste` multiplies the rate and the number of the rounds. */
export function startCombinedFeatures(cluster: Cluster, isOver: () => boolean, haste = 1): void {
  const { scheduler, streams } = cluster.world;
  const stream = streams.stream('combined');
  const timing = { scheduler, kind: COMBINED_EVENT, stream };
  let roundsLeft = ROUNDS_MAX * haste;
  /** Each group's revision at its last round. A group that commits nothing uses up no more rounds. */
  const revisions = new Map<GroupId, number>();
  recur({ ...timing, meanMs: ROUND_MS / haste }, () => {
    if (isOver() || roundsLeft === 0) return 'over';
    const group = drawDataGroup(cluster, stream);
    const propose = (draw: (setting: CallSetting) => DrawnCall): boolean =>
      proposeDrawn(cluster, group, (_, wall) => {
        const value = encodeCall(draw(settingOf(cluster, group, wall)));
        return [encodeCommand({ operation: OPERATION.COMMANDS, value })];
      });
    const reference = cluster.reference(group);
    if (reference === null) return 'again';
    if (reference.revision === (revisions.get(group) ?? 0)) return 'again';
    if (!propose((setting) => drawOpening(stream, setting))) return 'again';
    revisions.set(group, reference.revision);
    roundsLeft--;
    let callsLeft = CALLS_PER_ROUND;
    recur({ ...timing, meanMs: CALL_MS }, () => {
      if (!isOver()) propose((setting) => drawList(stream, setting));
      return --callsLeft > 0 ? 'again' : 'over';
    });
    return 'again';
  });
}

function drawOpening(stream: Stream, setting: CallSetting): DrawnCall {
  const lines = OPENING.map((template) => expand(stream, setting, template));
  if (setting.scripts !== NO_SCRIPTS) {
    const { source } = stream.pick(MAIN_VERSIONS);
    lines.push(drawLibraryChange(stream), ['FUNCTION', 'LOAD', 'REPLACE', source]);
  }
  return { conditions: [], commands: lines.map((words) => ({ database: 0, protocol: 2, words })) };
}

function drawList(stream: Stream, setting: CallSetting): DrawnCall {
  const { commands } = drawCall(stream, setting, true);
  const words = expand(stream, setting, stream.pick(FUNCTION_CALLS));
  return { conditions: [], commands: [...commands, { database: 0, protocol: 2, words }] };
}

/** No reply brings the tokens of leases, so they come from the reference store. */
function settingOf(cluster: Cluster, group: GroupId, wall: number): CallSetting {
  const revisions = new Map<string, number>();
  for (const [{ value }, { database, key }] of cluster.reference(group)!.keys.collections) {
    if (value instanceof Lease) revisions.set(tokenName(database, key), value.token);
  }
  return {
    prefix: PREFIX,
    wall,
    revisions,
    database: 0,
    mayFlush: false,
    isOneGroup: true,
    favourite: COMBINED_CALLS,
    scripts: scriptMixOf(cluster.config.node.settings),
  };
}
