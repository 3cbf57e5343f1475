/** Parses the parts of a query that stand in brackets or braces. Each function starts after the opening one. */

import { refuse } from '../../../budget/refusal.ts';
import { SINCE } from '../../../capabilities.ts';
import { isBlank } from '../../../commands/inline.ts';
import { positionAt } from '../../geo/public.ts';
import type { Exact } from '../definitions/numbers.ts';
import { isWordByte, unescaped } from '../text/words.ts';
import { RESULTS_MAX, shown, unsupported } from './limits.ts';
import { ANY_RUN } from './patterns.ts';
import { numberOf, patternTerm, type Scanner } from './scanner.ts';
import type {
  Attributes,
  Circle,
  Clause,
  FieldName,
  Nearest,
  Term,
  VectorClause,
} from './syntax.ts';

const UNDERSCORE = 0x5f;
const INFINITY = Number.POSITIVE_INFINITY;

/** A tag without quotes. It ends at `|` or `}`, so other punctuation needs no backslash. */
function plainTag(scanner: Scanner): Term {
  const { text } = scanner;
  let tag = '';
  let copied = scanner.at;
  let isPattern = false;
  let at = copied;
  let end = at;
  for (; at < text.length && text[at] !== '|' && text[at] !== '}' && text[at] !== '{'; at++) {
    const next = text.charCodeAt(at + 1);
    // As in Redis, a backslash before a letter or a digit is part of the tag.
    const isEscape = text[at] === '\\' && (next === UNDERSCORE || !isWordByte(next));
    if (isEscape || text[at] === '*') {
      tag += text.slice(copied, at) + (isEscape ? '' : ANY_RUN);
      copied = at + 1;
      isPattern ||= !isEscape;
    }
    if (isEscape || !isBlank(text.charCodeAt(at))) end = isEscape ? ++at + 1 : at + 1;
  }
  if (end === scanner.at) scanner.fail();
  scanner.at = Math.min(at, text.length);
  tag += text.slice(copied, end);
  return isPattern ? patternTerm(tag) : { kind: 'exact', text: tag };
}

/** Programs escape a tag in a parameter as they do in a query. One that they have not escaped is found too. */
function spellingsOf(parameter: string, { level }: Scanner): string[] {
  if (level < SINCE.fullerSearch || !parameter.includes('\\')) return [parameter];
  return [...new Set([parameter, parameter.replace(/\\([^a-z0-9\x80-\xff])/gi, '$1')])];
}

function tags(scanner: Scanner): Term[] {
  scanner.countTerms(1);
  scanner.peek();
  const wildcard = scanner.wildcard();
  if (wildcard !== null) return [wildcard];
  const hasStar = scanner.text[scanner.at] === '*';
  const first = scanner.text[scanner.at + Number(hasStar)];
  if (first !== '$' && first !== '"' && first !== "'") return [plainTag(scanner)];
  scanner.at += Number(hasStar);
  const texts =
    first === '$' ? spellingsOf(scanner.parameterText(), scanner) : [unescaped(scanner.quoted())];
  const end = scanner.takeAdjacent('*') ? ANY_RUN : '';
  if (!hasStar && end === '') return texts.map((text) => ({ kind: 'exact', text }));
  return texts.map((text) => patternTerm((hasStar ? ANY_RUN : '') + text + end));
}

export function tagsClause(scanner: Scanner, field: FieldName): Clause {
  const terms = tags(scanner);
  while (scanner.take('|')) terms.push(...tags(scanner));
  scanner.expect('}');
  return { kind: 'tags', field, terms };
}

const UNIT_METERS = new Map([
  ['m', 1],
  ['km', 1000],
  ['ft', 0.3048],
  ['mi', 1609.34],
]);

export function circleOf(numbers: readonly number[], unit: string): Circle {
  const [longitude, latitude, radius] = numbers as [number, number, number];
  const meters = UNIT_METERS.get(unit.toLowerCase()) ?? refuse('Invalid GeoFilter unit');
  const center = positionAt(longitude, latitude) ?? refuse('Invalid GeoFilter lat/lon');
  if (!(radius >= 0)) refuse('Invalid GeoFilter radius');
  return { center, radiusMeters: radius * meters };
}

function withinClause(scanner: Scanner, field: FieldName): Clause {
  const radius = scanner.number();
  if (radius < 0) {
    refuse(`Error parsing vector similarity query: negative radius (${radius}) in a range query`);
  }
  const vector = scanner.parameter();
  scanner.expect(']');
  return { kind: 'within', field, radius, vector, distanceName: null };
}

const SHAPE_RELATIONS = ['within', 'contains', 'intersects', 'disjoint'];

