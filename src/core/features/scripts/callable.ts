/** The commands that a script can call. Scripts see these texts, so they are replicated behaviour. */

import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { readDatabase } from '../../commands/databases.ts';
import { hasArity, indexByLevel } from '../../commands/lookup.ts';
import { literal, OK, type Reply, wrongArity } from '../../commands/replies.ts';
import {
  COMMAND,
  type Command,
  hasFlag,
  LOCAL,
  NO_KEY,
  type Translation,
  translated,
} from '../../commands/row.ts';
import type { StoreState } from '../../engine/state.ts';
import { NODE_COMMANDS } from './about-nodes.ts';

export const UNKNOWN = 'ERR Unknown Redis command called from script';
const NOT_ALLOWED = 'ERR This Redis command is not allowed from script';
const WRONG_ARITY = 'ERR Wrong number of args calling Redis command from script';

export interface ScriptCall extends Translation {
  /** The time by the clocks in milliseconds. It does not advance while a script runs. */
  readonly clockMs: number;
  readonly state: StoreState;
  select(database: number): void;
}

type Translate = (call: ScriptCall) => Reply;
export type Callable = Command<Translate>;

const PONG = literal('+PONG\r\n');

const echo: Translate =
  ({ args }) =>
  (out) =>
    out.bulk(args.source, args.at[1]!, args.bytes[1]!);

const ping: Translate = (call) => {
  if (call.args.count > 2) return wrongArity('ping');
  return call.args.count === 1 ? PONG : echo(call);
};

const time: Translate =
  ({ clockMs }) =>
  (out) => {
    out.array(2);
    out.string(`${Math.floor(clockMs / 1000)}`);
    out.string(`${Math.floor(clockMs % 1000) * 1000}`);
  };

const select: Translate = (call) => {
  const database = readDatabase(call, 1);
  if (typeof database !== 'number') return database;
  call.select(database);
  return OK;
};

const isCallable = (command: Command): boolean =>
  command.group !== 'scripting' && !hasFlag(command, COMMAND.ADMIN | COMMAND.CATALOG);

/** Where a later option has changed a row, a script at a released level is checked as the release checks it. */
function releasedRows(rows: readonly Callable[]): Callable[] {
  const level = Math.max(...rows.map((row) => row.level));
  return rows.flatMap((row) => {
    const { keysBeforePatterns, beforeRedis8 } = row;
    if (level === SINCE.scripts && keysBeforePatterns !== null)
      return [{ ...row, keys: keysBeforePatterns }];
    return level < SINCE.redis8 && beforeRedis8 !== null ? [{ ...row, ...beforeRedis8 }] : [];
  });
}

/** The commands that a node answers outside a script. */
const LOCAL_ROWS: readonly Callable[] = [
  ...NODE_COMMANDS,
  ...translated<Translate>('connection', 0, [
    ['PING', -1, LOCAL, NO_KEY, ping, ''],
    ['ECHO', 2, LOCAL, NO_KEY, echo, ''],
    ['SELECT', 2, LOCAL, NO_KEY, select, ''],
  ]),
  ...translated<Translate>('server', 0, [['TIME', 1, LOCAL, NO_KEY, time, '']]),
];

/** Redis' commands about a connection, a node or scripts. A level's own rows come first. */
const OUTSIDE = (
  'ACL AUTH CLIENT CLUSTER COMMAND CONFIG DISCARD EVAL EVALSHA EVALSHA_RO EVAL_RO EXEC FUNCTION ' +
  'HELLO INFO MODULE MONITOR MULTI PSUBSCRIBE PUBSUB PUNSUBSCRIBE QUIT RESET SCRIPT SLOWLOG ' +
  'SSUBSCRIBE SUBSCRIBE SUNSUBSCRIBE UNSUBSCRIBE UNWATCH WAIT WATCH'
).split(' ');
const MORE_OUTSIDE = [...OUTSIDE, 'FCALL', 'FCALL_RO', 'LATENCY', 'ROLE', 'WAITAOF'];

/** Returns the command at that feature level, or the text of an error. */
export type FindCallable = (args: Arguments, level: number) => Callable | string;

/** By the table of commands, so that all stores share one index. */
const FINDERS = new WeakMap<readonly Command[], FindCallable>();

export function callableAmong(commands: readonly Command[]): FindCallable {
  if (!FINDERS.has(commands)) FINDERS.set(commands, newFinder(commands));
  return FINDERS.get(commands)!;
}

function newFinder(commands: readonly Command[]): FindCallable {
  const indexAt = indexByLevel([...commands.filter(isCallable), ...LOCAL_ROWS], releasedRows);
  return (args, level) => {
    const index = indexAt(level);
    const command = index.find(args);
    if (command !== null) return hasArity(command, args) ? command : WRONG_ARITY;
    const isParent = index.entry(args, 0) !== null;
    const outside = level < SINCE.moreInScripts ? OUTSIDE : MORE_OUTSIDE;
    if (args.oneOf(0, outside) !== null && !(isParent && args.is(0, 'PUBSUB'))) return NOT_ALLOWED;
    return args.count === 1 && isParent ? WRONG_ARITY : UNKNOWN;
  };
}
