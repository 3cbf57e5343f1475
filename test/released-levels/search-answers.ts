/** Questions to the search indexes in the data of release 0.7.0. testdata/search-answers.json has that release's own replies. */
const PARAMS = ['PARAMS', '2', 'v', '\0\0\x80\x3f'.repeat(4), 'DIALECT', '2'];
const SCORED = ['WITHSCORES', 'NOCONTENT', 'LIMIT', '0', '200'];

const questionsOf = (goods: string, notes: string): string[][] => [
  ...['*', 'red', 'shoe | light', '"blue shoes"', 'sho* -red', '@tags:{t1|u0} @price:[3 (90]'].map(
    (query) => ['FT.SEARCH', goods, query, ...SCORED, ...PARAMS],
  ),
  ['FT.SEARCH', goods, '@place:[10.2 50 10 km]', 'SORTBY', 'price', 'DESC', ...PARAMS],
  ['FT.SEARCH', goods, '(@tags:{u1})=>[KNN 5 @look $v AS d]', 'SORTBY', 'd', ...PARAMS],
  [
    'FT.AGGREGATE',
    goods,
    'red',
    ...'GROUPBY 1 @tags REDUCE SUM 1 @price AS s SORTBY 1 @tags'.split(' '),
  ],
  ['FT.TAGVALS', goods, 'tags'],
  ['FT.SEARCH', notes, 'shoes @tags:{t1}', 'WITHSCORES', ...PARAMS],
  ['FT.SEARCH', notes, '%lihgt% | red', ...SCORED, ...PARAMS],
];

export const QUESTIONS: readonly string[][] = ['{seven}before', '{seven}after'].flatMap((start) =>
  questionsOf(`${start}goods`, `${start}notes`),
);
