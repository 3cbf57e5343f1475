/**
 * Shows JSON text with one value on each line, or as a tree. It works on the text itself, because
 * `JSON.parse` would round large numbers and reorder members. The text must be valid JSON.
 */

/** Deeper values are indented no further, so that the output stays proportional to the text. */
const INDENT_MAX = 30;
const WORD = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Strings, literals, marks, and empty objects and arrays. */
export const jsonWords = (text: string): string[] => text.match(WORD) ?? [];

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

export interface JsonNode {
  /** A member's name in its quotes, or an element's index. The root has `$`. */
  readonly name: string;
  /** The value. An object or an array with children has only its opening mark. */
  readonly text: string;
  /** Null: it has none. */
  readonly children: JsonNode[] | null;
}

export function jsonTree(words: readonly string[]): JsonNode {
  const top: JsonNode = { name: '', text: '{', children: [] };
  const open = [top];
  let member = '$';
  for (const [at, text] of words.entries()) {
    if (text === ',' || text === ':') continue;
    if (text === '}' || text === ']') open.pop();
    else if (words[at + 1] === ':') member = text;
    else {
      const parent = open.at(-1)!;
      const name = parent.text === '{' ? member : `${parent.children!.length}`;
      const node = { name, text, children: text === '{' || text === '[' ? [] : null };
      parent.children!.push(node);
      if (node.children !== null) open.push(node);
    }
  }
  return top.children![0]!;
}
