/** Is anything wrong, who leads, and how busy is the cluster? */

import type { NodePlace } from '../../../src/operator/groups/types.ts';
import type { ClusterView, GroupView, NodeView } from '../../../src/operator/status/types.ts';
import {
  capital,
  compact,
  count,
  duration,
  micros,
  NONE,
  nodeList,
  percentile,
  plural,
  size,
} from '../format.ts';
import { Fill } from '../memory/cache.tsx';
import type { PageProps } from '../page-props.ts';
import { Card, Head, Notice, Prose, Scroll, Tile } from '../parts/basics.tsx';
import { Graph, type GraphNode, linkOf, pairsOf } from '../parts/graph.tsx';
import { idleText, type Line, Plot, STEP, TimeHint } from '../parts/plot.tsx';
import { MoveCard } from '../ring/moving.tsx';
import { linkTo } from '../route.ts';
import {
  gapsIn,
  latenciesOf,
  merged,
  partialRate,
  quantile,
  READS,
  REQUESTS,
  rate,
  reportersOf,
  type Sample,
  WRITES,
  wholeRate,
} from '../samples.ts';
import { inSteps, lastOf } from '../timeline.ts';
import { majorityOf, verdictOf } from '../verdict.ts';
import { Backups } from './backups.tsx';
import { Change, useMembers } from './change.tsx';
import { Standby } from './standby.tsx';

const RECENT_MS = 10_000;
const RECENT = `last ${duration(RECENT_MS)}`.replaceAll(' ', '\u00a0');

export function OverviewPage({ view, timeline }: PageProps) {
  const { tone, word, text } = verdictOf(view);
  const members = useMembers(view);
  return (
    <>
      <Notice tone={tone} title={word}>
        {text}
      </Notice>
      {members?.isChanging && <Change members={members} />}
      {view.placement && <MoveCard {...view.placement} />}
      {view.problems.length > 0 && <Problems view={view} />}
      <Standby view={view} />
      <Tiles view={view} timeline={timeline} />
      <div class="columns">
        <Topology view={view} />
        <Traffic view={view} timeline={timeline} />
      </div>
      <Nodes view={view} />
      <Backups view={view} />
    </>
  );
}

/** The ids of stores and clusters have 32 digits. */
const shortIds = (text: string): string => text.replace(/\b([\da-f]{8})[\da-f]{24}\b/g, '$1');

