/** The commands that need a connection of their own. */
import { decodeUtf8, isUtf8 } from '../../../base/text.ts';
import { toBytes } from '../../../terminal/quoting.ts';
import { BadArguments } from '../arguments.ts';
import type { Command } from './command.ts';

export const AUTH_COMMAND: Command = {
  name: 'AUTH',
  words: '[user] password',
  does: 'the following commands run as this user, at any node',
  parse: (args) => {
    const first = args.word('password');
    const second = args.optional();
    const [user, password] =
      second === null ? [toBytes('default'), first] : [first, toBytes(second)];
    if (![user, password].every((word) => word.length > 0 && isUtf8(word))) {
      throw new BadArguments('the user and the password must be UTF-8, and not empty');
    }
    return { kind: 'auth', login: { user: decodeUtf8(user), password: decodeUtf8(password) } };
  },
};

const subscribing = (name: string, what: string, does: string): Command => ({
  name,
  words: `${what} …`,
  does,
  parse: (args) => ({ kind: 'subscribe', command: name, names: args.several(what) }),
});

export const SUBSCRIBE_COMMANDS: readonly Command[] = [
  subscribing('SUBSCRIBE', 'channel', "prints these channels' messages until you stop it"),
  subscribing('PSUBSCRIBE', 'pattern', 'the same for all channels that match a pattern'),
  subscribing('SSUBSCRIBE', 'channel', 'the same for the messages of SPUBLISH'),
];
