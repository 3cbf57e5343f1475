/** The search index that the FT rows work on, and the words with which their forms match its documents. */
import type { Form } from './forms.ts';

/** Forms have `1` for an index, a field and a query. So that is also an attribute, and a word of each document. */
export const SCHEMA = (
  'SCHEMA 1 TEXT tag TAG number NUMERIC place GEO ' +
  'vector VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2'
).split(' ');

/** Any four digits are a vector. */
const VECTOR = '1111';

/** The fields and values of a document. Few have the same tag, number or vector. */
export const fieldsOf = (n: number): string[] =>
  Object.entries({
    1: `1 word${n} 1 other`,
    tag: `1,tag${n}`,
    number: `${n}`,
    place: '1,1',
    vector: `${n}`.padStart(4, '0').slice(-4),
  }).flat();

/** By an option of a form: the words of its placeholders. */
const OPTION_WORDS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'FT.ALTER': { field: 'added' },
  'FT.ALIASADD': { alias: 'other' },
  'FT.ALIASUPDATE': { alias: 'other' },
  'FT.TAGVALS': { attribute: 'tag' },
  'FT.HYBRID': { attribute: '@vector', vector: VECTOR },
  FILTER: { field: 'number', min: '-inf', max: '+inf', expression: '@number>=0' },
  GEOFILTER: { field: 'place' },
  APPLY: { expression: 'upper(@tag)' },
  REDUCE: { argument: 'number', name: 'sum' },
  LIMIT: { offset: '0', count: '1000' },
  PARAMS: { query: '1=>[KNN 1000 @vector $1]', value: VECTOR },
  SLOP: { query: '1 other' },
  INORDER: { query: '1 other' },
  VERBATIM: { query: 'word*' },
};

export function onIndex(form: Form): Form {
  const options = form.filter(({ kind }) => kind === 'fixed');
  const words = Object.assign({}, ...options.map(({ word }) => OPTION_WORDS[word]));
  // The query of FT.HYBRID cannot have KNN.
  if (form[0]!.word === 'FT.HYBRID') delete words.query;
  return form.map((slot) => ({ ...slot, word: words[slot.name] ?? slot.word }));
}