/** A range of numbers, a circle of places, or a range of vectors. */
export function bracketClause(scanner: Scanner, field: FieldName): Clause {
  if (scanner.takeKeyword('vector_range')) return withinClause(scanner, field);
  if (SHAPE_RELATIONS.some((word) => scanner.takeKeyword(word))) refuse(unsupported('GEOSHAPE'));
  const excludesMin = scanner.take('(');
  const min = scanner.exactNumber();
  if (!excludesMin && scanner.take(']')) return comparison(field, '==', min);
  scanner.take(',');
  const excludesMax = scanner.take('(');
  const max = scanner.exactNumber();
  if (scanner.take(']')) {
    return { kind: 'numbers', field, range: { min, max, excludesMin, excludesMax } };
  }
  if (excludesMin || excludesMax) scanner.fail();
  const circle = circleOf([Number(min), Number(max), scanner.number()], scanner.value());
  scanner.expect(']');
  return { kind: 'places', field, circle };
}

/** A longer operator comes before its own start. */
export const OPERATORS = ['==', '!=', '>=', '<=', '>', '<'] as const;

export function comparison(
  field: FieldName,
  operator: (typeof OPERATORS)[number],
  number: Exact,
): Clause {
  if (operator === '!=') return { kind: 'not', part: comparison(field, '==', number) };
  const range = {
    min: operator[0] === '<' ? -INFINITY : number,
    max: operator[0] === '>' ? INFINITY : number,
    excludesMin: operator === '>',
    excludesMax: operator === '<',
  };
  return { kind: 'numbers', field, range };
}

const isCount = (value: string): boolean => /^\d{1,15}$/.test(value);

/** They trade accuracy for speed in Redis. An exact search meets every value, so it only checks them. */
const VECTOR_HINTS = new Map<string, (value: string) => boolean>([
  ['ef_runtime', isCount],
  ['batch_size', isCount],
  ['epsilon', (value) => numberOf(value) >= 0],
  ['shard_k_ratio', (value) => numberOf(value) > 0 && numberOf(value) <= 1],
  ['hybrid_policy', (value) => /^(?:batches|adhoc_bf)$/i.test(value)],
]);

const VAMANA_OPTIONS = ['search_window_size', 'use_search_history', 'search_buffer_capacity'];

const invalid = (name: string, value: string): never =>
  refuse(`Invalid value (${shown(value)}) for \`${shown(name)}\``);

function setVectorOption(clause: VectorClause | null, name: string, value: string): void {
  if (VAMANA_OPTIONS.includes(name)) refuse(unsupported(`${name.toUpperCase()} of SVS-VAMANA`));
  const isName = name === 'yield_distance_as';
  const isValid = VECTOR_HINTS.get(name);
  if (clause === null || (!isName && isValid === undefined)) {
    refuse(`Invalid attribute ${shown(name)}`);
  }
  if (isName) clause.distanceName = value;
  else if (!isValid!(value)) invalid(name, value);
}

export function nearestClause(scanner: Scanner): Nearest {
  if (!scanner.takeKeyword('knn')) scanner.fail();
  const count = scanner.number();
  if (!Number.isInteger(count) || count < 0 || count > RESULTS_MAX) {
    refuse(`ERR The count of KNN is a whole number from 0 to ${RESULTS_MAX}`);
  }
  const field = scanner.field();
  const distanceName = `__${field.name}_score`;
  const nearest: Nearest = { count, field, vector: scanner.parameter(), distanceName };
  while (!scanner.take(']')) {
    scanner.countTerms(1);
    const name = scanner.word().toLowerCase();
    setVectorOption(nearest, name === 'as' ? 'yield_distance_as' : name, scanner.value());
  }
  return nearest;
}

function flagOf(name: string, value: string): boolean {
  if (/^(?:true|1)$/i.test(value)) return true;
  return /^(?:false|0)$/i.test(value) ? false : invalid(name, value);
}

/** Reads `$name: value; …}`. Those that belong to a vector clause change that clause. */
export function attributesOf(scanner: Scanner, vectorClause: VectorClause | null): Attributes {
  const attributes: Attributes = { weight: 1, slop: null, isInOrder: null, isPhonetic: null };
  while (!scanner.take('}')) {
    scanner.countTerms(1);
    scanner.expect('$');
    const name = scanner.word().toLowerCase();
    scanner.expect(':');
    const value = scanner.value();
    if (name === 'weight') {
      attributes.weight = numberOf(value);
      if (!(attributes.weight >= 0 && attributes.weight < INFINITY)) invalid(name, value);
    } else if (name === 'slop') {
      attributes.slop = isCount(value) ? +value : value === '-1' ? INFINITY : invalid(name, value);
    } else if (name === 'inorder') {
      attributes.isInOrder = flagOf(name, value);
    } else if (name === 'phonetic') {
      attributes.isPhonetic = flagOf(name, value);
    } else setVectorOption(vectorClause, name, value);
    if (scanner.peek() !== '}') scanner.expect(';');
  }
  return attributes;
}
