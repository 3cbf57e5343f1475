/** The simulated cluster at one moment: its nodes and messages, their logs, and the story so far. */
import { headline } from '../../../sim/cli/print.ts';
import { capital } from '../format.ts';
import { Card, Legend } from '../parts/basics.tsx';
import { Graph, type GraphDot, linkOf, type NodeKind, pairsOf } from '../parts/graph.tsx';
import { indexAt, type NodeMoment, type Recording, TAIL_ENTRIES, within } from './recording.ts';

export interface MomentProps {
  readonly recording: Recording;
  readonly time: number;
}

const STORY_ROWS = 7;
/** Most messages take a millisecond. To be seen, each is drawn for at least this real time. */
const VISIBLE_MS = 400;
const FLIGHT_MS_MAX = 2000;
const DOTS_MAX = 120;

export const KINDS: Readonly<Record<NodeMoment['state'], NodeKind>> = {
  leader: 'leader',
  follower: 'follower',
  candidate: 'candidate',
  'pre-candidate': 'candidate',
  starting: 'paused',
  paused: 'paused',
  down: 'down',
};

export const MESSAGE_LEGEND = [
  ['entries', 'entries'],
  ['heartbeat', 'heartbeat'],
  ['reply', 'reply'],
  ['vote', 'election'],
  ['lost', 'lost'],
] as const;

const momentsAt = ({ recording, time }: MomentProps): NodeMoment[] =>
  recording.nodes.map((moments) => moments[indexAt(moments, time)]!);

export function Scene(props: MomentProps & { speed: number }) {
  const { recording, time, speed } = props;
  const moments = momentsAt(props);
  const nodes = moments.map(({ state, term }, at) => {
    return { id: at + 1, kind: KINDS[state], title: capital(state), note: `term ${term}` };
  });
  const { paths } = recording.cuts[indexAt(recording.cuts, time)]!;
  const links = pairsOf(nodes.map(({ id }) => id)).map(([left, right]) =>
    linkOf(
      [left, right],
      paths.includes(`${left}>${right}`) || paths.includes(`${right}>${left}`),
      null,
    ),
  );
  const dots = within(recording.flights, time - FLIGHT_MS_MAX, time).flatMap(
    (flight): GraphDot[] => {
      const { from, to, arrival } = flight;
      const span = Math.max((arrival ?? 0) - flight.time, VISIBLE_MS * speed);
      // A dot starts outside its sender's disc. A lost one ends halfway.
      const progress = 0.15 + (0.75 * (time - flight.time)) / span;
      const kind = arrival === null ? 'lost' : flight.kind;
      return progress > (arrival === null ? 0.55 : 0.9) ? [] : [{ from, to, progress, kind }];
    },
  );
  const last = recording.flights[indexAt(recording.flights, time)];
  return (
    <>
      <Graph nodes={nodes} links={links} dots={dots.slice(-DOTS_MAX)} />
      <p class="caption mono">
        {last === undefined
          ? 'No message yet'
          : `${last.from} → ${last.to}: ${last.text}${last.arrival === null ? ' (lost)' : ''}`}
      </p>
      <Legend items={MESSAGE_LEGEND} />
    </>
  );
}

export function Logs(props: MomentProps) {
  const moments = momentsAt(props);
  const last = Math.max(TAIL_ENTRIES, ...moments.map(({ lastIndex }) => lastIndex));
  const first = last - TAIL_ENTRIES + 1;
  const cell = ({ tail, lastIndex, commitIndex }: NodeMoment, index: number) => {
    const term = tail[tail.length - 1 - lastIndex + index];
    if (term === undefined) return <i key={index} />;
    const kind = `series-${term % 8} ${index <= commitIndex ? 'committed' : 'pending'}`;
    return (
      <i key={index} class={kind}>
        {term === 0 ? '·' : term % 100}
      </i>
    );
  };
  return (
    <Card
      title="Logs"
      aside={
        <small>
          entries {first} to {last}
        </small>
      }
    >
      {moments.map((moment, at) => (
        <div
          key={at}
          class="raft-log"
          role="img"
          aria-label={`Node ${at + 1}: the log ends at ${moment.lastIndex}, committed ${moment.commitIndex}`}
        >
          <small>node {at + 1}</small>
          {Array.from({ length: TAIL_ENTRIES }, (_, column) => cell(moment, first + column))}
        </div>
      ))}
      <p class="hint">
        A box is an entry with its term. It fills when the node knows it is committed.
      </p>
    </Card>
  );
}

export function Story({
  recording,
  time,
  onSeek,
}: MomentProps & { onSeek: (time: number) => void }) {
  const { report } = recording;
  const failure = {
    time: report.simulatedMs + 1,
    node: 0,
    what: `${report.checker}: ${headline(report)}`,
  };
  const story = report.verdict === 'violation' ? [...recording.story, failure] : recording.story;
  const current = indexAt(story, time);
  const first = Math.max(0, Math.min(current - STORY_ROWS + 3, story.length - STORY_ROWS));
  return (
    <Card
      title="Story"
      aside={
        <small>
          event {current + 1} of {story.length}
        </small>
      }
    >
      <ol class="story">
        {story.slice(first, first + STORY_ROWS).map((line, row) => (
          <li
            key={first + row}
            class={line === failure ? 'failure' : first + row > current ? 'future' : ''}
          >
            <button
              type="button"
              aria-current={first + row === current && 'step'}
              title={line.what}
              onClick={() => onSeek(line.time)}
            >
              <span class="mono">{(Math.floor(line.time) / 1000).toFixed(3)}</span>
              <span>
                {line.node !== 0 && <b>node {line.node} </b>}
                {line.what}
              </span>
            </button>
          </li>
        ))}
      </ol>
    </Card>
  );
}
