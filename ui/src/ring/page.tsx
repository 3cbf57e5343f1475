/** The consistent-hash ring, computed by the router's own code, and where its groups live. */
import { useMemo, useState } from 'preact/hooks';
import { groupCountFor, keyPoints, Ring, type RingPoint } from '../../../src/core/router/ring.ts';
import type { ClusterView } from '../../../src/operator/status/types.ts';
import { nodeList, plural } from '../format.ts';
import type { PageProps } from '../page-props.ts';
import { Card, Select } from '../parts/basics.tsx';
import { replaceQuery } from '../route.ts';
import { arcsOf, colorOf, Drawing } from './drawing.tsx';
import { useLoads } from './load.ts';
import { Moving } from './moving.tsx';
import { GroupTable, NodeTable } from './tables.tsx';

const PREVIEWS = [2, 4, 8, 12];

const hex = (word: number): string => word.toString(16).padStart(8, '0');

export function RingPage({ view, query, timeline }: PageProps) {
  const [preview, setPreview] = useState<number | null>(null);
  const actual = view.settings?.groups ?? 1;
  const groupCount = preview ?? actual;
  const { tagPatterns, spreadPrefixes } = view.settings ?? {};
  const [ring, arcs] = useMemo(() => {
    const rules = { tagPatterns, spreadPrefixes };
    const points = keyPoints(groupCountFor(groupCount), rules);
    return [new Ring(points, rules), arcsOf(points)] as const;
  }, [groupCount, tagPatterns, spreadPrefixes]);
  const key = query.get('key') ?? 'user:42';
  const point = ring.pointOf(new TextEncoder().encode(key));
  const placement = preview === null ? (view.placement ?? null) : null;
  const loads = useLoads(view, timeline);
  const options = [
    [null, `This cluster: ${plural(actual, 'group')}`] as const,
    ...PREVIEWS.map((count) => [count, `Preview: ${count} groups`] as const),
  ];
  return (
    <>
      {placement !== null && <Moving placement={placement} />}
      <div class="columns">
        <Card
          title="Hash ring"
          aside={<Select label="Groups" value={preview} options={options} onChange={setPreview} />}
        >
          <Drawing arcs={arcs} point={point} isHome={point.group === ring.homeGroup} />
          <p class="hint">
            Each tick is a point of a group. A key belongs to the next point clockwise from its
            hash.
            {ring.homeGroup !== null &&
              ` Only the keys that start with ${ring.spreadPrefixes} are on the ring. All others are in group ${ring.homeGroup}, the home group.`}
            {preview !== null && ' This preview changes nothing in the cluster.'}
          </p>
        </Card>
        <div class="stack">
          <Finder name={key} point={point} ring={ring} view={preview === null ? view : null} />
          {placement !== null && <NodeTable placement={placement} view={view} />}
        </div>
      </div>
      <GroupTable
        arcs={arcs}
        homeGroup={ring.homeGroup}
        placement={placement}
        loads={loads}
        view={view}
      />
    </>
  );
}

/** `view` is null in a preview. */
function Finder(props: { name: string; point: RingPoint; ring: Ring; view: ClusterView | null }) {
  const { name, point, ring, view } = props;
  const isHome = point.group === ring.homeGroup;
  const group = view?.placement?.groups.find(({ id }) => id === point.group);
  const leader = view?.nodes.find(({ node }) => node === group?.leader);
  const start = ring.homeGroup === null ? '' : ring.spreadPrefixes.split(' ')[0];
  const none = `none ${view === null ? 'in a preview' : 'at the moment'}`;
  return (
    <Card title="Find a key">
      <input
        class="mono wide"
        aria-label="Key"
        spellcheck={false}
        autocapitalize="off"
        value={name}
        onInput={({ currentTarget }) => replaceQuery({ key: currentTarget.value })}
      />
      <dl class="facts" aria-live="polite">
        <dt>Hash</dt>
        {isHome ? (
          <dd>none, because the key is not spread</dd>
        ) : (
          <dd class="mono">{hex(point.high) + hex(point.low)}</dd>
        )}
        <dt>Group</dt>
        <dd>
          <span class="status" style={colorOf(point.group)}>
            group {point.group}
            {isHome && ', the home group'}
          </span>
        </dd>
        <dt>Leader</dt>
        <dd>{leader ? `node ${leader.node} at ${leader.address}` : none}</dd>
        <dt>Replicas</dt>
        <dd>{group?.voters.length ? nodeList(group.voters) : none}</dd>
      </dl>
      <p class="hint">
        If a key has a part in braces, only that part is hashed. So{' '}
        <code>{`${start}{cart:7}:items`}</code> and <code>{`${start}{cart:7}:total`}</code> are
        always in the same group.
      </p>
    </Card>
  );
}
