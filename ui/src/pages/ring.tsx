/** The consistent-hash ring, computed by the router's own code. */
import { useMemo, useState } from 'preact/hooks';
import { Ring, type RingPoint, ringPoints } from '../../../src/core/router/ring.ts';
import type { GroupView } from '../../../src/runtime/api/types.ts';
import { NONE, plural } from '../format.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Head, Scroll, Select } from '../parts/basics.tsx';
import { replaceQuery } from '../route.ts';

const PREVIEWS = [2, 3, 4, 8];
const RADIUS = 160;
/** Stretches overlap by this share of their mean length, so that no gap shows between them. */
const SEAM = 0.1;
const TURN = 2 ** 32;

/** The stretch of the ring that ends at a point, in turns. It belongs to that point's group. */
interface Arc {
  readonly from: number;
  readonly to: number;
  readonly group: number;
}

function arcsOf(points: readonly RingPoint[]): Arc[] {
  const sorted = points.toSorted((left, right) => left.high - right.high);
  return sorted.map(({ high, group }, at) => {
    const from = sorted.at(at - 1)!.high / TURN - Number(at === 0);
    return { from, to: high / TURN, group };
  });
}

const colorClass = (group: number): string => `series-${group % 8}`;
const hex = (word: number): string => word.toString(16).padStart(8, '0');

export function RingPage({ view, query }: PageProps) {
  const [preview, setPreview] = useState<number | null>(null);
  const actual = view.settings?.groups ?? 1;
  const groupCount = preview ?? actual;
  const [ring, arcs] = useMemo(() => {
    const points = ringPoints(groupCount);
    return [new Ring(points), arcsOf(points)] as const;
  }, [groupCount]);
  const key = query.get('key') ?? 'user:42';
  const point = ring.pointOf(new TextEncoder().encode(key));
  const groups = preview === null ? view.groups : [];
  const leader = view.nodes.find(({ node }) => node === groups[point.group]?.leader);
  const options = [
    [null, `This cluster: ${plural(actual, 'group')}`] as const,
    ...PREVIEWS.map((count) => [count, `Preview: ${count} groups`] as const),
  ];
  return (
    <div class="columns">
      <Card
        title="Hash ring"
        aside={<Select label="Groups" value={preview} options={options} onChange={setPreview} />}
      >
        <Drawing arcs={arcs} point={point} />
        <p class="hint">
          Each tick is a point of a group. A key belongs to the next point clockwise from its hash.
          {preview !== null && ' This preview changes nothing in the cluster.'}
        </p>
      </Card>
      <div class="stack">
        <Card title="Find a key">
          <input
            class="mono wide"
            aria-label="Key"
            spellcheck={false}
            autocapitalize="off"
            value={key}
            onInput={({ currentTarget }) => replaceQuery({ key: currentTarget.value })}
          />
          <dl class="facts" aria-live="polite">
            <dt>Hash</dt>
            <dd class="mono">{hex(point.high) + hex(point.low)}</dd>
            <dt>Group</dt>
            <dd>
              <span class={`status ${colorClass(point.group)}`}>group {point.group}</span>
            </dd>
            <dt>Leader</dt>
            <dd>
              {leader
                ? `node ${leader.node} at ${leader.address}`
                : `none ${preview ? 'in a preview' : 'at the moment'}`}
            </dd>
          </dl>
          <p class="hint">
            If a key has a part in braces, only that part is hashed. So{' '}
            <code>{'{cart:7}:items'}</code> and <code>{'{cart:7}:total'}</code> are always in the
            same group.
          </p>
        </Card>
        <Groups arcs={arcs} groups={groups} />
      </div>
    </div>
  );
}

function at(turns: number, radius: number): string {
  const angle = 2 * Math.PI * turns;
  return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`;
}

const byGroup = (arcs: readonly Arc[]): [number, Arc[]][] =>
  [...Map.groupBy(arcs, ({ group }) => group)].sort(([left], [right]) => left - right);

function Drawing({ arcs, point }: { arcs: readonly Arc[]; point: RingPoint }) {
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
      aria-label={`The key lies at ${percent} of the ring, in group ${point.group}`}
    >
      {byGroup(arcs).map(([group, own]) => (
        <g key={group} class={colorClass(group)}>
          <path class="stretch" d={own.map(stretch).join('')} />
          <path class="tick" d={own.map(tick).join('')} />
        </g>
      ))}
      <g class="needle" style={{ transform: `rotate(${turns}turn)` }}>
        <path d={`M0 -84V${-RADIUS}`} />
        <circle cy={-RADIUS} r={8} />
      </g>
      <text class="title" y={2}>
        Group {point.group}
      </text>
      <text class="note" y={26}>
        the key is at {percent}
      </text>
    </svg>
  );
}

function Groups({ arcs, groups }: { arcs: readonly Arc[]; groups: readonly GroupView[] }) {
  return (
    <Card title="Groups">
      <Scroll title="Table of groups">
        <table class="figures">
          <Head columns={['Group', 'Points', 'Share', 'Leader', 'Term', 'Voters']} />
          <tbody>
            {byGroup(arcs).map(([id, own]) => {
              const share = own.reduce((sum, { from, to }) => sum + to - from, 0);
              const group = groups.find((each) => each.group === id);
              return (
                <tr key={id}>
                  <th scope="row">
                    <span class={`status ${colorClass(id)}`}>{id}</span>
                  </th>
                  <td>{own.length}</td>
                  <td>{(100 * share).toFixed(1)} %</td>
                  <td>{group?.leader ? `node ${group.leader}` : NONE}</td>
                  <td>{group?.term ?? NONE}</td>
                  <td>{group?.voters.join(', ') ?? NONE}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}
