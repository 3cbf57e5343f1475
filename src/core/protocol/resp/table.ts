/** The table of all commands: those on keys, and those that a node answers. */

import { parentOf, RIGHT } from '../../access/categories.ts';
import type { Rights } from '../../access/rights.ts';
import { STORE_COMMANDS } from '../../apply/table.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { type CommandIndex, hasArity, indexByLevel } from '../../commands/lookup.ts';
import { error, type Reply, refusal, wrongArity } from '../../commands/replies.ts';
import { COMMAND, hasKeys } from '../../commands/row.ts';
import { ABSENT_COMMANDS } from './absent.ts';
import { ACL_COMMANDS, aclQueryCommands } from './commands/acl.ts';
import { CHANGES_COMMANDS } from './commands/changes.ts';
import { CLIENT_COMMANDS } from './commands/clients.ts';
import { CLUSTER_COMMANDS } from './commands/cluster.ts';
import { describingCommands } from './commands/command.ts';
import { CONFIG_COMMANDS } from './commands/config.ts';
import { CONNECTION_COMMANDS } from './commands/connection.ts';
import { CROSSSLOT_COMMANDS } from './commands/crossslot.ts';
import { CURSOR_COMMANDS } from './commands/cursor.ts';
import { LATENCY_COMMANDS } from './commands/latency.ts';
import { LOCAL_MEMBER_COMMANDS } from './commands/members.ts';
import { MULTI_COMMANDS } from './commands/multi.ts';
import { SENTINEL_COMMANDS } from './commands/sentinel.ts';
import { LOCAL_SCRIPT_COMMANDS, REPORT_COMMANDS, SERVER_COMMANDS } from './commands/server.ts';
import { SLOWLOG_COMMANDS } from './commands/slowlog.ts';
import { SUBSCRIBE_COMMANDS } from './commands/subscribe.ts';
import { TRACKING_COMMANDS } from './commands/tracking.ts';
import { helpCommands } from './help.ts';
import { type Answer, type AnyCommand, unknownCommand } from './local.ts';

export const COMMANDS: readonly AnyCommand[] = [
  ...STORE_COMMANDS,
  ...MULTI_COMMANDS,
  ...CONNECTION_COMMANDS,
  ...CLIENT_COMMANDS,
  ...TRACKING_COMMANDS,
  ...CHANGES_COMMANDS,
  ...SERVER_COMMANDS,
  ...REPORT_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...SENTINEL_COMMANDS,
  ...LOCAL_SCRIPT_COMMANDS,
  ...CONFIG_COMMANDS,
  ...SLOWLOG_COMMANDS,
  ...LATENCY_COMMANDS,
  ...CROSSSLOT_COMMANDS,
  ...CURSOR_COMMANDS,
  ...SUBSCRIBE_COMMANDS,
  ...ACL_COMMANDS,
  ...aclQueryCommands(() => indexAt(FEATURE_LEVEL_MAX)),
  ...LOCAL_MEMBER_COMMANDS,
  ...describingCommands((level) => indexAt(level)),
];

const indexAt: (level: number) => CommandIndex<Answer> = indexByLevel(COMMANDS, helpCommands);

const BY_NAME = new Map(indexAt(FEATURE_LEVEL_MAX).commands.map((row) => [row.name, row]));
const NAMES = new Set(
  [...BY_NAME.keys(), ...ABSENT_COMMANDS].flatMap((name) => [name, parentOf(name)]),
);

const { READS, BLOCKS, PAGED, CATALOG } = COMMAND;

/** The names of the commands that are one read of the store, each between spaces. */
export const READ_NAMES = ` ${[...BY_NAME.values()]
  .filter(({ flags }) => (flags & (READS | BLOCKS | PAGED | CATALOG)) === READS)
  .filter(({ name, isPostponable }) => !isPostponable && !name.includes('|'))
  .map(({ name }) => name)
  .join(' ')} `;

/** Whether a rule can name it. */
export const isCommandName = (name: string): boolean => NAMES.has(name);

/** For what does a command's job in another way. The row must exist. */
export const mayRun = (rights: Rights, name: string): boolean => rights.allows(BY_NAME.get(name)!);

/** For lists of users. One who may change users can give itself every right. */
export const actsAsAdmin = (rights: Rights): boolean =>
  rights.has(RIGHT.ADMIN) || mayRun(rights, 'acl|setuser');

/** A command without keys, such as CONFIG GET, goes through all its words in one turn. */
const KEYLESS_WORDS_MAX = 65_536;

/** The name of the command, whatever the number of words. Empty: it is unknown. */
export const nameOf = (args: Arguments, level: number): string =>
  indexAt(level).find(args)?.name ?? '';

/** The command at that feature level, or the error that rejects it. */
export function findCommand(args: Arguments, level = FEATURE_LEVEL_MAX): AnyCommand | Reply {
  const index = indexAt(level);
  const command = index.find(args);
  if (command !== null) return faultOf(command, args) ?? command;
  const entry = index.entry(args, 0);
  if (entry === null) return unknownCommand(args);
  if (args.count === 1) return wrongArity(entry.word.toLowerCase());
  return error(`ERR unknown subcommand '${args.quoted(1)}'. Try ${entry.word} HELP.`);
}

function faultOf(command: AnyCommand, args: Arguments): Reply | null {
  if (!hasArity(command, args)) return wrongArity(command.name);
  const isTooLong = args.count > KEYLESS_WORDS_MAX && !hasKeys(command);
  return isTooLong ? refusal('TRANSACTION_TOO_LARGE') : null;
}
