/**
 * Commands that define search indexes, write their keys and query them. All keys have one hash tag.
 *
 * A new form of a query or a new option also needs its meaning in sim/check/reference/words/queries.ts.
 */
import { textIn } from '../../check/reference/commands.ts';
import type { Stream } from '../../world/streams.ts';

export const SEARCH_TAG = '{a}';
const DOCUMENTS = 8;

export const CREATIONS = [
  'FT.CREATE {a}hashes PREFIX 1 {a} SCHEMA tags TAG INDEXMISSING text TEXT n NUMERIC ! TAG KEPT NUMERIC',
  'FT.CREATE {a}json ON JSON PREFIX 2 {a}doc {a}h SCHEMA $.tags AS tags TAG $.text AS text TEXT ' +
    '$.n AS n NUMERIC $.v AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
];

/** In templates, a word in angle brackets is drawn. */
const WRITE_HASH = 'HSET <hash> tags <tags> text <text> n <number>';
const WRITE_JSON = 'JSON.SET <json> $ <document>';
const TEMPLATES = [
  ...CREATIONS,
  ...new Array<string>(5).fill(WRITE_HASH),
  ...new Array<string>(4).fill(WRITE_JSON),
  ...new Array<string>(4).fill('FT.TAGVALS <index> tags'),
  'HSET <hash> tags <tags>',
  'HSET <hash> n no-number',
  'HDEL <hash> text n',
  'JSON.ARRAPPEND <json> $.tags "added"',
  'JSON.DEL <json> $.v',
  'HPEXPIRE <hash> <ms> FIELDS 2 tags text',
  'HSETEX <hash> PX <ms> FIELDS 1 tags <tags>',
  'PEXPIRE <any> <ms>',
  'RENAME <any> <any>',
  'COPY <any> <any> REPLACE',
  'SET <any> plain',
  'DEL <any> <any>',
  'FT.ALIASUPDATE {a}alias <name>',
  'FT.ALTER {a}hashes SCHEMA ADD # TEXT',
];
const DROPS = ['FT.DROPINDEX <index>', 'FT.DROPINDEX {a}json DD'];
const WORDS = ['red', 'Red', 'green', 'running', 'runs', 'the', 'blue', 'x'.repeat(250)];

const some = (stream: Stream): string[] =>
  Array.from({ length: stream.below(4) }, () => stream.pick(WORDS));

const PLACEHOLDERS: Readonly<Record<string, (stream: Stream) => string>> = {
  '<hash>': (stream) => `${SEARCH_TAG}doc:h${stream.below(DOCUMENTS)}`,
  '<json>': (stream) => `${SEARCH_TAG}doc:j${stream.below(DOCUMENTS)}`,
  '<any>': (stream) => `${SEARCH_TAG}doc:${stream.pick(['h', 'j'])}${stream.below(DOCUMENTS)}`,
  '<name>': (stream) => SEARCH_TAG + stream.pick(['hashes', 'json']),
  '<index>': (stream) => SEARCH_TAG + stream.pick(['hashes', 'json', 'alias']),
  '<tags>': (stream) => some(stream).join(','),
  '<text>': (stream) => some(stream).join(' '),
  '<number>': (stream) => `${stream.below(9) - 4}`,
  '<ms>': (stream) => `${stream.pick([1, 20, 300])}`,
  '<document>': (stream) =>
    JSON.stringify({
      tags: some(stream),
      text: some(stream).join(' '),
      n: stream.pick([1, 2, [1, 3], null, 'no number']),
      v: [stream.below(5), 1],
    }),
};

export const drawTemplate = (stream: Stream): string =>
  stream.pick(stream.permille(30) ? DROPS : TEMPLATES);

export const drawWords = (stream: Stream, template: string): string[] =>
  template.split(' ').map((word) => PLACEHOLDERS[word]?.(stream) ?? word);

const KEY_CHANGES = TEMPLATES.filter((it) => !it.startsWith('FT.'));

/** A command that changes a key which the indexes cover. */
export const drawKeyChange = (stream: Stream): string[] =>
  drawWords(stream, stream.pick(KEY_CHANGES));

/** Two commands that write a whole document of each index. */
export const drawDocuments = (stream: Stream): string[][] =>
  [WRITE_HASH, WRITE_JSON].map((template) => drawWords(stream, template));

const ALIASING = ['FT.ALIASADD {a}alias <name>', 'FT.ALIASDEL {a}alias', 'FT.ALIASDEL <index>'];

/** Mostly a change of keys. Now and then it changes an index or an alias, or lists tags. */
const drawChange = (stream: Stream): string[] =>
  drawWords(stream, stream.permille(60) ? stream.pick(ALIASING) : drawTemplate(stream));

/** They have no stop word. No document has `run`, which is the stem of two others, or `none`. */
const WANTED = ['red', 'RED', 'green', 'running', 'run', 'blue', 'x'.repeat(250), 'none'];

function drawRange(stream: Stream): string {
  const min = stream.below(7) - 4;
  const bound = (number: number, infinite: string): string =>
    stream.pick([`${number}`, `${number}`, `(${number}`, infinite]);
  return `@n:[${bound(min, '-inf')} ${bound(min + stream.below(5), '+inf')}]`;
}

