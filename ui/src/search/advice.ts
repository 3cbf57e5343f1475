/** How a query names each attribute, and what to do about a query that was refused. */
import type { SearchAttribute } from '../../../src/operator/search/types.ts';
import type { ErrorBody } from '../../../src/operator/status/types.ts';
import { visible } from '../format.ts';

/** A query needs a backslash before each blank and punctuation mark of a name. */
const fieldOf = ({ name }: SearchAttribute): string =>
  `@${visible(name.replace(/[^\w\P{ASCII}]/gu, '\\$&'))}`;

/** Returns a condition on the attribute, for `word` if its type takes words. */
export function exampleOf(attribute: SearchAttribute, word: string | null = null): string {
  const field = fieldOf(attribute);
  switch (attribute.type) {
    case 'TEXT':
      return `${field}:${word ?? 'word'}`;
    case 'TAG':
      return `${field}:{${word ?? 'tag'}}`;
    case 'NUMERIC':
      return `${field}:[1 5]`;
    case 'GEO':
      return `${field}:[10.7 59.9 5 km]`;
    default:
      return `${field} ${attribute.type.toLowerCase()}`;
  }
}

export const isAboutBuild = (detail: string): boolean => detail.includes('is still being built');

/** Replaces the general remedy of an error with one for this query. */
export function withAdvice(
  error: ErrorBody,
  query: string,
  attributes: readonly SearchAttribute[],
): ErrorBody {
  if (error.code === 'NOT_FOUND') return { ...error, remedy: 'Choose another index.' };
  const remedy = error.code === 'MALFORMED' ? adviceOn(error.detail, query, attributes) : null;
  return remedy === null ? error : { ...error, remedy };
}

function adviceOn(detail: string, query: string, attributes: readonly SearchAttribute[]) {
  if (isAboutBuild(detail)) return 'The query runs by itself when the build is complete.';
  const offset = /^Syntax error at offset (\d+)/.exec(detail)?.[1];
  if (offset !== undefined) return adviceOnSyntax(query, Number(offset), attributes);
  if (detail.startsWith('Unknown field')) {
    return `This index has ${attributes.map((each) => `\`${fieldOf(each)}\``).join(', ')}.`;
  }
  const name = /^Expected a \w+ field at offset \d+ near (.*)/s.exec(detail)?.[1];
  const attribute = attributes.find((each) => each.name === name);
  if (attribute?.type === 'VECTOR' || detail.startsWith('No such parameter')) {
    return 'This page sends no parameters or vectors. Use FT.SEARCH with PARAMS in the console.';
  }
  if (attribute === undefined) return null;
  return adviceOnType(attribute, query.split(`${fieldOf(attribute)}:`)[1] ?? '');
}

/** `condition` is the query from the attribute's colon on. */
function adviceOnType(attribute: SearchAttribute, condition: string): string {
  const word = /^[\s{[(]*([\p{L}\p{N}_]+)/u.exec(condition)?.[1] ?? null;
  return `That attribute has the type ${attribute.type}. Write \`${exampleOf(attribute, word)}\`.`;
}

/** `offset` counts bytes. */
function adviceOnSyntax(query: string, offset: number, attributes: readonly SearchAttribute[]) {
  // In a range, `(` excludes a bound and is never closed.
  const marks = query.replace(/\\./gs, '').replace(/"[^"]*"|\[[^\]]*\]|\{[^}]*\}/g, '');
  if (/["[{]/.test(marks) || marks.split('(').length > marks.split(')').length) {
    return 'Close each bracket and quote.';
  }
  const before = new TextDecoder().decode(new TextEncoder().encode(query).subarray(0, offset + 1));
  const [, at, name] = [...before.matchAll(/(@?)((?:\\.|[\w\P{ASCII}])+):/gu)].at(-1) ?? [];
  const attribute = attributes.find((each) => fieldOf(each) === `@${name}`);
  if (at === '' && attribute !== undefined) {
    return `Put \`@\` before the name of an attribute. ${adviceOnType(attribute, query.slice(before.lastIndexOf(':') + 1))}`;
  }
  if (attribute?.type === 'NUMERIC' || attribute?.type === 'GEO') {
    return `A condition on this attribute takes numbers, as in \`${exampleOf(attribute)}\`.`;
  }
  return 'Put `@` before the name of an attribute, and a backslash before punctuation in a word or a tag, as in `{new\\-in}`. The examples above show a condition for each attribute.';
}
