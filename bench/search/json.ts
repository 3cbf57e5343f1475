/** JSON.SET and JSON.GET of a document of 1 KB, against SET and GET of the same text. */
import type { Report } from '../driver/benchmark.ts';
import { reportOf } from '../driver/contest.ts';
import type { Server } from '../driver/contestant.ts';
import { benchmarkOf, NUMBER, sendBurst } from '../driver/loads.ts';
import { nodes } from '../driver/nodes.ts';
import { type Entrant, measureRows, type Row } from '../driver/rows.ts';
import { fillWith, SERVE_FLAGS } from './requests.ts';

const LIMITS = { rate: { min: 0.5 } };
const KEYS = 10_000;

/** It has 1,000 bytes, and about 60 values of all kinds. */
const DOCUMENT = (() => {
  const items = Array.from({ length: 9 }, (_, n) => ({
    id: 1000 + n,
    name: `article number ${n}`,
    price: 10.25 + n,
    isSent: n % 2 === 0,
    tags: ['new'],
  }));
  const order = { customer: { name: 'Ada', address: null }, items, note: '' };
  return JSON.stringify({ ...order, note: 'x'.repeat(1000 - JSON.stringify(order).length) });
})();

const WORDS = {
  'JSON.SET': ['JSON.SET', `json:${NUMBER}`, '$', DOCUMENT],
  'JSON.GET': ['JSON.GET', `json:${NUMBER}`],
  SET: ['SET', `text:${NUMBER}`, DOCUMENT],
  GET: ['GET', `text:${NUMBER}`],
};

async function fill(server: Server): Promise<void> {
  for (const words of [WORDS['JSON.SET'], WORDS.SET]) {
    const wordsOf = (n: number) => words.map((it) => it.replace(NUMBER, `${n}`.padStart(12, '0')));
    await fillWith(server, KEYS, wordsOf);
  }
}

export async function measureJson(flags: {
  rounds: number;
  ops: number;
  server: string;
}): Promise<Report> {
  // Without direct reads, a GET takes the same way through the core as JSON.GET.
  const node = nodes('one node', { flags: [...SERVE_FLAGS, '--direct-reads', 'off'], fill });
  const program = benchmarkOf(flags.server);
  const burst = { program, connections: 50, pipeline: 1, requests: flags.ops, numbers: KEYS };
  const sending = (name: keyof typeof WORDS): Entrant => ({
    ...node,
    name,
    load: (server) => ({ send: () => sendBurst(server, { ...burst, words: WORDS[name] }) }),
  });
  const rows: Row[] = [
    { name: 'writes', pairs: [[sending('JSON.SET'), sending('SET'), LIMITS]] },
    { name: 'reads', pairs: [[sending('JSON.GET'), sending('GET'), LIMITS]] },
  ];
  const comparisons = await measureRows(rows, { rounds: flags.rounds, warmUps: 1 });
  return reportOf(comparisons, { rate: 'per second', cpuUs: 'CPU µs' });
}
