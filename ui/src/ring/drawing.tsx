/** The ring's stretches, and a needle at one key. */
import type { RingPoint } from '../../../src/core/router/ring.ts';

const RADIUS = 160;
/** Stretches overlap by this share of their mean length, so that no gap shows between them. */
const SEAM = 0.1;
const TURN = 2 ** 32;

/** The stretch of the ring that ends at a point, in turns. It belongs to that point's group. */
export interface Arc {
  readonly from: number;
  readonly to: number;
  readonly group: number;
}

export function arcsOf(points: readonly RingPoint[]): Arc[] {
  const sorted = points.toSorted((left, right) => left.high - right.high);
  return sorted.map(({ high, group }, at) => {
    const from = sorted.at(at - 1)!.high / TURN - Number(at === 0);
    return { from, to: high / TURN, group };
  });
}

/** The golden angle keeps the hues of up to 32 groups apart. */
export const colorOf = (group: number) => ({
  '--color': `oklch(0.62 0.17 ${(278 + 137.5 * group) % 360})`,
});

function at(turns: number, radius: number): string {
  const angle = 2 * Math.PI * turns;
  return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`;
}

export const byGroup = (arcs: readonly Arc[]): [number, Arc[]][] =>
  [...Map.groupBy(arcs, ({ group }) => group)].sort(([left], [right]) => left - right);

/** `isHome`: the key is in the home group, so it has no place on the ring. */
export function Drawing(props: { arcs: readonly Arc[]; point: RingPoint; isHome: boolean }) {
  const { arcs, point, isHome } = props;
  const stretch = ({ from, to }: Arc) =>
    `M${at(from, RADIUS)}A${RADIUS} ${RADIUS} 0 0 1 ${at(to + SEAM / arcs.length, RADIUS)}`;
  const tick = ({ to }: Arc) => `M${at(to, RADIUS + 15)}L${at(to, RADIUS + 24)}`;
  const turns = point.high / TURN;
  const percent = `${(100 * turns).toFixed(1)} %`;
  return (
    <svg
      class="ring"
      viewBox="-200 -200 400 400"
      role="img"
      aria-label={`The key lies ${isHome ? 'outside' : `at ${percent} of`} the ring, in group ${point.group}`}
    >
      {byGroup(arcs).map(([group, own]) => (
        <g key={group} style={colorOf(group)}>
          <path class="stretch" d={own.map(stretch).join('')} />
          <path class="tick" d={own.map(tick).join('')} />
        </g>
      ))}
      {!isHome && (
        <g class="needle" style={{ transform: `rotate(${turns}turn)` }}>
          <path d={`M0 -84V${-RADIUS}`} />
          <circle cy={-RADIUS} r={8} />
        </g>
      )}
      <text class="title" y={2}>
        Group {point.group}
      </text>
      <text class="note" y={26}>
        {isHome ? 'the key is not spread' : `the key is at ${percent}`}
      </text>
    </svg>
  );
}