function drawCondition(stream: Stream, index: string, depth: number): string {
  const word = (): string => stream.pick(WANTED);
  const part = (): string => drawCondition(stream, index, depth - 1);
  const simple = [
    () => `@tags:{${word()}}`,
    () => `@tags:{${word()} | ${word()} | added}`,
    () => drawRange(stream),
    () => (index === 'hashes' && stream.permille(300) ? 'ismissing(@tags)' : drawRange(stream)),
    () => `@text:${word()}`,
    word,
  ];
  const combined = [
    () => `(${part()} ${part()})`,
    () => `(${part()} | ${part()})`,
    () => `(${part()} ${part()} | ${part()})`,
    () => `-(${part()})`,
  ];
  return stream.pick(depth > 0 && stream.permille(600) ? combined : simple)();
}

function drawVector(stream: Stream): string {
  const view = new DataView(new ArrayBuffer(8));
  for (const at of [0, 4]) view.setFloat32(at, stream.below(5), true);
  return textIn(new Uint8Array(view.buffer), 0, view.byteLength);
}

function drawSearchOptions(stream: Stream, isNearest: boolean): string {
  const order = stream.pick([
    'SCORER DOCSCORE',
    'SORTBY n',
    'SORTBY n DESC',
    ...(isNearest ? ['SORTBY distance', 'SORTBY distance DESC'] : []),
  ]);
  const content = ['NOCONTENT', isNearest ? 'RETURN 2 distance text' : 'RETURN 2 text tags'];
  return `${order} ${stream.pick(content)}`;
}

/**
 * The FILTER leaves out the keys of other workloads, whose sums would depend on the order of rounding.
 * The last property of SORTBY differs in all rows, because the order of rows that tie is not defined.
 */
function drawAggregateSteps(stream: Stream): string {
  const grouped = stream.pick(['@tags', '@text']);
  const direction = (): string => stream.pick(['ASC', 'DESC']);
  const order = `${stream.pick(['@rows', '@total'])} ${direction()} ${grouped} ${direction()}`;
  return (
    `FILTER exists(@text) GROUPBY 1 ${grouped} ` +
    `REDUCE COUNT 0 AS rows REDUCE SUM 1 @n AS total SORTBY 4 ${order}`
  );
}

/** An FT.SEARCH or an FT.AGGREGATE. */
function drawQuery(stream: Stream): string[] {
  const index = stream.pick(['hashes', 'hashes', 'json', 'json', 'alias']);
  const filter = stream.permille(200) ? '*' : `(${drawCondition(stream, index, 2)})`;
  const isNearest = index === 'json' && stream.permille(400);
  const query = isNearest ? `${filter}=>[KNN ${stream.between(1, 4)} @v $v AS distance]` : filter;
  const isSearch = stream.permille(650);
  const options = [
    isSearch ? drawSearchOptions(stream, isNearest) : drawAggregateSteps(stream),
    ...stream.pick([[], [], ['LIMIT 0 0'], ['LIMIT 0 1'], ['LIMIT 0 2'], ['LIMIT 1 3']]),
    'DIALECT 2',
  ];
  return [
    ...[isSearch ? 'FT.SEARCH' : 'FT.AGGREGATE', SEARCH_TAG + index, query],
    ...options.join(' ').split(' '),
    ...(isNearest ? ['PARAMS', '2', 'v', drawVector(stream)] : []),
  ];
}

/** Mostly a search whose reply shows the content or the distance of many documents, so that a mix of two moments shows. */
export function drawLoneQuery(stream: Stream): string[] {
  const contents = `FT.SEARCH ${SEARCH_TAG}hashes * SORTBY n RETURN 2 text tags`.split(' ');
  // The filter leaves all documents, and takes several slices before the first vector is measured.
  const filter = [1, 2, 3, 4].reduce(
    (all) => `(${all} | ${drawCondition(stream, 'json', 1)})`,
    '(-(@text:none))',
  );
  const nearest = [
    ...['FT.SEARCH', `${SEARCH_TAG}json`, `${filter}=>[KNN ${DOCUMENTS} @v $v AS distance]`],
    ...'SORTBY distance RETURN 2 distance text DIALECT 2 PARAMS 2 v'.split(' '),
    drawVector(stream),
  ];
  return stream.pick([[...contents, 'DIALECT', '2'], nearest, nearest, drawQuery(stream)]);
}

const SETUP = [...CREATIONS, ...new Array(4).fill([WRITE_HASH, WRITE_JSON]).flat()];

/**
 * The commands of one request. The last is a query, which must see the changes before it.
 * With `setsUp` they create the indexes, and some documents.
 */
export function drawSearchCall(stream: Stream, setsUp = false) {
  const changes = setsUp
    ? SETUP.map((template) => drawWords(stream, template))
    : Array.from({ length: stream.pick([0, 0, 0, 1, 3]) }, () => drawChange(stream));
  const protocol = stream.pick([2, 3] as const);
  return [...changes, drawQuery(stream)].map((words) => ({ words, protocol }));
}
