/** Checks channels and patterns against rights. */
import { type Arguments, latin1Bytes } from '../commands/arguments.ts';
import { COMMAND, type Command, hasFlag } from '../commands/row.ts';
import { type Rights, splitPattern } from './rights.ts';

/** With these limits, matching one channel against one pattern is a short slice. */
export const CHANNEL_BYTES_MAX = 8192;
export const PATTERN_BYTES_MAX = 1024;

/** A pattern needs the right to every channel that it can match. */
export function allowsName(rights: Rights, name: string, isPattern: boolean): boolean {
  if (rights.isAll) return true;
  const { start, rest } = isPattern ? splitPattern(name) : { start: name, rest: '' };
  if (rest !== '') return rights.allowsChannels(start);
  return rights.allowsChannel(latin1Bytes(start), 0, start.length);
}

/**
 * For a command of the group `pubsub`: its first word that is a forbidden channel, or 0. Ending a
 * subscription needs no channel.
 */
export function deniedChannel(rights: Rights, command: Command<unknown>, args: Arguments): number {
  const isPublishing = hasFlag(command, COMMAND.PUBLISHES);
  if (!isPublishing && command.scope === null) return 0;
  const { source, at, bytes } = args;
  for (let word = 1; word < (isPublishing ? 2 : args.count); word++) {
    // The command itself refuses a pattern that is too long.
    const isAllowed =
      command.scope === 'patterns'
        ? bytes[word]! > PATTERN_BYTES_MAX || allowsName(rights, args.text(word), true)
        : rights.allowsChannel(source, at[word]!, bytes[word]!);
    if (!isAllowed) return word;
  }
  return 0;
}
