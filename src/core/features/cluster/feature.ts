import { CERTIFICATE_COMMANDS } from '../../commands/certificates.ts';
import { GROUP_COMMANDS } from '../../commands/groups.ts';
import { MEMBER_COMMANDS } from '../../commands/members.ts';
import { USER_COMMANDS } from '../../commands/users.ts';
import type { Feature } from '../feature.ts';

export const CLUSTER_FEATURE: Feature = {
  commands: [...USER_COMMANDS, ...CERTIFICATE_COMMANDS, ...MEMBER_COMMANDS, ...GROUP_COMMANDS],
};
