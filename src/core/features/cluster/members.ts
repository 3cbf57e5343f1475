/**
 * The MEMBER commands that change the catalog's record of members (ADR 0034). Until there is a
 * record, the node that receives one appends `FROM` and the members that its flags name.
 */

import { SINCE } from '../../capabilities.ts';
import { latin1, latin1Bytes } from '../../commands/arguments.ts';
import { auditMembers } from '../../commands/audit.ts';
import { COMMAND, commands, FREES, NO_KEY, type Run, SLOW } from '../../commands/row.ts';
import { applyChange, CHANGE_WORDS_MAX, readChange } from '../../roster/change.ts';
import { MEMBERS_RECORD, readRecord, writeRecord } from '../../roster/record.ts';

const WORD_BYTES_MAX = 64 * 1024;
/** Work for each byte of the record. */
const TEXT_WORK = 16;

const change: Run = (args, keys, out) => {
  if (args.count > CHANGE_WORDS_MAX) return out.error('ERR too many words');
  const words = Array.from({ length: args.count }, (_, word) =>
    latin1(args.view(word).subarray(0, WORD_BYTES_MAX)),
  );
  const first = words.at(-2) === 'FROM' ? words.splice(-2)[1]! : '';
  const key = keys.catalog(MEMBERS_RECORD);
  const before = latin1(keys.bytes(key));
  keys.charge(TEXT_WORK * (before.length + first.length));
  const wanted = readChange(words);
  if (typeof wanted === 'string') return out.error(`ERR ${wanted}`);
  const record = readRecord(before || first);
  if (record === null) return out.error('ERR the members are not known');
  const changed = applyChange(record, wanted, keys.revision);
  if (typeof changed === 'string') return out.error(`ERR ${changed}`);
  const after = writeRecord(changed);
  if (after !== before) keys.replace(key, latin1Bytes(after));
  out.raw('+OK\r\n');
};

const FLAGS = COMMAND.ADMIN | COMMAND.CATALOG | SLOW | FREES;
const CHANGE = { record: 'members', audit: auditMembers } as const;

// biome-ignore format: a table
export const MEMBER_COMMANDS = commands('server', SINCE.memberChanges, [
  ['MEMBER|ADD id address [LEARNER] [id address [LEARNER] ...]', -4, FLAGS, NO_KEY, change,
    'Adds nodes to the cluster, or changes whether members vote', CHANGE],
  ['MEMBER|REMOVE id [id ...]', -3, FLAGS, NO_KEY, change, 'Removes nodes from the cluster', CHANGE],
  ['MEMBER|MOVE id address', -4, FLAGS, NO_KEY, change, 'Gives a member another address', CHANGE],
  ['MEMBER|FORGET id [store ...]', -3, FLAGS, NO_KEY, change,
    'Completes the removal of a member; only a leader may send it', { record: 'members' }],
]);
