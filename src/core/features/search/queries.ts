/** The rows of the commands that run a query, and FT.PROFILE, which runs any of the others. */
import type { Job } from '../../budget/job.ts';
import { orRefusal, refuse } from '../../budget/refusal.ts';
import { SINCE } from '../../capabilities.ts';
import { Arguments } from '../../commands/arguments.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { commands, NO_KEY, type Run } from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { WORDS_MAX } from './aggregate/limits.ts';
import { cursorOf } from './aggregate/request.ts';
import { answerAggregate } from './aggregate/table.ts';
import { BY_INDEX, READS_INDEX } from './definitions/rows.ts';
import { answerHybrid } from './hybrid/hybrid.ts';
import { SearchMeter } from './query/meter.ts';
import { QueryOptions } from './query/options.ts';
import { Profile } from './query/profile.ts';
import { answerSearch } from './query/search.ts';

/** It reads its words into `options`, and writes its reply. It may refuse. */
type Answer = (args: Arguments, keys: KeySpace, out: RespWriter, options: QueryOptions) => Job;

const ANSWERS = { SEARCH: answerSearch, AGGREGATE: answerAggregate, HYBRID: answerHybrid };

const answerProfile: Answer = function* (args, keys, out, options) {
  const kind = args.oneOf(2, ['SEARCH', 'AGGREGATE', 'HYBRID'] as const);
  const isLimited = args.is(3, 'LIMITED');
  const first = isLimited ? 5 : 4;
  if (kind === null || !args.is(first - 1, 'QUERY') || first === args.count)
    refuse('ERR FT.PROFILE takes SEARCH, AGGREGATE or HYBRID, and then QUERY and the query');
  if (args.count > WORDS_MAX) refuse(`ERR FT.PROFILE takes at most ${WORDS_MAX} words`);
  const inner = new Arguments();
  inner.begin(args.source);
  for (let word = 0; word < args.count; word = word === 1 ? first : word + 1)
    inner.push(args.at[word]!, args.bytes[word]!);
  options.profile = new Profile();
  out.raw(out.isResp3 ? '%2\r\n+Results\r\n' : '*2\r\n');
  yield* ANSWERS[kind](inner, keys, out, options);
  if (out.isResp3) out.raw('+Profile\r\n');
  out.map(2);
  out.raw('+Shards\r\n*1\r\n');
  yield* options.profile.write(out, new SearchMeter(keys), isLimited);
  out.raw('+Coordinator\r\n');
  out.map(0);
};

/** A refusal replaces what the answer has written. */
const running = (answer: Answer): Run =>
  function* (args, keys, out) {
    const { mark } = out;
    const refusal = yield* orRefusal(answer(args, keys, out, new QueryOptions(keys.level)));
    if (typeof refusal !== 'string') return;
    out.cut(mark);
    out.error(refusal);
  };

const PARAMS =
  '[TIMEOUT milliseconds] [PARAMS count name value [name value ...]] [DIALECT dialect]';
const SEARCH =
  '[NOCONTENT] [RETURN count field [field ...]] [SORTBY field [ASC | DESC]] [LIMIT offset count] ' +
  '[WITHSCORES] [WITHSORTKEYS] [SCORER scorer] [VERBATIM] [NOSTOPWORDS] [SLOP slop] [INORDER] ' +
  '[INFIELDS count field [field ...]] [INKEYS count name [name ...]] [FILTER field min max] ' +
  `[GEOFILTER field longitude latitude radius unit] [LANGUAGE language] [HIGHLIGHT] [SUMMARIZE] ${PARAMS}`;
const STEPS =
  '[LOAD count field [field ...]] ' +
  '[GROUPBY count property [property ...] [REDUCE reducer count [argument ...] [AS name]]] ' +
  '[APPLY expression AS name] [FILTER expression] [SORTBY count property [property ...] [MAX rows]] ' +
  '[LIMIT offset count]';
const AGGREGATE = `${STEPS} [WITHCURSOR [COUNT rows] [MAXIDLE milliseconds]] [ADDSCORES] [SCORER scorer] [VERBATIM] ${PARAMS}`;
const HYBRID = `SEARCH query VSIM attribute vector [COMBINE <RRF | LINEAR>] [LIMIT offset count] [PARAMS count name value [name value ...]]`;
const TRAITS = { ...BY_INDEX, isPostponable: true };

// biome-ignore format: a table
export const QUERY_COMMANDS = [
  ...commands('search', SINCE.search, [
    [`FT.SEARCH index query ${SEARCH}`, -3, READS_INDEX, NO_KEY, running(answerSearch),
      'Returns the documents of an index that match a query, by words, tags, numbers, places and vectors'],
    [`FT.AGGREGATE index query ${AGGREGATE}`, -3, READS_INDEX, NO_KEY, running(answerAggregate),
      'Groups, computes, filters and sorts the fields of the documents that match a query', { cursorOf }],
  ], TRAITS),
  ...commands('search', SINCE.fullerSearch, [
    [`FT.HYBRID index ${HYBRID}`, -7, READS_INDEX, NO_KEY, running(answerHybrid),
      'Combines the best matches of a query with the nearest vectors'],
    ['FT.PROFILE index <SEARCH | AGGREGATE> [LIMITED] QUERY query', -5, READS_INDEX, NO_KEY, running(answerProfile),
      'Runs a search, an aggregation or a hybrid search, and also returns what each part of it did'],
  ], TRAITS),
];
