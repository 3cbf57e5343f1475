/** The ACL commands that a node answers. Those on the users are in commands/users.ts. */
import { CATEGORY_NAMES } from '../../../access/rules.ts';
import { error, OK } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY } from '../../../commands/row.ts';
import { ADMIN, type Answer, localCommands } from '../local.ts';

const whoami: Answer = (_, { login: { user } }) =>
  user === null ? error('NOAUTH Authentication required.') : (out) => out.string(user.name);

const categories: Answer = () => (out) => {
  out.array(CATEGORY_NAMES.length);
  for (const name of CATEGORY_NAMES) out.string(name);
};

// biome-ignore format: a table
export const ACL_COMMANDS = localCommands('server', [
  ['ACL|WHOAMI', 2, LOCAL, NO_KEY, whoami, "Returns the connection's user"],
  ['ACL|CAT', 2, LOCAL, NO_KEY, categories, 'Lists the categories that rules can name'],
  ['ACL|SAVE', 2, LOCAL | ADMIN, NO_KEY, () => OK, 'Succeeds: users are always saved'],
]);
