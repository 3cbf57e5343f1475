/** All commands: the rows of the server's table, and the prompt's own, which replace their rows. */
import { COMMAND, hasFlag, isInternal } from '../../../core/commands/row.ts';
import { helpCommands } from '../../../core/protocol/resp/help.ts';
import { COMMANDS as ROWS } from '../../../core/protocol/resp/table.ts';
import { toBytes } from '../../../terminal/quoting.ts';
import { BadArguments } from '../arguments.ts';
import type { Condition } from '../connect.ts';
import { showing } from '../reply.ts';
import { ANSWERS } from './answers.ts';
import { type Action, type Command, call, step } from './command.ts';
import { AUTH_COMMAND, SUBSCRIBE_COMMANDS } from './connection.ts';
import { COUNTER_COMMANDS } from './counters.ts';
import { KEY_COMMANDS } from './keys.ts';
import { COMPARISON_WORDS, CONDITIONS, readCondition, readDatabase } from './options.ts';
import { commandOfRow, nameOf } from './rows.ts';
import { VALUE_COMMANDS } from './values.ts';

const bare = (name: string, does: string, action: Action): Command => ({
  name,
  words: '',
  does,
  parse: () => action,
});

const TRANSACTION_COMMANDS: readonly Command[] = [
  bare('MULTI', 'queues the following commands', { kind: 'multi' }),
  bare('EXEC', 'runs the queued commands as one transaction', { kind: 'exec' }),
  bare('DISCARD', 'drops the queued commands and the watches', { kind: 'discard' }),
  {
    name: 'WATCH',
    trait: 'guard',
    words: 'key …',
    does: 'the next EXEC runs only if these keys stay unchanged',
    parse: (args) => ({ kind: 'watch', keys: args.keys() }),
  },
  bare('UNWATCH', 'drops the watches', { kind: 'unwatch' }),
  {
    name: 'CHECK',
    words: `key NX|XX|${COMPARISON_WORDS}`,
    does: 'tests the condition; after MULTI, nothing runs unless it holds',
    parse: (args) => {
      const key = args.key();
      let condition: Condition | null = null;
      for (const option of args.options(CONDITIONS)) condition = readCondition(option, args);
      if (condition === null) throw new BadArguments('the condition is missing');
      return { kind: 'check', condition: { key, ...condition } };
    },
  },
  {
    name: 'REVISION',
    words: 'key',
    does: "prints the revision of the key's last change, for IFREV; 0 for a missing key",
    parse: (args) => step({ op: 'length', key: args.key() }, (row) => showing(row, row.revision)),
  },
];

const OTHER_COMMANDS: readonly Command[] = [
  {
    name: 'SELECT',
    words: 'database',
    does: 'the following commands use this database, 0 to 15',
    parse: (args) => ({ kind: 'select', database: readDatabase(args) }),
  },
  {
    name: 'PING',
    words: '[message]',
    does: 'prints PONG, or the message',
    parse: (args) => {
      const message = args.optional();
      if (message === null) return { kind: 'ping' };
      return { ...call(['PING', toBytes(message)]), isLocal: true };
    },
  },
  bare('METRICS', "prints this node's request counts and latencies", { kind: 'metrics' }),
  {
    name: 'HELP',
    trait: 'topic',
    words: '[command]',
    does: 'lists the commands, or explains one',
    parse: (args) => {
      const [name, subcommand] = [args.optional(), args.optional()];
      return { kind: 'help', topic: subcommand === null ? name : `${name} ${subcommand}` };
    },
  },
  bare('QUIT', 'quits, like Ctrl-D', { kind: 'quit' }),
  bare('EXIT', 'the same as QUIT', { kind: 'quit' }),
];

export interface Listed extends Command {
  readonly group: string;
}

/** By Redis' names for the groups. */
const OWN: readonly Listed[] = Object.entries({
  string: [...VALUE_COMMANDS, ...COUNTER_COMMANDS],
  generic: KEY_COMMANDS,
  transactions: TRANSACTION_COMMANDS,
  connection: [AUTH_COMMAND, ...OTHER_COMMANDS],
  pubsub: SUBSCRIBE_COMMANDS,
}).flatMap(([group, commands]) => commands.map((command) => ({ ...command, group })));

const OWN_NAMES = new Set(OWN.map(({ name }) => name));
const SENDABLE = ROWS.filter(
  (row) => !hasFlag(row, COMMAND.CONNECTION) && !OWN_NAMES.has(nameOf(row)),
);

const TITLES: Readonly<Record<string, string>> = {
  string: 'Strings',
  generic: 'Keys',
  hyperloglog: 'HyperLogLog',
  hash: 'Hashes',
  list: 'Lists',
  set: 'Sets',
  'sorted-set': 'Sorted sets',
  stream: 'Streams',
  json: 'JSON',
  pubsub: 'Pub/sub',
};
const titleOf = (group: string): string =>
  TITLES[group] ?? group.charAt(0).toUpperCase() + group.slice(1);

/** They can be typed, and HELP explains them by name. But it does not list or suggest them. */
const INTERNAL = SENDABLE.filter(isInternal).map(commandOfRow);
const FOR_USERS = SENDABLE.filter((row) => !isInternal(row));

const ALL = [...OWN, ...FOR_USERS.map((row) => ({ ...commandOfRow(row), group: row.group }))];

/** In the order of HELP, which has the groups in the order of the server's table. */
export const COMMANDS: readonly Listed[] = [
  ...new Set([...ROWS, ...OWN].map(({ group }) => group)),
].flatMap((group) =>
  ALL.filter((each) => each.group === group).map((each) => ({ ...each, group: titleOf(group) })),
);

const BY_NAME = new Map(
  [...helpCommands(SENDABLE).map(commandOfRow), ...INTERNAL, ...COMMANDS].map((each) => [
    each.name,
    each,
  ]),
);

/** Names are case-insensitive. */
export const commandNamed = (name: string): Command | null =>
  BY_NAME.get(name.toUpperCase()) ?? null;

const byParent = (commands: readonly Command[]) =>
  Map.groupBy(
    commands.filter(({ name }) => name.includes(' ')),
    ({ name }) => name.split(' ')[0]!,
  );

/** A name shows its internal subcommands only if it has no others. */
const SUBCOMMANDS = new Map([...byParent(INTERNAL), ...byParent(COMMANDS)]);

export const subcommandsOf = (name: string): readonly Command[] =>
  SUBCOMMANDS.get(name.toUpperCase()) ?? [];

export const needsRedisConnection = (name: string): boolean =>
  commandNamed(name) === null && ROWS.some((row) => nameOf(row) === name.toUpperCase());

const LATER: readonly string[] = [AUTH_COMMAND, ...SUBSCRIBE_COMMANDS].map(({ name }) => name);
const BASIC_NAMES = new Set([...OWN_NAMES].filter((name) => !LATER.includes(name)));

/** A closed set of names, for rules that a new row must not change. */
export const isBasicCommand = (name: string): boolean =>
  BASIC_NAMES.has(name.toUpperCase()) || ANSWERS.has(name.toUpperCase());
