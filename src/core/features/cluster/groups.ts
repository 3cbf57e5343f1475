/** The GROUPS commands, which change the catalog's record of placement (ADR 0036). */

import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { audited } from '../../commands/audit.ts';
import { COMMAND, commands, FREES, NO_KEY, type Run, SLOW } from '../../commands/row.ts';
import { levelOfNamed } from '../../named-settings.ts';
import {
  changePolicy,
  PLACEMENT_RECORD,
  readPlacement,
  writePlacement,
} from '../../placement/record.ts';
import { encodeTail } from '../../settings.ts';

const WORD_BYTES_MAX = 64;
const RECORD_BYTES_MAX = 32 * 1024;
/** Work for each byte of the record. */
const TEXT_WORK = 16;

const set: Run = (args, keys, out) => {
  const [name, value] = [2, 3].map((word) =>
    latin1(args.view(word).subarray(0, WORD_BYTES_MAX)).replace(/[A-Z]/g, (it) => it.toLowerCase()),
  );
  const key = keys.catalog(PLACEMENT_RECORD);
  const before = latin1(keys.bytes(key));
  keys.charge(TEXT_WORK * before.length);
  const record = readPlacement(before);
  if (record === null) return out.error('ERR the cluster has one group, or is still forming');
  const policy = changePolicy(record, name!, value!);
  if (typeof policy === 'string') return out.error(`ERR ${policy}`);
  const after = writePlacement({ ...record, ...policy });
  if (after !== before) keys.replace(key, latin1Bytes(after));
  out.raw('+OK\r\n');
};

/** An operator's change may have come between the leader's decision and its entry. */
const place: Run = (args, keys, out) => {
  const [expected, after] = [2, 3].map((word) =>
    latin1(args.view(word).subarray(0, RECORD_BYTES_MAX)),
  );
  const key = keys.catalog(PLACEMENT_RECORD);
  keys.charge(TEXT_WORK * after!.length);
  if (latin1(keys.bytes(key)) !== expected) return out.error('ERR the placement has changed');
  const record = readPlacement(after!);
  const founded = record?.founding?.settings;
  const hasTail = founded !== undefined && encodeTail(founded).length > 0;
  if (record === null || (hasTail && levelOfNamed(founded.named) > keys.level)) {
    return out.error('ERR the placement is malformed');
  }
  keys.replace(key, latin1Bytes(after!));
  out.raw('+OK\r\n');
};

const FLAGS = COMMAND.ADMIN | COMMAND.CATALOG | SLOW | FREES;

// biome-ignore format: a table
export const GROUP_COMMANDS = commands('server', SINCE.groups, [
  ['GROUPS|SET name value', 4, FLAGS, NO_KEY, set,
    'Sets replicas, heal-after (in milliseconds), or healing (on or paused)', { record: 'group-settings', audit: audited('settings') }],
  ['GROUPS|PLACE before after', 4, FLAGS, NO_KEY, place,
    'Replaces the record of which nodes hold which groups; only a leader may send it', { record: 'placement' }],
]);
