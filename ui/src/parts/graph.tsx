/** Nodes on a circle, with their links and the messages in flight. */

export type NodeKind = 'leader' | 'follower' | 'candidate' | 'paused' | 'down';

export interface GraphNode {
  readonly id: number;
  readonly kind: NodeKind;
  readonly title: string;
  readonly note: string;
}

export interface GraphLink {
  readonly from: number;
  readonly to: number;
  /** flow: a leader replicates along it. */
  readonly kind: 'idle' | 'flow' | 'cut';
}

export interface GraphDot {
  readonly from: number;
  readonly to: number;
  /** From 0 to 1. */
  readonly progress: number;
  readonly kind: string;
}

interface Point {
  readonly x: number;
  readonly y: number;
}

const WIDTH = 420;
const HEIGHT = 340;
/** With more nodes there is no room for their texts. */
const LABELLED_MAX = 9;
/** Messages keep to the right of a link, so that requests and replies do not overlap. */
const LANE = 6;

/** Fills the drawing, and leaves room for texts above and below. */
function layout(count: number): Point[] {
  if (count === 1) return [{ x: WIDTH / 2, y: HEIGHT / 2 - 15 }];
  const angles = Array.from({ length: count }, (_, at) => (2 * Math.PI * at) / count);
  const lowest = Math.max(...angles.map((angle) => -Math.cos(angle)));
  return angles.map((angle) => ({
    x: WIDTH / 2 + 148 * Math.sin(angle),
    y: 78 + ((HEIGHT - 156) * (1 - Math.cos(angle))) / (1 + lowest),
  }));
}

export function Graph(props: {
  nodes: readonly GraphNode[];
  links: readonly GraphLink[];
  dots?: readonly GraphDot[];
}) {
  const { nodes, links, dots = [] } = props;
  const points = layout(nodes.length);
  const pointOf = (id: number): Point => points[nodes.findIndex((node) => node.id === id)]!;
  const radius = Math.min(30, 130 / nodes.length + 2, 400 / nodes.length);
  const label = nodes.map(({ id, title, note }) => `Node ${id}: ${title}, ${note}.`).join(' ');
  return (
    <svg class="graph" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} role="img" aria-label={label}>
      {links.map(({ from, to, kind }) => {
        const [start, end] = [pointOf(from), pointOf(to)];
        const path = `M${start.x} ${start.y}L${end.x} ${end.y}`;
        return <path key={`${from}-${to}`} class={`link ${kind}`} d={path} />;
      })}
      {dots.map(({ from, to, progress, kind }, at) => {
        const { x, y } = between(pointOf(from), pointOf(to), progress);
        return <circle key={at} class={`dot ${kind}`} cx={x} cy={y} r={4} />;
      })}
      {nodes.map((node, at) => (
        <Disc key={node.id} node={node} point={points[at]!} radius={radius} count={nodes.length} />
      ))}
    </svg>
  );
}

function between(start: Point, end: Point, progress: number): Point {
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  const side = LANE / (Math.hypot(dx, dy) || 1);
  return { x: start.x + dx * progress - dy * side, y: start.y + dy * progress + dx * side };
}

function Disc(props: { node: GraphNode; point: Point; radius: number; count: number }) {
  const { node, point, radius, count } = props;
  const isAbove = count > 1 && point.y < HEIGHT / 2 - 10;
  const textY = isAbove ? -radius - 28 : radius + 23;
  return (
    <g class={`node ${node.kind}`} transform={`translate(${point.x} ${point.y})`}>
      <circle class="halo" r={radius + 6} />
      <circle class="disc" r={radius} />
      <text class="number" dy=".35em" font-size={radius * 0.72}>
        {node.id}
      </text>
      {count <= LABELLED_MAX && (
        <>
          <text class="title" y={textY}>
            {node.title}
          </text>
          <text class="note" y={textY + 17}>
            {node.note}
          </text>
        </>
      )}
    </g>
  );
}

/** Every pair once, the lower id first. */
export const pairsOf = (ids: readonly number[]): (readonly [number, number])[] =>
  ids.flatMap((left, at) => ids.slice(at + 1).map((right) => [left, right] as const));

/** The link between two nodes. It points away from a leader. */
export function linkOf(pair: readonly [number, number], isCut: boolean, leader: number | null) {
  const [from, to] = pair[1] === leader ? [pair[1], pair[0]] : pair;
  const kind = from === leader ? 'flow' : 'idle';
  return { from, to, kind: isCut ? 'cut' : kind } satisfies GraphLink;
}
