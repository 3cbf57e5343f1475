/** All commands, in the groups and the order of HELP. */
import { BadArguments } from '../arguments.ts';
import type { Condition } from '../connect.ts';
import { showing } from '../reply.ts';
import { type Action, type Command, step } from './command.ts';
import { EDIT_COMMANDS } from './edits.ts';
import { EXPIRY_COMMANDS } from './expiry.ts';
import { KEY_COMMANDS } from './keys.ts';
import { COMPARISON_WORDS, CONDITIONS, readCondition } from './options.ts';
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
  bare('PING', 'PONG', { kind: 'ping' }),
  bare('METRICS', "prints this node's request counts and latencies", { kind: 'metrics' }),
  {
    name: 'HELP',
    words: '[command]',
    does: 'lists the commands, or explains one',
    parse: (args) => ({ kind: 'help', topic: args.optional() }),
  },
  bare('QUIT', 'quits, like Ctrl-D', { kind: 'quit' }),
  bare('EXIT', 'the same as QUIT', { kind: 'quit' }),
];

export const COMMANDS: readonly (Command & { readonly group: string })[] = Object.entries({
  Values: VALUE_COMMANDS,
  'Counters and parts of values': EDIT_COMMANDS,
  Keys: KEY_COMMANDS,
  Expiry: EXPIRY_COMMANDS,
  Transactions: TRANSACTION_COMMANDS,
  Other: OTHER_COMMANDS,
}).flatMap(([group, commands]) => commands.map((command) => ({ ...command, group })));

const BY_NAME = new Map(COMMANDS.map((command) => [command.name, command]));

/** Names are case-insensitive. */
export const commandNamed = (name: string): Command | null =>
  BY_NAME.get(name.toUpperCase()) ?? null;
