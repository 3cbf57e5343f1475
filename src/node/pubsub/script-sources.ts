/**
 * Reads from a script's source whether it can see a count of subscribers. Most scripts that publish, such as
 * those of locks, ignore the reply, and their requests must not carry the counts. In doubt, a script sees one.
 */

export interface Interest {
  /** It names PUBSUB, or uses the reply of a PUBLISH. */
  readonly seesCounts: boolean;
  /** It uses the reply of a command whose name is no literal, so an argument may name PUBSUB. */
  readonly callsByName: boolean;
  /** It has no PUBSUB, and the channel of each PUBLISH is one of its keys, its arguments or `literals`. */
  readonly namesChannels: boolean;
  /** Its strings, which may be channels, and those of them that it joins with something that follows. */
  readonly literals: readonly string[];
  readonly prefixes: readonly string[];
}

export const UNKNOWN_SOURCE: Interest = {
  seesCounts: true,
  callsByName: true,
  namesChannels: false,
  literals: [],
  prefixes: [],
};

const COMMAND_NAMES = /(["']|\[\[)(?:s?publish|pubsub)(?:["']|\]\])/gi;
const CALLS_BY_NAME = /call\s{0,16}\(\s{0,64}[^\s"']/g;
/** Finds another name for `redis.call` that does not end with `call`, so that CALLS_BY_NAME misses it. */
const RENAMES_CALL =
  /=\s{0,16}(?:redis|server)\.p?call\b(?!\s{0,16}\()(?<!call\s{0,16}=[^=]{0,32})/;
const PLAIN_PUBLISH =
  /^["']s?publish["']\s*,\s*(?:(?:KEYS|ARGV)\[\w+\]|(["'])([^"'\\\n]{1,128})\1)\s*,/i;
const CHANGES_ARGUMENT = /(?:KEYS|ARGV)\[\w{1,64}\]\s{0,16}=[^=]/;
const LITERALS = /(["'])([^"'\\\n]{1,128})\1(\s{0,16}\.\.)?/g;
const LITERALS_MAX = 64;
/** So much of the text before a call decides whether the call is a statement. */
const CONTEXT_BYTES = 256;
const NAME_CHARACTER = /[\w.]/;
const EXPECTS_VALUE = /(?:[-=(,{[+*/%<>#^.]|\b(?:return|if|elseif|while|until|and|or|not|in))$/;

export function interestOf(source: string): Interest {
  const isUsed = ({ index }: RegExpExecArray): boolean => {
    const before = source.slice(Math.max(0, index - CONTEXT_BYTES), index).trimEnd();
    return !before.endsWith('(') || !isStatement(before.slice(0, -1).trimEnd());
  };
  const [commands, byName] = [
    [...source.matchAll(COMMAND_NAMES)],
    [...source.matchAll(CALLS_BY_NAME)],
  ];
  const seesCounts = commands.some(isUsed);
  const callsByName =
    RENAMES_CALL.test(source) ||
    byName.some(
      ({ index }) => !isStatement(`${source.slice(Math.max(0, index - CONTEXT_BYTES), index)}call`),
    );
  const plain = commands.map(({ index }) =>
    PLAIN_PUBLISH.exec(source.slice(index, index + CONTEXT_BYTES)),
  );
  const isPlain = seesCounts && !callsByName && byName.length === 0 && !plain.includes(null);
  if (isPlain && plain.length <= LITERALS_MAX && !CHANGES_ARGUMENT.test(source)) {
    const literals = plain.flatMap((match) => match![2] ?? []);
    return { seesCounts, callsByName, namesChannels: true, literals, prefixes: [] };
  }
  const found = seesCounts || callsByName ? [...source.matchAll(LITERALS)] : [];
  const strings = (isPrefix: boolean): string[] => {
    const wanted = found.filter((match) => (match[3] !== undefined) === isPrefix);
    return [...new Set(wanted.map((match) => match[2]!))].slice(0, LITERALS_MAX);
  };
  return {
    seesCounts,
    callsByName,
    namesChannels: false,
    literals: strings(false),
    prefixes: strings(true),
  };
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
