/** The distribution of latencies over time, and the stages of a request. */
import { useState } from 'preact/hooks';
import type uPlot from 'uplot';
import type { Stage } from '../../../src/node/metrics/stages.ts';
import { STEP_MS } from '../../../src/operator/dashboard/types.ts';
import type { Histogram, LatencyChange } from '../../../src/operator/status/types.ts';
import { compact, micros, percentile } from '../format.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Empty, Head, NodeSelect, Scroll, Segments, Tile } from '../parts/basics.tsx';
import { idleText, type Line, Plot, STEP, TimeHint } from '../parts/plot.tsx';
import {
  gapsIn,
  latenciesOf,
  mean,
  merged,
  microsAt,
  quantile,
  quantilePosition,
  READS,
  REQUESTS,
  reportersOf,
  type Sample,
  type Selector,
  total,
  WRITES,
} from '../samples.ts';
import { colorOf } from '../theme.ts';
import { inSteps, lastOf, type Mark } from '../timeline.ts';

const MINUTE_MS = 60_000;
/** The heat map shows at least the buckets up to 20 ms. */
const BUCKETS_MIN = 8;
const KINDS = [
  [REQUESTS, 'All'],
  [READS, 'Reads'],
  [WRITES, 'Writes'],
] as const;
const SPANS = [
  [true, 'Since the nodes started'],
  [false, 'Last minute'],
] as const;
const PERCENTILES = [
  [0.5, 'Median'],
  [0.9, 'p90'],
  [0.99, 'p99'],
  [0.999, 'p99.9'],
] as const;

export function LatencyPage({ view, timeline }: PageProps) {
  const { samples: all, elections } = timeline;
  const [{ select }, setKind] = useState({ select: REQUESTS });
  const [only, setOnly] = useState<number | null>(null);
  const [isWhole, setWhole] = useState(true);
  const isShown = ({ node }: { node: number }): boolean => only === null || node === only;
  const samples = all.map(({ time, nodes }) => ({ time, nodes: nodes.filter(isShown) }));
  const latencies = isWhole
    ? view.nodes.filter(isShown).flatMap(({ figures }) => figures?.latency ?? [])
    : latenciesOf(lastOf(samples, MINUTE_MS));
  const requests = merged(latencies, select);
  const edges = view.edgesMicros;
  return (
    <>
      <div class="toolbar">
        <Segments
          label="Requests"
          value={select}
          options={KINDS}
          onChange={(next) => setKind({ select: next })}
        />
        <Segments label="Period" value={isWhole} options={SPANS} onChange={setWhole} />
        <NodeSelect nodes={view.nodes} value={only} onChange={setOnly} />
      </div>
      <div class="tiles">
        {PERCENTILES.map(([fraction, title]) => (
          <Tile
            key={title}
            title={`${title}, ${isWhole ? 'since the start' : 'last minute'}`}
            value={percentile(quantile(requests, fraction, edges), edges)}
          >
            {compact(Math.floor(total(requests) * (1 - fraction)))} of {compact(total(requests))}{' '}
            were slower
          </Tile>
        ))}
      </div>
      <HeatMap
        samples={inSteps(samples)}
        members={only === null ? reportersOf(view) : [only]}
        elections={elections}
        select={select}
        edges={edges}
      />
      <Stages latencies={latencies} edges={edges} />
    </>
  );
}

