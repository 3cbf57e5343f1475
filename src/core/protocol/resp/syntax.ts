/**
 * Reads a row's syntax into the arguments of COMMAND DOCS, from which redis-cli builds its hints.
 *
 *   value   TOKEN   [optional]   <required group>   one | other   value [value ...]
 */

export interface Argument {
  readonly name: string;
  readonly type: 'key' | 'string' | 'pure-token' | 'oneof' | 'block';
  /** The word before the value. */
  readonly token: string | null;
  readonly isOptional: boolean;
  readonly isMultiple: boolean;
  readonly parts: readonly Argument[];
}

const PLAIN = { token: null, isOptional: false, isMultiple: false, parts: [] };

const isToken = (word: string): boolean => word === word.toUpperCase();

function wordArgument(word: string): Argument {
  const name = word.toLowerCase();
  if (isToken(word)) return { ...PLAIN, name, type: 'pure-token', token: word };
  return { ...PLAIN, name, type: /key\d*$|^(source|destination)$/.test(word) ? 'key' : 'string' };
}

const group = (type: 'oneof' | 'block', parts: readonly Argument[]): Argument =>
  parts.length === 1
    ? parts[0]!
    : { ...PLAIN, name: parts.map(({ name }) => name).join('-'), type, parts };

/** A leading token belongs to what follows it, as in `EX seconds`. */
function block(parts: readonly Argument[]): Argument {
  const [first, second] = parts;
  const isPair = parts.length === 2 && first!.type === 'pure-token' && !first!.isOptional;
  if (!isPair || second!.token !== null || second!.isOptional) return group('block', parts);
  return { ...second!, token: first!.token };
}

const isSame = (one: unknown, other: unknown): boolean =>
  JSON.stringify(one) === JSON.stringify(other);

/** Consumes words up to the end of an alternative. */
function readSequence(words: string[]): Argument[] {
  const parts: Argument[] = [];
  while (words.length > 0 && !['|', '...', ']', '>'].includes(words[0]!)) {
    const word = words.shift()!;
    if (word === '<') parts.push(readGroup(words));
    else if (word === '[') addOptional(parts, readGroup(words));
    else parts.push(wordArgument(word));
  }
  return parts;
}

/** `a b [a b ...]` is one argument that repeats. */
function addOptional(parts: Argument[], optional: Argument): void {
  const once = optional.type === 'block' ? optional.parts : [{ ...optional, isMultiple: false }];
  if (optional.isMultiple && isSame(parts.slice(-once.length), once)) {
    parts.splice(-once.length, once.length, optional);
  } else parts.push({ ...optional, isOptional: true });
}

/** Consumes the alternatives and the closing bracket. Dots before that repeat the whole group. */
function readGroup(words: string[]): Argument {
  const alternatives: Argument[][] = [];
  let end: string | undefined;
  do {
    alternatives.push(readSequence(words));
    end = words.shift();
  } while (end === '|');
  const whole = group('oneof', alternatives.map(block));
  if (end !== '...') return whole;
  words.shift();
  const repeated = alternatives.length === 1 ? group('block', alternatives[0]!) : whole;
  return { ...repeated, isMultiple: true };
}

export function argumentsOf(syntax: string): Argument[] {
  return readSequence(syntax.match(/[[\]<>|]|[^\s[\]<>|]+/g) ?? []);
}
