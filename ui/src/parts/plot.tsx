/** A uPlot chart over the samples' time, which follows its container's width and the theme. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { HISTORY_MS, STEP_MS } from '../../../src/operator/dashboard/types.ts';
import { clock, duration } from '../format.ts';
import type { Sample } from '../samples.ts';
import { useShared } from '../shared-value.ts';
import { colorOf, theme } from '../theme.ts';
import type { Mark } from '../timeline.ts';

const SPAN_SECONDS_MIN = 60;
const NAMED_ELECTIONS_MAX = 3;
export const STEP = duration(STEP_MS);

/** The text of an empty chart. `gaps` are the nodes whose figures are incomplete. */
export const idleText = (gaps: readonly number[]): string =>
  gaps.length === 0
    ? `No requests in the last ${duration(HISTORY_MS)}`
    : 'Some figures are missing, and the others show no requests';

export interface Line {
  readonly label: string;
  /** The name of a theme colour. */
  readonly color: string;
  readonly value: (sample: Sample) => number | null;
}

interface PlotProps {
  readonly label: string;
  readonly samples: readonly Sample[];
  readonly elections: readonly Mark[];
  readonly lines: readonly Line[];
  readonly format: (value: number | null) => string;
  readonly height: number;
  /** Replaces the default scale, which starts at 0. The axis then has a tick at each integer. */
  readonly range?: readonly [number, number];
  /** Draws below the lines. The lines are then not filled. */
  readonly backdrop?: (plot: uPlot) => void;
  /** Shown over an empty chart. */
  readonly children?: ComponentChildren;
}

export function Plot(props: PlotProps) {
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const colors = useShared(theme);
  useLayoutEffect(() => {
    const element = container.current!;
    const chart = new uPlot(
      optionsOf(() => latest.current),
      dataOf(latest.current),
      element,
    );
    plot.current = chart;
    const resize = () => chart.setSize({ width: element.clientWidth, height: props.height });
    const observer = new ResizeObserver(() => requestAnimationFrame(resize));
    resize();
    observer.observe(element);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [colors]);
  useLayoutEffect(() => {
    plot.current?.setData(dataOf(props));
  });
  return (
    <div class="plot">
      <div ref={container} role="img" aria-label={props.label} />
      {props.children && <div class="plot-empty">{props.children}</div>}
    </div>
  );
}

/** Says what a chart's points and dashed lines are. */
export function TimeHint(props: { elections: readonly Mark[]; children?: ComponentChildren }) {
  const { elections, children } = props;
  const named = elections
    .slice(-NAMED_ELECTIONS_MAX)
    .map(({ time, term, leader }) => `node ${leader} won term ${term} at ${clock(time)}`);
  const earlier = elections.length - named.length;
  const list = [...named.reverse(), ...(earlier > 0 ? [`${earlier} earlier`] : [])].join(', ');
  return (
    <p class="hint">
      Each point covers {STEP}. {children} {list !== '' && `Dashed lines are elections: ${list}.`}
    </p>
  );
}

function dataOf({ samples, lines }: PlotProps): uPlot.AlignedData {
  return [samples.map(({ time }) => time / 1000), ...lines.map(({ value }) => samples.map(value))];
}

function optionsOf(props: () => PlotProps): uPlot.Options {
  const { lines, format, height, range, backdrop } = props();
  const axis: uPlot.Axis = {
    stroke: colorOf('muted'),
    font: `11px ${getComputedStyle(document.body).fontFamily}`,
    ticks: { show: false },
  };
  const yAxis: uPlot.Axis = {
    ...axis,
    size: 58,
    grid: { stroke: colorOf('line'), width: 1 },
    values: (_, splits) => splits.map((value) => (props().children ? '' : format(value))),
    ...(range === undefined ? {} : { incrs: [1, 2], space: 16 }),
  };
  const times: uPlot.Axis.Values = (_, splits) => splits.map((time) => clock(time * 1000));
  return {
    width: 300,
    height,
    padding: [10, 24, 0, 0],
    cursor: { y: false, drag: { x: false, y: false } },
    legend: { markers: { width: 0, fill: (_, at) => colorOf(lines[at - 1]?.color ?? 'line') } },
    scales: {
      x: { range: () => timeRange(props()) },
      y: { range: (_, __, most) => [...(props().range ?? [0, Math.max(most * 1.15, 4)])] },
    },
    axes: [{ ...axis, size: 28, space: 70, grid: { show: false }, values: times }, yAxis],
    series: [{}, ...lines.map((line) => seriesOf(line, format, backdrop === undefined))],
    hooks: {
      drawAxes: [(chart) => props().backdrop?.(chart)],
      draw: [(chart) => drawElections(chart, props().elections)],
    },
  };
}

function drawElections(chart: uPlot, elections: readonly Mark[]): void {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.strokeStyle = colorOf('pink');
  ctx.lineWidth = 1.5 * devicePixelRatio;
  ctx.setLineDash([4 * devicePixelRatio, 3 * devicePixelRatio]);
  ctx.beginPath();
  for (const { time } of elections) {
    const x = chart.valToPos(time / 1000, 'x', true);
    if (x < bbox.left) continue;
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
  }
  ctx.stroke();
  ctx.restore();
}

function timeRange({ samples, elections }: PlotProps): uPlot.Range.MinMax {
  const end = (samples.at(-1)?.time ?? Date.now()) / 1000;
  const first = Math.min(...[samples[0], elections[0]].flatMap((each) => each?.time ?? [])) / 1000;
  return [Math.min(first - STEP_MS / 1000, end - SPAN_SECONDS_MIN), end];
}

/** The legend shows the value under the pointer, or else the latest. */
function seriesOf({ label, color }: Line, format: PlotProps['format'], isFilled: boolean) {
  const stroke = colorOf(color);
  const series: uPlot.Series = {
    label,
    stroke,
    width: 1.75,
    points: { size: 4, fill: stroke, show: false, filter: lonePoints },
    value: ({ data }, value, at, index) =>
      format(index === null ? (data[at]?.at(-1) ?? null) : value),
  };
  return isFilled ? { ...series, fill: `${stroke}1c` } : series;
}

/** A value between two gaps makes no line, so it gets a dot. */
function lonePoints({ data }: uPlot, series: number): number[] {
  const values = Array.from(data[series] as (number | null)[]);
  const has = (at: number): boolean => (values[at] ?? null) !== null;
  return [...values.keys()].filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}
