/**
 * Finds the `kv …` commands in the messages of the product, the dashboard and the files to deploy.
 *
 * A command in backticks or in <code> is taken whole. In a plain sentence it has no marked end, so
 * parse.ts decides how many of the following words belong to it.
 */
import { globSync, readFileSync } from 'node:fs';
import * as ts from 'typescript/ast';
import { parse } from '../tree/syntax.ts';

/** Stands for a value that is put in at run time. */
export const VALUE = '⟨VALUE⟩';

export interface Advice {
  /** FILE:LINE */
  readonly place: string;
  /** The words after `kv`. */
  readonly words: readonly string[];
  /** False: the last words may belong to the sentence. */
  readonly isDelimited: boolean;
  /** The message tells the reader to run it as it stands, so no argument may be missing. */
  readonly isWhole: boolean;
  /** The expression of each VALUE in `words`. */
  readonly values: readonly string[];
}

interface Message {
  readonly line: number;
  readonly text: string;
  readonly values: readonly string[];
}

const SOURCES = ['src/**/*.ts', 'ui/src/**/*.{ts,tsx}'];
const DEPLOYED = [
  'deploy/prometheus/alerts.yml',
  'deploy/grafana/dashboard.json',
  'deploy/helm/*/templates/NOTES.txt',
];
/** Tests, the scripts that make a shell complete `kv`, and the markup of the manual page. */
const WITHOUT_MESSAGES = /\.test\.tsx?$|\/testing\/|^src\/cli\/(completion\/|man\.ts)/;

export function collectAdvice(): Advice[] {
  const files = globSync([...SOURCES, ...DEPLOYED]).filter((file) => !WITHOUT_MESSAGES.test(file));
  return files.sort().flatMap((file) => adviceIn(file, readFileSync(file, 'utf8')));
}

export function adviceIn(file: string, source: string): Advice[] {
  if (!/^(?!\s*(\/\/|\/?\*)).*\bkv(\s|$)/m.test(source)) return [];
  const messages = /\.tsx?$/.test(file) ? messagesOfCode(file, source) : messagesOfText(source);
  return messages.flatMap((message) => commandsIn(file, message));
}

/** Each line is a message, except that YAML's `>-` joins the lines that are indented below it. */
function messagesOfText(source: string): Message[] {
  const messages: { line: number; text: string; values: string[] }[] = [];
  let blockIndent = Number.POSITIVE_INFINITY;
  for (const [at, line] of source.split('\n').entries()) {
    const text = line.replace(/^\s*#.*/, '').replace(/\{\{.*?\}\}/g, 'NAME');
    const indent = text.search(/\S/);
    if (indent > blockIndent) messages.at(-1)!.text += ` ${text.trim()}`;
    else {
      messages.push({ line: at + 1, text, values: [] });
      blockIndent = /: >-?$/.test(text) ? indent : Number.POSITIVE_INFINITY;
    }
  }
  return messages;
}

const isSum = (node: ts.Node): node is ts.BinaryExpression =>
  ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.PlusToken;

function messagesOfCode(file: string, source: string): Message[] {
  const tree = parse(source, file);
  const messages: Message[] = [];
  const add = (node: ts.Node, text: string, values: readonly ts.Node[] = []): void => {
    const { line } = tree.getLineAndCharacterOfPosition(node.getStart(tree));
    messages.push({ line: line + 1, text, values: values.map((it) => it.getText(tree)) });
  };
  const visit = (node: ts.Node): void => {
    if (ts.isJsxElement(node) && node.openingElement.tagName.getText(tree) === 'code') {
      add(node, `\`${node.children.map((it) => (ts.isJsxText(it) ? it.text : 'NAME')).join('')}\``);
    } else if (ts.isJsxText(node)) add(node, node.text.replace(/\s+/g, ' '));
    else if (ts.isStringLiteralLikeNode(node) || ts.isTemplateExpression(node) || isSum(node)) {
      const values: ts.Node[] = [];
      add(node, textOf(node, values), values);
      values.forEach(visit);
    } else node.forEachChild(visit);
  };
  visit(tree);
  return messages;
}

/** Joins the parts of a string, and adds those that are no literal to `values`. */
function textOf(node: ts.Node, values: ts.Node[]): string {
  if (ts.isStringLiteralLikeNode(node)) return node.text;
  if (isSum(node)) return textOf(node.left, values) + textOf(node.right, values);
  if (ts.isTemplateExpression(node)) {
    const spans = node.templateSpans.map((it) => textOf(it.expression, values) + it.literal.text);
    return node.head.text + spans.join('');
  }
  values.push(node);
  return VALUE;
}

/** `apex-kv` and the path `/var/backups/kv` are no commands. */
const COMMAND = /(?<![\w./-])kv +(?=\S)/g;
const END_IN_BACKTICKS = /`| [|<>]|$/;
const END_IN_SENTENCE = /[.,;:](\s|$)|[`)\n]| [|<>(]| {2}|$/;

function commandsIn(file: string, { line, text, values }: Message): Advice[] {
  const valuesIn = (part: string): number => part.split(VALUE).length - 1;
  return [...text.matchAll(COMMAND)].map(({ 0: start, index }) => {
    const [before, after] = [text.slice(0, index), text.slice(index + start.length)];
    const isDelimited = before.endsWith('`');
    const end = after.search(isDelimited ? END_IN_BACKTICKS : END_IN_SENTENCE);
    const command = after.slice(0, end);
    const words = command.match(/(?:[^\s']|'[^']*')+/g) ?? [];
    const isCompleted = /^`? (again|with|or)\b/.test(after.slice(end));
    return {
      place: `${file}:${line}`,
      words: words.map((word) => word.replaceAll("'", '')),
      isDelimited,
      isWhole: /\b[Rr]un( there)?:? `?$/.test(before) && !isCompleted,
      values: values.slice(valuesIn(before), valuesIn(before) + valuesIn(command)),
    };
  });
}
