/** `npm run bench -- search`: JSON documents, queries and vector search, on one node. */
import { defineBenchmark, joinReports } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { measureJson } from './json.ts';
import { measureQueries } from './queries.ts';
import { measureVectors } from './vectors.ts';

const FLAGS = {
  only: flag.names(['json', 'query', 'vectors']),
  rounds: flag.rounds(5),
  ops: flag.ops(100_000),
  documents: flag.integer('documents of the larger index', 1_000_000, [10_000, 1e8]),
  vectors: flag.integer('vectors', 100_000, [10, 1e8]),
  dimensions: flag.integer('dimensions of a vector', 768, [2, 32_768]),
  searchers: flag.integer('connections that search beside the SETs', 1, [1, 1024]),
  server: flag.text('<program>', 'Redis 8, with its benchmark program beside it', 'redis-server'),
};

export const benchmark = defineBenchmark(FLAGS, async (flags) =>
  joinReports({
    json: flags.only.includes('json') && (await measureJson(flags)),
    query: flags.only.includes('query') && (await measureQueries(flags)),
    vectors: flags.only.includes('vectors') && (await measureVectors(flags)),
  }),
);
