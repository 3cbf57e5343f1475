/**
 * Finds code that could make a machine differ between runs, engines or replicas: clocks,
 * randomness, asynchrony, locales, and arithmetic that engines round differently.
 *
 * It reads the syntax tree, so comments and strings may mention these. Types count too, such as a
 * `Promise<void>` in a signature.
 */
import * as ts from 'typescript/ast';
import { parse } from './syntax.ts';

export type Strictness = 'machine' | 'driver';

/** ECMAScript's own globals. The type check rejects those of Node and the browser. */
const forbiddenNames: ReadonlySet<string> = new Set([
  ...['Date', 'Temporal', 'Intl', 'Promise', 'globalThis', 'eval', 'Function'],
  ...['WeakRef', 'FinalizationRegistry', 'Atomics', 'SharedArrayBuffer'],
]);

/** Functions that ECMAScript defines exactly. Engines approximate the rest of Math. */
const exactMath: ReadonlySet<string> = new Set([
  ...['abs', 'ceil', 'clz32', 'floor', 'imul', 'max', 'min', 'round', 'sign', 'trunc'],
]);

const localeMember = /^(toLocale.*|localeCompare)$/;

/** Each finding is `line: what`, in the order of the text. A driver may use all of Math but random. */
export function impurities(text: string, strictness: Strictness): readonly string[] {
  const source = parse(text);
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const what = impurityOf(node, strictness);
    if (what !== null) {
      const { line } = source.getLineAndCharacterOfPosition(node.getStart(source));
      found.push(`${line + 1}: ${what}`);
    }
    node.forEachChild(visit);
  };
  visit(source);
  return found;
}

function impurityOf(node: ts.Node, strictness: Strictness): string | null {
  if (ts.isAwaitExpression(node)) return 'await';
  if (ts.isForOfStatement(node) && node.awaitModifier !== undefined) return 'for await';
  if (node.kind === ts.SyntaxKind.AsyncKeyword) return 'async';
  if (!ts.isIdentifier(node)) return null;
  if (localeMember.test(node.text)) return node.text;
  if (node.text === 'Math') return impurityOfMath(node, strictness);
  return forbiddenNames.has(node.text) && !isMemberName(node) ? node.text : null;
}

function impurityOfMath(node: ts.Identifier, strictness: Strictness): string | null {
  if (isMemberName(node)) return null;
  const access = node.parent;
  // With Math as a value, or Math[name], the function cannot be determined.
  if (!ts.isPropertyAccessExpression(access)) return 'Math';
  const member = access.name.text;
  const allowed = strictness === 'machine' ? exactMath.has(member) : member !== 'random';
  return allowed ? null : `Math.${member}`;
}

/** True for a name that belongs to something else: `entry.Date`, `{ Date: 1 }`, `Date: number`. */
function isMemberName(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.name === node;
  if (ts.isQualifiedName(parent)) return parent.right === node;
  const named =
    ts.isPropertyAssignment(parent) ||
    ts.isPropertySignatureDeclaration(parent) ||
    ts.isPropertyDeclaration(parent) ||
    ts.isMethodSignatureDeclaration(parent) ||
    ts.isMethodDeclaration(parent) ||
    ts.isEnumMember(parent);
  return named && parent.name === node;
}
