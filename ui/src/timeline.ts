/**
 * The last 15 minutes, as the page knows them: the nodes' own history, and then what changed from
 * view to view. Times are by the browser's clock.
 */
import { type ClusterHistory, HISTORY_MS, STEP_MS } from '../../src/operator/dashboard/types.ts';
import type { Sample } from './samples.ts';

/** An election of group 0. */
export interface Mark {
  readonly time: number;
  readonly term: number;
  readonly leader: number;
}

/** Both lists are oldest first. */
export interface Timeline {
  readonly samples: readonly Sample[];
  readonly elections: readonly Mark[];
}

export const EMPTY_TIMELINE: Timeline = { samples: [], elections: [] };

export const withSample = ({ samples, elections }: Timeline, sample: Sample): Timeline =>
  tidy([...samples, sample], elections, sample.time);

/** What the page saw of a node stays if the node no longer knows it: it is down or has restarted. */
export function withHistory(known: Timeline, { nodes }: ClusterHistory, now: number): Timeline {
  const starts = new Map(
    nodes.map(({ node, steps: [first] }) => [node, now - (first ? first.ageMs + first.spanMs : 0)]),
  );
  const kept = known.samples.map(({ time, nodes: own }) => {
    return { time, nodes: own.filter(({ node }) => time <= (starts.get(node) ?? time)) };
  });
  const samples = nodes.flatMap(({ node, steps }) =>
    steps.map(({ ageMs, spanMs, latency }) => {
      return { time: now - ageMs, nodes: [{ node, seconds: spanMs / 1000, latency }] };
    }),
  );
  const marks = nodes.flatMap(({ elections }) =>
    elections.map(({ ageMs, term, leader }) => ({ time: now - ageMs, term, leader })),
  );
  return tidy([...kept, ...samples], [...known.elections, ...marks], now);
}

/** Sorts, drops what is too old, and keeps the first report of each election. */
function tidy(samples: readonly Sample[], marks: readonly Mark[], now: number): Timeline {
  const recent = <Item extends { readonly time: number }>(items: readonly Item[]): Item[] =>
    items.filter(({ time }) => time > now - HISTORY_MS).sort((a, b) => a.time - b.time);
  const byTerm = Map.groupBy(recent(marks), ({ term }) => term);
  return {
    samples: recent(samples).filter(({ nodes }) => nodes.length > 0),
    elections: [...byTerm.values()].map(([first]) => first!),
  };
}

/** The samples of the last `spanMs`. */
export function lastOf(samples: readonly Sample[], spanMs: number): Sample[] {
  const end = samples.at(-1)?.time ?? 0;
  return samples.filter(({ time }) => time > end - spanMs);
}

/** One sample for each step, so that all points of a chart cover the same time. Gaps are empty. */
export function inSteps(samples: readonly Sample[]): Sample[] {
  const [first, last] = [samples[0], samples.at(-1)];
  if (first === undefined || last === undefined) return [];
  const stepOf = ({ time }: Sample): number => Math.ceil(time / STEP_MS);
  const steps = Map.groupBy(samples, stepOf);
  return Array.from({ length: stepOf(last) - stepOf(first) + 1 }, (_, at) => {
    const step = stepOf(first) + at;
    const nodes = steps.get(step)?.flatMap((sample) => sample.nodes) ?? [];
    return { time: Math.min(step * STEP_MS, last.time), nodes };
  });
}
