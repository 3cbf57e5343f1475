/** One lane for each node over time: the whole run, and the messages around the cursor. */
import { useMemo, useState } from 'preact/hooks';
import { Card, Legend, Segments } from '../parts/basics.tsx';
import { KINDS, MESSAGE_LEGEND, type MomentProps } from './moment.tsx';
import { type Recording, within } from './recording.ts';

const LANE_LEGEND = [
  ['leader', 'leader'],
  ['follower', 'follower'],
  ['candidate', 'candidate'],
  ['paused', 'paused or starting'],
  ['down', 'down'],
  ['cut', 'partition'],
] as const;
const SPANS = [
  [50, '50 ms'],
  [250, '250 ms'],
  [1000, '1 s'],
] as const;
/** The drawings are stretched to their boxes: this many units wide, and one unit for each lane. */
const WIDTH = 1000;
/** A lost message is drawn this far, as a share of the width. */
const LOST_SHARE = 0.012;

interface Stretch {
  readonly kind: string;
  readonly lane: number;
  readonly from: number;
  to: number;
}

/** The times in which each node had one role, and in a last lane those with a partition. */
function stretchesOf({ nodes, cuts, report }: Recording): Stretch[] {
  const lanes = [
    ...nodes.map((moments) => moments.map(({ time, state }) => ({ time, kind: KINDS[state] }))),
    cuts.map(({ time, paths }) => ({ time, kind: paths.length > 0 ? 'cut' : 'whole' })),
  ];
  return lanes.flatMap((changes, lane) =>
    changes
      .filter(({ kind }, at) => kind !== changes[at - 1]?.kind)
      .map(({ kind, time }, at, all) => {
        return { kind, lane, from: time, to: all[at + 1]?.time ?? report.simulatedMs + 1 };
      }),
  );
}

/** One path for each kind, because a run has thousands of shapes. */
function paths<Shape>(
  shapes: readonly Shape[],
  kindOf: (shape: Shape) => string,
  draw: (shape: Shape) => string,
) {
  return [...Map.groupBy(shapes, kindOf)].map(([kind, own]) => (
    <path key={kind} class={kind} d={own.map(draw).join('')} />
  ));
}

function bands(stretches: readonly Stretch[], x: (time: number) => number, height: number) {
  return paths(
    stretches,
    ({ kind }) => kind,
    ({ lane, from, to }) => `M${x(from)} ${lane + (1 - height) / 2}H${x(to)}v${height}H${x(from)}z`,
  );
}

function Names({ recording, extra }: { recording: Recording; extra?: string }) {
  return (
    <div class="lane-names" aria-hidden="true">
      {recording.nodes.map((_, at) => (
        <small key={at}>node {at + 1}</small>
      ))}
      {extra !== undefined && <small>{extra}</small>}
    </div>
  );
}

export function Timeline(props: MomentProps & { end: number; onSeek: (time: number) => void }) {
  const { recording, time, end, onSeek } = props;
  const shapes = useMemo(
    () => bands(stretchesOf(recording), (at) => (WIDTH * at) / end, 0.72),
    [recording],
  );
  return (
    <>
      <div class="lanes">
        <Names recording={recording} extra="network" />
        <div class="track">
          <svg
            class="bands"
            viewBox={`0 0 ${WIDTH} ${recording.nodes.length + 1}`}
            preserveAspectRatio="none"
            aria-hidden="true"
          >
            {shapes}
          </svg>
          <div class="cursor" style={{ left: `${(100 * time) / end}%` }} />
          <input
            type="range"
            aria-label="Simulated time"
            aria-valuetext={`${(time / 1000).toFixed(3)} seconds`}
            max={end}
            value={time}
            onInput={({ currentTarget }) => onSeek(currentTarget.valueAsNumber)}
          />
        </div>
      </div>
      <Legend items={LANE_LEGEND} />
    </>
  );
}

export function Messages({ recording, time }: MomentProps) {
  const [span, setSpan] = useState(250);
  const stretches = useMemo(() => stretchesOf(recording), [recording]);
  const lanes = recording.nodes.length;
  const [left, right] = [time - span / 2, time + span / 2];
  const x = (at: number): number => (WIDTH * (at - left)) / span;
  const near = stretches.filter(({ lane, from, to }) => lane < lanes && to > left && from < right);
  const arrows = paths(
    within(recording.flights, left - span, right),
    ({ kind, arrival }) => (arrival === null ? 'lost' : kind),
    ({ time: sent, arrival, from, to }) => {
      const end =
        arrival === null
          ? `${x(sent + LOST_SHARE * span)} ${from - 0.5 + 0.6 * Math.sign(to - from)}`
          : `${x(arrival)} ${to - 0.5}`;
      return `M${x(sent)} ${from - 0.5}L${end}`;
    },
  );
  return (
    <Card
      title="Messages around the cursor"
      aside={<Segments label="Width" value={span} options={SPANS} onChange={setSpan} />}
    >
      <div class="lanes tall">
        <Names recording={recording} />
        <div class="track">
          <svg
            viewBox={`0 0 ${WIDTH} ${lanes}`}
            preserveAspectRatio="none"
            role="img"
            aria-label="Messages as lines from sender to receiver"
          >
            <g class="bands">{bands(near, (at) => Math.min(WIDTH, Math.max(0, x(at))), 0.14)}</g>
            <g class="arrows">{arrows}</g>
          </svg>
          <div class="cursor" style={{ left: '50%' }} />
        </div>
      </div>
      <Legend items={MESSAGE_LEGEND} />
    </Card>
  );
}
