/**
 * An importer's changes to the users and settings of its standby (ADR 0076).
 *
 * A command on the catalog must be sent alone, so it cannot come after FOLLOW APPLY. These name the
 * attempt themselves, so that a late one cannot change a cluster that has been promoted since.
 */

import { SINCE } from '../../capabilities.ts';
import { audited, auditUsers } from '../../commands/audit.ts';
import { COMMAND, commands, FREES, NO_KEY, type Run, SLOW } from '../../commands/row.ts';
import { inGroup } from '../../commands/whole-group.ts';
import { changingSettings } from '../settings/public.ts';
import { removingUsers } from '../users/public.ts';
import { attemptIn } from './backup.ts';
import { NOT_APPLIED, recordIn } from './phases.ts';

const AFTER_ATTEMPT = 4;

const underAttempt = (run: Run): Run =>
  inGroup((args, keys, out) => {
    const { phase, attempt } = recordIn(keys);
    const isCurrent = phase === 'following' && attempt === attemptIn(args);
    return isCurrent ? run(args, keys, out) : out.error(NOT_APPLIED.OTHER_ATTEMPT);
  });

const FLAGS = COMMAND.ADMIN | COMMAND.CATALOG | FREES;

// biome-ignore format: a table
export const FOLLOW_CATALOG_COMMANDS = commands('server', SINCE.standby, [
  ['FOLLOW|DELUSER group attempt username', 5, FLAGS | SLOW, NO_KEY, underAttempt(removingUsers(AFTER_ATTEMPT)),
    'Acts as ACL DELUSER, if the group still follows with this attempt', { record: 'users', audit: auditUsers }],
  ['FOLLOW|SETTING group attempt setting value', 6, FLAGS | COMMAND.SECRET, NO_KEY, underAttempt(changingSettings(AFTER_ATTEMPT)),
    'Acts as SETTINGS SET, if the group still follows with this attempt', { record: 'settings', audit: audited('settings') }],
]);
