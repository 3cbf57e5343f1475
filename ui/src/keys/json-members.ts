/** Finds and replaces values in the text of a JSON document. All other text stays as it is. */
import {
  endOfChild,
  hasChildren,
  type JsonNode,
  jsonPaths,
  jsonWords,
} from '../../../src/terminal/json-outline.ts';

const startOf = ({ text, end }: JsonNode): number => end - text.length;

/** Returns the whole text of a value, with its children. */
export const textOfNode = (json: string, node: JsonNode): string =>
  hasChildren(node) ? json.slice(startOf(node), endOfChild(json, startOf(node))) : node.text;

/** `text` must be JSON. */
export function withValue(json: string, node: JsonNode, text: string): string {
  const end = startOf(node) + textOfNode(json, node).length;
  return json.slice(0, startOf(node)) + jsonWords(text).join('') + json.slice(end);
}

/** Returns the step of a JSONPath that leads to the value with this name. */
export function stepOf({ name }: Pick<JsonNode, 'name'>): string {
  if (name === '$') return name;
  return /^"[A-Za-z_]\w*"$/.test(name) ? `.${name.slice(1, -1)}` : `[${name}]`;
}

/**
 * Returns up to `limit` values whose name or text has `wanted` in any case, or whose index it is.
 * Each has its JSONPath as its name.
 */
export function findNodes(json: string, wanted: string, limit: number): JsonNode[] {
  const written = JSON.stringify(wanted).slice(1, -1).toLowerCase();
  const isIn = (text: string): boolean => text.toLowerCase().includes(written);
  const found: JsonNode[] = [];
  for (const path of jsonPaths(json)) {
    const node = path.at(-1)!;
    const isNamed = node.name.startsWith('"') ? isIn(node.name) : node.name === wanted;
    if (!isNamed && (hasChildren(node) || !isIn(node.text))) continue;
    if (found.push({ ...node, name: path.map(stepOf).join('') }) === limit) break;
  }
  return found;
}
