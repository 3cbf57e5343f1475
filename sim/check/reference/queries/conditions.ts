/**
 * Turns a query of dialect 2 into a test of one document. It has its own parser, for the forms that
 * sim/workloads/draws/random-searches.ts sends:
 *
 *   either = both ("|" both)*
 *   both   = one one*
 *   one    = "*" | "-" one | "(" either ")" | "ismissing(@name)" | "@name:{tag|tag}" | "@name:[min max]"
 *          | "@name:word" | "word"
 */
import { assert } from '../../../../src/base/assert.ts';
import type { Definition } from '../../../../src/core/features/search/definitions/definition.ts';
import { type Document, numberOf, stemOf, type Term, tagOf } from './documents.ts';

export type Condition = (document: Document) => boolean;

const TOKEN = /ismissing\(@\w+\)|@\w+:(\{.*?\}|\[.*?\]|\w+)|\w+|\S/g;

const hasTerm =
  (names: readonly string[], isWanted: (term: Term) => boolean): Condition =>
  ({ terms }) =>
    names.some((name) => terms.get(name)?.some(isWanted) ?? false);

/** A parenthesis before a bound excludes it. */
function isBetween(number: number, [min, max]: readonly string[]): boolean {
  const [low, high] = [numberOf(min!.replace('(', '')), numberOf(max!.replace('(', ''))];
  const isAbove = min!.startsWith('(') ? number > low : number >= low;
  return isAbove && (max!.startsWith('(') ? number < high : number <= high);
}

function simpleCondition({ attributes }: Definition, token: string): Condition {
  if (token === '*') return () => true;
  const missing = /^ismissing\(@(\w+)/.exec(token)?.[1];
  if (missing !== undefined) return ({ fields }) => !fields.has(missing);
  const [, name, wanted = token] = /^@(\w+):(.*)/.exec(token) ?? [];
  const inside = wanted.slice(1, -1);
  if (wanted.startsWith('{'))
    return hasTerm([name!], (tag) => inside.split('|').some((it) => tagOf(it) === tag));
  if (wanted.startsWith('['))
    return hasTerm([name!], (number) => isBetween(number as number, inside.split(' ')));
  assert(/^\w+$/.test(wanted), 'internal', `the reference cannot read ${token} in a query`);
  const texts = attributes.filter(({ type }) => type === 'TEXT').map((it) => it.name);
  return hasTerm(name === undefined ? texts : [name], (stem) => stem === stemOf(wanted));
}

export function conditionOf(index: Definition, query: string): Condition {
  const tokens = [...query.match(TOKEN)!];
  const takes = (token: string): boolean => tokens[0] === token && tokens.shift() === token;
  const either = (): Condition => {
    const parts = [both()];
    while (takes('|')) parts.push(both());
    return (document) => parts.some((part) => part(document));
  };
  const both = (): Condition => {
    const parts = [one()];
    while (!['|', ')', undefined].includes(tokens[0])) parts.push(one());
    return (document) => parts.every((part) => part(document));
  };
  const one = (): Condition => {
    if (takes('-')) {
      const negated = one();
      return (document) => !negated(document);
    }
    if (!takes('(')) return simpleCondition(index, tokens.shift()!);
    const inner = either();
    assert(takes(')'), 'internal', `a parenthesis of ${query} is not closed`);
    return inner;
  };
  const condition = either();
  assert(tokens.length === 0, 'internal', `the reference cannot read the end of ${query}`);
  return condition;
}
