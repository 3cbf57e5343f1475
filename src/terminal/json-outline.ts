/**
 * Shows JSON text with one value on each line, or as a tree. It works on the text itself, because
 * `JSON.parse` would round large numbers and reorder members. The text must be valid JSON.
 */

/** Deeper values are indented no further, so that the output stays proportional to the text. */
const INDENT_MAX = 30;
/** Any word but a string. A pattern for strings would overflow the stack on millions of escapes. */
const WORD = /\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]*/y;
const BLANKS = /\s*/y;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function endOfMatch(pattern: RegExp, json: string, from: number): number {
  pattern.lastIndex = from;
  return pattern.test(json) ? pattern.lastIndex : from;
}

const skipBlanks = (json: string, from: number): number => endOfMatch(BLANKS, json, from);

function endOfString(json: string, from: number): number {
  let at = from + 1;
  while (at < json.length && json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
  return at + 1;
}

const endOfWord = (json: string, from: number): number =>
  json[from] === '"' ? endOfString(json, from) : endOfMatch(WORD, json, from);

/** Strings, literals, marks, and empty objects and arrays. */
export function jsonWords(json: string): string[] {
  const words: string[] = [];
  for (let at = skipBlanks(json, 0); at < json.length;) {
    const end = endOfWord(json, at);
    words.push(json.slice(at, end));
    at = skipBlanks(json, end);
  }
  return words;
}

export interface JsonToken {
  readonly kind: 'name' | 'string' | 'literal' | 'mark';
  /** A mark has the line break and the indentation beside it. */
  readonly text: string;
}

export function indentedTokens(words: readonly string[]): JsonToken[] {
  let depth = 0;
  const newLine = (change: number): string => {
    depth += change;
    return `\n${'  '.repeat(Math.min(depth, INDENT_MAX))}`;
  };
  return words.map((word, at): JsonToken => {
    if (word === '{' || word === '[') return { kind: 'mark', text: word + newLine(1) };
    if (word === '}' || word === ']') return { kind: 'mark', text: newLine(-1) + word };
    if (word === ',' || word === ':')
      return { kind: 'mark', text: word + (word === ',' ? newLine(0) : ' ') };
    if (!word.startsWith('"')) return { kind: 'literal', text: word.replace(/\s/g, '') };
    return { kind: words[at + 1] === ':' ? 'name' : 'string', text: word };
  });
}

/** A value within a text. A tree is read only as far as it is shown, so a node does not hold its children. */
export interface JsonNode {
  /** A member's name in its quotes, or an element's index. The root has `$`. */
  readonly name: string;
  /** The value's first word. An object or an array with children has only its opening mark. */
  readonly text: string;
  /** The offset after that word. */
  readonly end: number;
}

const isOpening = (mark: string | undefined): boolean => mark === '{' || mark === '[';

export const hasChildren = ({ text }: JsonNode): boolean => isOpening(text);

function nodeAt(json: string, name: string, from: number): JsonNode {
  const at = skipBlanks(json, from);
  const end = endOfWord(json, at);
  return { name, text: json.slice(at, end), end };
}

export const jsonRoot = (json: string): JsonNode => nodeAt(json, '$', 0);

function childAt(json: string, parent: JsonNode, from: number, index: number): JsonNode {
  const first = nodeAt(json, `${index}`, from);
  return parent.text === '{' ? nodeAt(json, first.text, skipBlanks(json, first.end) + 1) : first;
}

/** Yields the way from the root to each value, in the order of the text. It reuses one array. */
export function* jsonPaths(json: string): Generator<readonly JsonNode[]> {
  for (const path = [jsonRoot(json)]; path.length > 0;) {
    yield path;
    let last = path.at(-1)!;
    if (hasChildren(last)) {
      path.push(childAt(json, last, last.end, 0));
      continue;
    }
    let at = skipBlanks(json, last.end);
    for (path.pop(); path.length > 0 && json[at] !== ','; at = skipBlanks(json, at + 1))
      last = path.pop()!;
    if (path.length > 0) path.push(childAt(json, path.at(-1)!, at + 1, Number(last.name) + 1));
  }
}

/** Returns the first `limit` children, and the number of all. It reads the node's text once. */
export function jsonChildren(json: string, parent: JsonNode, limit: number) {
  const children: JsonNode[] = [];
  let count = 0;
  for (let at = parent.end - 1; count === 0 || json[at] === ','; at = endOfChild(json, at + 1)) {
    if (count++ < limit) children.push(childAt(json, parent, at + 1, count - 1));
  }
  return { children, count };
}

/** Returns the offset of the comma or the closing mark after an element or a member. */
export function endOfChild(json: string, from: number): number {
  let [at, depth] = [from, 0];
  for (; at < json.length; at++) {
    const mark = json[at];
    if (mark === '"') at = endOfString(json, at) - 1;
    else if (isOpening(mark)) depth++;
    else if (mark === '}' || mark === ']' ? depth-- === 0 : mark === ',' && depth === 0) break;
  }
  return at;
}
