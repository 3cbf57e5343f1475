/**
 * A query by tag and range in a large index, against the same in one of 10,000 hashes.
 *
 * A tenth of the documents have the tag, and 100 lie in the range. Ten have both, at any size.
 */
import { textOf } from '../../src/core/protocol/resp/client.ts';
import type { Report } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import { callAt, type Server } from '../driver/contestant.ts';
import { nodes } from '../driver/nodes.ts';
import { type Entrant, type Load, measureRows } from '../driver/rows.ts';
import { fillWith, open, SERVE_FLAGS, send } from './requests.ts';

const LIMITS = { queryUs: { max: 2 } };
const SMALL = 10_000;
const TAGS = 10;
const RANGE = 100;
/** A query takes about as long as so many of the requests that `--ops` counts. */
const OPS_PER_QUERY = 20;
/** A prime. Multiples of it scatter the numbers, so that a range has no neighbouring documents. */
const SCATTER = 7919;

async function fill(server: Server, documents: number): Promise<void> {
  await callAt(
    server,
    ...'FT.CREATE goods PREFIX 1 good: SCHEMA kind TAG price NUMERIC'.split(' '),
  );
  await fillWith(server, documents, (n) => {
    const price = (n * SCATTER) % documents;
    return [
      'HSET',
      `good:${n}`,
      'kind',
      `kind${price % TAGS}`,
      'price',
      `${price}`,
      'name',
      `good ${n}`,
    ];
  });
}

const queries =
  (documents: number, requests: number): Load =>
  (server, cleanup) => {
    const connection = open(server, cleanup);
    return {
      async send() {
        const since = performance.now();
        for (let n = 0; n < requests; n++) {
          const low = Math.floor(Math.random() * (documents - RANGE));
          const query = `@kind:{kind${n % TAGS}} @price:[${low} (${low + RANGE}]`;
          const [reply] = await send(connection, [['FT.SEARCH', 'goods', query, 'DIALECT', '2']]);
          const total = textOf(reply!.items[0]!);
          if (total !== `${RANGE / TAGS}`) throw new Error(`${query} has ${total} results`);
        }
        return { requests, queryUs: (1000 * (performance.now() - since)) / requests };
      },
    };
  };

export async function measureQueries(flags: {
  rounds: number;
  ops: number;
  documents: number;
}): Promise<Report> {
  const sized = (documents: number): Entrant => ({
    ...nodes(`${documents}`, { flags: SERVE_FLAGS, fill: (server) => fill(server, documents) }),
    load: queries(documents, Math.ceil(flags.ops / OPS_PER_QUERY)),
  });
  const row = {
    name: 'tag and range',
    pairs: [[sized(flags.documents), sized(SMALL), LIMITS] as const],
  };
  const comparisons = await measureRows([row], { rounds: flags.rounds, warmUps: 1 });
  return reportOf(comparisons, { queryUs: 'µs for a query', cpuUs: 'CPU µs' });
}
