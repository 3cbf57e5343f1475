/** The ACL commands that a node answers. Those on the users are in features/users/accounts.ts. */
import { CATEGORY_NAMES, rulingCategories } from '../../../access/categories.ts';
import { type Denied, explainDenial } from '../../../access/check.ts';
import type { RefusalEntry } from '../../../access/refusal-log.ts';
import { EVERY_DATABASE } from '../../../access/rights.ts';
import { SINCE } from '../../../capabilities.ts';
import { Arguments } from '../../../commands/arguments.ts';
import { type CommandIndex, hasArity } from '../../../commands/lookup.ts';
import {
  error,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  refusal,
  wrongArity,
} from '../../../commands/replies.ts';
import { hasFlag, LOCAL, NO_KEY, SLOW, translated } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import {
  ADMIN,
  type Answer,
  type AnyCommand,
  BEFORE_LOGIN,
  inOrder,
  localCommands,
  REVEALS,
  SECRET,
  wrongSubcommand,
} from '../local.ts';

type IndexOf = () => CommandIndex<Answer>;

const LOG_COUNT_DEFAULT = 10;
const PASSWORD_BITS = { DEFAULT: 256, MAX: 4096 } as const;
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

const listOf =
  (names: readonly string[]): Reply =>
  (out) => {
    out.array(names.length);
    for (const name of names) out.string(name);
  };

const categories =
  (index: IndexOf): Answer =>
  (call) => {
    const { args } = call;
    if (args.count === 2) return listOf(CATEGORY_NAMES);
    if (args.count > 3) return wrongSubcommand(args, 'ACL');
    const category = args.quoted(2).toLowerCase();
    if (!CATEGORY_NAMES.includes(category))
      return error(`ERR Unknown category '${args.quoted(2)}'`);
    const rows = index().commands.filter((row) => rulingCategories(row).includes(category));
    return inOrder(call, listOf(rows.map(({ name }) => name)));
  };

function lackedRight({ denial, command, name }: Denied): string {
  if (denial === 'command') return `run the '${command}' command`;
  if (denial === 'listing') return `access all the keys that '${command}' can reach`;
  return `access the '${name}' ${denial}`;
}

const dryRun =
  (index: IndexOf): Answer =>
  ({ args, accessControl }, { database }) => {
    const user = accessControl.users.find(args.quoted(2, 256));
    if (user === null) return error(`ERR User '${args.quoted(2)}' not found`);
    const words = Arguments.of(Array.from({ length: args.count - 3 }, (_, n) => args.view(n + 3)));
    const command = index().find(words);
    if (command === null) {
      const lacksSubcommand = words.count === 1 && index().entry(words, 0) !== null;
      if (lacksSubcommand) return wrongArity(words.quoted(0).toLowerCase());
      return error(`ERR Command '${words.quoted(0)}' not found`);
    }
    if (!hasArity(command, words)) return wrongArity(command.name);
    const denied = explainDenial(user.rights, command, words, database);
    if (denied === null || hasFlag(command, BEFORE_LOGIN)) return OK;
    return (out) => out.string(`User ${user.name} has no permissions to ${lackedRight(denied)}`);
  };

function writeRefusal(out: RespWriter, entry: RefusalEntry, wallMs: number): void {
  const { reason, context, object, user: username } = entry;
  const writeNumber = (name: string, value: number): void => {
    out.string(name);
    out.integer(Math.floor(value));
  };
  out.map(10);
  writeNumber('count', entry.count);
  for (const text of Object.entries({ reason, context, object, username }).flat()) out.string(text);
  out.string('age-seconds');
  out.double(`${Math.max(0, Math.round(wallMs - entry.updatedMs)) / 1000}`);
  out.string('client-info');
  out.string(entry.client);
  writeNumber('entry-id', entry.id);
  writeNumber('timestamp-created', entry.createdMs);
  writeNumber('timestamp-last-updated', entry.updatedMs);
}

const log: Answer = (call) => {
  const { args } = call;
  const { entries, witness } = call.accessControl.refusals;
  if (args.count > 3) return wrongSubcommand(args, 'ACL');
  if (args.count === 3 && args.is(2, 'RESET')) {
    return inOrder(call, (out, rows) => {
      entries.length = 0;
      OK(out, rows);
    });
  }
  const count = args.count === 3 ? args.integer(2) : LOG_COUNT_DEFAULT;
  if (count === null) return NOT_AN_INTEGER;
  return inOrder(call, (out) => {
    const newest = entries.slice(Math.max(0, entries.length - count)).reverse();
    out.array(newest.length);
    for (const entry of newest) writeRefusal(out, entry, witness.wallMs());
  });
};

const generatePassword: Answer = ({ args, server: { secretWord } }) => {
  if (args.count > 3) return wrongSubcommand(args, 'ACL');
  const bits = args.count === 3 ? args.integer(2) : PASSWORD_BITS.DEFAULT;
  if (bits === null) return NOT_AN_INTEGER;
  if (bits <= 0 || bits > PASSWORD_BITS.MAX) {
    return error(
      'ERR ACL GENPASS argument must be the number of bits for the output password, ' +
        `a positive number up to ${PASSWORD_BITS.MAX}`,
    );
  }
  if (secretWord === null) return refusal('UNAVAILABLE');
  let digits = '';
  while (4 * digits.length < bits) digits += secretWord().toString(16).padStart(8, '0');
  return (out) => out.string(digits.slice(0, Math.ceil(bits / 4)));
};

// biome-ignore format: a table
export const ACL_COMMANDS = [
  ...localCommands('server', [
    ['ACL|WHOAMI', 2, LOCAL, NO_KEY, whoami, "Returns the connection's user"],
    ['ACL|READABLE', 2, LOCAL, NO_KEY, readable, 'Lists the keys and prefixes that the user may read'],
    ['ACL|SAVE', 2, LOCAL | ADMIN, NO_KEY, () => OK, 'Returns OK and does nothing, because users are always saved'],
  ]),
  ...translated<Answer>('server', SINCE.clientControl, [
    ['ACL|GENPASS [bits]', -2, LOCAL, NO_KEY, generatePassword, 'Returns a random password in hexadecimal'],
  ]),
];

/** `index` is asked only when a command runs, because it holds these rows too. */
// biome-ignore format: a table
export const aclQueryCommands = (index: IndexOf): readonly AnyCommand[] =>
  translated<Answer>('server', SINCE.commandRights, [
    ['ACL|CAT [category]', -2, LOCAL | SLOW, NO_KEY, categories(index),
      'Lists the ACL categories, or the commands in one category'],
    ['ACL|DRYRUN username command [argument ...]', -4, LOCAL | ADMIN | SECRET, NO_KEY, dryRun(index),
      'Says whether a user may run a command'],
    ['ACL|LOG [count | RESET]', -2, LOCAL | ADMIN | REVEALS | SLOW, NO_KEY, log,
      'Returns the newest logins and commands that this node has refused'],
  ]);
