/**
 * Reads from a script's source whether it can see a count of subscribers. Most scripts that publish, such as
 * those of locks, ignore the reply, and their requests must not carry the counts. In doubt, a script sees one.
 */

/** A string, or an element of KEYS or ARGV. Its index is null if that is a variable. */
export type ChannelPart = string | { readonly isKey: boolean; readonly index: number | null };

export interface Interest {
  /** Whether one of the script's strings is PUBLISH, SPUBLISH or PUBSUB. */
  readonly namesCommand: boolean;
  /** Whether the script names PUBSUB, or uses the reply of a PUBLISH. */
  readonly seesCounts: boolean;
  /** It uses the reply of a command whose name is no literal, so an argument may name PUBSUB. */
  readonly callsByName: boolean;
  /** The parts that each PUBLISH joins into its channel. Null: the script may count other channels too. */
  readonly channels: readonly (readonly ChannelPart[])[] | null;
  /** Its strings, which may be channels, and those of them that it joins with something that follows. */
  readonly literals: readonly string[];
  readonly prefixes: readonly string[];
}

export const UNKNOWN_SOURCE: Interest = {
  namesCommand: true,
  seesCounts: true,
  callsByName: true,
  channels: null,
  literals: [],
  prefixes: [],
};

const COMMAND_NAMES = /(["']|\[\[)(?:s?publish|pubsub)(?:["']|\]\])/gi;
const CALLS_BY_NAME = /call\s{0,16}\(\s{0,64}(?:[^\s"']|["']\w{0,32}["']\s{0,16}\.\.)/g;
/** Finds another name for `redis.call` that does not end with `call`, so that CALLS_BY_NAME misses it. */
const RENAMES_CALL =
  /=\s{0,16}(?:redis|server)\.p?call\b(?!\s{0,16}\()(?<!call\s{0,16}=[^=]{0,32})/;
const PART = String.raw`(?:(KEYS|ARGV)\[(\w+)\]|'([^'\\\n]*)'|"([^"\\\n]*)")`;
const PLAIN_PUBLISH = new RegExp(
  String.raw`^["']s?publish["']\s*,\s*(${PART}(?:\s*\.\.\s*${PART})*)\s*,`,
  'i',
);
const PARTS = new RegExp(PART, 'g');
/** Finds an assignment to KEYS, ARGV or an element, and a call that may change them. */
const CHANGES_WORDS =
  /(?:KEYS|ARGV)(?:\[[^\]]{1,64}\])?\s{0,16}=[^=]|(?:insert|remove|sort)\s{0,16}\(\s{0,16}(?:KEYS|ARGV)/;
const LITERALS = /(["'])([^"'\\\n]{1,128})\1(\s{0,16}\.\.)?/g;
const LITERALS_MAX = 64;
/** So much of the text before a call decides whether it is a statement, and so much after it has its channel. */
const CONTEXT_BYTES = 256;
const NAME_CHARACTER = /[\w.]/;
const EXPECTS_VALUE = /(?:[-=(,{[+*/%<>#^.]|\b(?:return|if|elseif|while|until|and|or|not|in))$/;

export function interestOf(source: string): Interest {
  const isUsed = ({ index }: RegExpExecArray): boolean => {
    const before = source.slice(Math.max(0, index - CONTEXT_BYTES), index).trimEnd();
    return !before.endsWith('(') || !isStatement(before.slice(0, -1).trimEnd());
  };
  const commands = [...source.matchAll(COMMAND_NAMES)];
  const byName = [...source.matchAll(CALLS_BY_NAME)];
  const seesCounts = commands.some(isUsed);
  const callsByName =
    RENAMES_CALL.test(source) ||
    byName.some(
      ({ index }) => !isStatement(`${source.slice(Math.max(0, index - CONTEXT_BYTES), index)}call`),
    );
  const found = commands.length > 0 || callsByName ? [...source.matchAll(LITERALS)] : [];
  const strings = (isPrefix: boolean): string[] => {
    const wanted = found.filter((match) => (match[3] !== undefined) === isPrefix);
    return [...new Set(wanted.map((match) => match[2]!))].slice(0, LITERALS_MAX);
  };
  const isPlain = seesCounts && !callsByName && byName.length === 0;
  return {
    namesCommand: commands.length > 0,
    seesCounts,
    callsByName,
    channels: isPlain ? channelsOf(source, commands) : null,
    literals: strings(false),
    prefixes: strings(true),
  };
}

function channelsOf(source: string, commands: readonly RegExpExecArray[]): ChannelPart[][] | null {
  if (commands.length > LITERALS_MAX || CHANGES_WORDS.test(source)) return null;
  const channels: ChannelPart[][] = [];
  for (const { index } of commands) {
    const channel = PLAIN_PUBLISH.exec(source.slice(index, index + CONTEXT_BYTES))?.[1];
    // Only KEYS and ARGV in capitals are the request's words.
    if (channel === undefined || /[^\s.]/.test(channel.replace(PARTS, ''))) return null;
    channels.push(
      [...channel.matchAll(PARTS)].map(
        ([, table, at, single, double]) =>
          single ??
          double ?? { isKey: table === 'KEYS', index: /^\d+$/.test(at!) ? Number(at) : null },
      ),
    );
  }
  return channels;
}

/** `text` ends with the name of the called function. */
function isStatement(text: string): boolean {
  if (!text.endsWith('call')) return false;
  let end = text.length;
  while (end > 0 && NAME_CHARACTER.test(text[end - 1]!)) end--;
  const before = text.slice(0, end);
  // Two hyphens may start a comment, or lie in a string.
  const readings = [before, before.replace(/--.*/g, '')];
  return !text.includes('..', end) && !readings.some((it) => EXPECTS_VALUE.test(it.trimEnd()));
}
