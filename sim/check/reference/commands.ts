/** Decodes an entry's commands for the reference store, with Latin-1 keys and values. */
import { eightLetters } from '../../../src/base/text.ts';
import { type CommandView, newCommandView, readCommand } from '../../../src/core/command.ts';
import { ENTRY_HEADER_BYTES, type EntryHeader } from '../../../src/core/entry.ts';

export interface TextCommand {
  readonly operation: number;
  readonly flags: number;
  readonly key: string;
  readonly value: string;
  readonly database: number;
  /** This field and the next two are valid only with the SESSION flag. */
  readonly session: number;
  readonly sequence: number;
  readonly lowestUnacknowledged: number;
}

/** Returns `count` commands. A command that fails to decode is null, and so are all later ones. */
export function commandsOf(entry: Uint8Array, { count, bodyBytes }: EntryHeader) {
  const commands: (TextCommand | null)[] = [];
  const end = ENTRY_HEADER_BYTES + bodyBytes;
  let at = ENTRY_HEADER_BYTES;
  while (commands.length < count) {
    const view = newCommandView();
    const isWhole = at < end && readCommand(entry, at, end, view);
    at = isWhole ? at + view.size : end;
    commands.push(isWhole ? textCommandOf(entry, view) : null);
  }
  return commands;
}

function textCommandOf(entry: Uint8Array, view: CommandView): TextCommand {
  const key = textIn(entry, view.keyAt, view.keyBytes);
  return { ...view, key, value: textIn(entry, view.valueAt, view.valueBytes) };
}

export function textIn(bytes: Uint8Array, at: number, count: number): string {
  let text = '';
  let next = at;
  for (; next + 8 <= at + count; next += 8) text += eightLetters(bytes, next);
  for (; next < at + count; next++) text += String.fromCharCode(bytes[next]!);
  return text;
}

/** The inverse of `textIn`. */
export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