function Problems({ view }: { view: ClusterView }) {
  return (
    <Card title="Problems">
      <ul class="problems">
        {view.problems.map(({ severity, nodes, code, detail, remedy }) => (
          <li key={`${code} ${nodes}`}>
            <span class={`status ${severity === 'error' ? 'bad' : 'warn'}`}>
              {nodes.length === 0 ? 'Cluster' : capital(nodeList(nodes))}
            </span>
            <div>
              <strong>{capital(shortIds(detail))}</strong> <code class="tag">{code}</code>
              <p>
                <Prose text={remedy} />
              </p>
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}

const isSplit = ({ settings }: ClusterView): boolean => (settings?.groups ?? 1) > 1;

function totalsOf({ placement }: ClusterView): { keys: number; bytes: number } | undefined {
  return placement?.groups.reduce(
    (sum, { keys, bytes }) => ({ keys: sum.keys + keys, bytes: sum.bytes + bytes }),
    { keys: 0, bytes: 0 },
  );
}

/** With several groups: what the node holds. */
const placeOf = (view: ClusterView, id: number): NodePlace | undefined =>
  isSplit(view) ? view.placement?.nodes.find((node) => node.id === id) : undefined;

function Tiles({ view, timeline }: Omit<PageProps, 'query'>) {
  const { nodes, settings, edgesMicros, groups } = view;
  const figures = nodes.flatMap((node) => node.figures ?? []);
  const own = isSplit(view)
    ? totalsOf(view)
    : (nodes.find(({ node }) => node === groups[0]?.leader)?.figures ?? figures[0]);
  const last = lastOf(timeline.samples, RECENT_MS);
  const recent = merged(latenciesOf(last), REQUESTS);
  const median = quantile(recent, 0.5, edgesMicros);
  const clients = figures.reduce((sum, { connections }) => sum + connections, 0);
  return (
    <div class="tiles">
      <Tile title={`Requests a second, ${RECENT}`} value={compact(rate(last, REQUESTS))}>
        from {plural(clients, 'connection')}
      </Tile>
      <Tile
        title={`p99 latency, ${RECENT}`}
        value={percentile(quantile(recent, 0.99, edgesMicros), edgesMicros)}
      >
        {median === null ? 'no recent requests' : `median ${percentile(median, edgesMicros)}`}
      </Tile>
      <Tile title="Keys" value={count(own?.keys ?? null)}>
        {settings !== null && `writes are ${settings.durability}`}
      </Tile>
      <Tile title="Data" value={own ? size(own.bytes) : NONE}>
        {own && <Fill view={view} />}
      </Tile>
    </div>
  );
}

function graphNode(node: NodeView, view: ClusterView): GraphNode {
  const { node: id, state, role, term, lag, figures } = node;
  const [group] = view.groups;
  if (state === 'down') return { id, kind: 'down', title: 'Down', note: 'no answer' };
  if (figures === null)
    return { id, kind: 'paused', title: 'No status', note: 'no answer by HTTP' };
  if (role === null) return { id, kind: 'paused', title: 'Waiting', note: figures.phase };
  if (isSplit(view)) {
    const { groups = [], leads = [] } = placeOf(view, id) ?? {};
    const kind = leads.length > 0 ? 'leader' : 'follower';
    return { id, kind, title: plural(groups.length, 'group'), note: `leads ${leads.length}` };
  }
  const kind = role === 'pre-candidate' ? 'candidate' : role;
  const note =
    lag === null || role === 'leader' ? `term ${term}` : `term ${term} · lag ${compact(lag)}`;
  return { id, kind, title: voteOf(id, group) === 'learner' ? 'Learner' : capital(role), note };
}

function Topology({ view }: { view: ClusterView }) {
  const { nodes, groups } = view;
  const group = isSplit(view) ? undefined : groups[0];
  const misses = (from: number, to: number): boolean => {
    const { state, figures } = nodes.find(({ node }) => node === from)!;
    return state === 'down' || (figures?.peersDown.includes(to) ?? false);
  };
  const links = pairsOf(nodes.map(({ node }) => node)).map(([left, right]) =>
    linkOf([left, right], misses(left, right) || misses(right, left), group?.leader ?? null),
  );
  const voters = group?.voters.length || nodes.length;
  const committed = group && (
    <small>{plural(group.commitIndex, 'entry', 'entries')} committed</small>
  );
  return (
    <Card title="Cluster" aside={committed} class="topology">
      <Graph nodes={nodes.map((node) => graphNode(node, view))} links={links} />
      {isSplit(view) ? (
        <p class="hint">
          Each <b>group</b> has its share of the keys, its own replicas and its own <b>leader</b>.
          Any node serves any key. <a href={linkTo('ring')}>See where the groups live</a>
        </p>
      ) : (
        <p class="hint">
          The <b>leader</b> puts every write into its log and sends it to the <b>followers</b>. A
          write is committed once {majorityOf(voters)} of{' '}
          {plural(voters, voters < nodes.length ? 'voter' : 'node')} stored it; <b>lag</b> counts
          the entries that a node still lacks. If the leader fails, the others elect a new one for
          the next <b>term</b>. <a href={linkTo('simulator')}>Watch an election</a>
        </p>
      )}
    </Card>
  );
}

const rateLines = (members: readonly number[]): Line[] => [
  { label: 'reads', color: 'follower', value: (sample) => wholeRate(sample, members, READS) },
  { label: 'writes', color: 'leader', value: (sample) => wholeRate(sample, members, WRITES) },
  { label: 'at least', color: 'muted', value: (sample) => partialRate(sample, members) },
];

function Traffic({ view, timeline }: Omit<PageProps, 'query'>) {
  const { elections } = timeline;
  const samples = inSteps(timeline.samples);
  const at = (fraction: number) => (sample: Sample) =>
    quantile(merged(latenciesOf([sample]), REQUESTS), fraction, view.edgesMicros);
  const percentiles: Line[] = [
    { label: 'p99', color: 'candidate', value: at(0.99) },
    { label: 'median', color: 'leader', value: at(0.5) },
  ];
  const isIdle = !rate(samples, REQUESTS);
  const members = reportersOf(view);
  const gaps = gapsIn(samples, members);
  const lines = rateLines(members).slice(0, gaps.length === 0 ? 2 : 3);
  const shared = { samples, elections, height: 164 };
  return (
    <div class="stack">
      <Card title="Requests a second">
        <Plot
          key={lines.length}
          {...shared}
          label="Reads and writes a second"
          lines={lines}
          format={compact}
        >
          {isIdle && idleText(gaps)}
        </Plot>
        {gaps.length > 0 && (
          <p class="hint">
            The gaps are times without figures from {gaps.length === 1 ? 'node' : 'nodes'}{' '}
            {gaps.join(', ')}. A node loses its figures when it stops. The grey line shows the
            requests of the other nodes.
          </p>
        )}
      </Card>
      <Card title={`Latency per ${STEP}`}>
        <Plot {...shared} label="Latency over time" lines={percentiles} format={micros}>
          {isIdle && idleText(gaps)}
        </Plot>
        <TimeHint elections={elections} />
      </Card>
    </div>
  );
}

const COLUMNS = [
  'Node',
  'Role',
  'Address',
  'Vote',
  'Term',
  'Lag',
  'Clients',
  'Memory',
  'Disk free',
  'Uptime',
  'Version',
];

const SPLIT_COLUMNS = COLUMNS.with(1, 'Holds').with(3, 'Zone').with(4, 'Leads');

function Nodes({ view }: { view: ClusterView }) {
  return (
    <Card title="Nodes" aside={view.cluster && <small>cluster {view.cluster.slice(0, 8)}</small>}>
      <Scroll title="Table of nodes">
        <table class="figures nodes">
          <Head columns={isSplit(view) ? SPLIT_COLUMNS : COLUMNS} />
          <tbody>
            {view.nodes.map((node) => (
              <NodeRow key={node.node} node={node} view={view} />
            ))}
          </tbody>
        </table>
      </Scroll>
    </Card>
  );
}

function voteOf(id: number, group: GroupView | undefined): string {
  if (group?.voters.includes(id)) return 'voter';
  return group?.learners.includes(id) ? 'learner' : NONE;
}

function NodeRow({ node, view }: { node: NodeView; view: ClusterView }) {
  const { kind, title } = graphNode(node, view);
  const place = placeOf(view, node.node);
  const { figures } = node;
  const limitBytes = figures?.capacity?.memoryLimitBytes;
  return (
    <tr>
      <th scope="row">{node.node}</th>
      <td>
        <span class={`status ${kind}`}>{title}</span>
        {figures?.ready === false && <small> not ready</small>}
      </td>
      <td class="mono">{node.address}</td>
      <td>{isSplit(view) ? (place?.zone ?? NONE) : voteOf(node.node, view.groups[0])}</td>
      <td>{count(isSplit(view) ? (place?.leads.length ?? null) : node.term)}</td>
      <td>{count(node.lag)}</td>
      <td>{count(figures?.connections ?? null)}</td>
      <td>
        {figures ? size(figures.memoryBytes) : NONE}
        {limitBytes ? <small> of {size(limitBytes)}</small> : null}
      </td>
      <td>{figures ? size(figures.diskFreeBytes) : NONE}</td>
      <td>{figures ? duration(figures.uptimeMs) : NONE}</td>
      <td>{figures?.version ?? NONE}</td>
    </tr>
  );
}