function HeatMap(props: {
  samples: readonly Sample[];
  members: readonly number[];
  elections: readonly Mark[];
  select: Selector;
  edges: readonly number[];
}) {
  const { samples, members, elections, select, edges } = props;
  const histogramOf = (sample: Sample): Histogram => merged(latenciesOf([sample]), select);
  const columns = samples.map(histogramOf);
  const used = columns.map(({ counts }) => counts.findLastIndex((count) => count > 0) + 1);
  const lines: Line[] = [
    {
      label: 'p99',
      color: 'candidate',
      value: (each) => quantilePosition(histogramOf(each), 0.99),
    },
    { label: 'median', color: 'text', value: (each) => quantilePosition(histogramOf(each), 0.5) },
  ];
  return (
    <Card title={`Heat map per ${STEP}`}>
      <Plot
        label="Heat map of latencies over time, with the median and the 99th percentile"
        samples={samples}
        elections={elections}
        lines={lines}
        format={(position) => micros(microsAt(position, edges))}
        height={280}
        range={[0, Math.max(BUCKETS_MIN, ...used)]}
        backdrop={(plot) => drawCells(plot, columns)}
      >
        {!used.some(Boolean) && idleText(gapsIn(samples, members))}
      </Plot>
      <TimeHint elections={elections}>
        The stronger a cell's colour, the more of that column's requests took that long. Nodes
        measure from reading a request to writing its reply.
      </TimeHint>
    </Card>
  );
}

function drawCells(plot: uPlot, columns: readonly Histogram[]): void {
  const { ctx, data, bbox } = plot;
  ctx.save();
  ctx.fillStyle = colorOf('leader');
  for (const [at, column] of columns.entries()) {
    const time = data[0][at]!;
    const left = Math.max(
      bbox.left,
      plot.valToPos(data[0][at - 1] ?? time - STEP_MS / 1000, 'x', true),
    );
    const width = plot.valToPos(time, 'x', true) - left;
    for (const [bucket, count] of column.counts.entries()) {
      if (count === 0) continue;
      // The root keeps rare slow requests visible.
      ctx.globalAlpha = 0.1 + 0.9 * Math.sqrt(count / total(column));
      const top = plot.valToPos(bucket + 1, 'y', true);
      const height = plot.valToPos(bucket, 'y', true) - top;
      ctx.fillRect(left, top + 1, width > 5 ? width - 1 : width, height - 1);
    }
  }
  ctx.restore();
}

/** Each stage, and the stages that end before it starts. */
const STAGES: readonly (readonly [stage: Stage, about: string, after: readonly Stage[]])[] = [
  ['queue', 'waits to be put into a log entry', []],
  ['replicate', 'a majority stores the entry', ['queue']],
  ['fsync', 'meanwhile, each disk syncs it', ['queue']],
  ['apply', 'the store executes it', ['queue', 'replicate']],
  ['reply', 'the reply goes to the socket', ['queue', 'replicate', 'apply']],
];

function Stages({
  latencies,
  edges,
}: {
  latencies: readonly LatencyChange[];
  edges: readonly number[];
}) {
  const of = (stage: Stage): Histogram =>
    merged(latencies, ({ stages }) => (stages[stage] ? [stages[stage]] : []));
  const spanOf = (stages: readonly Stage[]): number =>
    stages.reduce((sum, stage) => sum + (mean(of(stage)) ?? 0), 0);
  const whole = Math.max(...STAGES.map(([stage, , after]) => spanOf([...after, stage])));
  const share = (stages: readonly Stage[]): string => `${(99 * spanOf(stages)) / whole}%`;
  return (
    <Card title="Where a write spends its time" aside={<small>measured once per batch</small>}>
      {whole === 0 ? (
        <Empty title="Nothing was written in this period" />
      ) : (
        <Scroll title="Table of stages">
          <table class="figures stages">
            <Head columns={['Stage', 'Time line', 'Mean', 'p99']} />
            <tbody>
              {STAGES.map(([stage, about, after]) => (
                <tr key={stage}>
                  <th scope="row">
                    {stage} <small>{about}</small>
                  </th>
                  <td>
                    <div
                      class={`bar ${stage}`}
                      style={{ marginLeft: share(after), width: share([stage]) }}
                    />
                  </td>
                  <td>{micros(mean(of(stage)))}</td>
                  <td>{percentile(quantile(of(stage), 0.99, edges), edges)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </Card>
  );
}
