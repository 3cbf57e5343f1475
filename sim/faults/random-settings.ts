/**
 * Random changes of settings in a running cluster: per group, one or several at once, sometimes
 * invalid.
 *
 * It never sets `unsafe`, because runs include power losses. Only the catalog's group gets a higher
 * feature level, as in the product: the others copy it, and one that was ahead could never go back.
 */
import { putU16, putU64 } from '../../src/base/bytes.ts';
import type { GroupId } from '../../src/base/units.ts';
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import {
  DEFAULT_SETTINGS,
  DURABILITIES,
  encodeChanges,
  SETTING_FIELD,
  type SettingChange,
  type SettingName,
} from '../../src/core/settings.ts';
import { CATALOG_GROUP, type Settings } from '../../src/core/types.ts';
import { SCRIPT_BUDGETS } from '../workloads/draws/random-scripts.ts';
import type { Stream } from '../world/streams.ts';

type First = Omit<Settings, 'clusterId' | 'tableSeed'>;

const NAMES = Object.keys(SETTING_FIELD) as readonly SettingName[];
const MALFORMED_PERMILLE = 150;

/** The value of a SETTINGS command. `first` holds the cluster's initial settings. */
export function drawSettings(stream: Stream, first: First, group: GroupId): Uint8Array {
  const count = stream.pick([1, 1, 1, 2, 3]);
  const names = stream.shuffle([...NAMES]).slice(0, count);
  const changes = names.map((name) => drawChange(stream, name, first, group));
  const bytes = encodeChanges(changes);
  return stream.permille(MALFORMED_PERMILLE) ? malformed(stream, bytes) : bytes;
}

function drawChange(
  stream: Stream,
  name: SettingName,
  first: First,
  group: GroupId,
): SettingChange {
  const { quotaBytes, sessionsMax, sessionIdleMs, sessionResultBytesMax } = first;
  switch (name) {
    case 'durability':
      return { name, value: DURABILITIES.indexOf(stream.pick(['durable', 'strict'])) };
    case 'quotaBytes':
      return { name, value: stream.pick([...[quotaBytes, quotaBytes, quotaBytes], 1, 800, 6_000]) };
    case 'sessionsMax':
      return { name, value: stream.pick([sessionsMax, sessionsMax, 1, 3, 6]) };
    case 'sessionIdleMs':
      return { name, value: stream.pick([sessionIdleMs, sessionIdleMs, 500, 3_000]) };
    case 'sessionResultBytesMax': {
      const { sessionResultBytesMax: most } = DEFAULT_SETTINGS;
      return { name, value: stream.pick([sessionResultBytesMax, most, 4_096]) };
    }
    case 'featureLevel': {
      // The level only rises. The store refuses a lower one.
      const value = stream.between(1, FEATURE_LEVEL_MAX);
      return { name, value: group === CATALOG_GROUP ? value : Math.min(value, first.featureLevel) };
    }
    case 'scriptBudget':
      return { name, value: stream.pick(SCRIPT_BUDGETS) };
    case 'readLeases':
      return { name, value: stream.below(2) };
  }
}

/** Truncated, with an unknown field, or out of range. */
function malformed(stream: Stream, good: Uint8Array): Uint8Array {
  const bytes = good.slice();
  switch (stream.below(4)) {
    case 0:
      return bytes.subarray(0, bytes.length - 1 - stream.below(8));
    case 1:
      putU16(bytes, 0, stream.pick([0, 9, 0xffff]));
      return bytes;
    case 2:
      bytes[2 + stream.below(6)] = 1;
      return bytes;
    default:
      putU16(bytes, 0, SETTING_FIELD.durability);
      putU64(bytes, 8, DURABILITIES.length);
      return bytes;
  }
}
