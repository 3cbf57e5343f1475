/** The flags and the loads of `npm run bench -- path`. */
import { resolve } from 'node:path';
import { defineBenchmark } from '../driver/benchmark.ts';
import * as flag from '../driver/flags.ts';
import { ROOT } from '../driver/nodes.ts';
import { pathTable } from './report.ts';
import { PATH_TRANSACTIONS, type TransactionKind } from './requests.ts';
import { type PathFinding, runPath } from './run.ts';

/** The kind of request, and the number of nodes. */
// biome-ignore format: a table
const PLAIN = [['get', 1], ['stale', 1], ['put', 1], ['get', 3], ['put', 3]] as const;
const TRANSACTIONS = Object.keys(PATH_TRANSACTIONS).map(
  (it) => [it as TransactionKind, 1] as const,
);

const FLAGS = {
  ...flag.SHAPE,
  against: flag.text('<folder>', 'another checkout, measured in turns with this one', undefined),
  transactions: flag.toggle('measure expiry, conditions, several keys and scans instead'),
  rounds: flag.rounds(7),
};

export const benchmark = defineBenchmark(FLAGS, async (flags) => {
  const { against, transactions, ops: operations, rounds, ...load } = flags;
  const trees = [ROOT, ...(against === undefined ? [] : [resolve(against)])];
  const rows: PathFinding[] = [];
  for (const [kind, nodes] of transactions ? TRANSACTIONS : PLAIN) {
    const shape = { ...load, kind, isSequential: false };
    rows.push(await runPath({ trees, nodes, shape, rounds, operations }));
  }
  return { text: pathTable(rows), json: { rows }, isPassed: true };
});
