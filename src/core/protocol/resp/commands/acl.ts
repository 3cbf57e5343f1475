/** The ACL commands that a node answers. Those on the users are in commands/users.ts. */
import { EVERY_DATABASE } from '../../../access/rights.ts';
import { CATEGORY_NAMES } from '../../../access/rules.ts';
import { error, OK } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY } from '../../../commands/row.ts';
import { ADMIN, type Answer, localCommands } from '../local.ts';

const NO_LOGIN = error('NOAUTH Authentication required.');

const whoami: Answer = (_, { login: { user } }) =>
  user === null ? NO_LOGIN : (out) => out.string(user.name);

/** Each is `key` or `prefix`, its text, and its database or null for all. */
const readable: Answer = (_, { login: { user } }) => {
  if (user === null) return NO_LOGIN;
  const grants = user.rights.readable;
  return (out) => {
    out.array(grants.length);
    for (const { isPrefix, name, database } of grants) {
      out.array(3);
      out.string(isPrefix ? 'prefix' : 'key');
      out.string(name);
      if (database === EVERY_DATABASE) out.null();
      else out.integer(database);
    }
  };
};

const categories: Answer = () => (out) => {
  out.array(CATEGORY_NAMES.length);
  for (const name of CATEGORY_NAMES) out.string(name);
};

// biome-ignore format: a table
export const ACL_COMMANDS = localCommands('server', [
  ['ACL|WHOAMI', 2, LOCAL, NO_KEY, whoami, "Returns the connection's user"],
  ['ACL|READABLE', 2, LOCAL, NO_KEY, readable, 'Lists the keys and prefixes that the user may read'],
  ['ACL|CAT', 2, LOCAL, NO_KEY, categories, 'Lists the categories that rules can name'],
  ['ACL|SAVE', 2, LOCAL | ADMIN, NO_KEY, () => OK, 'Succeeds: users are always saved'],
]);
